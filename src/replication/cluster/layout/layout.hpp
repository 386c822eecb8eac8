#pragma once

// What a grid runs and where. The controller group decides each version of the layout, and every
// box stores the latest one that it has seen.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "ovid/agent/state.hpp"
#include "ovid/base/time.hpp"
#include "ovid/config/attributes.hpp"
#include "replication/cluster/layout/level.hpp"

namespace ovid::cluster {

/// The node id of a box. It stays with the box's name until the box is removed.
using BoxNumber = std::uint16_t;
inline constexpr BoxNumber kBoxesMax = 128;
inline constexpr int kReplicasMax = 9;
inline constexpr int kShardsMax = 256;
/// Agents times their shards.
inline constexpr std::size_t kGroupsMax = 1024;

/// Never reused within a grid.
using GroupId = std::uint64_t;
/// Random, and stored with the data of a replica: one that has lost its data is a new member.
using ReplicaId = std::uint64_t;
using Voters = std::map<BoxNumber, ReplicaId>;
using Version = std::uint64_t;
/// Of the code of an agent. Every group begins at the first.
using AgentVersion = std::uint32_t;
inline constexpr AgentVersion kFirstAgentVersion = 1;

/// The agent name of the controller group. No file can use it.
inline constexpr const char* kController = "(controller)";

/// What the log of a group contains.
enum class Logging : std::uint8_t {
  Effects,  ///< inputs and the leader's effects, so that recovery needs no volatile state
  Inputs,   ///< inputs alone, for an agent::Snapshotting
  None,     ///< nothing is stored: a single replica of an agent that needs no store
  Keyed,    ///< like Effects, for a table::Keyed, whose effects are changes to its table
};
inline bool logs_effects(Logging logging) {
  return logging == Logging::Effects || logging == Logging::Keyed;
}

struct RouteTarget {
  std::string agent;
  std::uint16_t port = 0;

  static auto fields(auto& self) { return std::tie(self.agent, self.port); }
  bool operator==(const RouteTarget&) const = default;
};

struct AgentSpec {
  std::string type;
  config::Attributes attributes{};
  std::map<std::uint16_t, std::vector<RouteTarget>> routes{};
  std::vector<std::string> boxes{};  ///< those that may host it
  std::uint16_t replicas = 1;
  std::uint16_t shards = 1;
  Logging logging = Logging::Effects;

  static auto fields(auto& self) {
    return std::tie(self.type, self.attributes, self.routes, self.boxes, self.replicas, self.shards,
                    self.logging);
  }
  bool operator==(const AgentSpec&) const = default;

  /// Whether its state is stored, and so outlasts the processes of its boxes.
  bool is_durable() const { return logging != Logging::None; }
};

/// What a service file asks for.
struct Spec {
  std::string name;
  /// Outside a layout, a number is only a preference.
  std::map<std::string, BoxNumber> boxes{};
  std::map<std::string, AgentSpec> agents{};
  std::string file{};  ///< its text, for addresses, keys and gateways
  /// The agents that must not switch to a higher version. Empty below kMaxVersionLevel.
  std::map<std::string, AgentVersion> max_versions{};
  /// This maps boxes to their hosts, and only guides the planner. Programs without kPlacementLevel
  /// drop it. A box that is missing counts as alone on its host.
  std::map<std::string, std::string> hosts{};
  /// These map boxes to their zones, and agents to the zones of their leaders. Both are empty below
  /// kPlacementLevel.
  std::map<std::string, std::string> zones{};
  std::map<std::string, std::string> leader_zones{};

  static auto fields(auto& self) { return std::tie(self.name, self.boxes, self.agents, self.file); }
  static auto added(auto& self) {
    return std::tie(self.max_versions, self.hosts, self.zones, self.leader_zones);
  }
  bool operator==(const Spec&) const = default;
};

/// Ascending, and neither overlapping nor adjacent.
using SlotSet = std::vector<agent::SlotRange>;
SlotSet with(SlotSet slots, agent::SlotRange added);
SlotSet without(SlotSet slots, const SlotSet& removed);
bool covers(const SlotSet& slots, agent::SlotRange range);
bool overlap(agent::SlotRange one, agent::SlotRange other);
std::size_t count_of(const SlotSet& slots);

/// One shard of an agent, replicated by one Paxos log.
struct GroupPlan {
  std::string agent;
  std::uint16_t shard = 1;
  Logging logging = Logging::Effects;
  /// Those that should vote, the preferred leader first. Empty: whichever vote now.
  std::vector<BoxNumber> boxes{};
  std::set<BoxNumber> leaving{};  ///< keep their replicas until `boxes` have taken over
  SlotSet slots{};  ///< each slot of an agent is in exactly one group that is not `restored`
  /// All requests routed by an earlier layout are redirected. From this version on, the group does
  /// not resume serving a slot that it has stopped serving.
  Version resharded = 0;
  Version created = 0;
  Voters founders{};      ///< the first voters, with the ids of their boxes' stores
  bool restored = false;  ///< it starts from a backup, and does not serve yet
  /// The last SlotMove out of it. Earlier requests are redirected if it no longer serves their
  /// slots.
  Version last_move = 0;
  /// It is about to be deleted. Its agent gets no more input, but what it has sent is delivered.
  bool fenced = false;
  /// A paused group fires no timers, neither sends nor takes messages, and refuses logged calls.
  /// It still starts its agent, serves reads and opens its sessions. When it is resumed, the agent
  /// learns whom it reaches before any other input. Never set below kPauseLevel.
  bool paused = false;

  static auto fields(auto& self) {
    return std::tie(self.agent, self.shard, self.logging, self.boxes, self.leaving, self.slots,
                    self.resharded, self.created, self.founders, self.restored);
  }
  static auto added(auto& self) { return std::tie(self.last_move, self.fenced, self.paused); }
  bool operator==(const GroupPlan&) const = default;

  /// See AgentSpec::is_durable.
  bool is_durable() const { return logging != Logging::None; }
  /// In the layout of this version.
  void fence(Version version);
  bool is_on(BoxNumber box) const;
  std::set<BoxNumber> hosts() const;
};
using GroupPlans = std::map<GroupId, GroupPlan>;

/// Slots that their owner has stopped serving, and that are being copied.
struct SlotMove {
  Version id = 0;
  GroupId from = 0;
  GroupId to = 0;
  agent::SlotRange slots{};

  static auto fields(auto& self) { return std::tie(self.id, self.from, self.to, self.slots); }
  bool operator==(const SlotMove&) const = default;
};

/// A change with Change::resumes passes through Resume between MoveReplicas and MoveSlots.
enum class Stage : std::uint8_t { AdmitBoxes, MoveReplicas, MoveSlots, Retire, Abort, Resume };

struct Change {
  Spec target;
  GroupPlans goals{};  ///< the groups once it is complete
  std::set<std::string> added_boxes{};
  std::set<GroupId> placing{};  ///< groups that are new or get other voters
  Stage stage = Stage::AdmitBoxes;
  bool has_file = true;     ///< false for a restore and an upgrade
  bool delete_data = true;  ///< false: it aborts if a fenced group turns out to hold data
  Level level = 0;          ///< if not 0, raising the grid to it is all that happens (upgrade.hpp)
  /// The paused agents that it has yet to resume, all in one step. An abort resumes them too.
  std::set<std::string> resumes{};
  /// A rebalancing repeats MoveReplicas, and replaces one replica of each group in a round. It
  /// needs kPlacementLevel.
  bool rebalances = false;
  /// A restore has begun at this Unix time, by the clocks that the controller's leader reads.
  base::Duration restored_at{};

  static auto fields(auto& self) {
    return std::tie(self.target, self.goals, self.added_boxes, self.placing, self.stage,
                    self.has_file);
  }
  static auto added(auto& self) {
    return std::tie(self.delete_data, self.level, self.resumes, self.rebalances, self.restored_at);
  }
  bool operator==(const Change&) const = default;
};

/// Consecutive slots with one owner.
struct Assignment {
  GroupId group = 0;
  agent::SlotRange slots{};
  bool moving = false;  ///< some of them are not served now
};

struct Layout {
  std::uint64_t grid = 0;      ///< random; 0: not founded
  Version version = 0;         ///< grows with every step of a change
  std::uint64_t revision = 0;  ///< of the file, from 1: the version that users see
  Spec spec{};                 ///< during a change, with both the old and the new boxes and agents
  /// Files whose boxes and keys are still valid, oldest first, until a change completes.
  std::vector<std::string> earlier_files{};
  GroupPlans groups{};
  GroupId last_group = 0;
  std::optional<SlotMove> move{};
  std::optional<Change> change{};
  std::uint64_t token = 0;  ///< of the request that began the latest change
  bool aborted = false;     ///< the latest change
  /// To which leaders raise their logs. A grid of level 1 reaches level 2 by restarting its boxes.
  Level level = 2;
  /// A move that has switched. Until the messages that the former owner had sent are acknowledged,
  /// the new owner holds back its own, so that those of one key stay in order. Excludes `move`.
  std::optional<SlotMove> handover{};
  /// The stores that refuse scripts (scripts.hpp). An agent is here for all of its life, or never.
  std::set<std::string> scripts_off{};

  static auto fields(auto& self) {
    return std::tie(self.grid, self.version, self.revision, self.spec, self.earlier_files,
                    self.groups, self.last_group, self.move, self.change, self.token, self.aborted);
  }
  static auto added(auto& self) { return std::tie(self.level, self.handover, self.scripts_off); }
  bool operator==(const Layout&) const = default;

  GroupId controller() const;
  /// The owner of the first of these slots, and how far it owns them. Group 0: unknown agent.
  Assignment owner(std::string_view agent, agent::SlotRange slots) const;
  /// Then it serves nothing, because its data is about to be replaced, or it waits to be resumed.
  bool is_restoring(std::string_view agent) const;
  /// The highest version that the agent may switch to. A change lowers it from its first step on.
  std::optional<AgentVersion> max_version(const std::string& agent) const;
  bool is_upgrading() const { return change && change->level != 0; }
  /// Whether the running change deletes the group.
  bool is_departing(GroupId group) const { return change && !change->goals.contains(group); }
  /// "kv", or "kv/shard2".
  std::string group_name(GroupId group) const;
  std::string box_name(BoxNumber box) const;
};

}  // namespace ovid::cluster
