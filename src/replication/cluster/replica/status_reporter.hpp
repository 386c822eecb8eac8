#pragma once

// Derives the ReplicaStatus that a box publishes for one replica, and logs what it notices in the
// reports of the others.

#include <cstdint>
#include <optional>
#include <string>

#include "replication/cluster/replica/applier.hpp"
#include "replication/cluster/replica/log_tail.hpp"
#include "replication/cluster/replica/replicated_log.hpp"
#include "replication/cluster/replica/stall_watch.hpp"
#include "replication/cluster/replica/term.hpp"

namespace ovid::cluster {

class StatusReporter {
 public:
  /// The parts of a running replica.
  struct Parts {
    const Applier& applier;
    const LogTail& tail;
    const ReplicatedLog& log;
    CodeStatus code;
    const Term* term;  ///< null unless it leads
    const StallWatch& stalls;
  };

  StatusReporter(Context& box, GroupId group, ReplicaId id)
      : box_(box), group_(group), status_{id} {}

  /// The election sets `priority` and `follows`.
  ReplicaStatus& status() { return status_; }
  const ReplicaStatus& status() const { return status_; }

  void update(const Parts& parts);
  /// For a replica without durable state.
  void update_empty();
  void report_held_back();
  /// Whether something has changed, since the last call, that cannot wait for the next tick.
  bool take_urgent_change(const Parts& parts);

  /// The digests show that the replica on this box had other effects.
  void record_divergence(const Applier& applier, BoxNumber other);
  /// Whether the reports name another leader than the last one.
  bool record_leader();
  std::optional<BoxNumber> last_leader() const { return leader_; }

 private:
  /// What elections, routing or the controller wait for.
  struct Urgent {
    paxos::Slot epoch = 0;
    bool settled = false;
    std::uint64_t round = 0;  ///< of the highest ballot
    paxos::Leader::Phase phase = paxos::Leader::Phase::Passive;
    bool leads = false;
    Version configured = 0;
    Version imported = 0;
    bool flushed = false;
    bool used = false;  ///< guards the data against a restore
    std::uint32_t priority = 0;
    bool follows = false;
    CodeStatus code{};

    bool operator==(const Urgent&) const = default;
  };

  std::string held_back_remedy() const;

  Context& box_;
  const GroupId group_;
  ReplicaStatus status_;
  Urgent announced_;
  std::string divergence_;  // the first one; it outlasts a snapshot from a peer
  std::string warning_;     // likewise
  std::optional<BoxNumber> leader_;
};

}  // namespace ovid::cluster
