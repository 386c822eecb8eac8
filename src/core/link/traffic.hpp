#pragma once
// How much has gone over a link since its node started.

#include <cstdint>

namespace ovid::link {

/// Bytes are those of records, however often they were sent.
struct Traffic {
  std::uint64_t bytes_sent = 0;
  std::uint64_t bytes_received = 0;
  std::uint64_t messages_received = 0;
  bool operator==(const Traffic&) const = default;
};

}  // namespace ovid::link
