#pragma once

// One request in progress: the store's only write path, under every grammar. It enforces the limits
// on values, replies, capacity and work: a request that exceeds one has no effect. Logged requests
// are replayed, so the limits and the way in which work is counted must be equal on all replicas.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "kvs/key_table.hpp"

namespace ovid::agents {

/// The longest value in a store of a service file.
inline constexpr std::size_t kStoredValueBytesMax = std::size_t{1} << 20;

std::string reply_too_long_error();

/// Borrows the table, and the keys that it is given.
class Transaction {
 public:
  /// Commands on the whole keyspace see only `slots`.
  Transaction(KeyTable& table, std::size_t capacity, agent::SlotRange slots,
              std::size_t value_bytes_max = kStoredValueBytesMax)
      : table_(table), capacity_(capacity), slots_(slots), value_bytes_max_(value_bytes_max) {}

  const KeyTable& table() const { return table_; }
  std::size_t capacity() const { return capacity_; }
  agent::SlotRange slots() const { return slots_; }

  /// Required before the first write if the request can still fail after it.
  void enable_rollback() { can_roll_back_ = true; }
  void assign(std::string_view key, std::optional<std::string_view> value);
  void flush();
  /// Fails the request unless this much capacity is free.
  void reserve(std::size_t bytes) { check_capacity(table_.bytes() + bytes); }

  void reply(std::string_view encoded);
  void reply_value(std::optional<std::string_view> value);

  /// Counts work, in units of roughly a nanosecond.
  void charge(std::size_t work);
  bool matches(std::string_view pattern, std::string_view key);
  bool failed() const { return !error_.empty(); }

  /// Commits and returns the reply, or rolls back and returns the error in RESP.
  std::string finish();

 private:
  void check_capacity(std::size_t bytes);
  bool reply_fits(std::size_t added);

  KeyTable& table_;
  const std::size_t capacity_;
  const agent::SlotRange slots_;
  const std::size_t value_bytes_max_;
  const std::size_t bytes_before_ = table_.bytes();
  std::int64_t budget_ = std::int64_t{1} << 28;
  std::string reply_;
  std::string error_;
  bool can_roll_back_ = false;
  std::optional<KeyTable> flushed_;  // the table as the first flush found it
  std::map<std::string_view, std::optional<base::Bytes>> undo_;  // of the writes before that flush
};

}  // namespace ovid::agents
