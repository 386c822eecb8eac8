#pragma once

// Finds the snapshots in a stream of a store (replication/cluster/replica/replica_store.hpp), and
// their gaps.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/store/salvage.hpp"
#include "replication/cluster/replica/applier.hpp"

namespace ovid::salvage {

/// Values are missing between any two runs. The first is empty if the beginning is missing, and the
/// last if the end is.
using Runs = std::vector<base::Rope>;

/// Joins the fragments of values. Those that have a single fragment borrow it.
class RunCollector {
 public:
  void add(std::string_view fragment, bool ends_value);
  /// Unless the next fragment is known to begin a value, that value is dropped.
  void skip_gap(bool next_begins_value);

  Runs runs{1};

 private:
  std::string partial_;
  bool drops_value_ = false;
};

/// Copies the bytes.
base::Rope owned(const base::Rope& values);
/// Copies the values of all runs. The pages of a table make sense without their neighbors.
base::Rope joined(const Runs& runs);

/// Borrows the bytes of the store.
struct Snapshot {
  cluster::SnapshotHeader header;
  Runs runs;  ///< of the agent's values

  bool is_whole() const { return runs.size() == 1; }
};

/// Those that have a header. One without labels ends where the next chunk could be another's.
std::vector<Snapshot> find_snapshots(std::span<const store::Salvaged> stream,
                                     std::span<const store::Hole> holes);

}  // namespace ovid::salvage
