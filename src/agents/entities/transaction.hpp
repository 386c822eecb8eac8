#pragma once

// The table as one step of a shard sees it, with that step's own changes.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/records.hpp"
#include "core/table/keyed.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::entities {

template <typename Record>
std::optional<Record> read_record(const table::Table& table, std::string_view key) {
  const auto value = table.find(key);
  return value ? std::optional(cluster::decode_stored<Record>(*value)) : std::nullopt;
}

/// Lives for one step. Assigning an earlier copy to it undoes the changes since that copy.
class Transaction {
 public:
  Transaction(agent::Effects& effects, table::Access& access)
      : effects_(&effects), access_(&access) {}

  /// The views that the table returns are valid until the next change. After a change, this makes
  /// a copy of the table, which every further change has to update. get() needs none.
  const table::Table& table() const;
  template <typename Record>
  std::optional<Record> get(std::string_view key) const {
    const auto value = find(key);
    return value ? std::optional(cluster::decode_stored<Record>(*value)) : std::nullopt;
  }
  bool has(std::string_view key) const { return find(key).has_value(); }
  /// Returns whether the step has put or erased a single key with this prefix.
  bool has_written(std::string_view prefix) const;
  /// Like table().first(), but makes no copy unless the step has changed a key with this prefix.
  std::optional<table::Table::Entry> first(std::string_view prefix) const;
  template <typename Record>
  void put(std::string key, const Record& record) {
    std::optional<std::string> value = cluster::encode(record);
    write(std::move(key), std::move(value));
  }
  /// Puts a key without a value, or with one that is already encoded.
  void add(std::string key, std::string value = {}) { write(std::move(key), std::move(value)); }
  void erase(std::string key) { write(std::move(key), std::nullopt); }
  /// Erases the keys one by one.
  void erase_all(const std::string& prefix);
  /// Erases them with one operation, which needs level 5.
  void erase_range(std::string prefix);

  /// Asks the group for its time.
  agent::StepTime ask_time();
  bool has_asked_time() const { return has_asked_time_; }
  /// Returns the time of the partition, and asks the group for its own.
  base::Duration now(Partition partition);
  /// Returns the same without asking. A deadline may count from it only if the time is fresh.
  base::Duration stale_now(Partition partition);
  /// Returns Unix time without asking, so it may be stale.
  base::Duration unix_time() const { return access_->peek_time().unix_time; }
  /// Returns the first of `count` new sequence numbers.
  std::uint64_t take_sequences(Partition partition, std::uint64_t count);

  std::size_t written_bytes() const { return written_bytes_; }
  /// Hands the changes to the group.
  void commit();

 private:
  std::optional<std::string_view> find(std::string_view key) const;
  void write(std::string key, std::optional<std::string> value);

  agent::Effects* effects_;
  table::Access* access_;
  std::vector<std::string> erased_ranges_;  // The prefixes that are erased before `writes_`.
  std::map<std::string, std::optional<std::string>, std::less<>> writes_;
  mutable std::optional<table::Table> changed_;  // has all changes, once table() has made it
  std::size_t written_bytes_ = 0;
  bool has_asked_time_ = false;
};

}  // namespace ovid::entities
