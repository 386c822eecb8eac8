#pragma once

// What the result of a salvage lacks.

#include <cstdint>
#include <string>
#include <vector>

namespace ovid::salvage {

struct Report {
  void add(const Report& other);
  /// Counts keys that damage has cost, and says so after `what`. Unless `is_exact`, there may be
  /// more.
  void drop_keys(const std::string& what, std::uint64_t keys, bool is_exact);
  bool has_losses() const {
    return lost_entries + unapplied_calls + dropped_keys > 0 || !is_lost_exact || !is_dropped_exact;
  }
  /// The counts, on one line.
  std::string summary() const;

  std::vector<std::string> warnings{};
  std::uint64_t lost_entries = 0;     ///< The entries that no directory has.
  std::uint64_t unapplied_calls = 0;  ///< The calls that a directory has.
  std::uint64_t dropped_keys = 0;     ///< from snapshots, backups and moves
  bool is_lost_exact = true;
  bool is_dropped_exact = true;
};

}  // namespace ovid::salvage
