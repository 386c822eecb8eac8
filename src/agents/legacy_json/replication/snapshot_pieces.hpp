#pragma once

// The service's end of a snapshot transfer (snapshot_message.hpp): cuts snapshots into pieces and
// puts them together. Its state is volatile; a transfer that loses it starts again at offset 0.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "agents/legacy_json/replication/snapshot_message.hpp"

namespace ovid::paxos {

class SnapshotPieces {
 public:
  /// Turns a Fetch into a Piece that borrows from this object. Takes one snapshot per transfer;
  /// `version` is that of the present state.
  void cut(SnapshotMessage& message, std::uint64_t version,
           const std::function<std::string()>& take_snapshot);
  /// Turns a Piece into a Received. Returns the snapshot once it is complete.
  std::optional<std::string> add(SnapshotMessage& message);

 private:
  struct Snapshot {
    std::uint64_t id = 0;
    Slot slot = 0;
    std::uint64_t version = 0;
    std::string bytes{};
  };

  std::map<MemberId, Snapshot> outgoing_;  // by receiver
  Snapshot incoming_;
};

}  // namespace ovid::paxos
