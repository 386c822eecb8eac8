#include "agents/entities/json/errors.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kExcerptBytesMax = 30;
constexpr std::size_t kUnicodeEscapeBytes = 6;

/// Describes the place of a byte, whose number counts from 1.
std::string place_in_json(std::string_view text, std::size_t number) {
  const std::size_t begin =
      base::character_boundary(text, number - std::min(number, kExcerptBytesMax));
  std::size_t end = std::min(number, text.size());
  for (int more = 0; more < 3 && end < text.size() && (text[end] & 0xc0) == 0x80; ++more) ++end;
  return fmt::format("at byte {} (`{}{}`)", number, begin > 0 ? "..." : "",
                     base::shown(text.substr(begin, end - begin)));
}

/// Returns whether the text begins with the escape of one of the 1,024 surrogates from `first` on.
bool begins_with_surrogate(std::string_view text, unsigned first) {
  unsigned unit = 0;
  if (text.starts_with("\\u") && text.size() >= kUnicodeEscapeBytes)
    std::from_chars(text.data() + 2, text.data() + kUnicodeEscapeBytes, unit, 16);
  return unit >= first && unit < first + 0x400;
}

/// Removes the parser's prefix, and its quotation of the last token, which can have any length.
std::string reason_of_parser(std::string_view message, bool is_in_string) {
  message.remove_prefix(message.find(" - ") + 3);
  const std::size_t token = message.find("; last read: ");
  if (token == std::string_view::npos) return base::shown(message);
  return fmt::format("{}{}", message.substr(0, token),
                     is_in_string ? ""
                                  : "; JSON has names and strings in double quotes, decimal "
                                    "numbers, true, false and null");
}

std::string syntax_error_in(std::string_view text, const nlohmann::json::parse_error& error) {
  if (const std::size_t at = lone_surrogate_in(text); at < error.byte - 1)
    return fmt::format(
        "a lone surrogate {}; it is half of a character, such as an emoji that was cut in two",
        place_in_json(text, at + kUnicodeEscapeBytes));
  bool is_in_string = false;
  for (std::size_t at = 0; at + 1 < error.byte && at < text.size(); ++at) {
    if (text[at] == '"') is_in_string = !is_in_string;
    if (text[at] == '\\') ++at;
  }
  return fmt::format("syntax error {}: {}", place_in_json(text, error.byte),
                     reason_of_parser(error.what(), is_in_string));
}

}  // namespace

std::size_t invalid_utf8_in(std::string_view text) {
  for (std::size_t at = 0, size = 0; at < text.size(); at += size) {
    const std::string_view rest = text.substr(at);
    size = static_cast<unsigned char>(rest.front()) < 0x80 ? 1 : base::printable_bytes(rest);
    if (size == 0 && rest.size() > 1 && rest[0] == '\xc2' && (rest[1] & 0xc0) == 0x80) size = 2;
    for (const char* unprintable : {"\xe2\x80\xa8", "\xe2\x80\xa9", "\xef\xbf\xbe", "\xef\xbf\xbf"})
      if (size == 0 && rest.starts_with(unprintable)) size = 3;
    if (size == 0) return at;
  }
  return std::string_view::npos;
}

std::size_t lone_surrogate_in(std::string_view json, std::size_t from) {
  constexpr unsigned kHigh = 0xd800;
  constexpr unsigned kLow = 0xdc00;
  for (std::size_t at = json.find('\\', from); at != json.npos; at = json.find('\\', at + 2)) {
    const std::string_view escape = json.substr(at);
    const bool is_high = begins_with_surrogate(escape, kHigh);
    if (is_high && begins_with_surrogate(escape.substr(kUnicodeEscapeBytes), kLow))
      at += kUnicodeEscapeBytes;
    else if (is_high || begins_with_surrogate(escape, kLow))
      return at;
  }
  return std::string_view::npos;
}

std::string json_error_in(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return "the text begins with the byte order mark of UTF-16; expected UTF-8";
  if (const std::size_t at = invalid_utf8_in(text); at != std::string_view::npos)
    return fmt::format("invalid UTF-8 {}; JSON must be encoded as UTF-8",
                       place_in_json(text, at + 1));
  // The parser would take a null byte for the end of its input.
  if (const std::size_t at = text.find('\0'); at != std::string_view::npos)
    return fmt::format("a null byte at byte {}; expected UTF-8 and not UTF-16, or \\u0000", at + 1);
  try {
    [[maybe_unused]] const auto parsed = nlohmann::json::parse(text);
    return {};
  } catch (const nlohmann::json::parse_error& error) {
    if (text.substr(std::min(error.byte - 1, text.size())).starts_with(kByteOrderMark))
      return fmt::format("a byte order mark at byte {}; expected one only at byte 1", error.byte);
    return syntax_error_in(text, error);
  } catch (const nlohmann::json::out_of_range&) {
    return "a number is out of range; expected one between -1.79e308 and 1.79e308";
  }
}

}  // namespace ovid::entities
