#pragma once

// Exponential backoff, for whatever is tried again after a failure.

#include <algorithm>
#include <cstdint>

#include "ovid/base/time.hpp"

namespace ovid::base {

/// Returns `first` after one failure, and twice as much after each further one, up to `limit`.
inline Duration backoff(std::uint32_t failures, Duration first, Duration limit) {
  return std::min(first * (std::int64_t{1} << (std::clamp(failures, 1U, 20U) - 1)), limit);
}

}  // namespace ovid::base
