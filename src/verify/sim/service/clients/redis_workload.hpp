#pragma once

// Draws the commands of simulated Redis clients.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "verify/sim/service/checkers/redis_model.hpp"
#include "verify/sim/service/checkers/store_copy.hpp"

namespace ovid::service_sim {

/// Three keys with one hash tag, and of one type.
struct RedisKeys {
  enum class Type : std::uint8_t { String, List, Hash, Set, SortedSet };

  static RedisKeys draw(std::size_t tag, const app::RandomBelow& random);
  std::string key(std::uint64_t index) const;
  /// `now` is what a correct wall clock shows; nullopt inside a transaction.
  RedisCommand draw_command(const app::WorkloadContext& context, std::optional<base::Duration> now,
                            bool with_scripts) const;
  RedisCommand read(std::uint64_t index) const;
  /// Commands that show all that the keys hold.
  std::vector<RedisCommand> read_all() const;
  /// Commands that give empty keys what they hold in this store.
  std::vector<RedisCommand> rebuild_from(StoreCopy& store) const;

  std::size_t tag = 0;
  Type type = Type::String;
  bool has_deadlines = false;
};

}  // namespace ovid::service_sim
