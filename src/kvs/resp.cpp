#include "kvs/resp.hpp"

#include <algorithm>
#include <charconv>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::resp {

std::optional<std::int64_t> parse_integer(std::string_view text) {
  if (text.starts_with("-0") || (text.starts_with('0') && text.size() > 1)) return std::nullopt;
  return base::numbers::whole<std::int64_t>(text);
}

bool is_keyword(std::string_view text, std::string_view keyword) {
  return text.size() == keyword.size() &&
         std::equal(text.begin(), text.end(), keyword.begin(), [](char any, char lower) {
           return (any >= 'A' && any <= 'Z' ? any - 'A' + 'a' : any) == lower;
         });
}

bool is_one_of(std::string_view text, std::string_view keywords) {
  for (; !keywords.empty(); keywords = base::first_word(keywords).second)
    if (is_keyword(text, base::first_word(keywords).first)) return true;
  return false;
}

std::optional<std::size_t> take_header(std::string_view& input, char type) {
  if (!input.starts_with(type)) return std::nullopt;
  std::size_t number = 0;
  const auto [end, failure] =
      std::from_chars(input.data() + 1, input.data() + input.size(), number);
  const std::string_view rest = input.substr(static_cast<std::size_t>(end - input.data()));
  if (failure != std::errc() || !rest.starts_with("\r\n")) return std::nullopt;
  input = rest.substr(2);
  return number;
}

bool take_command(std::string_view& input, Arguments& arguments) {
  arguments.clear();
  arguments.reserve(4);
  for (std::size_t left = take_header(input, '*').value_or(0); left > 0; --left) {
    const auto size = take_header(input, '$');
    if (!size || *size > input.size() || !input.substr(*size).starts_with("\r\n")) return false;
    arguments.push_back(input.substr(0, *size));
    input.remove_prefix(*size + 2);
  }
  return !arguments.empty();
}

std::string header(char type, std::size_t number) {
  return type + std::to_string(number) + "\r\n";
}

void append_bulk(std::string& output, std::string_view bytes) {
  const std::string length = header('$', bytes.size());
  output.reserve(output.size() + length.size() + bytes.size() + 2);
  output.append(length).append(bytes).append("\r\n");
}

std::string bulk(std::string_view bytes) {
  std::string output;
  append_bulk(output, bytes);
  return output;
}

std::string command(const Arguments& arguments) {
  std::string encoded = header('*', arguments.size());
  for (const std::string_view each : arguments) append_bulk(encoded, each);
  return encoded;
}

std::string error(std::string_view text) {
  std::string output = "-";
  for (const char each : text) output += each == '\r' || each == '\n' ? ' ' : each;
  return output + "\r\n";
}

std::string arity_error(std::string_view command) {
  return error("ERR wrong number of arguments for '" + std::string(command) + "' command");
}

}  // namespace ovid::resp
