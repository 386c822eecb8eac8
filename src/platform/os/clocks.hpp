#pragma once
// The time of events, on the node's own clock and on the wall clock.

#include "core/observe/chronicle.hpp"
#include "ovid/base/time.hpp"

namespace ovid::app {

/// Reads the wall clock once a second only: between two readings both clocks make the same steps.
class Clocks {
 public:
  observe::Moment operator()();

 private:
  base::Time read_at_ = base::Time::min();  // when the wall clock was read
  observe::WallTime wall_{};                // what it was then
};

}  // namespace ovid::app
