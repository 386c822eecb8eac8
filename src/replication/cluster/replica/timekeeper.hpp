#pragma once

// Decides when a leader reads the voters' clocks, and gives its batches their timestamps. Only
// inputs whose steps are likely to ask for the time wait for readings (docs/internals/time.md).
//
// A round of readings passes through these states:
//
//   wanted     set by expect_step(), expect_timer() and require_fresh(), or by poll() for anchors
//   begun      by poll(); it covers the entries that are pending at that moment
//   complete   by poll(), once a majority and the awaited followers have replied
//   gone       by taken(), once its entries are proposed, or by admit() if a later one is complete
//
// While there is a round, every batch waits for one and gets a fresh timestamp. TimestampChain
// keeps deadlines from ending early. The heuristics affect only latency, and how late the time is.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "replication/cluster/replica/applier.hpp"

namespace ovid::cluster {

/// Of any replica, whether it leads or not.
TimeStatus time_status(const Context& box, const Applier& applier);

/// Lives as long as one term. Borrows its arguments.
class Timekeeper {
 public:
  Timekeeper(Context& box, const Applier& applier) : box_(box), applier_(applier) {}

  /// A call or a message has asked for the time, so the next ones probably will.
  void expect_use();
  /// An entry is pending that makes the agent take a step.
  void expect_step();
  /// The same for a timer.
  void expect_timer() { demand_.is_wanted |= state().uses_time; }
  /// The same for a step that is certain to ask for the time.
  void require_fresh() { demand_.is_wanted = true; }
  void tick();
  /// Begins a round for the pending entries if they need one. `has_room`: for another batch.
  void poll(std::size_t pending, bool has_room, bool is_drained);
  /// Whether a timestamp should be logged even without inputs.
  bool wants_batch() const { return !rounds_.empty(); }
  /// Whether the group's time stands still for now.
  bool is_stopped() const;
  /// Whether the group would not count an outage that began now. The next round ends that.
  bool lacks_anchors() const {
    return state().uses_time && state().timestamp.anchors.empty() && !is_stopped();
  }
  base::Time deadline() const { return deadline_; }

  struct Admission {
    std::size_t entries = 0;               ///< the batch may take so many of the pending ones
    std::optional<Timestamp> timestamp{};  ///< its first entry
  };
  /// After poll(). Nullopt while the next batch has to wait; otherwise it must be proposed, and
  /// taken() called. `is_drained`: all earlier ones are applied.
  std::optional<Admission> admit(std::size_t pending, bool is_drained);
  void taken(std::size_t entries);
  /// The time that a step would get now, at least.
  agent::StepTime estimate() const;

 private:
  struct Round {
    std::uint64_t number = 0;
    ClockReading own{};
    base::Time began{};
    base::Duration reached{};  // the elapsed time then
    std::size_t entries = 0;   // The entries that had arrived before, and are still pending.
    std::optional<base::Time> majority_at{};
    bool is_complete = false;
  };

  /// Heuristic: when steps get a new round, or a new timestamp without one.
  struct Demand {
    bool is_wanted = false;     // a round, until it begins
    base::Time in_use_until{};  // every step wants one
    base::Time last_round{};
    base::Time last_timestamp{};
  };

  /// Heuristic: when a group without steps gets a round, to renew its anchors.
  struct AnchorRenewal {
    bool is_due = false;       // until the next fresh timestamp
    std::uint64_t sought = 0;  // the sum of the incarnations for which it was last tried

    void review(const Timestamp& applied, const ClockReadings& latest, const Voters& voters);
  };

  /// Heuristic: whom a round waits for after a majority has replied.
  struct AwaitedFollowers {
    std::set<BoxNumber> boxes{};  // The boxes whose readings have set the time lately.
    base::Duration waited{};      // for them, since they last were the first to reply

    void record(std::set<BoxNumber> replied, base::Duration delay);
  };

  const MachineState& state() const { return applier_.machine().state(); }
  const Voters& voters() const { return applier_.position().voters; }
  bool has_timestamp() const { return chain_.state() != TimestampChain::State::Empty; }
  bool awaits_all(const Round& round) const;
  bool try_complete(Round& round);
  std::optional<Timestamp> stale_timestamp();

  Context& box_;
  const Applier& applier_;
  TimestampChain chain_;
  std::deque<Round> rounds_;            // oldest first
  base::Time deadline_ = base::kNever;  // of the next poll()
  Demand demand_;
  AnchorRenewal renewal_;
  AwaitedFollowers awaited_;
};

}  // namespace ovid::cluster
