#include "analysis/history/jepsen_log.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "analysis/history/operation.hpp"
#include "analysis/history/parse_error.hpp"

namespace ovid::history {
namespace {

constexpr std::size_t kNoMessage = std::string_view::npos;

/// The offset of the message, if the line comes from a logger that reports operations.
std::size_t logged_message(std::string_view line) {
  const std::size_t logger = std::min(line.find("jepsen.util"), line.find("jepsen.print"));
  return line.find_first_not_of(" \t-:", line.find_first_of(" \t", logger));
}

std::string_view take_log_column(std::string_view& rest) {
  const std::string_view column = rest.substr(0, rest.find_first_of(" \t\r"));
  rest.remove_prefix(std::min(rest.find_first_not_of(" \t\r", column.size()), rest.size()));
  return column;
}

std::string_view after_last_colon(std::string_view column) {
  return column.substr(column.rfind(':') + 1);
}

bool names_event_type(std::string_view column) {
  const std::string_view name = after_last_colon(column);
  return name == "invoke" || name == "ok" || name == "fail" || name == "info";
}

/// Whether the message resembles "process :type :operation". One column may be damaged or missing,
/// so that such an event is reported, not skipped.
bool is_client_event(std::string_view message, bool is_logged) {
  const std::string_view process = take_log_column(message);
  if (process.empty() || process == "nemesis") return false;
  if (message.starts_with(":invoke\t") || message.starts_with(":ok\t")) return true;
  const std::string_view type = take_log_column(message);
  const std::string_view operation = take_log_column(message);
  const bool has_operation = kind_named(after_last_colon(operation)).has_value();
  if (process.find_first_not_of("0123456789") == std::string_view::npos)
    return (type.empty() && is_logged) || type.starts_with(':') ||
           (has_operation && (operation.starts_with(':') || names_event_type(type)));
  return type.starts_with(':') &&
         ((names_event_type(type) && has_operation) ||
          (names_event_type(process) && kind_named(after_last_colon(type))));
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

bool starts_final_analysis(std::string_view line) {
  return line.find("Analy") < line.size() || line.find("inearizable") < line.size();
}

}  // namespace

void read_jepsen_log(std::string_view text, JepsenEvents& jepsen) {
  const std::string plain = without_colours(text);
  text = plain;
  const Edn nemesis = EdnReader("{:process :nemesis :type :info}").next();
  bool has_logged = false;
  bool has_bare = false;
  bool in_analysis = false;  // The analysis quotes logged events without their prefix.
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    std::size_t at = std::min(line.find_first_not_of(" \t:"), line.size());
    // The value or error text of a bare event may mention a logger.
    const bool is_logged =
        logged_message(line) != kNoMessage && !is_client_event(line.substr(at), false);
    if (is_logged) at = logged_message(line);
    const std::string_view message = line.substr(at);
    if (message.starts_with("nemesis") && message.find(":info") != std::string_view::npos) {
      jepsen.read(nemesis, number);
    } else if (!is_client_event(message, is_logged)) {
      in_analysis |= has_logged && starts_final_analysis(line);
    } else if (is_logged || !in_analysis) {
      (is_logged ? has_logged : has_bare) = true;
      if (has_logged && has_bare)
        throw ParseError(number, "events with and without a logger prefix cannot be mixed");
      in_analysis = false;
      jepsen.read(logged_event(text.substr(at), number), number);
    }
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

}  // namespace ovid::history
