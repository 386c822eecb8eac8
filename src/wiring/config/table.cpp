#include "wiring/config/table.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <vector>

#include <fmt/format.h>

namespace ovid::config {
namespace {

template <std::size_t Columns>
std::string aligned(const std::vector<std::array<std::string, Columns>>& rows) {
  std::array<std::size_t, Columns> widths{};
  for (const auto& row : rows)
    for (std::size_t i = 0; i < Columns; ++i) widths[i] = std::max(widths[i], row[i].size());
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < Columns; ++i) text += fmt::format("{:<{}}  ", row[i], widths[i]);
    text.erase(text.find_last_not_of(' ') + 1);
    text += '\n';
  }
  return text;
}

std::string text_of(const Routes& routes) {
  std::string text;
  for (const auto& [id, targets] : routes) {
    text += fmt::format("{}{} ->", text.empty() ? "" : ", ", id.value);
    for (const Target& each : targets) text += fmt::format(" {}:{}", each.agent.value, each.port);
  }
  return text.empty() ? "-" : text;
}

}  // namespace

std::string table_of(const Configuration& configuration) {
  std::vector<std::array<std::string, 4>> agents{{"AGENT", "TYPE", "BOX", "ROUTES"}};
  std::vector<std::array<std::string, 2>> boxes{{"BOX", "AGENTS"}};
  for (const Box& each : configuration.boxes) boxes.push_back({each.name, ""});
  for (const auto& [id, agent] : configuration.agents) {
    auto& [name, in_box] = boxes[agent.box + 1];
    agents.push_back({std::to_string(id.value), agent.type, name, text_of(agent.routes)});
    in_box += (in_box.empty() ? "" : ", ") + std::to_string(id.value);
  }
  return aligned(agents) + "\n" + aligned(boxes);
}

}  // namespace ovid::config
