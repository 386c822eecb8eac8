#pragma once

// The encoding of commands and replies in RESP2, the Redis serialization protocol.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::resp {

/// The name of a command, then its arguments.
using Arguments = std::vector<std::string_view>;

inline constexpr std::string_view kOk = "+OK\r\n";
inline constexpr std::string_view kNull = "$-1\r\n";
inline constexpr std::string_view kSyntaxError = "-ERR syntax error\r\n";
inline constexpr std::string_view kNotAnInteger =
    "-ERR value is not an integer or out of range\r\n";
inline constexpr std::string_view kWrongType =
    "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
/// A transaction is one message: its commands between these two, which may be in any case.
inline constexpr std::string_view kMulti = "*1\r\n$5\r\nmulti\r\n";
inline constexpr std::string_view kExec = "*1\r\n$4\r\nexec\r\n";

/// Accepts only the canonical form: no plus sign, leading zeros or blanks.
std::optional<std::int64_t> parse_integer(std::string_view text);
/// Compares with a lowercase keyword, ignoring the case of `text`.
bool is_keyword(std::string_view text, std::string_view keyword);
/// `keywords` are separated by spaces.
bool is_one_of(std::string_view text, std::string_view keywords);

/// Removes a line such as "*3\r\n" from the input. nullopt for another type or a negative number.
std::optional<std::size_t> take_header(std::string_view& input, char type);
/// Removes a non-empty array of bulk strings from the input. False if there is none.
bool take_command(std::string_view& input, Arguments& arguments);
/// Returns the size of the first value, in RESP2 or the RESP3 of the store. 0 if it is incomplete.
std::size_t value_size(std::string_view input);

std::string header(char type, std::size_t number);
std::size_t header_size(std::size_t number);
inline std::size_t bulk_size(std::string_view bytes) {
  return header_size(bytes.size()) + bytes.size() + 2;
}
void append_bulk(std::string& output, std::string_view bytes);
std::string bulk(std::string_view bytes);
/// An array of bulk strings.
std::string command(const Arguments& arguments);
/// `text` begins with the error code. Line breaks become spaces.
std::string error(std::string_view text);
std::string arity_error(std::string_view command);
/// For a subcommand that is not among the `known` keywords, or else has the wrong arguments.
std::string subcommand_error(const Arguments& args, std::string_view known);

}  // namespace ovid::resp
