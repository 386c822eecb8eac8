#include "agents/kvs/lua/power_operators.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>

namespace ovid::lua {
namespace {

bool is_digit_at(std::string_view text, std::size_t at) {
  return at < text.size() && text[at] >= '0' && text[at] <= '9';
}

std::size_t end_of_word(std::string_view text, std::size_t at) {
  while (at < text.size() &&
         (std::isalnum(static_cast<unsigned char>(text[at])) || text[at] == '_'))
    ++at;
  return at;
}

bool begins_numeral(std::string_view text) {
  return is_digit_at(text, text.starts_with('.') ? 1 : 0);
}

/// Of the long string, such as [==[text]==], with which the text begins; 0 if there is none.
std::size_t long_string_size(std::string_view text) {
  if (!text.starts_with('[')) return 0;
  const std::size_t bracket = text.find_first_not_of('=', 1);
  if (bracket == std::string_view::npos || text[bracket] != '[') return 0;
  for (std::size_t at = text.find(']', bracket); at != std::string_view::npos;
       at = text.find(']', at + 1))
    if (text.find_first_not_of('=', at + 1) == at + bracket && text[at + bracket] == ']')
      return at + bracket + 1;
  return text.size();
}

/// Of the token, comment or blank with which the text begins, as Lua 5.1 reads it. Other symbols
/// than dots are taken one character at a time. An unfinished token may exceed the text.
std::size_t token_size(std::string_view text) {
  if (text.starts_with("--")) {
    const std::size_t size = long_string_size(text.substr(2));
    return size > 0 ? 2 + size : text.find_first_of("\r\n");
  }
  if (text.starts_with("..")) return text.starts_with("...") ? 3 : 2;
  if (text[0] == '"' || text[0] == '\'') {
    std::size_t at = 1;
    while (at < text.size() && text[at] != text[0]) at += text[at] == '\\' ? 2U : 1U;
    return at + 1;
  }
  if (!begins_numeral(text))
    return std::max({long_string_size(text), end_of_word(text, 0), std::size_t{1}});
  const std::size_t digits = std::min(text.find_first_not_of("0123456789."), text.size());
  const std::string_view next = text.substr(digits, 2);
  const bool has_signed_exponent = next == "e+" || next == "e-" || next == "E+" || next == "E-";
  return end_of_word(text, digits + (has_signed_exponent ? 2 : 0));
}

/// If not, a numeral after this token is a syntax error, which parentheses could turn into a call.
bool may_precede_operand(std::string_view token) {
  constexpr std::array<std::string_view, 10> kWords{"and", "or",    "not",   "return", "if",
                                                    "in",  "while", "until", "elseif", ".."};
  return std::ranges::count(kWords, token) > 0 ||
         (token.size() == 1 && token.find_first_of("+-*/%^#=<>({[,;") == 0);
}

}  // namespace

// A constant base ends with a numeral, perhaps before closing parentheses. The compiler does not
// take `(2 or nil)` for a constant, nor an expression that contains it.
bool unfold_powers(std::string_view source, std::string& unfolded) {
  if (source.find('^') == std::string_view::npos) return false;
  unfolded.clear();
  bool has_power = false;
  std::size_t copied = 0;
  std::string_view previous;
  std::string_view numeral;  // only closing parentheses have followed it
  for (std::string_view rest = source; !rest.empty();) {
    const std::string_view token = rest.substr(0, token_size(rest));
    rest.remove_prefix(token.size());
    if (token.starts_with("--") || std::isspace(static_cast<unsigned char>(token[0]))) continue;
    has_power |= token == "^";
    if (token == "^" && !numeral.empty()) {
      const auto at = static_cast<std::size_t>(numeral.data() - source.data());
      unfolded.append(source, copied, at - copied).append("(").append(numeral).append(" or nil)");
      copied = at + numeral.size();
    }
    if (token != ")") numeral = begins_numeral(token) && may_precede_operand(previous) ? token : "";
    previous = token;
  }
  if (has_power) unfolded.append(source, copied);
  return has_power;
}

}  // namespace ovid::lua
