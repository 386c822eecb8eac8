#pragma once

// Bounds the log of a replica whose service can transfer its state: truncates it without waiting
// for other replicas, and brings those that fall behind up to date (snapshot_message.hpp).

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "agents/legacy_json/replication/roster.hpp"
#include "agents/legacy_json/replication/servant.hpp"
#include "agents/legacy_json/replication/snapshot_message.hpp"

namespace ovid::paxos {

/// Owned by a replica, whose other parts it borrows.
class Compactor {
 public:
  static constexpr agent::TimerId kRetry{11};

  Compactor(MemberId self, std::size_t retained_bytes, Member& member, Roster& roster,
            Servant& servant)
      : self_(self),
        retained_bytes_max_(retained_bytes),
        member_(member),
        roster_(roster),
        servant_(servant) {}

  void start(base::Incarnation incarnation) { last_id_ = incarnation.value; }
  void applied(Slot slot, const Command& command);
  /// After each step.
  void truncate(Outside& out);
  /// Offers a snapshot if the letter asks for truncated slots.
  void offer(const Letter& letter, agent::Effects& effects) const;
  void receive_from_peer(SnapshotMessage message, Outside& out, agent::Effects& effects);
  void receive_from_service(const SnapshotMessage& message, Outside& out, agent::Effects& effects);
  void retry(agent::Effects& effects);

 private:
  void fetch(agent::Effects& effects);
  void skip_to_snapshot(const SnapshotMessage& installed, Outside& out, agent::Effects& effects);

  const MemberId self_;
  const std::size_t retained_bytes_max_;
  Member& member_;
  Roster& roster_;
  Servant& servant_;
  std::deque<std::pair<Slot, std::size_t>> retained_;  // applied slots and their sizes
  std::size_t retained_bytes_ = 0;
  std::optional<SnapshotMessage> fetching_;  // the unanswered request
  int attempts_ = 0;                         // of that request
  std::uint64_t last_id_ = 0;
};

}  // namespace ovid::paxos
