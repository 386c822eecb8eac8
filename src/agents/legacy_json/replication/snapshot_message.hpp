#pragma once

// The transfer of a snapshot to a lagging replica, from the service of a donor to its own:
//
//   donor -Offer-> replica -Fetch-> donor -Fetch-> donor's service -Piece-> donor -Piece->
//   replica -Piece-> own service -Received or Installed-> replica
//
// Each message is a copy of the one it answers, with some fields changed. Any of them may be lost,
// repeated or late. Only the lagging replica retries.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "replication/paxos/values.hpp"

namespace ovid::paxos {

struct SnapshotMessage {
  enum class Kind : std::uint8_t { Offer, Fetch, Piece, Received, Installed };

  Kind kind = Kind::Offer;
  MemberId donor{};
  MemberId receiver{};
  std::uint64_t id = 0;       ///< of the transfer; in an Offer, the round of the ignored P1a, or 0
  Slot slot = 0;              ///< the snapshot covers at least the slots before this one
  std::uint64_t version = 0;  ///< snapshots of the same version are identical
  std::uint64_t offset = 0;
  std::uint64_t size = 0;   ///< of the whole snapshot
  std::string_view data{};  ///< in Installed: pairs of a client and the number of its last write
};

std::string text_of(const SnapshotMessage& message);
/// The result borrows from the text.
std::optional<SnapshotMessage> read_snapshot_message(std::string_view text);

}  // namespace ovid::paxos
