#include "agents/kvs/resp.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::resp {
namespace {

constexpr std::size_t kNoNumber = std::numeric_limits<std::size_t>::max();

bool has_line_end(std::string_view text, std::size_t at) {
  return at + 1 < text.size() && text[at] == '\r' && text[at + 1] == '\n';
}

/// Like take_header. Every request passes through here several times for each argument.
inline std::size_t take_number(std::string_view& input, char type) {
  if (!input.starts_with(type)) return kNoNumber;
  std::size_t number = 0;
  std::size_t at = 1;
  for (; at < input.size() && input[at] >= '0' && input[at] <= '9'; ++at)
    if (__builtin_mul_overflow(number, std::size_t{10}, &number) ||
        __builtin_add_overflow(number, static_cast<std::size_t>(input[at] - '0'), &number))
      return kNoNumber;
  if (at == 1 || !has_line_end(input, at)) return kNoNumber;
  input.remove_prefix(at + 2);
  return number;
}

/// Returns the size.
std::size_t write_header(char* to, char type, std::size_t number) {
  const std::size_t size = header_size(number);
  to[0] = type;
  std::to_chars(to + 1, to + size - 2, number);
  to[size - 2] = '\r';
  to[size - 1] = '\n';
  return size;
}

}  // namespace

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
  const std::size_t number = take_number(input, type);
  return number == kNoNumber ? std::nullopt : std::optional(number);
}

bool take_command(std::string_view& input, Arguments& arguments) {
  arguments.clear();
  const std::size_t count = take_number(input, '*');
  if (count == 0 || count == kNoNumber) return false;
  arguments.reserve(std::min<std::size_t>(count, 16));
  for (std::size_t left = count; left > 0; --left) {
    const std::size_t size = take_number(input, '$');
    if (size > input.size() || !has_line_end(input, size)) return false;
    arguments.emplace_back(input.data(), size);
    input.remove_prefix(size + 2);
  }
  return true;
}

std::size_t value_size(std::string_view input) {
  std::string_view rest = input;
  for (std::size_t values = 1; values > 0; --values) {
    if (rest.empty()) return 0;
    const char type = rest.front();
    const std::size_t number = take_number(rest, type);
    if (number == kNoNumber) {
      const std::size_t end = rest.find("\r\n");
      if (end == std::string_view::npos) return 0;
      rest.remove_prefix(end + 2);
    } else if (type == '$') {
      if (number > rest.size() || !has_line_end(rest, number)) return 0;
      rest.remove_prefix(number + 2);
    } else if (type == '*' || type == '~' || type == '%') {
      if (number > rest.size()) return 0;
      values += type == '%' ? 2 * number : number;
    }
  }
  return input.size() - rest.size();
}

std::string header(char type, std::size_t number) {
  std::string text(header_size(number), '\0');
  write_header(text.data(), type, number);
  return text;
}

std::size_t header_size(std::size_t number) {
  std::size_t size = 4;
  for (; number >= 10; number /= 10) ++size;
  return size;
}

void append_bulk(std::string& output, std::string_view bytes) {
  std::array<char, 24> length{};
  const std::size_t size = write_header(length.data(), '$', bytes.size());
  output.reserve(output.size() + size + bytes.size() + 2);
  output.append(length.data(), size).append(bytes).append("\r\n");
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

std::string subcommand_error(const Arguments& args, std::string_view known) {
  const auto in_case = [](std::string_view word, char a) {
    std::string text(word);
    for (char& each : text)
      if ((each | 0x20) >= 'a' && (each | 0x20) <= 'z')
        each = static_cast<char>((each | 0x20) - 'a' + a);
    return text;
  };
  if (is_one_of(args[1], known))
    return arity_error(in_case(args[0], 'a') + "|" + in_case(args[1], 'a'));
  return error("ERR unknown subcommand '" + std::string(args[1].substr(0, 128)) + "'. Try " +
               in_case(args[0], 'A') + " HELP.");
}

}  // namespace ovid::resp
