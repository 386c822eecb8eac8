#include "app/commands/doctor/node_diagnosis.hpp"

#include <utility>

#include <fmt/format.h>

#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

using net::Heard;

std::string grid_label(const std::string& grid) {
  return grid.empty() ? "an unnamed grid" : fmt::format("the grid \"{}\"", grid);
}

/// Looks at one port.
class NodeDoctor {
 public:
  NodeDoctor(const Examination& all, int id)
      : all_(all),
        id_(id),
        port_(all.ports[static_cast<std::size_t>(id)]),
        where_(net::text_of(port_.address)) {}

  std::optional<Finding> look() const {
    if (port_.unresolved)
      return finding(
          "no_such_name",
          fmt::format("Node {} is unreachable: cannot resolve {}.", id_, port_.address.host),
          "check the spelling, DNS and /etc/hosts");
    if (!port_.here) return look_from_afar();
    if (port_.heard == Heard::Refused) return absent();
    if (!port_.holder) return held_by_somebody();
    if (!port_.node) return held_by_a_stranger();
    if (port_.holder->stopped) return stopped();
    if (auto other = started_otherwise()) return other;
    return unable();
  }

 private:
  Finding finding(std::string_view kind, std::string what, std::string to_do) const {
    return {kind, {id_}, std::move(what), std::move(to_do)};
  }

  Finding remark(std::string what, std::string to_do) const {
    return {"not_known", {id_}, std::move(what), std::move(to_do), false};
  }

  bool has_own_address() const {
    return all_.plan.mesh.elsewhere.contains(base::NodeId{static_cast<std::uint16_t>(id_)});
  }

  Finding absent() const {
    std::string what =
        fmt::format("Node {} is not running: nothing is listening on {}.", id_, where_);
    for (const RunningNode& each : all_.elsewhere) {
      if (each.mesh.self.value != id_) continue;
      what += fmt::format(" Process {} is running as node {} on {}:{} ({}).", each.process.id, id_,
                          each.mesh.host, each.mesh.base_port + id_, each.process.command());
      return finding(
          "not_running", std::move(what),
          fmt::format("if it belongs to this grid, stop it (kill {}) and restart it: {}",
                      each.process.id, start_command(std::to_string(each.door.port), each.chat)));
    }
    return finding("not_running", std::move(what),
                   "start it: " + start_command(std::to_string(usual_door())) +
                       ". If it exits, check its log");
  }

  /// The master port that suits those of the others.
  int usual_door() const {
    constexpr int kUsual = 10000;  // of node 0
    for (const MeshPort& each : all_.ports)
      if (each.node) return each.node->door.port - each.node->mesh.self.value + id_;
    return kUsual + id_;
  }

  /// A command line that makes the node one of this grid. `rest`: what follows <id> <n>.
  std::string start_command(const std::string& rest, bool chat = false) const {
    const GridPlan& plan = all_.plan;
    if (!plan.file.empty())
      return fmt::format("{} run {} {}", all_.ovid, shell_word(plan.file),
                         plan.boxes[static_cast<std::size_t>(id_)]);
    const net::MeshConfig& mesh = plan.mesh;
    const net::MeshConfig usual;
    std::string line =
        fmt::format("{} {} {} {} {}", all_.ovid, chat ? "chat" : "node", id_, mesh.nodes, rest);
    if (mesh.base_port != usual.base_port) line += fmt::format(" --base-port {}", mesh.base_port);
    if (mesh.host != usual.host) line += " --host " + mesh.host;
    if (!all_.plan.grid.empty()) line += " --grid " + all_.plan.grid;
    return line;
  }

  /// The holder cannot be looked at.
  Finding held_by_somebody() const {
    const std::string who =
        port_.user.empty() ? "an unknown process" : fmt::format("a process of user {}", port_.user);
    const std::string port =
        fmt::format("{}, the port of node {}, is in use by {}.", where_, id_, who);
    if (port_.heard == Heard::ZeroMq)
      return remark(port + " It speaks ZeroMQ, but cannot be inspected.",
                    "run doctor as that user or as root");
    return finding(
        "taken", port + " It does not speak ZeroMQ, so it is another program or a suspended node.",
        "run doctor as that user or as root to identify it, or start all nodes with another "
        "--base-port");
  }

  Finding held_by_a_stranger() const {
    const Process& process = *port_.holder;
    if (has_own_address() && port_.heard == Heard::ZeroMq)
      return remark(fmt::format("Node {} responds at {} through a proxy (process {}, {}), so its "
                                "options are unknown.",
                                id_, where_, process.id, process.program),
                    "");
    return finding("taken",
                   fmt::format("The port of node {} is in use by another program: process {}, {} "
                               "({}) is listening on {}.",
                               id_, process.id, process.program, process.command(), where_),
                   fmt::format("stop that program (kill {}) and start node {}, or start all nodes "
                               "with another --base-port",
                               process.id, id_));
  }

  Finding stopped() const {
    const int process = port_.holder->id;
    return finding("stopped",
                   fmt::format("Node {} (process {}) was suspended by Ctrl-Z, SIGSTOP or a "
                               "debugger. Its peers consider it down.",
                               id_, process),
                   fmt::format("resume it: kill -CONT {}", process));
  }

  std::optional<Finding> started_otherwise() const {
    const RunningNode& node = *port_.node;
    const net::MeshConfig& plan = all_.plan.mesh;
    std::string how;
    const auto add = [&how](const std::string& text) { how += (how.empty() ? "" : ", ") + text; };
    if (node.mesh.self.value != id_) add(fmt::format("as node {}", node.mesh.self.value));
    if (node.mesh.nodes != plan.nodes)
      add(fmt::format("for a grid of {} nodes, not {}", node.mesh.nodes, plan.nodes));
    if (node.grid != all_.plan.grid && !all_.plan.file.empty())
      add(fmt::format("with boxes or agents that differ from those in {}", all_.plan.file));
    else if (node.grid != all_.plan.grid)
      add(fmt::format("for {}, not for {}", grid_label(node.grid), grid_label(all_.plan.grid)));
    if (node.mesh.base_port != plan.base_port && !has_own_address())
      add(fmt::format("with base port {}, not {}", node.mesh.base_port, plan.base_port));
    if (how.empty()) return std::nullopt;
    const std::string who = node.mesh.self.value == id_
                                ? fmt::format("Node {}", id_)
                                : fmt::format("The node at {}, the port of node {},", where_, id_);
    return finding(
        "started_otherwise",
        fmt::format("{} was started {} (process {}). All nodes must agree on these settings.", who,
                    how, node.process.id),
        fmt::format("stop it (kill {}) and restart it: {}", node.process.id,
                    start_command(std::to_string(node.door.port), node.chat)));
  }

  /// Of a node that was started as it should be.
  std::optional<Finding> unable() const {
    const Process& process = *port_.holder;
    if (process.out_of_descriptors)
      return finding(
          "no_descriptors",
          fmt::format("Node {} (process {}) has run out of file descriptors.", id_, process.id),
          "disconnect some clients, or restart it with a higher limit (ulimit -n)");
    if (port_.heard != Heard::ZeroMq)
      return finding(
          "no_answer",
          fmt::format("Node {} (process {}) does not respond at {}. It is hung or starved of CPU.",
                      id_, process.id, where_),
          "check its log and the system load; restart it if this persists");
    if (port_.silent)
      return finding("no_answer",
                     fmt::format("Node {} (process {}) does not respond to clients at {}:{}. It is "
                                 "hung, starved of CPU, or blocked by a slow peer.",
                                 id_, process.id, port_.node->door.host, port_.node->door.port),
                     "check its log and the system load; restart it if this persists");
    return second();
  }

  /// Another process with the id of this node, at another address, that speaks to the same peers.
  std::optional<Finding> second() const {
    for (const RunningNode& each : all_.elsewhere) {
      if (each.mesh.self.value != id_ || !seeks_peers(each)) continue;
      return finding(
          "twice",
          fmt::format("Two processes are running as node {}: {} at {}, and {} at {}:{} ({}).", id_,
                      port_.holder->id, where_, each.process.id, each.mesh.host,
                      each.mesh.base_port + id_, each.process.command()),
          fmt::format("stop one of them: kill {}", each.process.id));
    }
    return std::nullopt;
  }

  /// Whether the node looks for a peer where this grid has it.
  bool seeks_peers(const RunningNode& node) const {
    for (int peer = 0; peer < static_cast<int>(all_.ports.size()); ++peer)
      if (peer != id_ &&
          net::address_of(node.mesh, base::NodeId{static_cast<std::uint16_t>(peer)}) ==
              all_.ports[static_cast<std::size_t>(peer)].address)
        return true;
    return false;
  }

  Finding look_from_afar() const {
    switch (port_.heard) {
      case Heard::ZeroMq:
        return remark(
            fmt::format("Node {} responds at {}. A remote node cannot be inspected.", id_, where_),
            "run doctor on that host");
      case Heard::Refused:
        return finding(
            "not_running",
            fmt::format("Node {} is not running: nothing is listening on {}.", id_, where_),
            "start it there; its --host must be that address or 0.0.0.0");
      case Heard::NoRoute:
        return finding("not_reached",
                       fmt::format("Node {} is unreachable: no route to {}.", id_, where_),
                       "check the address, the routing table, and that the host is up");
      case Heard::Nothing:
        return finding("not_reached",
                       fmt::format("Node {} is unreachable: no response from {}.", id_, where_),
                       "check the address, that the host is up, and any firewall");
      case Heard::Silence:
      case Heard::Otherwise:
        break;
    }
    return finding("taken",
                   fmt::format("The listener at {}, the address of node {}, does not speak ZeroMQ: "
                               "it is another program or a suspended node.",
                               where_, id_),
                   "run doctor on that host");
  }

  const Examination& all_;
  int id_;
  const MeshPort& port_;
  std::string where_;
};

}  // namespace

std::optional<Finding> diagnose_node(const Examination& examination, int id) {
  return NodeDoctor(examination, id).look();
}

}  // namespace ovid::app
