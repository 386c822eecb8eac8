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

#include "cluster/replica/context.hpp"
#include "cluster/replica/notice_log.hpp"
#include "core/base/timers.hpp"

namespace ovid::cluster {

/// Takes effect only right after its parent. A new leader may fill a slot with a no-op, and what
/// the former leader had built on that slot is then void.
struct Part {
  std::uint64_t parent = 0;
  std::uint64_t id = 0;
  bool first = true;
  bool last = true;
  std::string_view bytes{};

  static auto fields(auto& self) {
    return std::tie(self.parent, self.id, self.first, self.last, self.bytes);
  }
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

  static auto fields(auto& self) {
    return std::tie(self.position, self.layout, self.state, self.has_checkpoint);
  }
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

  // For the leader.
  /// The agent has already taken the steps of the batch that ends with this part.
  void ran_ahead(std::uint64_t part) { ahead_.push_back(part); }
  bool is_ahead() const { return !ahead_.empty(); }
  void prepare_to_lead();
  base::Time next_timer() const { return timers_.next(); }
  std::optional<Fire> take_due_timer();

 private:
  void apply_batch(std::string_view batch, bool runs_agent, Outputs* out);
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
