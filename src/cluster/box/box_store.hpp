#pragma once

// What a box stores besides its replicas: its identity, what it knows of other stores, and the
// layout.

#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/replica/replica_store.hpp"

namespace ovid::cluster {

inline constexpr agent::StreamId kIdentityStream = agent::kFirstStream;
inline constexpr agent::StreamId kLayoutStream = agent::kFirstStream + 1;
inline constexpr agent::StreamId kFirstReplicaStream = agent::kFirstStream + 2;

struct BoxIdentity {
  std::uint64_t format = 1;  ///< of all streams
  std::uint64_t store = 0;
  std::uint64_t generation = 0;
  std::map<std::string, StoreStamp> peers{};
  std::string rollback_witness{};  ///< the box that has seen a later generation

  static auto fields(auto& self) {
    return std::tie(self.format, self.store, self.generation, self.peers, self.rollback_witness);
  }
};

/// Without a grid id if there is none. Throws std::runtime_error for an unknown format.
Layout read_layout(agent::Platform& platform);
/// In the order of their streams. The manifest of free ones has no group.
std::vector<ReplicaStore> read_replica_stores(agent::Platform& platform);

/// Numbers the generations of this box's store, and remembers those of its peers.
class Generations {
 public:
  /// During Start.
  explicit Generations(Context& box);

  /// Null until the identity is durable. Throws std::runtime_error once a rollback is on record.
  const StoreStamp* stamp();
  std::uint64_t store() const { return identity_.store; }
  void tick();
  /// False if the peer runs on an older copy of its store.
  bool accept(const Report& peer);
  void record_rollback(const std::string& witness);
  bool rolled_back() const { return !identity_.rollback_witness.empty(); }

 private:
  void write();

  Context& box_;
  BoxIdentity identity_;
  StoreStamp stamp_;
  std::uint64_t mark_ = 0;
  int ticks_ = 0;
};

}  // namespace ovid::cluster
