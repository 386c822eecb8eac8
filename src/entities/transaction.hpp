#pragma once

// The table as one step of a shard sees it, with that step's own changes.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/layout/codec.hpp"
#include "core/table/keyed.hpp"
#include "entities/records.hpp"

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

  /// The views that the table returns are valid until the next change.
  const table::Table& table() const { return changed_ ? *changed_ : access_->table(); }
  template <typename Record>
  std::optional<Record> get(std::string_view key) const {
    return read_record<Record>(table(), key);
  }
  template <typename Record>
  void put(std::string key, const Record& record) {
    std::optional<std::string> value = cluster::encode(record);
    write(std::move(key), std::move(value));
  }
  /// Puts a key without a value.
  void add(std::string key) { write(std::move(key), std::string()); }
  void erase(std::string key) { write(std::move(key), std::nullopt); }
  void erase_all(const std::string& prefix);

  /// Returns the time of the partition, and asks the group for its own.
  base::Duration now(Partition partition);
  base::Duration unix_time() { return effects_->step_time().unix_time; }
  /// Returns the first of `count` new sequence numbers.
  std::uint64_t take_sequences(Partition partition, std::uint64_t count);

  std::size_t written_bytes() const { return written_bytes_; }
  /// Hands the changes to the group.
  void commit();

 private:
  void write(std::string key, std::optional<std::string> value);

  agent::Effects* effects_;
  table::Access* access_;
  std::optional<table::Table> changed_;
  std::map<std::string, std::optional<std::string>> writes_;
  std::size_t written_bytes_ = 0;
};

}  // namespace ovid::entities
