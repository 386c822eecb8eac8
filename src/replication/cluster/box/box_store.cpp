#include "replication/cluster/box/box_store.hpp"

#include <fmt/format.h>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {

Layout read_layout(agent::Platform& platform, Levels supported) {
  const auto stored_identity = platform.recover(kIdentityStream).checkpoint;
  const auto identity =
      stored_identity ? decode_stored<BoxIdentity>(*stored_identity) : BoxIdentity();
  if (identity.format != BoxIdentity().format)
    throw ProgramTooOld("this store was written by a newer version of Ovid");
  if (identity.pledge > supported.max)
    throw ProgramTooOld(fmt::format(
        "`ovid upgrade` has begun to raise this box to level {}, but this program supports at most "
        "level {}; start the newer version",
        identity.pledge, supported.max));
  const auto stored = platform.recover(kLayoutStream).checkpoint;
  Layout layout = stored ? decode_stored<Layout>(*stored) : Layout();
  require_level("the grid of this store", layout.level, supported);
  return layout;
}

std::vector<ReplicaStore> read_replica_stores(agent::Platform& platform) {
  std::vector<ReplicaStore> stores;
  for (agent::StreamId first = kFirstReplicaStream;; first += ReplicaStore::kStreams) {
    const auto manifest = platform.recover(first).checkpoint;
    if (!manifest) return stores;
    stores.emplace_back(platform, first,
                        manifest->empty() ? Manifest() : decode_stored<Manifest>(*manifest));
  }
}

}  // namespace ovid::cluster
