#pragma once

// The state of a keyed agent (keyed.hpp): an ordered map that is copied in constant time. Snapshots
// and moves consist of its pages (sequence.hpp), so the layout of its keys is a stored format:
//
//   key = space slot *OCTET    ; the space has one byte, and the hash slot two, big-endian
//
// A space holds records of one kind.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/table/sequence.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::table {

using Space = std::uint8_t;
inline constexpr Space kSpaces = 22;
inline constexpr std::size_t kPrefixBytes = 3;

/// Returns the bytes with which the keys of this space and slot begin.
std::string prefix_of(Space space, std::uint16_t slot);
/// Returns whether the key begins with a valid space and slot. All other functions require that.
bool is_key(std::string_view key);
Space space_of(std::string_view key);
std::uint16_t slot_of(std::string_view key);

/// The views that a table returns are valid until its next change.
class Table {
 public:
  using Entry = Sequence::Entry;
  using Visitor = Sequence::Visitor;

  struct Usage {
    std::size_t entries = 0;
    std::size_t bytes = 0;
    /// Counts the changes to the space in this process, so that a reader can skip unchanged ones.
    std::uint64_t changes = 0;
  };

  Table() = default;
  /// Throws std::runtime_error if a page is malformed or out of order.
  explicit Table(const base::Rope& pages);
  /// Adds a page after the last key. Throws like the constructor, and leaves the table unusable.
  void load_page(std::string_view page);

  std::optional<std::string_view> find(std::string_view key) const;
  /// Returns the first entry whose key is not less than `from`, if that key begins with `prefix`.
  std::optional<Entry> first(std::string_view prefix, std::string_view from = {}) const;
  /// Visits that entry and the following ones with the prefix, until the visitor returns false.
  void scan(std::string_view prefix, std::string_view from, const Visitor& visitor) const;
  const Usage& usage(Space space) const { return usage_.at(space); }
  std::size_t bytes() const { return entries_.bytes(); }
  const Sequence& entries() const { return entries_; }

  /// A value of nullopt erases the key.
  void put(std::string_view key, std::optional<std::string_view> value);
  /// Erases all keys that begin with `prefix`, which is itself a valid key.
  void erase_range(std::string_view prefix);
  /// Puts the entries of a page. Throws std::runtime_error if it is malformed.
  void merge(std::string_view page);
  /// Takes logarithmic time if a stream or a copy shares the pages, and otherwise frees them.
  void drop(agent::SlotRange slots);

  /// Yields the pages of these slots as they are now. The call takes logarithmic time.
  base::PieceStream stream(agent::SlotRange slots = {}) const;
  base::Rope pages() const { return stream().take_all(); }
  base::Rope export_slots(agent::SlotRange slots) const { return stream(slots).take_all(); }
  /// Visits the entries of one page. Throws std::runtime_error if it is malformed.
  static void scan_page(std::string_view page, const Visitor& visitor);

 private:
  void account(Entry entry, bool is_added);

  Sequence entries_;
  std::array<Usage, kSpaces> usage_{};
};

}  // namespace ovid::table
