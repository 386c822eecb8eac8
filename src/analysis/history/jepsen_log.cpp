#include "analysis/history/jepsen_log.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "analysis/history/parse_error.hpp"

namespace ovid::history {
namespace {

constexpr std::size_t kNoMessage = std::string_view::npos;

/// The offset of the message, if the line comes from a logger that reports operations.
std::size_t logged_message(std::string_view line) {
  const std::size_t logger = std::min(line.find("jepsen.util"), line.find("jepsen.print"));
  return line.find_first_not_of(" \t-:", line.find_first_of(" \t", logger));
}

std::size_t bare_message(std::string_view line) {
  return line.find(':') < line.size() ? line.find_first_not_of(" \t:") : kNoMessage;
}

/// Whether the message has a process number, then a keyword or (if it was cut off) nothing. Any
/// first word counts before :invoke or :ok, so that a damaged event is reported, not skipped.
bool is_client_event(std::string_view message) {
  const std::string_view process = message.substr(0, message.find_first_of(" \t\r"));
  message.remove_prefix(
      std::min(message.find_first_not_of(" \t\r", process.size()), message.size()));
  if (process.empty() || process == "nemesis") return false;
  if (process.find_first_not_of("0123456789") == std::string_view::npos)
    return message.empty() || message.starts_with(':');
  return message.starts_with(":invoke\t") || message.starts_with(":ok\t");
}

/// Reads the columns that `text` starts with. What follows them is free-form error text.
Edn logged_event(std::string_view text, std::size_t line) {
  EdnReader reader(text, line);
  Edn event{Edn::Kind::Map};
  for (const char* column : {":process", ":type", ":f", ":value"}) {
    // A continuation line is indented; any other line belongs to the next entry.
    if (!reader.more() || text.substr(0, text.size() - reader.rest().size()).ends_with('\n'))
      throw ParseError(line, "incomplete event; expected process, type, operation and value");
    event.items.push_back({Edn::Kind::Word, column});
    event.items.push_back(reader.next());
    if (event.at(":f") && (event.at(":type")->is(":fail") || event.at(":type")->is(":info"))) break;
  }
  return event;
}

/// A log captured from a console may contain ANSI colour codes, which are not part of any value.
std::string without_colours(std::string_view text) {
  std::string plain;
  for (std::size_t at = text.find("\x1b["); at < text.size(); at = text.find("\x1b[")) {
    plain += text.substr(0, at);
    text.remove_prefix(std::min(text.find_first_not_of("0123456789;", at + 2), text.size() - 1) +
                       1);
  }
  return plain.append(text);
}

void read_log_lines(std::string_view text, std::size_t (*find_message)(std::string_view),
                    JepsenReader& jepsen) {
  const Edn nemesis = EdnReader("{:process :nemesis :type :info}").next();
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (const std::size_t at = find_message(line); at != kNoMessage) {
      const std::string_view message = line.substr(at);
      if (is_client_event(message))
        jepsen.read(logged_event(text.substr(at), number), number);
      else if (message.starts_with("nemesis") && message.find(":info") != std::string_view::npos)
        jepsen.read(nemesis, number);
    }
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

}  // namespace

void read_jepsen_log(std::string_view text, JepsenReader& jepsen) {
  const std::string plain = without_colours(text);
  read_log_lines(plain, logged_message, jepsen);
  // In a log, bare events are quotations in the final analysis, not part of the history.
  if (!jepsen.has_events()) read_log_lines(plain, bare_message, jepsen);
}

}  // namespace ovid::history
