#pragma once
// The clock that nodes and their agents live by.

#include <chrono>

#include "ovid/base/time.hpp"

namespace ovid::net {

inline base::Time now() {
  return base::Time(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace ovid::net
