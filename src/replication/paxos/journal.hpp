#pragma once
// What a member keeps on its disk:
//
//   records = record *(" " record)
//   record  = "promise " ballot                  ; the highest that the acceptor has promised
//           / "accept " ballot " " slot " " command
//           / "decide " slot " " command         ; known to be decided
//           / "chosen " slot                     ; the same, of the command that was accepted last
//           / "from " slot                       ; the slots before it are forgotten
//           / "epoch " slot                      ; a new membership decides from this slot on
//           / "roster " command                  ; the last one counts (replication/roster.hpp)

#include <cstddef>
#include <string>
#include <string_view>

#include "ovid/agent/event.hpp"
#include "replication/paxos/acceptor.hpp"
#include "replication/paxos/learner.hpp"
#include "replication/paxos/outside.hpp"

namespace ovid::paxos {

/// Borrows the acceptor and the learner whose state it keeps. Call it after they have changed.
class Journal {
 public:
  Journal(Acceptor& acceptor, Learner& learner,
          std::size_t checkpoint_bytes = Thresholds().checkpoint_bytes)
      : acceptor_(acceptor), learner_(learner), checkpoint_bytes_(checkpoint_bytes) {}

  /// Throws std::runtime_error if that is not what a journal has written.
  void recover(const agent::Recovered& kept);

  // Records, which write() writes.
  void promise();
  void accept(const PValue& accepted);
  void decide(const Decision& decision);

  /// Voids what earlier memberships have accepted or decided for this slot and later ones.
  void begin_epoch(Slot first);
  Slot epoch() const { return epoch_; }
  /// Records that replace all others, for the slots from `first` on.
  std::string records_from(Slot first) const;
  void set_roster(std::string roster);
  const std::string& roster() const { return roster_; }
  /// Of records that are not written.
  std::size_t bytes() const { return unwritten_.size(); }
  /// Makes the records durable, if there are any, and now and then replaces all by the state.
  void write(Outside& out);

 private:
  void read(std::string_view records);
  void add(std::string_view record);
  bool enter_epoch(Slot first);

  Acceptor& acceptor_;
  Learner& learner_;
  const std::size_t checkpoint_bytes_;
  Slot epoch_ = kFirstSlot;
  std::string roster_;
  std::string unwritten_;
  std::size_t bytes_ = 0;                      // written since the last state
  std::size_t bytes_max_ = checkpoint_bytes_;  // until the next one
};

}  // namespace ovid::paxos
