#include "runtime/server/options/node_options.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/kinds/node_kinds.hpp"
#include "core/base/ip_address.hpp"
#include "core/base/numbers.hpp"
#include "core/wire/body.hpp"
#include "core/wire/hello.hpp"
#include "ovid/base/ids.hpp"
#include "replication/config/address_advice.hpp"
#include "runtime/server/options/address_options.hpp"

namespace ovid::app {
namespace {

constexpr int kMasterPortMin = 10000;  // lower ones are reserved for mesh ports
constexpr int kPortMin = 1024;
constexpr int kPortMax = 65535;

const Choices<base::Severity> kSeverities{{"trace", base::Severity::Trace},
                                          {"debug", base::Severity::Debug},
                                          {"info", base::Severity::Info},
                                          {"warning", base::Severity::Warning},
                                          {"error", base::Severity::Error}};
const Choices<LogFormat> kLogFormats{{"text", LogFormat::Text}, {"json", LogFormat::Json}};
const Choices<net::Answers> kAnswers{{"lines", net::Answers::Lines},
                                     {"length", net::Answers::Length}};
/// The answers that the lab's masters of a year expect.
const Choices<net::Answers> kDialects{{"2016", net::Answers::Lines},
                                      {"2017", net::Answers::Lines},
                                      {"2018", net::Answers::Length},
                                      {"2019", net::Answers::Length}};
const Choices<bool> kYesOrNo{{"1", true},      {"0", false},  {"true", true},
                             {"false", false}, {"yes", true}, {"no", false}};

/// The waits of a node. Defaults depend on the grid (link::Config::for_grid).
struct Wait {
  const char* name;
  int RawNode::*value;
  int min, max;
  base::Duration link::Config::*limit;
  const char* text;
};
constexpr std::array<Wait, 6> kWaits{{
    {"--silence-ms", &RawNode::silence_ms, 20, 60000, &link::Config::silence,
     "failure timeout: a peer that is silent for this long is considered down"},
    {"--hello-ms", &RawNode::hello_ms, 1, 10000, &link::Config::hello,
     "hello retransmission interval; backs off to 8 times this value"},
    {"--retry-ms-max", &RawNode::retry_ms_max, 1, 60000, &link::Config::retry_max,
     "maximum delay between connection attempts; a hello from the peer triggers one at once"},
    {"--mute-ms", &RawNode::mute_ms, 10, 60000, &link::Config::mute,
     "hello timeout: reconnect if a connected peer does not reply; backs off to 8 times this "
     "value, and is at least twice the time it took to connect"},
    {"--connect-ms-max", &RawNode::connect_ms_max, 10, 60000, &link::Config::connect_max,
     "connect timeout; doubles on expiry, up to 4 s"},
    {"--handshake-ms-max", &RawNode::handshake_ms_max, 10, 60000, &link::Config::handshake_max,
     "ZMTP handshake timeout; doubles on expiry, up to 10 s; inbound connections get at least 5 s"},
}};

/// The defaults for a grid with so many nodes on this machine.
int ms_of(const Wait& wait, int nodes_here) {
  const link::Config config = link::Config::for_grid({}, nodes_here, nodes_here);
  return static_cast<int>(
      std::chrono::duration_cast<std::chrono::milliseconds>(config.*wait.limit).count());
}

Take take_grid(std::string& grid) {
  return [&grid](const std::string& called, const std::vector<std::string>& texts) {
    for (const std::string& text : texts)
      if (!wire::is_grid_name(text))
        refuse(called, text,
               fmt::format("is not 0 to {} characters from A-Z a-z 0-9 . _ -",
                           wire::kGridNameBytesMax));
    take_text(grid)(called, texts);
  };
}

/// An environment variable that sets an option which was not given.
struct Variable {
  const char* name;
  const char* option;
  Take take;
};

std::array<Variable, 8> variables_of(RawNode& raw) {
  return {{{"OVID_BASE_PORT", "--base-port", take_integer(raw.base_port, kPortMin, kPortMax)},
           {"OVID_GRID", "--grid", take_grid(raw.grid)},
           {"OVID_KEY", "--key", take_text(raw.key)},
           {"OVID_DIALECT", "--answers", take_choice(raw.answers, kDialects)},
           {"OVID_EPHEMERAL_OK", "--ephemeral-ok", take_choice(raw.ephemeral_ok, kYesOrNo)},
           {"OVID_LOG_FORMAT", "--log-format", take_choice(raw.log.format, kLogFormats)},
           {"OVID_RECORD_DIR", "--record", take_text(raw.recording.folder)},
           {"OVID_NO_FEED", "--no-feed", take_choice(raw.feed.none, kYesOrNo)}}};
}

void declare_arguments(CLI::App& node, RawNode& raw) {
  add(node, "id", "0..n-1", take_integer(raw.id, 0, base::kNodesMax - 1), "this node's id")
      .required();
  add(node, "n", fmt::format("1..{}", base::kNodesMax), take_integer(raw.nodes, 1, base::kNodesMax),
      "number of nodes in the grid")
      .required();
  add(node, "master-port", fmt::format("{}..{}", kMasterPortMin, kPortMax),
      take_integer(raw.master_port, kMasterPortMin, kPortMax), "TCP port for clients")
      .required();
  declare_grid(node, raw);
  add(node, "--master-host", "ADDRESS", take_ipv4_address(raw.master_host),
      "IPv4 address to listen on for clients, independent of --host; clients are not authenticated")
      .shown_default(raw.master_host);
}

/// <id>=<host>:<port>
std::optional<std::pair<base::NodeId, net::Address>> read_peer(std::string_view text,
                                                               const RawNode& raw) {
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos) return std::nullopt;
  const auto id = base::read_integer(text.substr(0, equals), 0, raw.nodes - 1);
  const auto address = net::read_host_and_port(text.substr(equals + 1));
  if (!id || *id == raw.id || !address) return std::nullopt;
  return std::pair(base::NodeId{static_cast<std::uint16_t>(*id)}, *address);
}

/// The first error in the addresses of peers; empty if there is none.
std::string complaint_about_peers(const RawNode& raw) {
  std::map<base::NodeId, std::pair<net::Address, std::string>> found;
  for (const std::string& text : raw.peers) {
    const auto peer = read_peer(text, raw);
    if (const auto advice = config::address_advice(text.substr(text.find('=') + 1)))
      return fmt::format("--peer {}: the address {}; expected ID=HOST:PORT", text, advice->problem);
    if (!peer)
      return fmt::format("--peer {} is not <id of a peer, 0..{}>=<host>:<port, 1..{}>", text,
                         raw.nodes - 1, kPortMax);
    const auto& [id, address] = *peer;
    if (base::is_multicast_or_broadcast(address.host))
      return fmt::format("--peer {} is not a unicast address", text);
    const auto [first, is_new] = found.try_emplace(id, address, text);
    const net::Address& before = first->second.first;
    if (!is_new && (before.host != address.host || before.port != address.port))
      return fmt::format("--peer is given twice for {}: {} and {}", id.value, first->second.second,
                         text);
  }
  return {};
}

/// Empty if every node of the grid has a port.
std::string complaint_about_ports(const RawNode& raw) {
  const int last = raw.base_port + raw.nodes - 1;
  if (last <= kPortMax) return {};
  return fmt::format("--base-port {}: {} nodes need ports up to {}, the maximum is {}",
                     raw.base_port, raw.nodes, last, kPortMax);
}

/// The first error; empty if there is none.
std::string complaint(const RawNode& raw, const Surroundings& surroundings) {
  if (raw.id >= raw.nodes) return fmt::format("id {} is not in 0..{}", raw.id, raw.nodes - 1);
  if (const std::string what = complaint_about_ports(raw); !what.empty()) return what;
  const int last = raw.base_port + raw.nodes - 1;
  const auto given = ephemeral_part({raw.base_port, last}, surroundings);
  if (given && !raw.ephemeral_ok)
    return fmt::format(
        "--base-port {}: ports {}..{} overlap the ephemeral ports {}..{}, where a connection to an "
        "absent peer can end up connected to itself; {}; --ephemeral-ok accepts them",
        raw.base_port, raw.base_port, last, surroundings.ephemeral.first,
        surroundings.ephemeral.last, how_to_reserve(*given, surroundings));
  if (raw.master_port >= raw.base_port && raw.master_port <= last)
    return fmt::format("master-port {} is one of the mesh ports {}..{}", raw.master_port,
                       raw.base_port, last);
  if (raw.feed.port > 0 && (raw.feed.none || raw.feed.in_file))
    return fmt::format("--feed-port {} and {} are mutually exclusive", raw.feed.port,
                       raw.feed.none ? "no feed" : "--feed ipc");
  if (raw.nodes_here > raw.nodes)
    return fmt::format("--nodes-here {} is more than the grid's {}", raw.nodes_here, raw.nodes);
  if (raw.silence_ms_max > 0 && raw.silence_ms_max < raw.silence_ms)
    return fmt::format("--silence-ms-max {} is less than --silence-ms {}", raw.silence_ms_max,
                       raw.silence_ms);
  if (raw.ping_ms * 2 > raw.silence_ms)
    return fmt::format("--ping-ms {} is more than half of --silence-ms {}", raw.ping_ms,
                       raw.silence_ms);
  return complaint_about_peers(raw);
}

/// Within one machine no packet is lost. Behind a relay there may be any network.
bool within_this_machine(const RawNode& raw) {
  return net::is_loopback_host(raw.host) && raw.peers.empty();
}

base::Duration silence_max_of(const RawNode& raw) {
  if (raw.silence_ms_max > 0) return std::chrono::milliseconds(raw.silence_ms_max);
  return within_this_machine(raw) ? base::Duration{} : link::kSilenceMax;
}

}  // namespace

config::Configuration grid_of(const net::MeshConfig& mesh) {
  config::Configuration grid;
  for (int id = 0; id < mesh.nodes; ++id) {
    const net::Address at = net::address_of(mesh, {static_cast<std::uint16_t>(id)});
    grid.boxes.push_back({std::to_string(id), at.host, static_cast<std::uint16_t>(at.port)});
  }
  return grid;
}

std::string names_of_boxes(const config::Configuration& grid) {
  std::vector<std::string> names;
  for (const config::Box& each : grid.boxes) names.push_back(each.name);
  return fmt::format("{}", fmt::join(names, ", "));
}

void declare_grid(CLI::App& command, RawNode& raw) {
  add_integer(command, "--base-port", raw.base_port, kPortMin, kPortMax,
              "node i listens for its peers on base-port + i (or OVID_BASE_PORT)");
  add(command, "--host", "HOST", take_host(raw.host),
      "name or address of this node and, unless --peer is given, of its peers")
      .shown_default(raw.host);
  add(
      command, "--peer", "ID=HOST:PORT",
      [&raw](const std::string&, const std::vector<std::string>& texts) { raw.peers = texts; },
      "address of a peer that is not at host:base-port + id, for example behind a relay; "
      "IPv6 in brackets; repeatable");
  add_flag(command, "--ephemeral-ok", raw.ephemeral_ok,
           "allow ports in the kernel's ephemeral range (or OVID_EPHEMERAL_OK=1)");
  add(command, "--grid", "NAME", take_grid(raw.grid),
      fmt::format("name of the grid; nodes of other grids are not peers. 0 to {} characters from "
                  "A-Z a-z 0-9 . _ - (or OVID_GRID)",
                  wire::kGridNameBytesMax));
}

void declare_node(CLI::App& node, RawNode& raw) {
  declare_chatroom(node, raw);
  Choices<std::string> agents;
  for (const AgentKind& each : node_kinds()) agents.emplace_back(each.type.name, each.type.name);
  add(node, "--agent", "chatroom|echo|three-phase-commit|paxos", take_choice(raw.agent, agents),
      "agent to host; echo: a durable request counter; three-phase-commit: a replicated playlist; "
      "paxos: a totally ordered chat; all but chatroom require --data")
      .shown_default("chatroom");
  add_text(node, "--data", "DIR", raw.data, "data directory; node i keeps its store in DIR/i");
  add(node, "--answers", "lines|length", take_choice(raw.answers, kAnswers),
      "reply framing: lines, or <length>-<text> (or OVID_DIALECT, the year of the lab's master: "
      "2016, 2017, 2018, 2019)")
      .shown_default("lines");
}

void declare_chatroom(CLI::App& node, RawNode& raw) {
  declare_arguments(node, raw);
  declare_running(node, raw);
}

void declare_running(CLI::App& node, RawNode& raw) {
  add(node, "--bind", "HOST[:PORT]", take_listen_address(raw.bind),
      "where to listen for peers, if not at the address that they connect to; 0.0.0.0 is all IPv4 "
      "interfaces, and :: all of both families");
  add_text(node, "--key", "PATH", raw.key,
           "key directory from `ovid keys`, or this node's secret key file (or OVID_KEY)");
  add(node, "--log-level", "trace|debug|info|warning|error",
      take_choice(raw.log.severity, kSeverities), "minimum severity logged to standard error")
      .shown_default("info");
  add(node, "--log-agents", "LEVEL", take_choice(raw.log.agents, kSeverities),
      "also show what agents and handlers log from this severity, below --log-level");
  add(node, "--log-format", "text|json", take_choice(raw.log.format, kLogFormats),
      "plain text, or one JSON object per line (or OVID_LOG_FORMAT)")
      .shown_default("text");
  add_text(node, "--record", "FILE", raw.recording.file,
           "record events to FILE, for ovid show and ovid draw (or OVID_RECORD_DIR=DIR: a new file "
           "in DIR for each process)");
  add_integer(node, "--record-mb", raw.record_mb, 1, 65536,
              "maximum recording size in MiB; the oldest events are overwritten");
  add(node, "--feed", "tcp|ipc", take_choice(raw.feed.in_file, kFeeds),
      "event feed transport: a TCP port on 127.0.0.1, or a Unix socket private to this user")
      .shown_default("tcp");
  add_integer(node, "--feed-port", raw.feed.port, 0, kPortMax,
              "event feed port; 0: mesh port + 1000, if it is free");
  add_flag(node, "--no-feed", raw.feed.none, "do not publish events (or OVID_NO_FEED=1)");
  for (const Wait& wait : kWaits)
    add_integer(
        node, wait.name, raw.*wait.value, wait.min, wait.max,
        fmt::format("{}; the default grows with the grid: {} ms for 100 nodes, {} ms for 1000",
                    wait.text, ms_of(wait, 100), ms_of(wait, 1000)));
  add_integer(node, "--nodes-here", raw.nodes_here, 0, base::kNodesMax,
              "number of nodes on this machine, which scales the default timeouts; 0: all");
  add_integer(
      node, "--silence-ms-max", raw.silence_ms_max, 0, 60000,
      "upper bound of the adaptive failure timeout on slow or lossy links, at least silence-ms; 0: "
      "3000, but silence-ms if --host is a loopback address and there is no --peer");
  add_integer(node, "--ping-ms", raw.ping_ms, 0, 30000,
              "heartbeat interval, at most half of silence-ms; 0: half of it");
  add_integer(node, "--unacked-mib-max", raw.unacked_mib_max, 1, 65536,
              "stop reading client requests once a peer has this many MiB unacknowledged; at about "
              "twice as much, its session is closed");
}

void declare_chat(CLI::App& chat, RawNode& raw) {
  declare_chatroom(chat, raw);
  option_of(chat, "master-port")
      .required(false)
      .shown_default(fmt::format("{} + id", kMasterPortMin));
}

void complete_node(const CLI::App& command, const Environment& variable, RawNode& raw) {
  for (const Variable& each : variables_of(raw))
    if (is_open(command, each.option))
      if (const std::string text = variable(each.name); !text.empty()) each.take(each.name, {text});
  for (const Wait& wait : kWaits)
    if (is_open(command, wait.name)) raw.*wait.value = ms_of(wait, raw.sharing());
}

std::variant<net::MeshConfig, std::string> mesh_of(const RawNode& raw) {
  if (const std::string what = complaint_about_ports(raw); !what.empty()) return what;
  if (const std::string what = complaint_about_peers(raw); !what.empty()) return what;
  net::MeshConfig mesh;
  mesh.nodes = raw.nodes;
  mesh.host = raw.host;
  mesh.base_port = raw.base_port;
  for (const std::string& peer : raw.peers) mesh.elsewhere.insert(*read_peer(peer, raw));
  return mesh;
}

NodeOptions options_of(const RawNode& raw) {
  using std::chrono::milliseconds;
  const base::NodeId self{static_cast<std::uint16_t>(raw.id)};
  NodeOptions options;
  options.door = {.host = raw.master_host, .port = raw.master_port, .answers = raw.answers};
  options.door.ignores_long_lines = raw.agent == "three-phase-commit" || raw.agent == "paxos";
  options.log = raw.log;
  options.agent = raw.agent;
  options.data = raw.data;
  options.recording = raw.recording;
  options.recording.mib_max = static_cast<std::size_t>(raw.record_mb);
  options.mesh = {.self = self,
                  .nodes = raw.nodes,
                  .host = raw.host,
                  .base_port = raw.base_port,
                  .elsewhere = {},
                  .bind = raw.bind};
  options.box.key = raw.key;
  for (const std::string& peer : raw.peers) options.mesh.elsewhere.insert(*read_peer(peer, raw));
  link::Config& links = options.links;
  links = link::Config::for_grid(self, raw.nodes, raw.sharing());
  links.grid = raw.grid;
  for (const Wait& wait : kWaits) links.*wait.limit = milliseconds(raw.*wait.value);
  links.silence_max = silence_max_of(raw);
  links.ping = raw.ping_ms > 0 ? milliseconds(raw.ping_ms) : links.silence / 2;
  options.mesh.handshake_max =
      std::max(options.mesh.handshake_max, milliseconds(raw.handshake_ms_max));
  links.unstoppable_bytes = 2 * (wire::kContentsBytesMax + wire::kLongBodyBytesMax);
  links.unacked_bytes_max = static_cast<std::size_t>(raw.unacked_mib_max) << 20;
  return options;
}

std::variant<NodeOptions, std::string> node_options_of(const RawNode& raw,
                                                       const Surroundings& surroundings) {
  if (const std::string what = complaint(raw, surroundings); !what.empty()) return what;
  NodeOptions options = options_of(raw);
  if (within_this_machine(raw) && raw.silence_ms_max == 0) {
    options.links.first_window_records = link::kLoopbackWindowRecords;
    options.links.long_bodies = true;
  }
  options.box.grid = grid_of(options.mesh);
  options.box.box = options.mesh.self.value;
  options.store = {raw.grid, static_cast<std::uint32_t>(raw.nodes), options.mesh.self.value, {}};
  options.feed = feed_of(raw.feed, {raw.grid, raw.base_port}, raw.id, surroundings.variable);
  const auto is_ephemeral = [&](int port) {
    return ephemeral_part({port, port}, surroundings).has_value();
  };
  // The mesh ports can be ephemeral with --ephemeral-ok only, see complaint().
  options.mesh.may_meet_itself =
      raw.ephemeral_ok ||
      std::any_of(options.mesh.elsewhere.begin(), options.mesh.elsewhere.end(),
                  [&](const auto& peer) { return is_ephemeral(peer.second.port); });
  const PortRange door{raw.master_port, raw.master_port};
  if (const auto shared = ephemeral_part(door, surroundings); shared && !raw.ephemeral_ok)
    options.remarks.push_back(
        fmt::format("master port {} is one of the ephemeral ports {}..{}: while no node listens "
                    "there, any program's connection can take it; {}",
                    raw.master_port, surroundings.ephemeral.first, surroundings.ephemeral.last,
                    how_to_reserve(*shared, surroundings)));
  return options;
}

std::variant<NodeOptions, std::string> chat_options_of(RawNode raw,
                                                       const Surroundings& surroundings) {
  if (raw.master_port == 0) raw.master_port = kMasterPortMin + raw.id;
  auto options = node_options_of(raw, surroundings);
  if (auto* node = std::get_if<NodeOptions>(&options)) node->chat = true;
  return options;
}

}  // namespace ovid::app
