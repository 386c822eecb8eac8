#pragma once
// What a process must know again after a crash: its votes, the decisions, the playlist, and who was
// alive last. Every change is written to the node's store before anything leaves that depends on it
// (agent/effects.hpp).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "labs/three_phase_commit/message.hpp"
#include "labs/three_phase_commit/playlist.hpp"
#include "labs/three_phase_commit/transaction.hpp"
#include "ovid/agent/effects.hpp"
#include "ovid/agent/event.hpp"

namespace ovid::three_phase_commit {

/// Records are texts (words.hpp): `life`, `live 4/0,1,2`, `start 7@3:0 0,1,2 1.2.5 add song url`,
/// `yes`, `precommit`, `commit 7@3:0 1.2.5`, `abort 7@3:0 1.2.5`. A checkpoint has the number of
/// lives, the group, the last decision, and the playlist.
class Journal {
 public:
  /// Reads the store and counts this life. Throws std::runtime_error if it holds anything that no
  /// journal writes.
  void begin(const agent::Recovered& recovered, agent::Effects& effects);

  /// How often the process was started, this time included.
  std::uint64_t life() const { return life_; }
  /// The last group that this process was in, without those that it has seen fail; empty if there
  /// was none.
  const Group& group() const { return group_; }
  const Decision& last() const { return last_; }
  /// The transaction that this process takes part in, until it is decided. Its number is the one
  /// after that of the last decision.
  const std::optional<Pending>& pending() const { return pending_; }
  const Playlist& playlist() const { return playlist_; }
  Standing standing() const;
  /// How it is with this process, for a coordinator.
  Report report(const Term& term) const { return {term, standing(), group_, last_, pending_}; }

  /// The process is in this group, and has all its decisions.
  void join(const Group& group, agent::Effects& effects);
  /// Of those who were alive, one is not any more.
  void lose(base::NodeId process, agent::Effects& effects);
  void start(const Transaction& transaction, agent::Effects& effects);
  // The next two are for the pending transaction.
  void vote_yes(agent::Effects& effects);
  void precommit(agent::Effects& effects);
  /// Carries out the decision. A commit must be that of the pending transaction.
  void decide(const Decision& decision, agent::Effects& effects);
  /// Replaces playlist and decisions by those of another process.
  void adopt(const Decision& last, Playlist playlist, agent::Effects& effects);
  /// Writes a checkpoint if many records have come together and no transaction is pending.
  void tidy(agent::Effects& effects);

  /// The decisions since the last call; of those that were adopted, the last.
  std::vector<Decision> take_decisions() { return std::exchange(decisions_, {}); }

 private:
  void write(std::string_view record, agent::Effects& effects);
  void carry_out(std::string_view record);
  void read_checkpoint(std::string_view text);
  void write_checkpoint(agent::Effects& effects);

  std::uint64_t life_ = 0;
  Group group_;
  Decision last_;
  std::optional<Pending> pending_;
  Playlist playlist_;
  bool met_ = false;          // it was in a group with others
  bool joined_ = false;       // in this life
  std::size_t appended_ = 0;  // bytes since the last checkpoint
  std::vector<Decision> decisions_;
};

}  // namespace ovid::three_phase_commit
