#pragma once

// The keys and values of a store, packed into small copy-on-write pages. A snapshot shares the
// pages instead of copying them, so their layout and the hash function are a stored format:
//
//   page  = %x00 1*entry                          ; one hash slot, ordered by hash and then by key
//   entry = hash key-size value-size key value    ; three little-endian 32-bit numbers first

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "ovid/agent/state.hpp"

namespace ovid::agents {

/// The views that it returns are valid until the next change, and must not be passed to one.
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
  /// Returns false to stop.
  using Visitor = std::function<bool(Position, std::string_view key, std::string_view value)>;

  KeyTable() = default;
  KeyTable(KeyTable&&) = default;
  KeyTable& operator=(KeyTable&&) = default;

  std::optional<std::string_view> find(std::string_view key) const;
  /// Like find, but the result survives changes. Large values are not copied.
  std::optional<base::Bytes> retain(std::string_view key) const;
  /// nullopt removes the key.
  void assign(std::string_view key, std::optional<std::string_view> value);
  void drop(agent::SlotRange slots);

  std::size_t bytes() const { return bytes_; }
  std::size_t count(agent::SlotRange slots) const;
  /// Visits the keys at `from` and later, in an order that depends on the keys alone.
  void scan(agent::SlotRange slots, Position from, const Visitor& visit) const;

  base::Rope share_pages(agent::SlotRange slots) const;
  static bool is_page(std::string_view piece) { return piece.starts_with('\0'); }
  /// Adds a page that overlaps no other. Throws std::runtime_error if it is malformed.
  void load_page(std::string_view bytes);

 private:
  struct Page {
    explicit Page(std::string_view entries, std::size_t reserve = 0);
    std::string_view entries() const { return {buffer.get() + 1, size}; }
    /// Makes room for `added` bytes in place of `removed` bytes, and returns it.
    char* splice(std::size_t offset, std::size_t removed, std::size_t added);

    std::size_t size;              // of the entries
    mutable std::size_t capacity;  // 0 once the buffer is shared: it never changes again
    std::shared_ptr<char[]> buffer;
    std::uint32_t first_hash = 0;
  };
  struct Slot {
    std::size_t page_of(std::uint32_t hash) const;
    void split(std::size_t index);

    std::vector<Page> pages;  // in order; equal hashes are in the same page
    std::size_t keys = 0;
    std::size_t bytes = 0;
  };

  static constexpr std::size_t kBlockSlots = 64;

  /// Null if it has no keys.
  const Slot* find_slot(std::size_t number) const;
  Slot& slot_at(std::size_t number);
  /// The first slot with keys in [from, end), or at least `end`.
  std::size_t next_slot(std::size_t from, std::size_t end) const;

  std::array<std::vector<Slot>, agent::kHashSlots / kBlockSlots> blocks_;  // allocated on first use
  std::size_t bytes_ = 0;
};

}  // namespace ovid::agents
