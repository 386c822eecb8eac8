#pragma once
// `ovid node`: its command line and environment variables, with units, ranges and defaults.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "agents/legacy_json/interface.hpp"
#include "core/link/config.hpp"
#include "core/store/identity.hpp"
#include "ovid/config/configuration.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/surroundings.hpp"
#include "platform/zeromq/master_door.hpp"
#include "platform/zeromq/mesh.hpp"
#include "runtime/server/log/log.hpp"
#include "runtime/server/node/node_recording.hpp"
#include "runtime/server/options/feed_places.hpp"

namespace ovid::app {

/// The command line as typed; numbers are in the units of their names.
struct RawNode {
  int id = 0;
  int nodes = 0;
  int master_port = 0;
  int base_port = 3000;
  std::string host = "127.0.0.1";
  std::string master_host = "127.0.0.1";
  net::Answers answers = net::Answers::Lines;
  std::string grid;
  bool ephemeral_ok = false;
  Log::Options log;
  int nodes_here = 0;  // 0: all
  int silence_ms = 600;
  int silence_ms_max = 0;  // 0: decided by the peers' addresses
  int ping_ms = 0;         // 0: half of silence_ms
  int hello_ms = 100;
  int retry_ms_max = 1000;
  int mute_ms = 1000;
  int connect_ms_max = 500;
  int handshake_ms_max = 1000;
  int unacked_mib_max = 64;
  std::vector<std::string> peers;
  std::string agent = "chatroom";  ///< one of node_kinds()
  std::string data;
  NodeRecording::Options recording;
  int record_mb = 64;
  RawFeed feed;
  std::string key;
  std::optional<net::Address> bind;

  /// The nodes that share this machine.
  int sharing() const { return nodes_here > 0 ? nodes_here : nodes; }
};

/// A box of a configuration. Every node is one.
struct BoxOptions {
  config::Configuration grid;
  std::size_t box = 0;  ///< its place in `grid`, which is the node's id
  AgentKinds kinds{};   ///< those of `grid` and others
  std::string file{};
  std::string key{};                       ///< the value of --key
  std::optional<agent::AgentId> reader{};  ///< the agent of the node that gets standard input
  // For a JSON configuration:
  compat::Disturbance disturbance{};
  std::optional<std::uint64_t> seed{};  ///< of the disturbance; nullopt: another one each time
  bool matches_store = false;           ///< its store may be from an earlier version of the file
  // For a service:
  bool trust_local_keys = false;
  std::string probe_socket{};  ///< empty: none

  const std::string& name() const { return grid.boxes[box].name; }
};

struct NodeOptions {
  net::MeshConfig mesh;
  net::DoorConfig door;
  link::Config links;
  Log::Options log;
  std::string log_file;            ///< instead of standard error, if there is one
  std::string agent = "chatroom";  ///< one of node_kinds()
  BoxOptions box;
  std::string data;       ///< the folder with the nodes' stores; empty: none
  store::Identity store;  ///< whom the node's store belongs to; `agents` is not known yet
  bool chat = false;      ///< with a person at the terminal
  NodeRecording::Options recording;
  FeedOptions feed;
  /// Warnings about the options, for the log.
  std::vector<std::string> remarks;
};

/// The environment variables. An option wins over its variable.
inline constexpr std::array kNodeVariables{
    "OVID_BASE_PORT",  "OVID_GRID",       "OVID_DIALECT", "OVID_EPHEMERAL_OK",
    "OVID_LOG_FORMAT", "OVID_RECORD_DIR", "OVID_NO_FEED", "OVID_KEY"};

/// The options that say where the nodes of a grid are and what it is called.
void declare_grid(CLI::App& command, RawNode& raw);
/// Those, and everything else that a node with a chatroom can be told.
void declare_chatroom(CLI::App& command, RawNode& raw);
/// Those, and what other agents need.
void declare_node(CLI::App& node, RawNode& raw);
/// The arguments and options of a node whose master port may be left out.
void declare_chat(CLI::App& chat, RawNode& raw);
/// What a node is told about its log, its events, and how long it waits for others.
void declare_running(CLI::App& node, RawNode& raw);
/// Sets options of the command that were not given: from the environment variables, else to
/// defaults for the size of the grid. Throws CLI::ValidationError as the parser does, naming the
/// variable.
void complete_node(const CLI::App& command, const Environment& variable, RawNode& raw);
/// Where the nodes are, for somebody who is none of them (raw.id is -1), or an error.
std::variant<net::MeshConfig, std::string> mesh_of(const RawNode& raw);
/// What the arguments of a node stand for: boxes that are named by their ids, without agents.
config::Configuration grid_of(const net::MeshConfig& mesh);
/// Lists the boxes for a message.
std::string names_of_boxes(const config::Configuration& grid);
/// The options as they were typed. They are not checked against each other.
NodeOptions options_of(const RawNode& raw);
/// The options, or an error that names the wrong value.
std::variant<NodeOptions, std::string> node_options_of(const RawNode& raw,
                                                       const Surroundings& surroundings);
/// The same for `ovid chat`.
std::variant<NodeOptions, std::string> chat_options_of(RawNode raw,
                                                       const Surroundings& surroundings);

}  // namespace ovid::app
