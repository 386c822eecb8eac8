#pragma once
// The command `settled`, which no lab has: it is answered when nothing is in progress at any
// process that is up, and all have the same decisions. `settled 0,2` names the processes that this
// one sees. So a master need not wait for a second after each line to be sure.

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "labs/three_phase_commit/message.hpp"

namespace ovid::three_phase_commit {

/// Each process that is asked answers when it is quiet. It has then also read what the one who asks
/// had sent before, and the other way round.
class Settling {
 public:
  /// How it is with this process.
  struct Condition {
    bool quiet = false;
    bool blocked = false;         ///< quiet because too few have returned; they may differ
    std::uint64_t decisions = 0;  ///< number of the last one
  };

  void wait(base::ClientId client) { clients_.push_back(client); }
  void go(base::ClientId client) { ours_.erase(client); }
  /// Whether the client has had an answer, so that it is no master of the lab.
  bool is_ours(base::ClientId client) const { return ours_.contains(client); }
  void hear(base::NodeId from, const Ask& ask) { asked_.insert({from, ask.question}); }
  void hear(base::NodeId from, const Idle& idle);
  void lose(base::NodeId peer);
  /// Called after every step. True if the processes differ: then again a little later.
  bool go_on(base::NodeId self, const Condition& condition, const Processes& up,
             agent::Effects& effects);

 private:
  void ask(const Processes& up, agent::Effects& effects);

  std::set<std::pair<base::NodeId, std::uint64_t>> asked_;  // by whom, not answered yet
  std::vector<base::ClientId> clients_;
  std::set<base::ClientId> ours_;
  std::uint64_t question_ = 0;  // the last one
  bool asks_ = false;
  Processes awaited_;
  std::map<base::NodeId, std::uint64_t> decisions_;  // of those who have answered
};

}  // namespace ovid::three_phase_commit
