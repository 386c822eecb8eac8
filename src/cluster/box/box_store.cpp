#include "cluster/box/box_store.hpp"

#include <fmt/format.h>

#include "cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

constexpr int kGenerationTicks = 5;

}  // namespace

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

Generations::Generations(Context& box) : box_(box), identity_{.store = box.next_nonzero()} {
  if (const auto stored = box.platform->recover(kIdentityStream).checkpoint)
    identity_ = decode_stored<BoxIdentity>(*stored);
  stamp_ = {identity_.store, box.incarnation, identity_.generation};
  write();
}

void Generations::write() {
  ++identity_.generation;
  box_.platform->replace(kIdentityStream, encode(identity_));
  mark_ = box_.platform->written();
}

const StoreStamp* Generations::stamp() {
  if (box_.platform->durable() >= mark_) {
    if (rolled_back())
      throw std::runtime_error(fmt::format(
          "the data directory of box {} is an older copy: box {} has seen a later state. Start "
          "with the current directory, or with an empty one to be repaired from the other replicas",
          box_.settings.box, identity_.rollback_witness));
    stamp_.generation = identity_.generation;
  }
  return stamp_.generation > 0 && !rolled_back() ? &stamp_ : nullptr;
}

void Generations::tick() {
  if (++ticks_ % kGenerationTicks == 0 && box_.platform->durable() > mark_) write();
}

bool Generations::accept(const Report& peer) {
  StoreStamp& known = identity_.peers[peer.box];
  const bool has_restarted = known.incarnation != peer.stamp.incarnation;
  if (has_restarted && known.store == peer.stamp.store && peer.stamp.recovered < known.generation)
    return false;
  known = peer.stamp;
  if (has_restarted && stamp_.generation > 0) write();
  return true;
}

void Generations::record_rollback(const std::string& witness) {
  identity_.rollback_witness = witness;
  write();
}

}  // namespace ovid::cluster
