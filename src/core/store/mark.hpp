#pragma once
// How far a log was durable, in a file apart from the log. A log that ends before its mark has lost
// its tail; without the mark that would look like a torn write.
//
// The mark is written after each commit but synced only now and then, so it may lag and never
// leads. The file has two checksummed slots in different sectors. Writes go to one of them until
// the next sync, so a power failure cannot tear both.

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/store/steps.hpp"

namespace ovid::store {

inline constexpr const char* kMarkFile = "mark";

struct Mark {
  std::uint64_t segment = 0;      ///< the last one; 0: the log need not exist yet
  std::uint64_t transaction = 0;  ///< the last one of that segment
  std::uint64_t salt = 0;         ///< of that segment, to salvage it if its header is damaged
  bool operator==(const Mark&) const = default;
};

/// The later of the valid slots. Nothing if the file is damaged.
std::optional<Mark> decode_mark(std::string_view file);
/// Atomically creates or replaces the file. Its name is durable after the next SyncFolder.
Plan create_mark(const Mark& mark);
WriteBytes write_mark(const Mark& mark, bool second_slot);

}  // namespace ovid::store
