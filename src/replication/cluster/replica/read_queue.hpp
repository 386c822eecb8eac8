#pragma once

// Linearizable reads without a disk write. A leader serves a read once a majority has confirmed its
// ballot in a round that began after the read arrived (D. Ongaro, "Consensus: Bridging Theory and
// Practice", 2014, section 6.4).

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "replication/cluster/replica/applier.hpp"

namespace ovid::cluster {

/// Lives as long as one term of a leader, which has applied all that earlier leaders decided.
class ReadQueue {
 public:
  using OnImage = std::function<void(std::optional<Image>)>;

  ReadQueue(Context& box, Applier& applier, Confirm identity, GroupMetrics& metrics)
      : box_(box), applier_(applier), metrics_(metrics), asked_(identity) {}

  /// `message` is the encoding of `reads`.
  void add(BoxNumber from, const Reads& reads, std::string_view message);
  void add(OnImage done) {
    waiting_.push_back({.round = asked_.round + 1, .on_image = std::move(done)});
  }
  void confirm(BoxNumber voter, const Confirm& reply);
  /// Repeats the open round, and tells boxes that their reads are behind a postponed step.
  void tick() const;
  /// False if a read waits for the agent's uncommitted steps, so that no more should be proposed.
  bool serve();
  /// Serves nothing while a timer that is set now has yet to fire.
  void await_timers() { timers_awaited_ = applier_.machine().state().steps; }
  /// While slots move, serves nothing if this timer takes too long to be committed.
  void expect_expiry(const Fire& fire);
  bool empty() const { return waiting_.empty(); }
  /// Of reads that are waiting: at most one for each box.
  std::size_t batches() const;
  /// The term is over. Boxes send their reads to the next leader.
  void cancel();
  /// Whether a read has asked for the time since the last call.
  bool take_asked_time() { return std::exchange(asked_time_, false); }
  /// Reads are not logged, so the machine does not know of their failures.
  const FailureStreaks& failures() const { return failures_; }

 private:
  struct Waiting {
    std::uint64_t round = 0;
    Version routed = 0;
    BoxNumber from = 0;
    std::uint64_t batch = 0;
    std::string message{};
    OnImage on_image{};
  };

  struct Expiry {
    std::uint64_t serial = 0;  // of its timer
    base::Time overdue_at = base::kNever;
  };

  bool awaits_timers() const;
  /// Returns false if the first read has to be repeated here in a later turn.
  bool answer(const Waiting& batch);
  std::optional<Result> read(BoxNumber from, const Request& call);

  Context& box_;
  Applier& applier_;
  GroupMetrics& metrics_;
  Confirm asked_;
  std::set<BoxNumber> confirming_;    // the round of asked_
  std::uint64_t confirmed_ = 0;       // the round of asked_, or the one before
  std::deque<Waiting> waiting_;       // in the order of their rounds
  std::uint64_t timers_awaited_ = 0;  // up to this serial
  Expiry expiry_;                     // the last one that was proposed
  bool asked_time_ = false;
  FailureStreaks failures_;
};

}  // namespace ovid::cluster
