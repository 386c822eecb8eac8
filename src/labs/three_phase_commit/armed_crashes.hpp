#pragma once
// Crashes that a master has ordered for a certain point of the next transaction.

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "labs/three_phase_commit/message.hpp"
#include "labs/three_phase_commit/transaction.hpp"

namespace ovid::three_phase_commit {

enum class CrashPoint : std::uint8_t {
  // As a participant; the coordinator is one too.
  BeforeVote,  ///< without writing anything down
  AfterVote,
  AfterAcknowledge,
  // As the coordinator: this message reaches some processes, and nothing else leaves.
  VoteRequest,
  Precommit,
  Commit,
};
constexpr bool has_receivers(CrashPoint at) {
  return at >= CrashPoint::VoteRequest;
}

/// The next transaction is the first that begins after the order. A process whose point does not
/// come in it, because it is aborted for example, crashes at its end.
class ArmedCrashes {
 public:
  /// `reached` is for points that have receivers, and may be empty.
  void arm(CrashPoint at, Processes reached = {}) { next_[at] = std::move(reached); }
  /// The process hears of this transaction, perhaps not for the first time.
  void begin(const TransactionId& transaction);
  /// Whether the process must crash in the present transaction, here or at its end.
  bool wait() const { return !now_.empty(); }

  /// Crashes if this point was ordered. What the process has sent before arrives, unless it is the
  /// point before the vote.
  void pass(CrashPoint point, agent::Effects& effects) const;
  /// Sends a coordinator's message to all of these, or only to those that were ordered: then the
  /// process crashes as soon as they have it.
  void send(CrashPoint point, const Processes& to, const Message& message,
            agent::Effects& effects) const;
  /// The transaction is over, for this process and for its master.
  void end(agent::Effects& effects) const;

 private:
  std::map<CrashPoint, Processes> next_;  // ordered since the last transaction began
  std::map<CrashPoint, Processes> now_;
  TransactionId transaction_;
};

}  // namespace ovid::three_phase_commit
