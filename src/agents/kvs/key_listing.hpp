#pragma once

// The reply to `list`: the first keys in byte order, collected in any order and in bounded memory.

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "agents/kvs/transaction.hpp"

namespace ovid::agents {

/// Borrows the keys from the table, or from the parts that are added.
class KeyListing {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{1} << 20;

  KeyListing() = default;
  KeyListing(Transaction& transaction, std::string_view prefix);
  void add_part(std::string_view part);

  /// "keys a b", followed by " ..." if there are more.
  std::string reply() const;
  /// One shard's contribution: length-prefixed keys, then "..." if there are more.
  std::string part() const;

 private:
  void add(std::string_view key);
  void truncate(std::string first_omitted);

  std::set<std::string_view> keys_;
  std::size_t bytes_ = 0;           // of the keys, with a separator each
  std::optional<std::string> end_;  // keys from this one on are omitted
};

}  // namespace ovid::agents
