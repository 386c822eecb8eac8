#pragma once

// The tables of an entity: ordered maps whose entries are stored one by one. The layout of an entry
// is a stored format:
//
//   name   = table NUL key         ; it follows the entity's prefix in Space::Entry
//   key    = part / %x03 *part     ; the second form is a tuple
//   part   = %x01 8OCTET           ; an integer plus 2^63, big-endian
//          / %x02 text %x00 %x01   ; UTF-8, in which each NUL is followed by %xFF
//
// So keys compare as their bytes do, and a tuple begins with the bytes of each shorter one.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/agent/level.hpp"
#include "core/table/sequence.hpp"

namespace ovid::entities {

/// A state has this JSON in place of each of its tables.
inline constexpr std::string_view kTableMarker = R"("<table>")";

struct StoredEntry {
  std::uint32_t version = 0;  ///< of the code that has written it
  std::string json{};

  static auto fields(auto& self) { return std::tie(self.version, self.json); }
  bool operator==(const StoredEntry&) const = default;
};

struct TableChange {
  std::string table;                   ///< its stored name
  std::string key{};                   ///< as stored; empty to remove all entries
  std::optional<std::string> value{};  ///< JSON; nullopt removes the entry

  static auto fields(auto& self) { return std::tie(self.table, self.key, self.value); }
  auto operator<=>(const TableChange&) const = default;
};

/// Returns the least key that is greater than all keys with this prefix.
std::string after_prefix(std::string prefix);
/// Returns the name of an entry, or with an empty key the prefix of all names in the table.
std::string entry_name(std::string_view table, std::string_view key);

/// All tables of one entity at one moment. This is a value, and copying it takes constant time.
class Tables {
 public:
  struct Entry {
    std::string_view table;
    std::string_view key;  ///< as stored
    StoredEntry value;
  };
  /// Returns false to stop. Must not change the tables.
  using Visitor = std::function<bool(const Entry&)>;
  /// Selects the entries from the name `from` on, and below `before` unless that is empty.
  struct Range {
    std::string from{};
    std::string before{};

    /// Selects the names that begin with `prefix`, or all if it is empty.
    static Range of_prefix(std::string prefix);
  };

  Tables() = default;
  /// The entries are those records whose keys have this prefix.
  Tables(table::Sequence records, std::string prefix)
      : records_(std::move(records)), prefix_(std::move(prefix)) {}

  bool empty() const;
  /// Takes logarithmic time.
  std::size_t count(const Range& range) const;
  void visit(const Range& range, bool reverse, const Visitor& visitor) const;
  /// Returns a hash of the selected entries. That of a union of ranges is the sum of theirs.
  std::uint64_t digest(const Range& range) const;
  /// Calls `use` with successive parts of the entries, until it returns false. Each part is small
  /// enough for one request to a worker.
  void for_each_part(const std::function<bool(const Tables&)>& use) const;

  void apply(const TableChange& change, std::uint32_t version);

 private:
  std::pair<std::size_t, std::size_t> ranks_of(const Range& range) const;

  table::Sequence records_;
  std::string prefix_;
};

/// Returns the entries that a change replaces or removes.
Tables::Range range_of(const TableChange& change);

}  // namespace ovid::entities
