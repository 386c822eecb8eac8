#include "runtime/gateways/protocol/resp_parser.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include "core/base/check.hpp"
#include "core/wire/foreign.hpp"
#include "runtime/gateways/protocol/stream_session.hpp"

namespace ovid::gateways {
namespace {

constexpr std::int64_t kAnnouncedLengthMax = std::int64_t{512} << 20;
constexpr std::size_t kEmptyBulkBytes = 6;
constexpr std::size_t kRetainedCommandBytes = 4096;
constexpr std::size_t kRetainedArguments = 64;
constexpr std::string_view kBlanks = " \t\r\n";

char take_byte(std::string_view& line) {
  const char byte = line.front();
  line.remove_prefix(1);
  return byte;
}

/// Decodes what follows a backslash.
char take_escape(std::string_view& line) {
  const char name = take_byte(line);
  unsigned char byte = 0;
  if (name == 'x' && line.size() >= 2 &&
      std::from_chars(line.data(), line.data() + 2, byte, 16).ptr == line.data() + 2) {
    line.remove_prefix(2);
    return static_cast<char>(byte);
  }
  const std::size_t index = std::string_view("nrtba").find(name);
  return index == std::string_view::npos ? name : "\n\r\t\b\a"[index];
}

/// One argument of an inline command, quoted as for redis-cli. nullopt if a quote is unbalanced.
std::optional<std::string> take_inline_argument(std::string_view& line) {
  std::string word(line.substr(0, line.find_first_of(" \t\r\n\"'")));
  line.remove_prefix(word.size());
  if (!line.starts_with('"') && !line.starts_with('\'')) return word;
  for (const char quote = take_byte(line); line.size() >= 2;) {
    const char byte = take_byte(line);
    if (byte == quote) return line.find_first_of(kBlanks) == 0 ? std::optional(word) : std::nullopt;
    word += byte == '\\' && (quote == '"' || line.starts_with(quote)) ? take_escape(line) : byte;
  }
  return std::nullopt;
}

}  // namespace

RespParser::Status RespParser::parse(std::string_view& input, std::size_t limit) {
  if (arguments_left_ == 0 || skipping_) {
    text_.clear();
    arguments_.clear();
    if (text_.capacity() > kRetainedCommandBytes) text_.shrink_to_fit();
    if (arguments_.capacity() > kRetainedArguments) arguments_ = resp::Arguments();
  }
  if (arguments_left_ == 0 && take_whole(input, limit)) return Status::Command;
  while (!input.empty()) {
    if (first_line_ && wire::begins_tls(input)) return invalid("TLS is not supported");
    if (bytes_left_ == 0) {
      const std::size_t end = input.substr(0, kLineBytesMax).find('\n');
      if (end == std::string_view::npos)
        return input.size() < kLineBytesMax ? Status::Incomplete
                                            : invalid("too big inline request");
      const Status status = parse_line(input.substr(0, end + 1), limit);
      input.remove_prefix(end + 1);
      if (status != Status::Incomplete) return status;
      continue;
    }
    const std::string_view bytes = input.substr(0, bytes_left_);
    input.remove_prefix(bytes.size());
    bytes_left_ -= bytes.size();
    if (!skipping_) append_within(text_, bytes, limit);
    if (bytes_left_ > 0) break;
    if (!skipping_ && !text_.ends_with("\r\n")) return invalid("expected CRLF after a bulk string");
    has_name_ = true;
    if (--arguments_left_ == 0 && !skipping_) return finish_command();
  }
  return Status::Incomplete;
}

std::size_t RespParser::buffered_bytes() const {
  const std::size_t count =
      arguments_.capacity() > kRetainedArguments ? arguments_.capacity() : arguments_.size();
  return memory_of(text_) + count * sizeof(std::string_view);
}

/// The usual case: an array that has arrived in one piece.
bool RespParser::take_whole(std::string_view& input, std::size_t limit) {
  const std::string_view allowed = input.substr(0, limit);
  std::string_view rest = allowed;
  const bool is_complete = resp::take_command(rest, arguments_);
  std::size_t size = resp::header_size(arguments_.size());
  for (const std::string_view each : arguments_) size += resp::bulk_size(each);
  if (!is_complete || size != allowed.size() - rest.size()) {  // leading zeros are an error
    arguments_.clear();
    return false;
  }
  text_.append(input.data(), size);
  for (std::string_view& each : arguments_)
    each = {text_.data() + (each.data() - input.data()), each.size()};
  input.remove_prefix(size);
  first_line_ = false;
  return true;
}

RespParser::Status RespParser::finish_command() {
  std::string_view text = text_;
  base::check(resp::take_command(text, arguments_), "a command is well-formed");
  return Status::Command;
}

RespParser::Status RespParser::parse_line(std::string_view line, std::size_t limit) {
  if (arguments_left_ == 0 && !line.starts_with('*')) return parse_inline(line, limit);
  first_line_ = false;
  const auto number =
      line.ends_with("\r\n") ? resp::parse_integer(line.substr(1, line.size() - 3)) : std::nullopt;
  if (arguments_left_ == 0) {
    if (!number || *number > kAnnouncedLengthMax) return invalid("invalid multibulk length");
    if (*number <= 0) return Status::Incomplete;
    arguments_left_ = static_cast<std::size_t>(*number);
    skipping_ = has_name_ = false;
  } else {
    if (!line.starts_with('$')) return invalid(std::string("expected '$', got '") + line[0] + "'");
    if (!number || *number < 0 || *number > kAnnouncedLengthMax)
      return invalid("invalid bulk length");
    bytes_left_ = static_cast<std::size_t>(*number) + 2;
  }
  if (skipping_) return Status::Incomplete;
  append_within(text_, line, limit);
  // The name decides what else a refusal fails, so the number of arguments counts only after it.
  const std::size_t later_bytes = has_name_ ? (arguments_left_ - 1) * kEmptyBulkBytes : 0;
  skipping_ = text_.size() + bytes_left_ + later_bytes > limit;
  return skipping_ ? Status::TooLarge : Status::Incomplete;
}

RespParser::Status RespParser::parse_inline(std::string_view line, std::size_t limit) {
  // A web page can make a browser send commands in the body of a request.
  if ((first_line_ && line.substr(line.rfind(' ') + 1).starts_with("HTTP/")) ||
      resp::is_keyword(line.substr(0, 5), "post ") || resp::is_keyword(line.substr(0, 5), "host:"))
    return invalid("this port expects Redis clients, not HTTP");
  std::size_t count = 0;
  for (; line.find_first_not_of(kBlanks) != std::string_view::npos; ++count) {
    line.remove_prefix(line.find_first_not_of(kBlanks));
    const auto argument = take_inline_argument(line);
    if (!argument) return invalid("unbalanced quotes in request");
    resp::append_bulk(text_, *argument);
  }
  if (count == 0) return Status::Incomplete;
  first_line_ = false;
  text_.insert(0, resp::header('*', count));
  return text_.size() > limit ? Status::TooLarge : finish_command();
}

RespParser::Status RespParser::invalid(std::string_view reason) {
  text_ = reason;
  return Status::Invalid;
}

}  // namespace ovid::gateways
