#include "agents/kvs/readable_resp.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "agents/kvs/resp.hpp"

namespace ovid::resp {
namespace {

constexpr int kReadableDepthMax = 8;

void append_word(std::string& text, std::string_view word) {
  if (!word.empty() && word.find_first_of(" \t\r\n\"[];()") == std::string_view::npos) {
    text += word;
    return;
  }
  text += '"';
  for (const char each : word) (text += each == '"' || each == '\\' ? "\\" : "") += each;
  text += '"';
}

/// Removes one value from the input. False if there is none.
bool append_readable(std::string& text, std::string_view& input, int depth) {
  const std::size_t end = input.find("\r\n");
  if (end == 0 || end == std::string_view::npos || depth > kReadableDepthMax) return false;
  const char type = input.front();
  const std::string_view line = input.substr(1, end - 1);
  input.remove_prefix(end + 2);
  if (std::string_view("+-:,(#").find(type) != std::string_view::npos) {
    (text += type == '-' ? "(error) " : "") += line;
    return true;
  }
  if (type == '_' || ((type == '$' || type == '*') && line == "-1")) {
    text += "(nil)";
    return true;
  }
  const std::optional<std::int64_t> number = parse_integer(line);
  if (!number || *number < 0 || *number > std::ssize(input)) return false;
  const auto count = static_cast<std::size_t>(*number);
  if (type == '$' || type == '=') {
    append_word(text, input.substr(0, count));
    const bool is_whole = input.substr(count).starts_with("\r\n");
    input.remove_prefix(std::min(count + 2, input.size()));
    return is_whole;
  }
  if (std::string_view("*~>%").find(type) == std::string_view::npos) return false;
  const bool has_brackets = depth > 0 || count == 0;
  if (has_brackets) text += '[';
  for (std::size_t i = 0; i < (type == '%' ? 2 * count : count); ++i)
    if (!append_readable(text += i > 0 ? " " : "", input, depth + 1)) return false;
  if (has_brackets) text += ']';
  return true;
}

}  // namespace

std::string readable(std::string_view message) {
  std::string text;
  for (std::string_view left = message; !left.empty();)
    if (!append_readable(text += text.empty() ? "" : "; ", left, 0)) return std::string(message);
  return text;
}

}  // namespace ovid::resp
