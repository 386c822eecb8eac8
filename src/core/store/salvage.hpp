#pragma once
// Finds every intact value of a store that may be damaged. Each value has its own checksums, so
// reading resumes after a damaged region. Obsolete values are included while they are on the disk.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "core/store/contents.hpp"

namespace ovid::store {

struct Salvaged {
  std::uint64_t number = 0;  ///< as in Value; for a gap, that of the value after it
  bool is_checkpoint = false;
  /// Nothing: the value is damaged, or an unknown number of values may be missing here.
  std::optional<std::string_view> bytes{};
};

/// Consecutive numbers of values that are lost with their headers, and so are of any agent.
struct Hole {
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

/// Valid as long as the bytes of the files.
struct Salvage {
  Identity identity{};                                    ///< empty if no segment header is intact
  std::map<AgentNumber, std::vector<Salvaged>> agents{};  ///< in the order of writing
  std::vector<Hole> holes{};                              ///< in ascending order
  bool has_end = false;  ///< the last transaction that the mark knows is there, or a later one
};

/// Accepts any files. Transactions are not atomic here.
Salvage salvage(std::span<const File> files);

}  // namespace ovid::store
