#pragma once

// What each box tells all others about itself, when a session begins and whenever it has changed.
// Elections, catch-up, routing, the controller and `ovid status` all work from these reports.
// Mere progress, which every write makes, goes only to the boxes that need it.

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "replication/cluster/layout/cause.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "replication/cluster/layout/priority.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::cluster {

/// The agent's code on one replica.
struct CodeStatus {
  AgentVersion version = kFirstAgentVersion;  ///< The version that its program has.
  std::uint64_t hash = 0;                     ///< of that code
  AgentVersion logged = kFirstAgentVersion;   ///< The version that its log has switched to.
  AgentVersion needed = kFirstAgentVersion;   ///< for the first entry that it has not executed
  std::uint64_t deferred = 0;  ///< the slot of that entry, if it has one; otherwise 0
  std::uint64_t lineage = 0;   ///< digests are comparable only if this is equal
  bool is_durable = true;      ///< its latest snapshot from a peer
  bool is_due = false;         ///< it sees a majority with its version, and waits to switch to it
  std::string failure{};  ///< why its code cannot start from the saved state, or with the routes
  bool is_held = false;   ///< its layout does not allow a switch to its version
  WorkerState worker = WorkerState::Ready;

  static auto fields(auto& self) {
    return std::tie(self.version, self.hash, self.logged, self.needed, self.deferred, self.lineage,
                    self.is_durable, self.is_due, self.failure);
  }
  static auto added(auto& self) { return std::tie(self.is_held, self.worker); }
  bool operator==(const CodeStatus&) const = default;

  bool can_run(AgentVersion wanted) const { return version == wanted && failure.empty(); }
};

/// The group's time on one replica.
struct TimeStatus {
  /// Its Unix time minus the wall clock of its box, in whole seconds; 0 unless that is positive.
  std::uint64_t seconds_ahead = 0;
  Version move = 0;          ///< The move whose slots it has fenced as their source, or 0.
  base::Duration elapsed{};  ///< The time that it has reached since then.

  static auto fields(auto& self) { return std::tie(self.seconds_ahead, self.move, self.elapsed); }
  bool operator==(const TimeStatus&) const = default;
};

/// How much of one capacity a shard uses.
struct CapacityUse {
  std::uint64_t bytes = 0;
  std::uint64_t limit = 0;

  static auto fields(auto& self) { return std::tie(self.bytes, self.limit); }
  bool operator==(const CapacityUse&) const = default;
};

/// The part of a backlog that consists of the sends to one method, or of the tasks with one name.
struct BacklogShare {
  bool is_task = false;
  std::string name{};    ///< such as "Order.place", or "charge"
  std::string entity{};  ///< the one that has started most of them, such as "Order/17"
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;

  static auto fields(auto& self) {
    return std::tie(self.is_task, self.name, self.entity, self.count, self.bytes);
  }
  bool operator==(const BacklogShare&) const = default;
};

/// The most attempts of one task function that a shard now runs at once.
struct TaskConcurrency {
  std::uint32_t new_tasks = 0;
  std::uint32_t retries = 0;  ///< of the tasks that have timed out

  static auto fields(auto& self) { return std::tie(self.new_tasks, self.retries); }
  bool operator==(const TaskConcurrency&) const = default;
};

/// How many workflows have ever ended in the partitions that one shard serves. The counts move with
/// their partitions, so only their sum over all partitions never decreases.
struct EndCounts {
  std::uint32_t partitions = 0;
  /// Each list is indexed by entities::WorkflowOutcome.
  std::map<std::string, std::vector<std::uint64_t>> by_type{};

  static auto fields(auto& self) { return std::tie(self.partitions, self.by_type); }
  bool operator==(const EndCounts&) const = default;
};

/// What the table of one shard of an application holds, as its leader reports it.
struct KeyedStatus {
  std::uint64_t entities = 0;
  std::uint64_t timers = 0;
  std::uint64_t messages = 0;  ///< The number of unacknowledged messages.
  std::uint64_t tasks = 0;     ///< The number of open tasks.
  std::uint64_t parked = 0;
  std::uint64_t backlog_bytes = 0;  ///< of the messages and tasks
  base::Duration oldest_task{};     ///< the Unix time at which it was started; 0 without tasks
  bool is_backlogged = false;       ///< All shards refuse the writes of clients.
  /// The attributes whose limits the shard has reached, such as "capacity".
  std::vector<std::string> exhausted{};
  std::map<std::string, CapacityUse> capacities{};  ///< by attribute
  std::vector<BacklogShare> backlog_shares{};       ///< the largest, while the backlog is large
  std::uint64_t parked_tasks = 0;  ///< The tasks that count in both `tasks` and `parked`.
  /// The largest parts of a nearly full shard, such as "finished workflows of Trip".
  std::vector<BacklogShare> data_shares{};
  /// These task functions wait for a limit that timeouts have lowered.
  std::map<std::string, TaskConcurrency> throttled_tasks{};
  EndCounts ends{};
  CapacityUse histories{};  ///< It is not among `capacities`, because it is normally full.
  std::uint64_t timer_lag_seconds = 0;  ///< The earliest pending timer is so long overdue.

  static auto fields(auto& self) {
    return std::tie(self.entities, self.timers, self.messages, self.tasks, self.parked,
                    self.backlog_bytes, self.oldest_task, self.is_backlogged, self.exhausted);
  }
  static auto added(auto& self) {
    return std::tie(self.capacities, self.backlog_shares, self.parked_tasks, self.data_shares,
                    self.throttled_tasks, self.ends, self.histories, self.timer_lag_seconds);
  }
  bool operator==(const KeyedStatus&) const = default;
};

/// Names a message or a task in the outbox of an application.
struct OutboxId {
  std::uint8_t partition = 0;
  std::uint64_t sequence = 0;

  auto operator<=>(const OutboxId&) const = default;
};

/// What one box does about the tasks of one application; see replication/cluster/box/relays.hpp.
struct TaskClaims {
  SlotSet slots{};               ///< for which it may start attempts
  std::set<OutboxId> running{};  ///< the tasks of other slots whose attempts it is finishing
  std::set<OutboxId> ended{};    ///< those of any box's `running` that have left its shards

  static auto fields(auto& self) { return std::tie(self.slots, self.running, self.ended); }
  bool operator==(const TaskClaims&) const = default;
};

/// A follower offers to replace a leader to which the plan prefers it; see replica/failback.hpp.
struct LeaderBid {
  bool is_near = false;             ///< Its round trip to a majority is short.
  std::set<BoxNumber> unreached{};  ///< The boxes of the grid that it has no session with.

  static auto fields(auto& self) { return std::tie(self.is_near, self.unreached); }
  bool operator==(const LeaderBid&) const = default;
};

struct ReplicaStatus {
  ReplicaId id = 0;
  /// The first log slot of the present membership. 0: the replica has no durable state yet.
  std::uint64_t epoch = 0;
  Voters voters{};
  bool settled = false;  ///< these voters have committed an entry, so a majority has the whole log
  std::uint64_t retained = 0;  ///< the first log slot that it can send
  std::uint64_t applied = 0;   ///< the first log slot that it has not applied
  paxos::Ballot ballot{};      ///< the highest that it knows
  bool leads = false;
  bool follows = false;          ///< it is connected to a leader
  std::uint32_t priority = 0;    ///< see ElectionPriority::to_wire()
  Version configured = 0;        ///< its log has all that concerns it, up to this layout
  Version imported = 0;          ///< the last SlotMove whose data it has
  std::uint64_t bytes = 0;       ///< of the agent's durable state
  std::uint64_t deliveries = 0;  ///< logged messages and calls; 0: the agent was never used
  std::uint64_t digest = 0;      ///< of the effects before `applied`
  bool confirmed = false;        ///< digests differ, and a majority has this one
  std::string problem{};         ///< a failed start, or non-determinism
  bool flushed = false;          ///< no message is left that a fence or a handover waits for
  bool connected = false;        ///< each session with another group has begun, or has timed out
  CodeStatus code{};
  TimeStatus time{};
  Cause cause = Cause::None;           ///< of `problem`
  std::string failing{};               ///< see FailureStreaks::text
  std::string warning{};               ///< see Executor::warning
  std::optional<KeyedStatus> keyed{};  ///< while it runs a Relay
  base::Duration stall{};  ///< A stall that has lately cost it a large batch; see StallWatch.
  std::optional<LeaderBid> bid{};
  std::optional<BoxNumber> successor{};  ///< The leader has accepted the bid of this box.
  bool is_behind = false;  ///< It has not applied what its leader reported a while ago.

  bool is_eligible() const { return ElectionPriority::from_wire(priority).is_eligible(); }
  bool is_ready() const { return ElectionPriority::from_wire(priority).is_ready(); }
  static auto fields(auto& self) {
    return std::tie(self.id, self.epoch, self.voters, self.settled, self.retained, self.applied,
                    self.ballot, self.leads, self.follows, self.priority, self.configured,
                    self.imported, self.bytes, self.deliveries, self.digest, self.confirmed,
                    self.problem);
  }
  static auto added(auto& self) {
    return std::tie(self.flushed, self.connected, self.code, self.cause, self.failing, self.time,
                    self.warning, self.keyed, self.stall, self.bid, self.successor, self.is_behind);
  }
  void decoded() { cause = decoded_cause(cause, problem); }
  bool operator==(const ReplicaStatus&) const = default;

  bool is_failing() const {
    return !failing.empty() || !code.failure.empty() ||
           (cause != Cause::None && cause != Cause::Switching);
  }
  bool votes(BoxNumber box) const { return voters.contains(box) && voters.at(box) == id; }
  /// The first log slot that its state and its counters do not reflect.
  std::uint64_t executed() const { return code.deferred > 0 ? code.deferred : applied; }
};

/// Names the data directory and the process of a box.
struct StoreStamp {
  std::uint64_t store = 0;  ///< random id
  std::uint64_t incarnation = 0;
  // Only in the reports and stores of level 1:
  std::uint64_t recovered = 0;
  std::uint64_t generation = 0;

  static auto fields(auto& self) {
    return std::tie(self.store, self.incarnation, self.recovered, self.generation);
  }
  bool operator==(const StoreStamp&) const = default;
};

enum class DiskHealth : std::uint8_t {
  Healthy,
  Slow,     ///< a sync has recently taken more than 0.6 s
  Blocked,  ///< more than 2 s, so calls that need this disk time out
};
std::string text_of(DiskHealth health);

struct Report {
  static constexpr std::string_view kName = "report";
  std::string box;
  std::uint64_t grid = 0;
  Version version = 0;  ///< of its layout
  /// That layout is durable or the disk is blocked, and no departing group has a call that an
  /// earlier layout has routed.
  Version drained = 0;
  std::uint64_t fingerprint = 0;  ///< of the boxes and agents in its own file
  StoreStamp stamp{};
  std::map<GroupId, ReplicaStatus> replicas{};
  std::string objection{};  ///< why its program cannot run the target of the change
  Levels levels{};          ///< The levels that its program supports.
  DiskHealth disk = DiskHealth::Healthy;
  bool partial = false;  ///< only in transit: the replicas that it leaves out are unchanged
  /// From the controller's leader: the wall clocks that differ from its own, in seconds ahead.
  std::map<BoxNumber, std::int64_t> clock_offsets{};
  std::string release{};  ///< of Ovid, such as "0.3.0"
  Level level = 0;        ///< of its grid; 0 without one
  /// Its layout is that of an upgrade, and its store durably refuses programs without that level.
  bool pledged = false;
  bool stopping = false;  ///< it is shutting down, so others should take over what it leads
  /// Why its program cannot run scripts, for each store that may be placed on it; see scripts.hpp.
  std::map<std::string, std::string> script_obstacles{};
  /// The release of each box whose program lacked the grid's level when they last met.
  std::map<std::string, std::string> too_old{};
  /// It will shut down once its tasks have ended. It serves as usual, but should lead nothing.
  bool draining = false;
  std::map<std::string, TaskClaims> claims{};  ///< by agent

  static auto fields(auto& self) {
    return std::tie(self.box, self.grid, self.version, self.drained, self.fingerprint, self.stamp,
                    self.replicas, self.objection);
  }
  static auto added(auto& self) {
    return std::tie(self.levels, self.disk, self.partial, self.clock_offsets, self.release,
                    self.level, self.pledged, self.stopping, self.script_obstacles, self.too_old,
                    self.draining, self.claims);
  }
  bool operator==(const Report&) const = default;
};

/// Of the boxes that are up.
using Reports = std::map<BoxNumber, Report>;

/// Returns whether the two differ at most in counters that only the boxes of needs_progress() use.
/// Any other change is sent with current counters, so most_advanced() finds the latest voters in
/// every box.
bool is_mere_progress(const ReplicaStatus& before, ReplicaStatus now);
/// Returns whether the box hosts the group, imports slots from it, or may_control_change().
bool needs_progress(const Layout& layout, BoxNumber box, GroupId group);
/// Returns whether a change is running, and the box hosts the controller.
bool may_control_change(const Layout& layout, BoxNumber box);

/// The names of those of `boxes` whose disks are blocked.
std::vector<std::string> blocked_boxes(const Reports& reports, const std::vector<BoxNumber>& boxes);
/// One for each box whose wall clock differs from the median by a second or more.
std::vector<std::string> clock_warnings(const Reports& reports);
/// By how many whole seconds the group's Unix time exceeds the wall clocks of most of its voters.
std::uint64_t seconds_ahead(const Reports& reports, GroupId group);
/// One for each group that is ahead.
std::vector<std::string> time_warnings(const Layout& layout, const Reports& reports);
/// Returns the agents of which a shard reports KeyedStatus::is_backlogged.
std::set<std::string> backlogged_agents(const Layout& layout, const Reports& reports);
/// Null if the box is down or has no such replica.
const ReplicaStatus* status_of(const Reports& reports, BoxNumber box, GroupId group);
std::optional<BoxNumber> leader_of(const Reports& reports, GroupId group);
/// Changes whenever a message to or from the leader of a group may have been lost.
struct Leadership {
  BoxNumber box = 0;
  std::uint64_t epoch = 0;
  paxos::Ballot ballot{};
  bool operator==(const Leadership&) const = default;
};
std::optional<Leadership> leadership_of(const Reports& reports, GroupId group);
bool is_stopping(const Reports& reports, BoxNumber box);
/// Returns whether the box is draining or stopping.
bool is_leaving(const Reports& reports, BoxNumber box);
std::vector<BoxNumber> boxes_of(const Voters& voters);
/// The replica that has applied the most; null if none with data is up.
const ReplicaStatus* most_advanced(const Reports& reports, GroupId group);
/// In log slots, behind the most advanced replica.
std::uint64_t lag_of(const Reports& reports, GroupId group, const ReplicaStatus& replica);
/// Whether the group has committed this layout, and has delivered the messages that it waits for.
bool has_flushed(const Layout& layout, const Reports& reports, GroupId group);
/// A replica whose agent is held back has its data, but cannot load it and does not vote.
bool is_held_back(const ReplicaStatus* status);
/// Whether so many voters are back without their data that only a restore can help.
bool is_lost(const Layout& layout, const Reports& reports, GroupId group);

}  // namespace ovid::cluster
