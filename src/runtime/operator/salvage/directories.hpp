#pragma once

// Sorts the intact records of boxes' directories by the grid and the group that they belong to.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/store/refusal.hpp"
#include "runtime/operator/salvage/log.hpp"
#include "runtime/operator/salvage/report.hpp"
#include "runtime/operator/salvage/snapshots.hpp"

namespace ovid::salvage {

/// Borrows the bytes of its files.
struct Directory {
  std::string name{};
  store::Salvage salvaged{};
  std::optional<store::Contents> intact{};  ///< if a box would start from it
  std::optional<store::Refusal> refusal{};  ///< neither is set without a store
};
Directory read_directory(std::string name, std::span<const store::File> files);

struct GroupRecords {
  std::vector<Snapshot> snapshots{};  ///< the latest first
  SalvagedLog log{};
  std::size_t intact_ends = 0;  ///< directories in which no damage follows its last entry
  bool has_damaged_end = false;
};

using Layouts = std::map<cluster::Version, cluster::Layout>;

/// Borrows the bytes of the directories.
struct GridRecords {
  std::uint64_t id = 0;
  Layouts layouts{};                    ///< also obsolete ones
  std::set<cluster::Version> stored{};  ///< the last layout of each directory
  std::map<cluster::GroupId, GroupRecords> groups{};
  bool is_damaged = false;
  /// A directory has lost its end, or is too damaged to name its grid. Any log may be incomplete.
  bool is_cut = false;
};

/// In the order of their first directories. Leaves out and reports what cannot be told whose it is.
std::vector<GridRecords> sort_records(std::span<const Directory> directories, Report& report);

}  // namespace ovid::salvage
