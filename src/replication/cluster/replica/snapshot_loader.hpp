#pragma once

// Builds the state of a replica from the stored chunks of a snapshot (replica_store.hpp), one chunk
// at a time, so that the snapshot is never in memory beside the state.

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "replication/cluster/replica/applier.hpp"
#include "replication/cluster/replica/replica_store.hpp"

namespace ovid::cluster {

class SnapshotLoader {
 public:
  SnapshotLoader(Context& box, GroupId group) : box_(box), group_(group) {}
  /// Loads all chunks at once.
  SnapshotLoader(Context& box, GroupId group, base::Rope chunks);

  /// Loads the snapshot that the store has just committed, until the turn has used its budget.
  /// Returns false if it could only wait for the disk.
  bool read_from(ReplicaStore& store);
  bool is_complete() const { return is_complete_; }
  /// Returns the started applier. Throws std::runtime_error unless the snapshot is complete.
  Applier finish();
  /// See Executor::free_later.
  void free_later() const;

 private:
  void add_chunk(const base::Bytes& stored);
  void add_value(base::Bytes value);

  Context& box_;
  GroupId group_;
  std::optional<Applier> applier_;
  std::string split_;  // The beginning of a value that continues in the next chunk.
  bool is_complete_ = false;
  std::vector<std::string> unloaded_;  // The chunks that have been read. The next one is last.
  std::size_t next_part_ = 0;
};

}  // namespace ovid::cluster
