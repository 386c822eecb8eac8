#pragma once

// Splits the byte stream of a Redis client into commands: RESP arrays, or inline commands as typed
// into a plain TCP connection. Announced lengths never allocate memory.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "agents/kvs/resp.hpp"

namespace ovid::gateways {

class RespParser {
 public:
  enum class Status : std::uint8_t {
    Incomplete,  ///< call again with the rest of the input and more
    Command,
    TooLarge,  ///< reported once; the rest of that command will be skipped
    Invalid,   ///< the stream cannot continue
  };
  static constexpr std::size_t kLineBytesMax = std::size_t{64} << 10;

  /// Consumes input up to the end of the next command, which may have `limit` bytes.
  Status parse(std::string_view& input, std::size_t limit);
  /// The command as a RESP array, its beginning with its name if it is too large, or why the stream
  /// is invalid. Valid until the next parse().
  const std::string& text() const { return text_; }
  /// Of a command; they point into text().
  const resp::Arguments& arguments() const { return arguments_; }
  std::size_t buffered_bytes() const;
  bool is_inside_command() const { return arguments_left_ > 0; }

 private:
  bool take_whole(std::string_view& input, std::size_t limit);
  Status finish_command();
  Status parse_line(std::string_view line, std::size_t limit);
  Status parse_inline(std::string_view line, std::size_t limit);
  Status invalid(std::string_view reason);

  std::string text_;
  resp::Arguments arguments_;
  std::size_t arguments_left_ = 0;  // including the one that is being read
  std::size_t bytes_left_ = 0;      // of that argument, with its CRLF; 0: a line is next
  bool has_name_ = false;
  bool skipping_ = false;
  bool first_line_ = true;
};

}  // namespace ovid::gateways
