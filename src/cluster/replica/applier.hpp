#pragma once

// Applies the decided log to a group's machine and to this replica's copy of the agent.
//
//   slot       = Part                             ; consecutive parts make up a batch
//   batch      = *(string(Entry) " " string(transcript) " ")
//   transcript = *(Step " ")                      ; the leader's steps, with Logging::Effects

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/replica/context.hpp"
#include "cluster/replica/notice_log.hpp"
#include "core/base/timers.hpp"

namespace ovid::cluster {

/// Whose a batch is, and what the entries before it have set up. Only a salvage reads it.
struct BatchLabel {
  std::uint64_t grid = 0;
  GroupId group = 0;
  Level level = kFirstLevel;
  Version configured = 0;
  std::optional<agent::StepTime> time{};  ///< unless the batch has a Timestamp

  static auto fields(auto& self) {
    return std::tie(self.grid, self.group, self.level, self.configured, self.time);
  }
};

/// Takes effect only right after its parent. A new leader may fill a slot with a no-op, and what
/// the former leader had built on that slot is then void.
struct Part {
  std::uint64_t parent = 0;
  std::uint64_t id = 0;
  bool first = true;
  bool last = true;
  std::string_view bytes{};
  std::uint64_t code_hash = 0;        ///< of the leader's agent, if the batch has its steps
  std::optional<BatchLabel> label{};  ///< of a first part, from kLabeledLevel on

  static auto fields(auto& self) {
    return std::tie(self.parent, self.id, self.first, self.last, self.bytes);
  }
  static auto added(auto& self) { return std::tie(self.code_hash, self.label); }
};

struct LogPosition {
  paxos::Slot next = paxos::kFirstSlot;   ///< all slots before it are applied, in order
  std::uint64_t part = 0;                 ///< the last one that took effect
  std::string partial{};                  ///< the beginning of a batch
  paxos::Slot epoch = paxos::kFirstSlot;  ///< the first slot of `voters`; at most `next`
  Voters voters{};

  static auto fields(auto& self) {
    return std::tie(self.next, self.part, self.partial, self.epoch, self.voters);
  }
};

/// With Logging::Inputs: which code has computed a replica's state, and what it has left to other
/// code. Unlike the machine's state, this differs between replicas.
struct Execution {
  std::optional<std::uint64_t> code_hash{};  ///< of the latest code
  std::uint64_t lineage = 0;  ///< a hash of each code so far, and of the step at which it took over
  /// Entries with their slots, from the first that needs another version up to the LogPosition.
  std::vector<std::pair<paxos::Slot, std::string>> deferred{};

  static auto fields(auto& self) { return std::tie(self.code_hash, self.lineage, self.deferred); }
};

/// The first value of a snapshot. The others are those of the agent.
struct SnapshotHeader {
  LogPosition position;
  Layout layout;
  MachineState state;
  bool has_checkpoint = false;
  Execution execution{};

  static auto fields(auto& self) {
    return std::tie(self.position, self.layout, self.state, self.has_checkpoint);
  }
  static auto added(auto& self) { return std::tie(self.execution); }
};

base::Rope first_snapshot(const Layout& layout, GroupId group, const Voters& voters,
                          const Image& image, std::uint64_t life);

class Applier {
 public:
  Applier(Context& box, GroupId group, base::Rope snapshot);

  /// Applies the next slot. While `recovering`, logged effects are applied without running the
  /// agent.
  void apply(std::string_view command, Outputs* out, bool recovering);

  const LogPosition& position() const { return position_; }
  const Machine& machine() const { return *machine_; }
  const NoticeLog& notices() const { return notices_; }
  const GroupPlan& plan() const { return machine_->wiring().plan; }
  /// The latest version of the layout that has nothing new for this group.
  Version configured() const;
  bool settled() const { return position_.next > position_.epoch; }
  /// Every step of this copy of the agent goes through here, so that deaths can be attributed.
  /// `machine` has the time of the step.
  Step step_agent(const Input& input, const Machine& machine);
  Step step_agent(const Input& input) { return step_agent(input, *machine_); }
  /// Null unless the box is traced.
  Tracer* tracer() { return tracer_ ? &*tracer_ : nullptr; }
  Instance& instance() { return *instance_; }
  bool warm() const { return instance_->warm(); }
  Image image() const;
  base::Rope snapshot() const;
  std::size_t state_bytes() const;
  void note(base::Severity severity, const std::string& text) const;
  /// The first step in which this copy differed from the leader's; empty if there was none.
  const std::string& divergence() const { return divergence_; }
  void record_move_failure(std::string failure);
  /// Why the agent fails to export, import or drop slots; empty unless it still does.
  std::string move_problem() const;

  // Versions of the agent; see VersionGate.
  Code code() const { return code_; }
  AgentVersion logged_version() const { return logged_version_; }
  bool has_logged_version() const { return code_.version == logged_version_; }
  /// For the next entry that the machine has to execute.
  AgentVersion needed_version() const { return is_deferring() ? needed_version_ : logged_version_; }
  /// Whether the machine is behind the position, because inputs need another version.
  bool is_deferring() const { return !execution_.deferred.empty(); }
  std::size_t deferred_bytes() const { return deferred_bytes_; }
  /// The first slot that the machine has not executed completely.
  paxos::Slot executed() const {
    return is_deferring() ? execution_.deferred.front().first : position_.next;
  }
  /// Whether it may have executed inputs since its last snapshot that a later program cannot.
  bool needs_snapshot_at_exit() const;
  bool has_executed() const { return has_executed_; }
  /// Whether levels let every later program replay the agent's inputs.
  bool is_leveled() const;
  /// Whether the last batch holds the steps of other code than this replica's.
  bool follows_other_code() const { return follows_other_code_; }
  std::uint64_t lineage() const { return execution_.lineage; }
  /// Starts a temporary agent from the saved state, without effects. Returns why that failed.
  Problem try_start();

  // For the leader.
  /// The agent has already taken the steps of the batch that ends with this part.
  void ran_ahead(std::uint64_t part) { ahead_.push_back(part); }
  bool is_ahead() const { return !ahead_.empty(); }
  void prepare_to_lead();
  base::Time next_timer() const { return timers_.next(); }
  std::optional<Fire> take_due_timer();
  void make_timers_due() {
    for (const auto& [id, timer] : machine_->state().timers) timers_.set(id, box_.now());
  }

 private:
  struct LoggedEntry {
    paxos::Slot slot;
    std::string_view text;
    const Entry& entry;  ///< decoded
    std::string_view transcript;
  };

  void apply_batch(std::string_view batch, bool runs_agent, Outputs* out);
  void apply_entry(const LoggedEntry& logged, bool runs_agent, Outputs* out);
  /// False if the entry is this code's to execute.
  bool defer(paxos::Slot slot, std::string_view text, const SwitchVersion* next);
  void extend_lineage();
  bool has_volatile_state() const;
  Step follow(const Input& input, base::FieldReader& transcript, bool runs_agent);
  Step take_step(const Input& input);
  void track_timers(const Input& input, const Step& step);
  /// Starts an agent without volatile state where the others are.
  void resume();

  Context& box_;
  LogPosition position_;
  std::optional<Machine> machine_;
  std::optional<Instance> instance_;
  std::optional<Tracer> tracer_;
  Code code_;
  AgentVersion logged_version_ = kFirstAgentVersion;
  AgentVersion needed_version_ = kFirstAgentVersion;  // by the first deferred entry
  Execution execution_;
  std::size_t deferred_bytes_ = 0;
  bool has_executed_ = false;            // an entry, since it was loaded
  bool follows_other_code_ = false;      // other code has taken the steps of the current batch
  std::deque<std::uint64_t> ahead_;      // the last parts of batches that the agent has run early
  base::Timers<agent::TimerId> timers_;  // kept by followers too, so a failover does not delay them
  std::set<agent::TimerId> firing_;      // proposed, but not applied
  std::uint64_t attributes_ = kLoggedAttributes;  // their hash, as of the last Boot
  bool is_held_back_ = false;                     // that Boot was refused
  NoticeLog notices_;
  std::string divergence_;
  std::string move_failure_;
  Version move_failed_in_ = 0;
  mutable std::pair<Version, Version> compared_;  // the applied layout and the box's
  mutable Version configured_ = 0;                // the result
};

}  // namespace ovid::cluster
