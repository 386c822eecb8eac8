#pragma once

// Histories of transactions on registers or on lists, as Jepsen's rw-register and list-append tests
// record them. Each value is written to a key at most once.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::transactions {

struct Access {
  enum class Kind : std::uint8_t { Read, Write, Append };
  Kind kind = Kind::Read;
  std::string key{};
  std::vector<std::string> values{};  ///< what it writes, or has read; none for a missing key
  bool is_list = false;               ///< of a read
};

enum class Outcome : std::uint8_t { Committed, Aborted, Unknown };

struct Transaction {
  std::string origin{};            ///< for people, such as "line 7"
  std::vector<Access> accesses{};  ///< its reads count only if it has committed
  Outcome outcome = Outcome::Unknown;
  std::int64_t invoked = 0;  ///< only the order of these matters
  std::int64_t completed = 0;
};

/// "[r 1 [2 3]] [append 1 4]"
std::string text_of(const Transaction& transaction);
/// Reads Jepsen's events from EDN, JSON or a log. Throws history::ParseError.
std::vector<Transaction> read_history(std::string_view text);

}  // namespace ovid::transactions
