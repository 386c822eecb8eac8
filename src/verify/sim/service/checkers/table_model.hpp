#pragma once

// The tables of entities as their guarantees describe them. The model is a std::map, and shares no
// logic with entities::Tables or the host, which it checks.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/entities/records.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::service_sim {

/// The entries of one partition. Each check throws an EntityViolation if the records differ.
class TableModel {
 public:
  TableModel() = default;
  /// Reads the partition's records.
  TableModel(const table::Table& table, entities::Partition partition);

  void apply(const entities::EntityId& entity, const entities::TableChange& change,
             std::uint32_t version);
  void remove(const entities::EntityId& entity);

  /// Makes the next check_changes() compare this record of Space::Entry.
  void note_written(std::string_view key) { changed_.emplace_back(key); }
  /// Compares the number of entries, and the records that either side has changed since the last
  /// check. That finds any difference that those changes have made.
  void check_changes(const table::Table& table, entities::Partition partition);
  void check_all(const table::Table& table, entities::Partition partition);
  /// Checks that the revision in the host's record of an entity has risen with each change.
  void check_revision(const entities::EntityId& entity, std::uint64_t revision);

  bool empty() const { return entities_.empty(); }
  bool has_entries(const entities::EntityId& entity) const { return entities_.contains(entity); }
  /// Returns a hash of all entries, which is 0 if there are none.
  std::uint64_t digest() const;
  /// Returns what sample_of() must return for the entity's tables.
  std::uint64_t sample(const entities::EntityId& entity) const;

 private:
  /// The table comes first, and then the key as it is stored.
  using Name = std::pair<std::string, std::string>;
  struct Entries {
    std::map<Name, entities::StoredEntry> by_name{};
    std::uint64_t digest = 0;  ///< the sum of their hashes
  };
  struct Revision {
    std::uint64_t number = 0;
    std::uint64_t digest = 0;
  };

  void put(const entities::EntityId& entity, Name name, entities::StoredEntry entry);
  void check_record(const table::Table& table, std::string_view key) const;

  std::map<entities::EntityId, Entries> entities_;  // Each has an entry.
  std::vector<std::string> changed_;
  std::map<entities::EntityId, Revision> revisions_;  // the latest, also of deleted entities
};

/// Returns a hash of the number of entries, and of a few dozen at each end.
std::uint64_t sample_of(const entities::Tables& tables);

/// Removes some entries, states and headers from a backup, and repairs it as a salvage does. All
/// other entries must stay as they were, and be readable. Returns false if it has no entries.
bool check_salvage_of_tables(std::vector<cluster::Image> images, std::uint64_t seed);

}  // namespace ovid::service_sim
