#pragma once

// Decides what a replica may do with the version of the agent that its program has: lead, switch
// the group to that version, or only vote. See docs/internals/agent-versions.md.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "replication/cluster/replica/applier.hpp"
#include "replication/cluster/replica/log_tail.hpp"

namespace ovid::cluster {

class VersionGate {
 public:
  VersionGate(Context& box, GroupId group) : box_(box), group_(group) {}

  /// The replica has loaded a peer's snapshot, which it does only once that is durable.
  void installed();
  /// Tries a newer version on the saved state, unless the last result is still good enough. One
  /// that is `about_to_lead` needs the result for its present state. Code that lacks a route in
  /// the box's layout fails without a trial, whether it is newer or not.
  void try_start(Applier& applier, bool about_to_lead);
  CodeStatus status(const Applier& applier) const;

  /// Whether a term may begin. Unless the log is at this version, the term first switches to it.
  bool may_lead(const Applier& applier) const;
  /// Whether a voter waits to switch the group to a later version than this replica has, and its
  /// workers are no worse.
  bool has_successor(const Applier& applier) const;
  /// For a while after this code has failed to start as the leader, if a voter has other code.
  bool yields_to_other_code(const Applier& applier, bool leads);
  /// The peer whose snapshot should replace this replica's state, although that does not lag.
  std::optional<BoxNumber> donor(const Applier& applier, const LogTail& tail);
  /// Whether a snapshot of this peer would leave more inputs to other versions than are left now.
  static bool is_setback(const Applier& applier, const ReplicaStatus& peer);

 private:
  /// Of the other voters that are up.
  template <typename Predicate>
  std::size_t count_peers(const Applier& applier, Predicate holds) const;
  bool should_adopt(const Applier& applier, const LogTail& tail, BoxNumber leader) const;
  bool has_failed() const { return failure_.cause != Cause::None; }
  void fail(const Applier& applier, Problem problem);
  /// Empty unless this code could lead, and the box's layout lacks one of its routes.
  std::string awaited_route(const Applier& applier) const;
  bool is_switch_held(const Applier& applier) const;
  bool is_due(const Applier& applier) const;
  WorkerState worker_state(const Applier& applier) const;

  Context& box_;
  const GroupId group_;
  std::optional<std::pair<std::uint64_t, Version>> tried_;  // the agent's steps, and the layout
  base::Time retry_at_{};
  Problem failure_;                     // of the last trial
  base::Time adopt_at_ = base::kNever;  // the leader's snapshot
  base::Time yields_until_{};
  bool has_installed_ = false;
};

}  // namespace ovid::cluster
