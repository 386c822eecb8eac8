#include "agents/entities/json/parser.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

/// Says which bytes of a string stand for themselves.
constexpr auto kIsPlainInJsonString = [] {
  std::array<bool, 256> is_plain{};
  std::fill(&is_plain[' '], &is_plain[0x80], true);
  is_plain['"'] = is_plain['\\'] = false;
  return is_plain;
}();

/// Has the byte for each letter that may follow a backslash, except for `u`, and otherwise 0.
constexpr auto kJsonEscapes = [] {
  constexpr std::string_view kLetters = R"("\/bfnrt)";
  constexpr std::string_view kBytes = "\"\\/\b\f\n\r\t";
  std::array<char, 256> bytes{};
  for (std::size_t i = 0; i < kLetters.size(); ++i)
    bytes[static_cast<unsigned char>(kLetters[i])] = kBytes[i];
  return bytes;
}();

/// Each function that reads something returns false if the text is malformed there.
class JsonParser {
 public:
  /// Without a root, it only checks the text.
  JsonParser(std::string_view text, nlohmann::json* root)
      : at_(text.begin()),
        end_(text.end()),
        value_(root),
        buffer_(std::make_unique_for_overwrite<char[]>(text.size())) {}

  bool read_text() {
    take("\xef\xbb\xbf");  // a byte order mark
    for (;;) {
      const bool opens = next() == '[' || next() == '{';
      if (opens)
        open();
      else if (!read_scalar())
        return false;
      const std::size_t depth = open_.size();
      for (; !open_.empty() && next() == open_.back().closer; ++at_) open_.pop_back();
      if (open_.empty()) return next() == 0 && at_ == end_;
      const bool is_first_part = opens && open_.size() == depth;
      if ((!is_first_part && !take(",")) || !begin_part()) return false;
    }
  }

 private:
  struct Container {
    nlohmann::json* value;
    char closer;
  };

  /// Skips white space. Returns 0 at the end.
  char next() {
    while (at_ != end_ && *at_ <= ' ' &&
           (*at_ == ' ' || *at_ == '\n' || *at_ == '\r' || *at_ == '\t'))
      ++at_;
    return at_ == end_ ? '\0' : *at_;
  }

  bool take(std::string_view word) {
    const bool is_next = std::string_view(at_, end_).starts_with(word);
    if (is_next) at_ += word.size();
    return is_next;
  }

  bool take_digits() {
    const char* const first = at_;
    while (at_ != end_ && *at_ >= '0' && *at_ <= '9') ++at_;
    return at_ != first;
  }

  bool set(const auto& value) {
    if (value_) *value_ = value;
    return true;
  }

  void open() {
    using Type = nlohmann::json::value_t;
    const bool is_array = *at_++ == '[';
    if (value_) *value_ = nlohmann::json(is_array ? Type::array : Type::object);
    open_.push_back({value_, is_array ? ']' : '}'});
  }

  /// Adds an item or a member to the innermost container, and reads up to its value.
  bool begin_part() {
    const auto [container, closer] = open_.back();
    if (closer == '}' && !(next() == '"' && read_string() && next() == ':' && take(":")))
      return false;
    if (container)
      value_ = closer == ']' ? &container->emplace_back() : &(*container)[std::string(string_)];
    return true;
  }

  bool read_scalar() {
    switch (next()) {
      case '"':
        return read_string() && set(string_);
      case 't':
        return take("true") && set(true);
      case 'f':
        return take("false") && set(false);
      case 'n':
        return take("null") && set(nullptr);
      default:
        return read_number();
    }
  }

  bool read_number() {
    const char* const first = at_;
    const bool is_negative = take("-");
    if (!take("0") && !take_digits()) return false;
    if (std::int64_t integer = 0; std::from_chars(first, at_, integer).ec == std::errc() &&
                                  (at_ == end_ || (*at_ != '.' && *at_ != 'e' && *at_ != 'E')))
      return is_negative ? set(integer) : set(static_cast<std::uint64_t>(integer));
    if (take(".") && !take_digits()) return false;
    const bool has_exponent = take("e") || take("E");
    if (has_exponent && !take("+")) take("-");
    if (has_exponent && !take_digits()) return false;
    if (!value_ && !has_exponent && at_ - first <= std::numeric_limits<double>::max_exponent10)
      return true;
    const auto number = nlohmann::json::parse(first, at_, nullptr, false);  // It may overflow.
    return !number.is_discarded() && set(number);
  }

  /// Works on copies of the pointers, which a store through `to` could otherwise change.
  bool read_string() {
    const char* const end = end_;
    char* to = buffer_.get();
    for (const char* at = at_ + 1; at != end;) {
      const auto byte = static_cast<unsigned char>(*at);
      if (kIsPlainInJsonString[byte]) {
        *to++ = *at++;
      } else if (byte == '"') {
        at_ = at + 1;
        string_ = {buffer_.get(), to};
        return true;
      } else if (byte == '\\' && at + 1 != end && kJsonEscapes[static_cast<unsigned char>(at[1])]) {
        *to++ = kJsonEscapes[static_cast<unsigned char>(at[1])];
        at += 2;
      } else if (byte == '\\') {
        at_ = at;
        const auto code = read_code_point();
        if (!code) return false;
        to = base::write_utf8(to, *code);
        at = at_;
      } else {
        const base::Character character = base::first_character({at, end});
        if (byte < ' ' || !character.is_whole) return false;
        to = std::copy_n(at, character.size, to);
        at += character.size;
      }
    }
    return false;
  }

  std::optional<std::uint32_t> read_code_point() {
    const auto is_high = [](std::uint32_t unit) { return unit >> 10 == 0xd800 >> 10; };
    const auto is_low = [](std::uint32_t unit) { return unit >> 10 == 0xdc00 >> 10; };
    const auto first = read_code_unit();
    if (!first || is_low(*first)) return std::nullopt;
    if (!is_high(*first)) return first;
    const auto second = read_code_unit();
    if (!second || !is_low(*second)) return std::nullopt;
    return 0x10000 + ((*first & 0x3ff) << 10 | (*second & 0x3ff));
  }

  std::optional<std::uint32_t> read_code_unit() {
    constexpr int kDigits = 4;
    std::uint32_t unit = 0;
    if (!take("\\u") || end_ - at_ < kDigits ||
        std::from_chars(at_, at_ + kDigits, unit, 16).ptr != at_ + kDigits)
      return std::nullopt;
    at_ += kDigits;
    return unit;
  }

  const char* at_;
  const char* const end_;
  nlohmann::json* value_;                 // the place for the next value, or null
  const std::unique_ptr<char[]> buffer_;  // room for any string of the text
  std::string_view string_;               // the latest string, in that buffer
  std::vector<Container> open_;
};

}  // namespace

bool is_json(std::string_view text) {
  return JsonParser(text, nullptr).read_text();
}

nlohmann::json parsed_json(std::string_view text) {
  nlohmann::json value;
  if (!JsonParser(text, &value).read_text()) value = nlohmann::json::value_t::discarded;
  return value;
}

}  // namespace ovid::entities
