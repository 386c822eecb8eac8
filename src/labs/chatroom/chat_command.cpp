#include "labs/chatroom/chat_command.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/wire/master_line.hpp"

namespace ovid::agents {

ChatCommand parse_chat_command(std::string_view line) {
  const std::size_t space = line.find(' ');
  const std::string_view verb = line.substr(0, space);
  if (verb == "broadcast") {
    if (space == std::string_view::npos || space + 1 == line.size())
      return Malformed{"broadcast needs a text"};
    return Broadcast{line.substr(space + 1)};
  }
  if (line == "get") return Get{};
  if (line == "alive") return Alive{};
  if (line == "count") return Count{};
  if (line == "crash") return Crash{};
  if (line.empty()) return Malformed{"empty line"};
  return Malformed{fmt::format("unknown command: {}", wire::excerpt(line))};
}

std::string alive_line(const std::vector<base::NodeId>& ascending) {
  std::vector<std::string> names;
  for (const base::NodeId id : ascending) names.push_back(std::to_string(id.value));
  return alive_line_of(names);
}

std::string alive_line_of(const std::vector<std::string>& names) {
  return fmt::format("alive {}\n", fmt::join(names, ","));
}

std::string count_line(std::size_t messages) {
  return fmt::format("count {}\n", messages);
}

}  // namespace ovid::agents
