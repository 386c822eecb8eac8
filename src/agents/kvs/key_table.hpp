#pragma once

// The keys of one database, packed into small copy-on-write pages. A snapshot shares the pages
// instead of copying them, so their layout and the hash function are a stored format:
//
//   page  = tag 1*entry               ; one hash slot, ordered by hash and then by key
//   entry = hash key-size value-size kind key [deadline] string
//
// The numbers are little-endian, of 32, 32, 24 and 8 bits; value-size includes the 64-bit deadline.
// The kind is the ValueType, plus 8 with a deadline, plus 16 if that is in Unix time. Level 1 has
// only kind 0. The elements of collections are in pieces of their own (keyspace.hpp).

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/kvs/value.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::agents {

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

  KeyTable() = default;
  KeyTable(KeyTable&&) = default;
  KeyTable& operator=(KeyTable&&) = default;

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
    return kEntryBytes + key.size() +
           (value.collection ? value.collection->bytes() : value.string.size());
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

  void share_pages(agent::SlotRange slots, char tag, base::Rope& pieces) const;
  /// Visits the keys that are no strings.
  void scan_collections(agent::SlotRange slots, const Visitor& visit) const;
  /// Visits the entries of a page. The value of a collection has only its type and its deadline.
  /// Throws std::runtime_error if the page is malformed.
  static void scan_page(std::string_view bytes, const Visitor& visit);
  /// Adds the strings of a page that overlaps no other. Throws std::runtime_error if it is
  /// malformed.
  void load_page(std::string_view bytes, const Rebase& rebase = {});

 private:
  struct Page {
    Page() = default;
    explicit Page(std::string_view entries, std::size_t reserve = 0);
    std::string_view entries() const { return {buffer.get() + 1, size}; }
    /// Makes room for `added` bytes in place of `removed` bytes, and returns it.
    char* splice(std::size_t offset, std::size_t removed, std::size_t added);

    std::size_t size = 0;              // of the entries
    mutable std::size_t capacity = 0;  // 0 once the buffer is shared: it never changes again
    std::shared_ptr<char[]> buffer;
    std::uint32_t first_hash = 0;
  };
  /// A vector that holds a single page in place, which spares most lookups a cache miss.
  class Pages {
   public:
    std::size_t size() const { return !many_.empty() ? many_.size() : one_.buffer ? 1 : 0; }
    const Page* begin() const { return many_.empty() ? &one_ : many_.data(); }
    const Page* end() const { return begin() + size(); }
    const Page& operator[](std::size_t index) const { return begin()[index]; }
    Page& operator[](std::size_t index) { return many_.empty() ? one_ : many_[index]; }
    void insert(std::size_t index, Page page);
    void erase(std::size_t index);

   private:
    std::vector<Page> many_;
    Page one_;  // without a buffer unless it is the only one
  };
  using Collections = std::map<std::string, Sequence, std::less<>>;
  struct Slot {
    std::size_t page_of(std::uint32_t hash) const;
    /// Adds an empty page for a new hash if its page is that of a large value.
    std::size_t page_for_writing(std::uint32_t hash);
    void split(std::size_t index);
    Value value_of(const char* entry) const;

    std::uint32_t keys = 0;
    std::uint32_t deadlines = 0;
    Pages pages;                               // in order; equal hashes are in the same page
    std::unique_ptr<Collections> collections;  // null if there are none
  };

  static constexpr std::size_t kBlockSlots = 64;

  /// Null if it has no keys.
  const Slot* find_slot(std::size_t number) const;
  Slot& slot_at(std::size_t number);
  /// The first slot with keys in [from, end), or at least `end`.
  std::size_t next_slot(std::size_t from, std::size_t end) const;

  /// Counts an entry that is added to a slot, or removed from it.
  void account(Slot& slot, Position at, std::string_view key, const Value& value, bool added);

  std::vector<std::vector<Slot>> blocks_;  // allocated on first use
  std::array<std::multiset<std::pair<std::int64_t, Position>>, 2> deadlines_;  // by Clock
  std::size_t bytes_ = 0;
};

}  // namespace ovid::agents
