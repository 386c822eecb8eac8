#pragma once

// The keys of one database, by hash slot (key_slot.hpp). Slots are counted, moved and shared with
// snapshots as a whole, without a visit to their keys.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/kvs/value.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::agents {

class KeySlot;

/// Knows no time, so it also has the keys that have expired. The views that it returns are valid
/// until the next change, and must not be passed to one.
class KeyTable {
 public:
  /// What bytes() counts for each key, besides the key and its value.
  static constexpr std::size_t kEntryBytes = 16;

  /// The hash slot of a key, followed by its 32-bit hash. Keys may share a position.
  using Position = std::uint64_t;
  static constexpr Position start_of(std::uint16_t slot) { return Position{slot} << 32; }
  static constexpr std::uint16_t slot_of(Position at) {
    return static_cast<std::uint16_t>(at >> 32);
  }
  static constexpr Position clamp(std::uint64_t cursor) {
    return std::min(cursor, start_of(agent::kHashSlots) - 1);
  }
  /// Returns false to stop.
  using Visitor = std::function<bool(Position, std::string_view key, const Value&)>;
  /// Translates a deadline that is loaded.
  using Rebase = std::function<Deadline(Deadline)>;

  KeyTable();
  KeyTable(KeyTable&&) noexcept;
  KeyTable& operator=(KeyTable&&) noexcept;
  ~KeyTable();

  std::optional<Value> find(std::string_view key) const;
  std::optional<RetainedValue> retain(std::string_view key) const;
  /// Null removes the key. Returns the type and deadline that it had, without the contents.
  Value assign(std::string_view key, const Value* value);
  void assign(std::string_view key, const Value& value) { assign(key, &value); }
  /// Starts loading the keys of slot `soon` into the cache, and the address of those of `later`.
  void prefetch(std::uint16_t soon, std::uint16_t later) const;
  /// Into a table that has no keys in these slots.
  void move_slots(agent::SlotRange slots, KeyTable& to);

  static std::size_t bytes_of(std::string_view key, const Value& value) {
    return kEntryBytes + key.size() + value.bytes();
  }
  std::size_t bytes() const { return bytes_; }
  bool empty() const { return bytes_ == 0; }
  struct Counts {
    std::size_t keys = 0;
    std::size_t deadlines = 0;
  };
  Counts count(agent::SlotRange slots) const;
  std::size_t count_expired(agent::SlotRange slots, StoreTime now) const;
  /// Visits the keys at `from` and later, in an order that depends on the keys alone.
  void scan(agent::SlotRange slots, Position from, const Visitor& visit) const;

  std::optional<Deadline> first_deadline(Clock clock) const;
  /// The key that has it.
  std::string first_to_expire(Clock clock) const;

  /// Visits the slots that have keys, in order.
  void visit_slots(agent::SlotRange slots, const std::function<void(const KeySlot&)>& visit) const;
  /// Visits the entries of a page. Unless a collection is packed, its value has only its type and
  /// its deadline. Throws std::runtime_error if the page is malformed.
  static void scan_page(std::string_view bytes, const Visitor& visit);
  /// Adds the strings and packed collections of a page. Throws std::runtime_error if it is
  /// malformed.
  void load_page(std::string_view bytes, const Rebase& rebase = {});

 private:
  static constexpr std::size_t kBlockSlots = 64;

  /// Null if it has no keys.
  const KeySlot* find_slot(std::size_t number) const;
  /// The first slot with keys in [from, end), or at least `end`.
  std::size_t next_slot(std::size_t from, std::size_t end) const;
  /// Calls `change(slot)`, and then updates the table's size and deadlines.
  void edit_slot(std::size_t number, const auto& change);

  std::vector<std::vector<KeySlot>> blocks_;  // allocated on first use
  /// For each Clock, this pairs the earliest deadline of each slot with the slot's number.
  std::array<std::set<std::pair<std::int64_t, std::size_t>>, 2> deadlines_;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::agents
