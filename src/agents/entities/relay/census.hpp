#pragma once

// Finds out what fills a large backlog or a nearly full shard. There may be millions of
// records, so a census reads it in slices, and is no snapshot.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/entities/records.hpp"
#include "replication/cluster/layout/report.hpp"

namespace ovid::entities {

/// Owned by a relay. Borrows the schema.
class Census {
 public:
  /// That of the backlog counts by method or task, and that of the data by type and kind of record.
  enum class Subject : std::uint8_t { Backlog, Data };
  Census(const Schema& schema, Subject subject) : schema_(schema), subject_(subject) {}

  /// The census is repeated while it is wanted, and otherwise forgets its results.
  void set_wanted(bool is_wanted, base::Time now);
  /// Reads one slice, if that is due.
  void work(const table::Table& committed, base::Time now);
  base::Time deadline() const { return due_; }
  /// Returns the largest shares of the last complete census, or else of the first one so far.
  std::vector<cluster::BacklogShare> shares() const { return complete_ ? *complete_ : largest(); }

 private:
  /// Whether it is a task, and its name for people.
  using Name = std::pair<bool, std::string>;
  struct Tally {
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
    /// Lower bounds for the most frequent ones (J. Misra and D. Gries, "Finding Repeated
    /// Elements").
    std::map<EntityId, std::uint64_t> origins{};
  };

  void add_outgoing(std::string_view value, std::size_t bytes);
  void add_data(table::Table::Entry entry, std::size_t bytes);
  void add(const Name& name, const EntityId& origin, std::size_t bytes);
  std::vector<cluster::BacklogShare> largest() const;

  const Schema& schema_;
  const Subject subject_;
  base::Time began_{};
  base::Time due_ = base::kNever;  // kNever unless the census is wanted
  std::string from_;               // the next key to read
  std::map<Name, Tally> tallies_;
  std::optional<std::vector<cluster::BacklogShare>> complete_;
};

}  // namespace ovid::entities
