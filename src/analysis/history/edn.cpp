#include "analysis/history/edn.hpp"

#include <charconv>
#include <cstddef>
#include <utility>

namespace ovid::history {
namespace {

constexpr int kDepthMax = 32;
constexpr std::string_view kBlank = " \t\r\n,";
constexpr std::string_view kEndsOfWords = " \t\r\n,\"()[]{}";

void append_utf8(std::string& text, unsigned code) {
  const auto add = [&text](unsigned byte) { text += static_cast<char>(byte); };
  if (code < 0x80) return add(code);
  if (code < 0x800) {
    add(0xc0 | code >> 6);
  } else {
    add(0xe0 | code >> 12);
    add(0x80 | (code >> 6 & 0x3f));
  }
  add(0x80 | (code & 0x3f));
}

class Reader {
 public:
  explicit Reader(std::string_view text) : rest_(text) {}

  /// Values up to `end`, or up to the end of the text.
  std::optional<std::vector<Edn>> values(std::optional<char> end, int depth = 0) {
    std::vector<Edn> all;
    for (;;) {
      rest_.remove_prefix(std::min(rest_.find_first_not_of(kBlank), rest_.size()));
      if (rest_.empty()) return end ? std::nullopt : std::optional(std::move(all));
      if (rest_.front() == end) {
        rest_.remove_prefix(1);
        return all;
      }
      auto one = value(depth);
      if (!one) return std::nullopt;
      all.push_back(*std::move(one));
    }
  }

 private:
  std::optional<Edn> value(int depth) {
    const char first = rest_.front();
    switch (first) {
      case '"':
        return text();
      case '(':
        return items(Edn::Kind::List, ')', depth);
      case '[':
        return items(Edn::Kind::List, ']', depth);
      case '{':
        return items(Edn::Kind::Map, '}', depth);
      case '#':
        return tagged(depth);
      default:
        return word();
    }
  }

  std::optional<Edn> items(Edn::Kind kind, char end, int depth) {
    rest_.remove_prefix(1);
    if (depth == kDepthMax) return std::nullopt;
    auto all = values(end, depth + 1);
    if (!all || (kind == Edn::Kind::Map && all->size() % 2 != 0)) return std::nullopt;
    return Edn{kind, {}, *std::move(all)};
  }

  /// A set, or a value behind a tag, which does not matter.
  std::optional<Edn> tagged(int depth) {
    rest_.remove_prefix(1);
    if (rest_.starts_with('{')) return items(Edn::Kind::List, '}', depth);
    if (!word()) return std::nullopt;
    rest_.remove_prefix(std::min(rest_.find_first_not_of(kBlank), rest_.size()));
    if (rest_.empty() || depth == kDepthMax) return std::nullopt;
    return value(depth + 1);
  }

  std::optional<Edn> word() {
    const std::size_t size = std::min(rest_.find_first_of(kEndsOfWords), rest_.size());
    if (size == 0) return std::nullopt;
    Edn word{Edn::Kind::Word, std::string(rest_.substr(0, size))};
    rest_.remove_prefix(size);
    return word;
  }

  std::optional<Edn> text() {
    Edn text{Edn::Kind::Text};
    for (std::size_t at = 1; at < rest_.size(); ++at) {
      if (rest_[at] == '"') {
        rest_.remove_prefix(at + 1);
        return text;
      }
      if (rest_[at] != '\\')
        text.text += rest_[at];
      else if (!escaped(++at, text.text))
        return std::nullopt;
    }
    return std::nullopt;
  }

  /// The character behind a backslash; moves `at` to its last byte.
  bool escaped(std::size_t& at, std::string& text) const {
    constexpr std::string_view kLetters = "\"\\nrtbf";
    constexpr std::string_view kMeanings = "\"\\\n\r\t\b\f";
    if (at >= rest_.size()) return false;
    if (const std::size_t found = kLetters.find(rest_[at]); found != std::string_view::npos) {
      text += kMeanings[found];
      return true;
    }
    constexpr std::size_t kDigits = 4;
    const std::string_view digits = rest_.substr(at + 1, kDigits);
    unsigned code = 0;
    const auto [end, error] =
        std::from_chars(digits.data(), digits.data() + digits.size(), code, 16);
    if (rest_[at] != 'u' || digits.size() != kDigits || error != std::errc() ||
        end != digits.data() + kDigits)
      return false;
    append_utf8(text, code);
    at += kDigits;
    return true;
  }

  std::string_view rest_;
};

}  // namespace

const Edn* Edn::at(std::string_view keyword) const {
  for (std::size_t i = 0; kind == Kind::Map && i + 1 < items.size(); i += 2)
    if (items[i].is(keyword)) return &items[i + 1];
  return nullptr;
}

std::optional<std::vector<Edn>> read_edn(std::string_view text) {
  return Reader(text).values(std::nullopt);
}

}  // namespace ovid::history
