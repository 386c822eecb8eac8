#include "cluster/box/box_store.hpp"

#include "cluster/layout/codec.hpp"

namespace ovid::cluster {

Layout read_layout(agent::Platform& platform) {
  const auto identity = platform.recover(kIdentityStream).checkpoint;
  if (identity && decode_stored<BoxIdentity>(*identity).format != BoxIdentity().format)
    throw std::runtime_error("this store was written by a newer version of Ovid");
  const auto stored = platform.recover(kLayoutStream).checkpoint;
  Layout layout = stored ? decode_stored<Layout>(*stored) : Layout();
  require_level("the grid of this store", layout.level);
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
