#pragma once

// One request in progress: the store's only write path, under every grammar. It enforces the limits
// on values, replies, capacity and work: a request that exceeds one has no effect. Logged requests
// are replayed, so the limits and the way in which work is counted must be equal on all replicas.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "agents/kvs/keyspace.hpp"
#include "agents/kvs/resp.hpp"
#include "core/agent/level.hpp"

namespace ovid::agents {

/// The longest string, and the longest element of a collection, in a store of a service file.
inline constexpr std::size_t kStoredValueBytesMax = std::size_t{1} << 20;

std::string reply_too_long_error(std::size_t limit);
std::string value_too_long_error(std::size_t limit);

/// Of a blocking command whose client waits in a gateway.
enum class Attempt : std::uint8_t { None, First, Repeated };

/// Borrows the keyspace. Views and pointers into the store are valid until the next write, and must
/// not be passed to one. After a failure commands may carry on: finish() undoes all their writes.
class Transaction {
 public:
  struct Settings {
    std::size_t capacity = 0;
    agent::SlotRange slots{};  ///< commands on the whole keyspace see only these
    agent::Level level = agent::kFirstLevel;
    agent::Effects* clock = nullptr;  ///< null: time stands still
    std::size_t value_bytes_max = kStoredValueBytesMax;
    std::size_t reply_bytes_max = agent::kContentsBytesMax;
    bool owns_all_slots = true;  ///< otherwise a script is confined to the slot of its keys
    bool runs_scripts = true;
  };
  Transaction(Keyspace& keyspace, const Settings& settings)
      : keyspace_(keyspace), settings_(settings) {}

  const Settings& settings() const { return settings_; }
  agent::SlotRange slots() const { return settings_.slots; }
  const Keyspace& keyspace() const { return keyspace_; }
  /// The selected database. Unlike find(), it also shows keys that have expired.
  const KeyTable& table() const { return keyspace_.table(database_); }
  Database database() const { return database_; }
  void select(Database database) { database_ = database; }

  /// Declares that the request changes nothing and may bypass the log. It then sees keys as of the
  /// last logged time, and must not call now() or random().
  void set_read_only() { read_only_ = true; }
  /// For a request on a shard whose notices have no order with those of plain PUBLISH.
  void forbid_publishing() { may_publish_ = false; }
  bool may_publish() const { return may_publish_; }
  Attempt attempt() const { return attempt_; }
  void set_attempt(Attempt attempt) { attempt_ = attempt; }
  /// For a request that writes one string and cannot fail afterwards.
  void disable_rollback() { can_roll_back_ = false; }

  // Keys.

  /// nullopt if the key is absent or has expired.
  std::optional<Value> find(std::string_view key);
  bool has_expired(const Value& value) {
    return value.deadline && visible_time().until(*value.deadline) < 0;
  }
  /// Of the selected database, without those that have expired.
  KeyTable::Counts count_keys();
  /// Like find, but replies WRONGTYPE and returns false if the key has another type.
  bool find_string(std::string_view key, std::optional<std::string_view>& string);
  std::optional<RetainedValue> retain(std::string_view key);

  /// Replaces whatever the key holds, and its deadline. `value` must not point into the store.
  void put(std::string_view key, const Value& value);
  /// An empty collection erases the key.
  void put(std::string_view key, ValueType type, const Sequence& collection, bool keep_deadline);
  void put_string(std::string_view key, std::string_view string) { put(key, {.string = string}); }
  /// Like put_string, but keeps the deadline.
  void update_string(std::string_view key, std::string_view string);
  /// Returns whether the key existed.
  bool erase(std::string_view key);
  /// Of an existing key.
  void set_deadline(std::string_view key, std::optional<Deadline> deadline);
  /// Empties the selected database.
  void flush();
  void swap_databases(Database one, Database other);

  /// A token that stays the same until the key changes. A watch also ends an hour after it was last
  /// asked for, or if it is the oldest of too many.
  std::uint64_t watch(std::string_view key);
  bool is_unchanged(std::string_view key, std::uint64_t token);

  // Replicated inputs, for commands with kWrite or kLogged.

  /// Constant during the request. Keys that have expired by then stay expired, whatever happens.
  StoreTime now();
  std::uint64_t random();

  // The reply, in the protocol version of the client.

  bool resp3() const { return resp3_; }
  void set_resp3(bool resp3) { resp3_ = resp3; }
  void reply(std::string_view encoded);
  void reply_error(std::string_view text) { reply(resp::error(text)); }
  void reply_integer(std::int64_t number);
  void reply_count(std::size_t number) { reply_header(':', number); }
  /// A bulk string, or null.
  void reply_value(std::optional<std::string_view> value);
  void reply_null() { reply(resp3_ ? "_\r\n" : resp::kNull); }
  void reply_null_array() { reply(resp3_ ? "_\r\n" : "*-1\r\n"); }
  /// Headers, which the elements follow.
  void reply_array(std::size_t size) { reply_header('*', size); }
  void reply_set(std::size_t size) { reply_header(resp3_ ? '~' : '*', size); }
  void reply_map(std::size_t pairs) { resp3_ ? reply_header('%', pairs) : reply_array(2 * pairs); }
  std::size_t reply_size() const { return reply_.size(); }
  /// Removes what was replied since reply_size() returned `from`.
  std::string take_reply(std::size_t from);

  /// A message for all gateways, sent if the request commits.
  void notify(std::string notice);
  /// Tells the clients that wait for this stream to read it again.
  void wake_readers(std::string_view key) { wake_readers(database_, key); }
  const std::vector<std::string>& notices() const { return notices_; }

  // Limits.

  /// Counts work, in units of roughly a nanosecond. Long loops stop once failed() is true.
  void charge(std::size_t work);
  /// Empty slots count too: whether a table can skip them depends on its history, which differs
  /// between replicas.
  void charge_walk(agent::SlotRange slots);
  std::int64_t work_left() const { return budget_; }
  std::int64_t work_done() const { return kWorkMax - std::max<std::int64_t>(budget_, 0); }
  /// Whether less than an eighth of the limit on work, or of that on the reply, is left.
  bool is_near_limits() const {
    return budget_ < kWorkMax / 8 || reply_.size() > settings_.reply_bytes_max / 8 * 7;
  }
  bool matches(std::string_view pattern, std::string_view text);
  /// Fails the request, and returns false, if a string or an element is too long.
  bool check_size(std::size_t bytes);
  /// Fails the request unless this much capacity is free.
  void reserve(std::size_t bytes) { check_capacity(keyspace_.bytes() + bytes); }
  /// Lets what has been added since the store had this size exceed the capacity, within a reserve.
  void exempt_growth(std::size_t bytes_before);
  /// The whole request has no effect, and `encoded` is its only reply.
  void fail(std::string encoded);
  bool failed() const { return !error_.empty(); }

  /// Whether a new deadline precedes all that the store had.
  bool needs_timer() const { return needs_timer_; }
  /// Removes a bounded number of expired keys. Returns how many.
  std::size_t sweep();

  /// Commits and returns the reply, or rolls back and returns the error in RESP.
  std::string finish();

 private:
  using Name = std::pair<Database, std::string>;
  struct OldValue {
    Name name;
    std::optional<RetainedValue> value;
  };
  struct OldTable {
    Database database;
    KeyTable table;
  };
  using Swap = std::pair<Database, Database>;

  StoreTime visible_time() { return read_only_ ? keyspace_.time : now(); }
  void reply_header(char type, std::size_t number);
  bool reply_fits(std::size_t added);
  void check_capacity(std::size_t bytes);
  void wake_readers(Database database, std::string_view key);
  /// Ignores the capacity and watches. Wakes the readers of a stream that it removes.
  void write(Database database, std::string_view key, const Value* value);
  void remove(Database database, std::string_view key);
  void end_watch(Database database, std::string_view key);
  /// Of the keys that exist in `present_in`.
  void end_watches(Database watched_in, Database present_in);
  void roll_back();

  Keyspace& keyspace_;
  const Settings settings_;
  const std::size_t bytes_before_ = keyspace_.bytes();
  std::size_t exempt_bytes_ = 0;
  Database database_ = 0;
  Attempt attempt_ = Attempt::None;
  bool resp3_ = false;
  bool read_only_ = false;
  bool has_time_ = false;
  bool needs_timer_ = false;
  bool can_roll_back_ = true;
  bool may_publish_ = true;
  static constexpr std::int64_t kWorkMax = std::int64_t{1} << 28;
  std::int64_t budget_ = kWorkMax;
  std::uint64_t expired_ = 0;  // keys that were replaced after their deadline
  std::string reply_;
  std::string error_;
  std::vector<std::string> notices_;
  std::size_t notice_bytes_ = 0;
  std::vector<std::variant<OldValue, OldTable, Swap>> undo_;  // oldest first
  std::set<Name> remembered_;                                 // since the last flush or swap
};

}  // namespace ovid::agents
