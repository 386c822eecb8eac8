#pragma once

// The keys of one hash slot form a B+ tree of pages (key_page.hpp), ordered by hash. Most slots
// need one page or one branch, but a hash tag can put a whole shard into a slot. Each node knows
// the earliest deadlines below it, so a key that expires needs no entry in an index.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "agents/kvs/key_page.hpp"

namespace ovid::agents {

/// The size of the piece that precedes the pages of a collection, without its key (keyspace.hpp).
inline constexpr std::size_t kCollectionHeaderBytes = 4 + 3 * 8;

/// A page or a branch. Copies share their contents, which never change while they are shared.
struct KeyNode {
  std::span<KeyNode> children() const { return {static_cast<KeyNode*>(owned.get()), size}; }
  /// The tag of a page in memory is 0.
  std::string_view page() const { return {static_cast<char*>(owned.get()), std::size_t{size} + 1}; }
  std::string_view entries() const { return size == 0 ? std::string_view() : page().substr(1); }
  /// Calls `visitor(entry, value)` for the keys of a page until it returns false, and then returns
  /// false too.
  bool visit(const auto& visitor) const {
    std::size_t rank = 0;
    for (std::string_view left = entries(); !left.empty();) {
      const PageEntry entry = PageEntry::take(left);
      Value value = entry.value();
      if (entry.is_large()) value.sequence = &(*large)[rank++];
      if (!visitor(entry, value)) return false;
    }
    return true;
  }
  std::optional<std::int64_t> earliest(Clock clock) const {
    const auto index = static_cast<std::size_t>(clock);
    return has_deadline[index] ? std::optional(earliest_ms[index]) : std::nullopt;
  }

  std::shared_ptr<void> owned{};  ///< holds the page, or the children
  std::uint32_t first_hash = 0;   ///< Equal hashes are in the same page.
  std::uint32_t size = 0;         ///< counts bytes of entries, or children; 0 only in an empty root
  std::uint32_t capacity = 0;     ///< is the size to which a page can grow in place
  bool is_branch = false;
  std::array<bool, 2> has_deadline{};  ///< is indexed by Clock, like `earliest_ms`
  std::array<std::int64_t, 2> earliest_ms{};
  std::shared_ptr<std::vector<Sequence>> large{};  ///< has a page's large collections, in order
};

/// The views that a slot returns are valid until its next change, and must not be passed to one.
class KeySlot {
 public:
  struct Usage {
    std::uint32_t keys = 0;
    std::uint32_t deadlines = 0;
    std::size_t bytes = 0;            ///< counts towards the capacity
    std::size_t piece_bytes = 0;      ///< is the exact size in a snapshot with packed collections
    std::size_t unpacking_bytes = 0;  ///< is what a snapshot without them has in addition
  };
  /// Returns false to stop.
  using Visitor = std::function<bool(PageEntry, const Value&)>;

  const Usage& usage() const { return usage_; }
  const KeyNode& root() const { return root_; }
  /// Starts loading the root's contents into the cache.
  void prefetch() const;

  std::optional<Value> find(std::string_view key) const;
  std::optional<RetainedValue> retain(std::string_view key) const;
  /// Visits the keys from this hash on. Returns false if the visitor has.
  bool scan(std::uint32_t from, const Visitor& visitor) const;
  /// Visits the keys whose deadline is on this clock and no later, in the same order.
  void scan_due(Deadline latest, const Visitor& visitor) const;

  /// Null removes the key. Returns the type and deadline that it had, without the contents.
  Value assign(std::string_view key, const Value* value);
  /// Adds the entries of a page, of which none is a large collection.
  void load(std::string_view entries);

 private:
  /// Calls `change(page, following)` for the page of this hash. It may add pages to `following`.
  void edit(std::uint32_t hash, const auto& change);
  Value assign_in(KeyNode& page, std::uint32_t hash, std::string_view key, const Value* value);
  void account(std::string_view key, const Value& value, bool is_added);

  KeyNode root_;
  Usage usage_;
};

}  // namespace ovid::agents
