#pragma once

// Finds out which methods, tasks and entities fill a large backlog. The outbox may have millions of
// records, so a census reads it in slices, and is no snapshot.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/layout/report.hpp"
#include "entities/records.hpp"

namespace ovid::entities {

/// Owned by a relay. Borrows the schema.
class BacklogCensus {
 public:
  explicit BacklogCensus(const Schema& schema) : schema_(schema) {}

  /// The census is repeated while it is wanted, and otherwise forgets its results.
  void set_wanted(bool is_wanted, base::Time now);
  /// Reads one slice, if that is due.
  void work(const table::Table& committed, base::Time now);
  base::Time deadline() const { return due_; }
  /// Returns the largest shares of the last complete census, or else of the first one so far.
  std::vector<cluster::BacklogShare> shares() const { return complete_ ? *complete_ : largest(); }

 private:
  /// Whether it is a task, the stored type of a send's receiver, and the stored name.
  using Name = std::tuple<bool, std::string, std::string>;
  struct Tally {
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
    /// Lower bounds for the most frequent ones (J. Misra and D. Gries, "Finding Repeated
    /// Elements").
    std::map<EntityId, std::uint64_t> origins{};
  };

  void add(const Name& name, const EntityId& origin, std::size_t bytes);
  std::vector<cluster::BacklogShare> largest() const;

  const Schema& schema_;
  base::Time due_ = base::kNever;  // kNever unless the census is wanted
  std::string from_;               // the next key to read
  std::map<Name, Tally> tallies_;
  std::optional<std::vector<cluster::BacklogShare>> complete_;
};

}  // namespace ovid::entities
