#pragma once
// Bytes of any kind on one line, for people: without control characters.

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>

namespace ovid::base {

inline constexpr std::size_t kShownBytesMax = 100;

/// The largest offset up to `at` at which the text can be cut without splitting a UTF-8 character.
inline std::size_t character_boundary(std::string_view text, std::size_t at) {
  if (at >= text.size()) return text.size();
  for (int back = 0; back < 3 && at > 0 && (text[at] & 0xc0) == 0x80; ++back) --at;
  return at;
}

/// The whole characters within the first `bytes_max` bytes, followed by "..." if there is more.
inline std::string truncated(std::string_view text, std::size_t bytes_max) {
  std::string prefix(text.substr(0, character_boundary(text, bytes_max)));
  if (text.size() > bytes_max) prefix += "...";
  return prefix;
}

struct Character {
  std::size_t size = 1;  ///< This is the longest prefix of a valid character, and at least 1.
  bool is_whole = false;
};

/// Measures the UTF-8 character (RFC 3629, section 4) with which a nonempty text begins.
inline Character first_character(std::string_view text) {
  const auto byte = [text](std::size_t at) -> unsigned {
    return at < text.size() ? static_cast<unsigned char>(text[at]) : 0;
  };
  const unsigned first = byte(0);
  if (first < 0xc2 || first > 0xf4) return {1, first < 0x80};
  // The second byte's range excludes long forms, surrogates and what lies beyond U+10FFFF.
  const unsigned min = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
  const unsigned max = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
  if (byte(1) < min || byte(1) > max) return {1, false};
  const std::size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  for (std::size_t at = 2; at < size; ++at)
    if (byte(at) < 0x80 || byte(at) > 0xbf) return {at, false};
  return {size, true};
}

/// Writes a code point as UTF-8, and returns the end of the output.
auto write_utf8(std::output_iterator<char> auto to, char32_t code) {
  const int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  *to++ = static_cast<char>(more == 0 ? code : 0xff80U >> more | code >> 6 * more);
  for (int i = more - 1; i >= 0; --i) *to++ = static_cast<char>(0x80 | (code >> 6 * i & 0x3f));
  return to;
}

/// How many bytes the character has with which the text begins: 1..4, or 0 if it is none of UTF-8
/// or one that controls something (also U+0080..U+009F, and the separators U+2028 and U+2029) or
/// that XML forbids (U+FFFE and U+FFFF).
inline std::size_t printable_bytes(std::string_view text) {
  if (text.empty()) return 0;
  const auto [size, is_whole] = first_character(text);
  if (!is_whole) return 0;
  if (size == 1) return text[0] < 0x20 || text[0] == 0x7f ? 0 : 1;
  if (text[0] == '\xc2' && static_cast<unsigned char>(text[1]) < 0xa0) return 0;
  if (text.starts_with("\xe2\x80\xa8") || text.starts_with("\xe2\x80\xa9")) return 0;
  if (text.starts_with("\xef\xbf\xbe") || text.starts_with("\xef\xbf\xbf")) return 0;
  return size;
}

/// Whether printable_bytes() accepts every character of the text. Keys and names must be printable.
inline bool is_printable(std::string_view text) {
  while (const std::size_t size = printable_bytes(text)) text.remove_prefix(size);
  return text.empty();
}

/// Like printable_bytes(), but also 0 for a character with Unicode's property Bidi_Control. Such a
/// character is valid in a key, but makes a terminal reorder the rest of the line.
inline std::size_t displayable_bytes(std::string_view text) {
  const std::size_t size = printable_bytes(text);
  if (text.starts_with("\xd8\x9c")) return 0;  // U+061C
  if (size != 3 || text[0] != '\xe2') return size;
  const int code = 0x2000 | ((text[1] & 0x3f) << 6) | (text[2] & 0x3f);
  const bool is_mark = code == 0x200e || code == 0x200f;
  const bool is_embedding = code >= 0x202a && code <= 0x202e;
  const bool is_isolate = code >= 0x2066 && code <= 0x2069;
  return is_mark || is_embedding || is_isolate ? 0 : size;
}

/// The whole text. What is not displayable appears as in a string of C: \n, \r, \t or \x1b.
inline std::string on_one_line(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string line;
  line.reserve(text.size());
  while (!text.empty()) {
    const std::size_t size = displayable_bytes(text);
    line += text.substr(0, size);
    if (size == 0) {
      const auto c = static_cast<unsigned char>(text.front());
      line += '\\';
      if (c == '\n' || c == '\r' || c == '\t')
        line += c == '\n' ? 'n' : c == '\r' ? 'r' : 't';
      else
        (line += 'x').append({kDigits[c / 16], kDigits[c % 16]});
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return line;
}

/// Like on_one_line(), but keeps the newlines.
inline std::string printable_lines(std::string_view text) {
  std::string lines;
  for (std::size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    (lines += on_one_line(text.substr(0, end))) += '\n';
    text.remove_prefix(end + 1);
  }
  return lines + on_one_line(text);
}

/// The beginning of a text, with spaces for ASCII control characters, and otherwise like
/// on_one_line(); ends in "..." if it was longer.
inline std::string shown(std::string_view text) {
  std::string line = truncated(text, kShownBytesMax);
  std::replace_if(
      line.begin(), line.end(), [](unsigned char c) { return c < 0x20 || c == 0x7f; }, ' ');
  return on_one_line(line);
}

}  // namespace ovid::base
