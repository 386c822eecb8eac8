#pragma once

// MGET, MSET, DEL, UNLINK or EXISTS on several slots, as one command for each slot. Unlike a
// division by shard, this one stays valid while slots move.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/kvs/command.hpp"

namespace ovid::gateways {

class SplitCommand {
 public:
  /// The error reply to a command of which only some parts would be refused.
  static std::optional<std::string> refusal(const agents::redis::Command& command,
                                            const resp::Arguments& args);
  /// Returns the parts, each a RESP array. None if this command is not split.
  std::vector<std::string> divide(const agents::redis::Command& command,
                                  const resp::Arguments& args);
  /// The reply to the next part, or an error. True after the last one.
  bool add(std::string_view reply);
  std::string merge() const;

 private:
  std::vector<std::vector<std::size_t>> keys_;  // of each part: their indexes among all keys
  std::size_t done_ = 0;
  bool writes_ = false;
  bool has_effect_ = false;
  char type_ = '+';  // of the reply
  std::size_t sum_ = 0;
  std::vector<std::string> values_;
  std::size_t value_bytes_ = 0;
  std::string error_;
};

}  // namespace ovid::gateways
