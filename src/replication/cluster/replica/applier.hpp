#pragma once

// Applies the decided log: joins slots into batches, gives their entries to the Executor, and keeps
// the timers and notices that result.
//
//   slot       = Part                             ; consecutive parts make up a batch
//   batch      = *(string(Entry) " " string(transcript) " ")
//   transcript = *(Step " ")                      ; the leader's steps, with Logging::Effects

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/base/timers.hpp"
#include "replication/cluster/replica/executor.hpp"
#include "replication/cluster/replica/notice_log.hpp"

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
  /// The executor must then be given the snapshot's other values, and start() must follow.
  Applier(Context& box, GroupId group, SnapshotHeader header);
  void start();

  /// Applies the next slot. While `recovering`, logged effects are applied without running the
  /// agent.
  void apply(std::string_view command, Outputs* out, bool recovering);

  const LogPosition& position() const { return position_; }
  const Machine& machine() const { return executor_->machine(); }
  const NoticeLog& notices() const { return notices_; }
  const GroupPlan& plan() const { return machine().wiring().plan; }
  /// The latest version of the layout that has nothing new for this group.
  Version configured() const;
  bool settled() const { return position_.next > position_.epoch; }
  Executor& executor() { return *executor_; }
  const Executor& executor() const { return *executor_; }
  bool warm() const { return executor_->instance().warm(); }
  Image image() const;
  /// Returns the same with all values in Image::rest, in a time that does not grow with them.
  Image streamed_image() const;
  base::PieceStream snapshot() const;
  std::size_t state_bytes() const { return executor_->state_bytes(); }
  void note(base::Severity severity, const std::string& text,
            const base::LogFields& fields = {}) const {
    executor_->note(severity, text, fields);
  }
  std::string divergence() const { return executor_->divergence(); }
  void record_move_failure(std::string failure);
  /// Why the agent fails to export, import or drop slots; empty unless it still does.
  std::string move_problem() const;

  // Versions of the agent; see VersionGate.
  Code code() const { return executor_->code(); }
  AgentVersion logged_version() const { return executor_->logged_version(); }
  bool has_logged_version() const { return executor_->has_logged_version(); }
  AgentVersion needed_version() const { return executor_->needed_version(); }
  std::uint64_t lineage() const { return executor_->execution().lineage; }
  /// Whether the machine is behind the position, because inputs need another version.
  bool is_deferring() const { return !executor_->execution().deferred.empty(); }
  /// The first slot that the machine has not executed completely.
  paxos::Slot executed() const {
    return is_deferring() ? executor_->execution().deferred.front().first : position_.next;
  }
  /// Whether it may have executed inputs since its last snapshot that a later program cannot.
  bool needs_snapshot_at_exit() const;
  /// Whether levels let every later program replay the agent's inputs.
  bool is_leveled() const;

  // For the leader.
  /// See Executor::begin_term.
  std::unique_ptr<RunAhead> prepare_to_lead();
  base::Time next_timer() const { return timers_.next(); }
  std::optional<Fire> take_due_timer();
  void make_timers_due() {
    for (const auto& [id, timer] : machine().state().timers) timers_.set(id, box_.now());
  }

 private:
  void apply_batch(std::string_view batch, Outputs* out);
  void apply_entry(const LoggedEntry& logged, base::FieldReader transcript, Outputs* out);
  void track_timers(const Input& input, const Step& step);

  Context& box_;
  LogPosition position_;
  std::unique_ptr<Executor> executor_;
  base::Timers<agent::TimerId> timers_;  // kept by followers too, so a failover does not delay them
  std::set<agent::TimerId> firing_;      // proposed, but not applied
  NoticeLog notices_;
  std::string move_failure_;
  Version move_failed_in_ = 0;
  mutable std::pair<Version, Version> compared_;  // the applied layout and the box's
  mutable Version configured_ = 0;                // the result
};

}  // namespace ovid::cluster
