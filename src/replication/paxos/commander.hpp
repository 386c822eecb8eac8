#pragma once
// A leader's phase 2 for one slot.

#include <set>
#include <utility>
#include <vector>

#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// [PMMC] figure 6(a): asks acceptors to accept one command for one slot in one ballot.
class Commander {
 public:
  /// Whether the leader wants this command to be decided, or has only found it.
  enum class Origin { Own, Found };

  /// `spared`: who is not asked yet.
  Commander(PValue proposal, Origin origin, std::vector<MemberId> spared)
      : proposal_(std::move(proposal)), origin_(origin), spared_(std::move(spared)) {}

  const PValue& proposal() const { return proposal_; }
  Origin origin() const { return origin_; }
  /// It has accepted the proposal.
  void hear(MemberId from) { accepted_.insert(from); }
  bool chosen(const Group& group) const { return accepted_.size() >= group.majority(); }
  bool has(MemberId acceptor) const { return accepted_.contains(acceptor); }

  const std::vector<MemberId>& spared() const { return spared_; }
  /// From now on nobody is spared.
  std::vector<MemberId> take_spared() { return std::exchange(spared_, {}); }

 private:
  PValue proposal_;
  Origin origin_;
  std::set<MemberId> accepted_;
  std::vector<MemberId> spared_;
};

}  // namespace ovid::paxos
