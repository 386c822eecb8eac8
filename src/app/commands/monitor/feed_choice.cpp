#include "app/commands/monitor/feed_choice.hpp"

#include <string>
#include <variant>

#include <fmt/format.h>

#include "app/cli/arguments.hpp"
#include "app/runtime/configuration_file.hpp"
#include "core/base/numbers.hpp"
#include "wiring/box/placement.hpp"

namespace ovid::app {
namespace {

constexpr int kPortMin = 1024;
constexpr int kFeedPortMax = 65535 - kFeedAbove - base::kNodesMax;

}  // namespace

std::map<base::NodeId, std::string> FeedChoice::endpoints() const {
  std::map<base::NodeId, std::string> endpoints;
  const auto add = [&](int id) {
    endpoints[{static_cast<std::uint16_t>(id)}] =
        in_files ? feed_in(folder, grid, id) : feed_at(grid.base_port + id + kFeedAbove);
  };
  for (const int id : ids) add(id);
  for (int id = 0; ids.empty() && id < nodes; ++id) add(id);
  for (const auto& [node, endpoint] : endpoints) make_feed_folder(endpoint);
  return endpoints;
}

void declare_feeds(CLI::App& command, FeedChoice& choice) {
  const auto take_ids = [&choice](const std::string& called,
                                  const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
      const auto id = base::read_integer(text, 0, base::kNodesMax - 1);
      if (!id) refuse(called, text, fmt::format("is not a node id, 0..{}", base::kNodesMax - 1));
      choice.ids.push_back(*id);
    }
  };
  add(command, "id", fmt::format("0..{}", base::kNodesMax - 1), take_ids,
      "nodes to subscribe to (default: all)")
      .takes(0, base::kNodesMax);
  add_integer(command, "--nodes", choice.nodes, 1, base::kNodesMax,
              "number of nodes, or an upper bound");
  add_integer(command, "--base-port", choice.grid.base_port, kPortMin, kFeedPortMax,
              "base port of the grid (or OVID_BASE_PORT)");
  add(command, "--feed", "tcp|ipc", take_choice(choice.in_files, kFeeds),
      "feed transport of the nodes")
      .shown_default("tcp");
  add_text(command, "--grid", "NAME", choice.grid.name,
           "grid name (or OVID_GRID); used only with --feed ipc");
  add_text(command, "--config", "FILE", choice.file,
           "subscribe to the boxes of this configuration; node ids follow the order of box names");
}

void complete_feeds(const CLI::App& command, const Surroundings& surroundings, FeedChoice& choice) {
  const Environment& variable = surroundings.variable;
  constexpr const char* kBasePort = "OVID_BASE_PORT";
  const std::string text = variable(kBasePort);
  if (is_open(command, "--base-port") && !text.empty())
    take_integer(choice.grid.base_port, kPortMin, kFeedPortMax)(kBasePort, {text});
  if (is_open(command, "--grid")) choice.grid.name = variable("OVID_GRID");
  choice.folder = feed_folder(variable);
  if (choice.file.empty()) return;
  const auto file = read_configuration(choice.file, surroundings.kinds);
  if (std::holds_alternative<Unusable>(file)) refuse("--config", choice.file, "cannot be used");
  const auto& grid = std::get<config::Configuration>(file);
  choice.nodes = static_cast<int>(grid.boxes.size());
  choice.grid.name = box::grid_name(grid);
  choice.in_files = true;
}

}  // namespace ovid::app
