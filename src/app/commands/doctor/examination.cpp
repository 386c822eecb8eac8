#include "app/commands/doctor/examination.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <thread>
#include <tuple>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <pwd.h>
#include <sys/resource.h>
#include <sys/timex.h>
#include <unistd.h>

#include "app/commands/doctor/running_box.hpp"
#include "app/options.hpp"
#include "core/base/numbers.hpp"
#include "core/wire/envelope.hpp"
#include "platform/os/host_address.hpp"
#include "platform/os/invocation.hpp"
#include "platform/os/tcp_table.hpp"
#include "platform/zeromq/question.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::milliseconds kPatience{500};
constexpr const char* kLabsProgram = "ovid-labs";

std::string name_of(std::uint32_t user) {
  const passwd* entry = getpwuid(user);
  return entry != nullptr ? entry->pw_name : fmt::format("{}", user);
}

/// Known only for processes that run this executable, or the labs' program of the same build.
int wire_version_of(const Process& process) {
  std::error_code gone;
  const std::string executable = fmt::format("/proc/{}/exe", process.id);
  const std::filesystem::path own = "/proc/self/exe";
  const auto labs = std::filesystem::read_symlink(own, gone).replace_filename(kLabsProgram);
  const bool is_same_build = std::filesystem::equivalent(executable, own, gone) ||
                             std::filesystem::equivalent(executable, labs, gone);
  return is_same_build ? wire::kVersion : 0;
}

/// The box that listens at the port of `id`, assumed to follow the plan until inspect_boxes().
RunningNode box_of(const Process& process, const GridPlan& plan, base::NodeId id) {
  RunningNode node{.process = process,
                   .mesh = plan.mesh,
                   .grid = plan.grid,
                   .door = {},
                   .wire_version = wire_version_of(process),
                   .knows_alive = false};
  node.mesh.self = id;
  return node;
}

/// Reads the process's command line as the process itself has read it.
std::optional<RunningNode> node_of(const Process& process, const GridPlan& plan,
                                   std::optional<base::NodeId> port_of = {}) {
  const auto is_program = [](const std::string& word) {
    const std::string name = word.substr(word.rfind('/') + 1);
    return name == "ovid" || name == kLabsProgram || name == program_invocation_short_name;
  };
  const auto& words = process.arguments;
  const auto program = std::find_if(words.begin(), words.end(), is_program);
  if (program == words.end()) return std::nullopt;
  if (program + 1 != words.end() && program[1] == "run") {
    if (!port_of || plan.file.empty()) return std::nullopt;
    return box_of(process, plan, *port_of);
  }
  std::vector<const char*> argv;
  for (auto word = program; word != words.end(); ++word) argv.push_back(word->c_str());
  Surroundings its;
  its.ephemeral = {1, 0};  // none: the node has decided that
  its.variable = [&process](const char* name) { return process.variable(name); };
  const auto parsed = parse(static_cast<int>(argv.size()), argv.data(), its);
  const auto* options = std::get_if<NodeOptions>(&parsed);
  if (options == nullptr) return std::nullopt;
  return RunningNode{.process = process,
                     .mesh = options->mesh,
                     .grid = options->links.grid,
                     .door = {options->door.host, options->door.port},
                     .wire_version = wire_version_of(process),
                     .chat = options->chat,
                     .knows_alive = options->agent == "chatroom"};
}

/// What the kernel knows about sockets and their processes.
struct Sockets {
  std::vector<TcpSocket> table = tcp_sockets();
  std::vector<Process> processes = processes_with_sockets();
};

std::set<net::Address> connections_of(const Process& process, const std::vector<TcpSocket>& table) {
  std::set<net::Address> there;
  for (const TcpSocket& each : table)
    if (each.state == TcpSocket::State::Connected && process.sockets.contains(each.inode))
      there.insert(each.there);
  return there;
}

void find_holder(MeshPort& port, base::NodeId id, const GridPlan& plan, Sockets& sockets) {
  const TcpSocket* listener = listener_at(sockets.table, port.address);
  if (listener == nullptr) return;
  port.user = name_of(listener->user);
  for (const TcpSocket& each : sockets.table)
    if (each.state == TcpSocket::State::Connected && each.here.port == port.address.port)
      port.connected_by.insert(each.there.host);
  for (const Process& each : sockets.processes) {
    if (!each.sockets.contains(listener->inode)) continue;
    port.holder = each;
    port.node = node_of(each, plan, id);
    port.connected_to = connections_of(each, sockets.table);
    return;
  }
}

void look_at_ports(Examination& all, Sockets& sockets) {
  std::vector<net::Address> addresses;
  std::map<std::string, std::optional<std::string>> resolved;
  for (base::NodeId id{0}; id.value < all.plan.mesh.nodes; ++id.value) {
    MeshPort& port = all.ports.emplace_back();
    port.address = net::address_of(all.plan.mesh, id);
    std::string& host = port.address.host;
    if (!resolved.contains(host)) resolved[host] = address_of(host);
    port.unresolved = !resolved[host];
    port.here = false;
    host = resolved[host].value_or(host);
    if (!port.unresolved) addresses.push_back(port.address);
  }
  const std::vector<net::Heard> heard = net::listen_for_greetings(addresses, kPatience);
  std::map<std::string, bool> here;
  for (std::size_t i = 0, asked = 0; i < all.ports.size(); ++i) {
    MeshPort& port = all.ports[i];
    if (port.unresolved) continue;
    const std::string& host = port.address.host;
    if (!here.contains(host)) here[host] = net::can_listen_on(host);
    port.here = here[host];
    port.heard = heard[asked++];
    if (port.here && port.heard != net::Heard::Refused)
      find_holder(port, {static_cast<std::uint16_t>(i)}, all.plan, sockets);
  }
}

void look_elsewhere(Examination& all, Sockets& sockets) {
  const auto is_known = [&all](const Process& process) {
    return std::any_of(all.ports.begin(), all.ports.end(), [&](const MeshPort& port) {
      return port.holder && port.holder->id == process.id;
    });
  };
  for (const Process& each : sockets.processes)
    if (!is_known(each))
      if (auto node = node_of(each, all.plan)) all.elsewhere.push_back(std::move(*node));
}

/// Empty if it is no answer to `alive`.
std::set<int> read_alive(std::string_view answer) {
  constexpr std::string_view kBegin = "alive ";
  if (!answer.starts_with(kBegin)) return {};
  const auto ids = base::read_integers(answer.substr(kBegin.size()), 0, base::kNodesMax - 1);
  return ids ? std::set<int>(ids->begin(), ids->end()) : std::set<int>();
}

void ask_whom_they_see(std::vector<MeshPort>& ports) {
  std::vector<MeshPort*> asked;
  std::vector<net::Address> doors;
  for (MeshPort& port : ports) {
    if (!port.node || !port.node->knows_alive || port.holder->stopped) continue;
    asked.push_back(&port);
    doors.push_back(port.node->door);
  }
  const auto answers = net::ask(doors, "alive\n", kPatience);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    asked[i]->silent = !answers[i];
    if (answers[i]) asked[i]->alive = read_alive(*answers[i]);
  }
}

/// Whether the system divides processor time between sessions first.
bool has_autogroups() {
  int on = 0;
  std::ifstream("/proc/sys/kernel/sched_autogroup_enabled") >> on;
  return on != 0;
}

/// The rate to which the system's clock has been set, see adjtimex(2). 1 if that cannot be read.
double clock_rate() {
  timex clock{};
  if (adjtimex(&clock) < 0) return 1;
  const double ticks = static_cast<double>(clock.tick * sysconf(_SC_CLK_TCK)) / 1e6;
  return ticks + static_cast<double>(clock.freq) / 65536 / 1e6;
}

/// Takes the addresses of nodes on other hosts from the --peer options of the grid's local nodes.
void adopt_remote_peers(GridPlan& plan, std::vector<RunningNode> local) {
  std::erase_if(local, [&plan](const RunningNode& node) {
    return node.grid != plan.grid || node.mesh.host != plan.mesh.host ||
           node.mesh.base_port != plan.mesh.base_port;
  });
  std::set<base::NodeId> running;
  for (const RunningNode& node : local) running.insert(node.mesh.self);
  for (const RunningNode& node : local)
    for (const auto& [id, address] : node.mesh.elsewhere)
      if (!running.contains(id) && address.host != plan.mesh.host)
        plan.mesh.elsewhere.emplace(id, address);
}

}  // namespace

GridPlan completed(GridPlan plan) {
  if (!plan.file.empty()) return plan;
  net::MeshConfig& mesh = plan.mesh;
  std::map<std::tuple<int, std::string, std::string, int>, int> votes;
  std::vector<RunningNode> local;
  for (const Process& each : processes_with_sockets()) {
    const auto node = node_of(each, plan);
    if (!node || (mesh.base_port != 0 && node->mesh.base_port != mesh.base_port) ||
        (!plan.grid.empty() && node->grid != plan.grid) ||
        (!mesh.host.empty() && node->mesh.host != mesh.host))
      continue;
    local.push_back(*node);
    ++votes[{node->mesh.base_port, node->grid, node->mesh.host, node->mesh.nodes}];
  }
  const auto most = std::max_element(
      votes.begin(), votes.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  const net::MeshConfig usual;
  auto [base_port, grid, host, nodes] =
      most == votes.end() ? std::tuple(usual.base_port, std::string(), usual.host, 0) : most->first;
  if (mesh.base_port == 0) mesh.base_port = base_port;
  if (mesh.host.empty()) mesh.host = host;
  if (mesh.nodes == 0) mesh.nodes = nodes;
  if (plan.grid.empty()) plan.grid = grid;
  adopt_remote_peers(plan, std::move(local));
  return plan;
}

Examination examine(const GridPlan& plan, const Surroundings& surroundings) {
  Examination all;
  all.plan = plan;
  all.surroundings = surroundings;
  all.ovid = own_program();
  Sockets sockets;
  look_at_ports(all, sockets);
  ask_whom_they_see(all.ports);
  if (!plan.file.empty()) inspect_boxes(all);
  look_elsewhere(all, sockets);
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  all.descriptors_max =
      static_cast<int>(std::min<rlim_t>(limit.rlim_max, std::numeric_limits<int>::max()));
  all.processors = static_cast<int>(std::max(1u, std::thread::hardware_concurrency()));
  all.clock_rate = clock_rate();
  all.sessions_first = has_autogroups();
  return all;
}

}  // namespace ovid::app
