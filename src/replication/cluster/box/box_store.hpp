#pragma once

// What a box stores besides its replicas: its identity, what it knows of other stores, and the
// layout.

#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

#include "replication/cluster/replica/replica_store.hpp"

namespace ovid::cluster {

inline constexpr agent::StreamId kIdentityStream = agent::kFirstStream;
inline constexpr agent::StreamId kLayoutStream = agent::kFirstStream + 1;
inline constexpr agent::StreamId kFirstReplicaStream = agent::kFirstStream + 2;

struct BoxIdentity {
  std::uint64_t format = 1;  ///< of all streams
  std::uint64_t store = 0;
  std::uint64_t generation = 0;                   ///< for witnesses without an entry; from level 1
  std::map<std::string, StoreStamp> peers{};      ///< the sightings of level 1
  std::string rollback_witness{};                 ///< the box that has seen a later generation
  std::map<BoxNumber, Generation> generations{};  ///< by witness
  std::map<SightingKey, Generation> sightings{};  ///< of other stores
  Level pledge = 0;  ///< during an upgrade: the level that a program must support to open it

  static auto fields(auto& self) {
    return std::tie(self.format, self.store, self.generation, self.peers, self.rollback_witness);
  }
  static auto added(auto& self) { return std::tie(self.generations, self.sightings, self.pledge); }
};

/// Without a grid id if there is none. Throws ProgramTooOld if the store needs other levels.
Layout read_layout(agent::Platform& platform, Levels supported = kLevels);
/// In the order of their streams. The manifest of free ones has no group.
std::vector<ReplicaStore> read_replica_stores(agent::Platform& platform);

}  // namespace ovid::cluster
