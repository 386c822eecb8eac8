#pragma once
// Who is up, and which of them is to be the coordinator.

#include <map>
#include <optional>
#include <variant>

#include "labs/three_phase_commit/message.hpp"
#include "labs/three_phase_commit/transaction.hpp"

namespace ovid::three_phase_commit {

/// What a process has to say about itself and the coordinator.
using Greeting = std::variant<Here, Lead>;

/// Of two coordinators, which can only meet at the first start or after a failure of the network,
/// this one goes on: a member before one that has only returned, then the greater term, then the
/// lower id.
bool prevails(const Lead& one, const Lead& other);

/// The peers that are up.
class Peers {
 public:
  void come(base::NodeId peer) { peers_[peer] = std::nullopt; }
  void go(base::NodeId peer) { peers_.erase(peer); }
  void greet(base::NodeId peer, const Greeting& greeting) { peers_[peer] = greeting; }

  Processes up() const;
  /// The coordinator to follow, of the peers; nullopt: none of them is one.
  std::optional<Lead> leader() const;
  /// Whether all peers that are up have greeted, and none of them has a coordinator.
  bool all_alone() const;
  /// Among this process and its peers, who leads now: the first after the last coordinator that any
  /// of them has obeyed, cyclically, of those who know most (Standing). `lost`: that of this
  /// process. All come to the same result, because all have said what they know.
  base::NodeId next_after(Term lost, base::NodeId self, Standing standing) const;

 private:
  std::map<base::NodeId, std::optional<Greeting>> peers_;  // nullopt: it has not greeted yet
};

}  // namespace ovid::three_phase_commit
