#include "app/commands/doctor/running_box.hpp"

#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include <fmt/format.h>

#include "agents/legacy_json/interface.hpp"
#include "analysis/feed/told.hpp"
#include "platform/zeromq/feed_listener.hpp"
#include "runtime/server/options/configuration_file.hpp"

namespace ovid::app {
namespace {

/// Nodes publish the state of their links once a second.
constexpr std::chrono::milliseconds kLinkReportWait{1500};

/// Where the process has bound ".../boxes-<hash>-<node>.feed"; empty if it has not.
std::filesystem::path feed_socket_of(const Process& process) {
  std::ifstream table("/proc/net/unix");
  for (std::string line; std::getline(table, line);) {
    std::istringstream columns(line);
    std::string text;
    std::uint64_t inode = 0;
    columns >> text >> text >> text >> text >> text >> text >> inode >> std::ws;
    if (process.sockets.contains(inode) && std::getline(columns, text) && text.ends_with(".feed"))
      return text;
  }
  return {};
}

/// The name according to the present contents of the box's file; empty if it cannot be read.
std::string grid_in_file_of(const Process& process, const AgentKinds& kinds) {
  for (const std::string& word : process.arguments) {
    const auto path = std::filesystem::path(fmt::format("/proc/{}/cwd", process.id)) / word;
    if (std::error_code error; !word.ends_with(".json") || !is_regular_file(path, error)) continue;
    const auto file = read_configuration(path, kinds);
    if (const auto* grid = std::get_if<config::Configuration>(&file))
      return compat::grid_name(*grid);
  }
  return {};
}

void read_link_states(std::map<base::NodeId, std::string> feeds, std::vector<MeshPort>& ports) {
  zmq::context_t context = net::make_context();
  net::FeedListener listener(context, feeds, {std::string(observe::LinkFigures::kName)});
  std::map<base::NodeId, std::map<int, bool>> links;
  const auto end = std::chrono::steady_clock::now() + kLinkReportWait;
  while (!feeds.empty() && std::chrono::steady_clock::now() < end) {
    const auto report = feed::told_of(listener.next(kLinkReportWait / 10).value_or(""));
    const auto* link = report ? std::get_if<observe::LinkFigures>(&report->event) : nullptr;
    if (link == nullptr || !feeds.contains(report->node)) continue;
    std::map<int, bool>& is_up = links[report->node];
    is_up[report->node.value] = true;
    is_up[link->peer.value] = link->state == observe::LinkPhase::Up;
    if (is_up.size() < ports.size()) continue;
    for (const auto& [peer, up] : is_up)
      if (up) ports[report->node.value].alive.insert(peer);
    feeds.erase(report->node);
  }
}

}  // namespace

void inspect_boxes(Examination& all) {
  std::map<base::NodeId, std::string> feeds;
  for (MeshPort& port : all.ports) {
    if (!port.node) continue;
    RunningNode& node = *port.node;
    const std::filesystem::path socket = feed_socket_of(node.process);
    const std::string name = socket.filename();
    const std::string grid = name.starts_with("boxes-")
                                 ? name.substr(0, name.rfind('-'))
                                 : grid_in_file_of(node.process, all.surroundings.kinds);
    if (!grid.empty()) node.grid = grid;
    if (socket.is_absolute() && grid == all.plan.grid && !node.process.stopped)
      feeds[node.mesh.self] = "ipc://" + socket.string();
  }
  if (all.ports.size() > 1) read_link_states(std::move(feeds), all.ports);
}

}  // namespace ovid::app
