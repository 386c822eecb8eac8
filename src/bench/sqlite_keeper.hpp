#pragma once
// SQLite as a store: a row for each value, with a write-ahead log and synchronous=FULL, so that a
// committed transaction is on the disk.

#include <memory>
#include <string>

#include "bench/keepers.hpp"

namespace ovid::bench {

/// Whether the benchmark was built with SQLite.
bool has_sqlite();
/// Precondition: has_sqlite().
std::unique_ptr<Keeper> sqlite_keeper(const std::string& folder);

}  // namespace ovid::bench
