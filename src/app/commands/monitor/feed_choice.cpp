#include "app/commands/monitor/feed_choice.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "platform/cli/arguments.hpp"
#include "runtime/server/options/node_options.hpp"
#include "runtime/server/security/credentials.hpp"

namespace ovid::app {
namespace {

constexpr int kFeedBasePortMin = 1024;
constexpr int kFeedPortMax = 65535 - kFeedAbove - base::kNodesMax;

}  // namespace

base::NodeId rank_of(const config::Configuration& service, const std::string& option,
                     const std::string& box) {
  const auto& boxes = service.boxes;
  const auto found = std::ranges::find(boxes, box, &config::Box::name);
  if (found == boxes.end()) refuse(option, box, "is not one of " + names_of_boxes(service));
  return {static_cast<std::uint16_t>(found - boxes.begin())};
}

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
  const auto take = [&choice](const std::string&, const std::vector<std::string>& texts) {
    choice.arguments = texts;
  };
  add(command, "id", "FILE|BOX|ID", take,
      "a service file or JSON configuration, then the boxes or node ids to subscribe to (default: "
      "all)")
      .takes(0, base::kNodesMax);
  add_integer(command, "--nodes", choice.nodes, 1, base::kNodesMax,
              "number of nodes, or an upper bound");
  add_integer(command, "--base-port", choice.grid.base_port, kFeedBasePortMin, kFeedPortMax,
              "base port of the grid (or OVID_BASE_PORT)");
  add(command, "--feed", "tcp|ipc", take_choice(choice.in_files, kFeeds),
      "feed transport of the nodes")
      .shown_default("tcp; ipc with FILE");
  add_text(command, "--grid", "NAME", choice.grid.name,
           "grid name (or OVID_GRID); used only with --feed ipc");
  add_text(command, "--config", "FILE", choice.file,
           "subscribe to the boxes of this service file or JSON configuration");
  add_text(command, "--key", "PATH", choice.key, kKeyOptionHelp);
}

void complete_feeds(const CLI::App& command, const Surroundings& surroundings,
                    FeedFileReader read_file, FeedChoice& choice) {
  const Environment& variable = surroundings.variable;
  constexpr const char* kBasePort = "OVID_BASE_PORT";
  const std::string text = variable(kBasePort);
  if (is_open(command, "--base-port") && !text.empty())
    take_integer(choice.grid.base_port, kFeedBasePortMin, kFeedPortMax)(kBasePort, {text});
  if (is_open(command, "--grid")) choice.grid.name = variable("OVID_GRID");
  choice.folder = feed_folder(variable);
  std::vector<std::string>& chosen = choice.arguments;
  const bool names_file = choice.file.empty() && !chosen.empty() &&
                          chosen.front().find_first_of("./") != std::string::npos;
  if (names_file) {
    choice.file = chosen.front();
    chosen.erase(chosen.begin());
  }
  if (!choice.file.empty()) read_file(names_file ? "file" : "--config", surroundings.kinds, choice);
  if (const auto& service = choice.service) {
    choice.follows_service = chosen.empty();
    if (chosen.empty())
      for (const config::Box& box : service->boxes) chosen.push_back(box.name);
    for (const std::string& each : chosen) {
      const base::NodeId rank = rank_of(*service, "box", each);
      choice.boxes[rank] = service->boxes[rank.value];
    }
    return;
  }
  for (const std::string& each : chosen) {
    const auto id = base::read_integer(each, 0, base::kNodesMax - 1);
    if (!id) refuse("id", each, fmt::format("is not a node id, 0..{}", base::kNodesMax - 1));
    choice.ids.push_back(*id);
  }
}

}  // namespace ovid::app
