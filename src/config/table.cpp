#include "config/table.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

#include <fmt/format.h>

namespace ovid::config {
namespace {

std::string text_of(const Routes& routes) {
  std::string text;
  for (const auto& [id, targets] : routes) {
    text += fmt::format("{}{} ->", text.empty() ? "" : ", ", id.value);
    for (const Target& each : targets) text += fmt::format(" {}:{}", each.agent.value, each.port);
  }
  return text.empty() ? "-" : text;
}

}  // namespace

std::string aligned(const Table& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const auto& row : rows)
    for (std::size_t i = 0; i < widths.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < widths.size(); ++i)
      text += fmt::format("{:<{}}  ", row[i], widths[i]);
    text.erase(text.find_last_not_of(' ') + 1);
    text += '\n';
  }
  return text;
}

std::string table_of(const Configuration& configuration) {
  Table agents{{"AGENT", "TYPE", "BOX", "ROUTES"}};
  Table boxes{std::vector<std::string>{"BOX", "AGENTS"}};
  for (const Box& each : configuration.boxes) boxes.push_back({each.name, ""});
  for (const auto& [id, agent] : configuration.agents) {
    const std::string& name = boxes[agent.box + 1][0];
    std::string& in_box = boxes[agent.box + 1][1];
    agents.push_back({std::to_string(id.value), agent.type, name, text_of(agent.routes)});
    in_box += (in_box.empty() ? "" : ", ") + std::to_string(id.value);
  }
  return aligned(agents) + "\n" + aligned(boxes);
}

}  // namespace ovid::config
