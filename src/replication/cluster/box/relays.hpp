#pragma once

// Runs a relay (replication/cluster/layout/relay.hpp) for each shard of a keyed agent that this box
// leads, and drains the tasks of those that it no longer leads.
//
// A box reports the slots for which it starts tasks before it starts any. The report that gives up
// some of them lists the attempts that still run. So a successor that waits until no other box
// leads its shard or claims its slots knows every attempt of the boxes that are up.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "replication/cluster/box/replicas.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::cluster {

/// Borrows its arguments.
class Relays {
 public:
  Relays(Context& box, Replicas& replicas, Calls& calls)
      : box_(box), replicas_(replicas), calls_(calls) {}

  /// Destroys the relays and drains that must not run any more, and so withdraws their calls.
  void retire();
  /// Call it whenever a report has changed.
  void review();
  /// Creates the missing relays, and lets all of them work. Returns whether the box has to report.
  bool work();
  base::Time deadline() const;
  /// Adds the claims of this box to its report, and the status of its relay to each replica.
  void complete(Report& own) const;
  /// Returns whether running tasks, or shards without a successor, still need a box that has been
  /// draining for this long.
  bool needs_box(base::Duration waited) const;

 private:
  struct Running {
    std::string agent;
    std::string type;
    std::unique_ptr<Relay> relay;
    SlotSet claimed{};                          // for which it may start tasks
    base::Time contested_until = base::kNever;  // set while another box claims some of them
    base::Time failback_until{};                // A term that ends earlier ends by a failback.
  };
  struct Draining {
    std::string agent;
    std::string type;
    std::unique_ptr<Drain> drain;
  };

  /// Returns the committed machine of the group, or null if its relay must not run here.
  const Machine* machine_of(GroupId group) const;
  /// Returns 0 if the agent's tasks must not drain.
  base::Duration drain_time(const std::string& agent, const std::string& type) const;
  Running& running_for(GroupId group, const Wiring& wiring);
  bool may_start_tasks(GroupId group, Running& running);
  bool is_busy(const std::string& agent) const;
  /// Returns whether this box serves a shard whose other voters are waiting for their workers.
  bool lacks_successor(const std::string& agent) const;
  bool has_majority(const std::string& agent) const;

  Context& box_;
  Replicas& replicas_;
  Calls& calls_;
  std::map<GroupId, Running> relays_;
  std::vector<Draining> drains_;
  std::map<std::string, TaskClaims> claims_;  // of all boxes, by agent, and without slots
  bool has_new_claims_ = false;
};

}  // namespace ovid::cluster
