#include "agents/legacy_json/replication/snapshot_pieces.hpp"

#include <algorithm>
#include <utility>

namespace ovid::paxos {

void SnapshotPieces::cut(SnapshotMessage& message, std::uint64_t version,
                         const std::function<std::string()>& take_snapshot) {
  constexpr std::size_t kPieceBytesMax = std::size_t{128} << 10;
  Snapshot& snapshot = outgoing_[message.receiver];
  if (snapshot.slot == 0 || snapshot.id != message.id)
    snapshot = {message.id, message.slot, version, take_snapshot()};
  const std::string_view bytes = snapshot.bytes;
  message.kind = SnapshotMessage::Kind::Piece;
  message.slot = snapshot.slot;
  message.version = snapshot.version;
  message.size = bytes.size();
  // Small snapshots have two pieces, so that simulations take the same path as large stores.
  message.data = bytes.substr(std::min<std::size_t>(message.offset, bytes.size()),
                              std::min(kPieceBytesMax, bytes.size() / 2 + 1));
}

std::optional<std::string> SnapshotPieces::add(SnapshotMessage& message) {
  if (incoming_.version != message.version) incoming_ = {.version = message.version};
  if (message.offset == incoming_.bytes.size()) incoming_.bytes += message.data;
  message.kind = SnapshotMessage::Kind::Received;
  message.offset = incoming_.bytes.size();
  message.data = {};
  if (message.offset != message.size) return std::nullopt;
  return std::exchange(incoming_, {}).bytes;
}

}  // namespace ovid::paxos
