#pragma once

// What a restore does with the pieces of a store (keyspace.hpp), outside of any agent.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/state.hpp"
#include "ovid/base/bytes.hpp"
#include "ovid/base/time.hpp"

namespace ovid::agents {

struct MendedPieces {
  base::Rope pieces{};                   ///< a store loads them all
  agent::SlotRange slots{0, 0};          ///< the smallest range that has all keys
  std::uint64_t dropped = 0;             ///< keys of clients
  bool is_dropped_exact = true;          ///< otherwise there may be more
  std::vector<std::uint64_t> donated{};  ///< keys, for each donor
};

/// Pieces are missing between any two of the `runs`. A key is either kept with all that it holds,
/// or left out. Those that a gap may have cost come from the first donor that has them. Keeps only
/// `slots`. Throws std::runtime_error if a piece is malformed.
MendedPieces mend_pieces(std::span<const base::Rope> runs, std::span<const base::Rope> donors = {},
                         agent::SlotRange slots = {});

/// The keys of these slots with their relative deadlines moved, and then the collection that is
/// being imported, if the pieces end with one.
base::Rope shift_deadlines(const base::Rope& pieces, agent::SlotRange slots, std::int64_t ms);

/// The clients' keys that hold streams, in all databases.
std::vector<std::string> stream_keys(const base::Rope& pieces);

/// Whether the reply shows that the message needed a consumer group or a pending entry which the
/// store lacks. An XACK within a transaction or a script is not recognized.
bool misses_consumer_state(std::string_view message, std::string_view reply);

/// Removes watches and the registrations of subscribers, which describe connections and not data.
void remove_client_state(base::Rope& pieces);

/// Deletes the keys whose absolute deadline is before `reached` or the store's own Unix time, and
/// resets that time. Throws std::runtime_error if a piece is malformed.
void reset_unix_time(base::Rope& pieces, base::Duration reached);

}  // namespace ovid::agents
