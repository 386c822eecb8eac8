#pragma once

// Runs a relay (cluster/layout/relay.hpp) for each shard of a keyed agent that this box leads.

#include <map>
#include <memory>

#include "cluster/box/replicas.hpp"
#include "cluster/layout/relay.hpp"

namespace ovid::cluster {

/// Borrows its arguments.
class Relays {
 public:
  Relays(Context& box, Replicas& replicas, Calls& calls)
      : box_(box), replicas_(replicas), calls_(calls) {}

  /// Destroys the relays that must not run any more, and so withdraws their calls.
  void retire();
  /// Creates the missing relays, and lets all of them work.
  void work();
  base::Time deadline() const;
  /// Adds the status of its relay to each replica of this box's report.
  void complete(Report& own) const;

 private:
  /// Returns the committed machine of the group, or null if its relay must not run here.
  const Machine* machine_of(GroupId group) const;

  Context& box_;
  Replicas& replicas_;
  Calls& calls_;
  std::map<GroupId, std::unique_ptr<Relay>> relays_;
};

}  // namespace ovid::cluster
