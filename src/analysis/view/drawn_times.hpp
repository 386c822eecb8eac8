#pragma once
// When events are drawn. Clocks of machines differ: by them alone, a message could arrive before it
// was sent. So each node's clock is shifted, by the smallest amount with which nothing precedes its
// cause. Where clocks run at different speeds, or were set, no shift is enough: then single events
// are drawn later than their clock says.

#include <cstddef>
#include <map>
#include <vector>

#include "analysis/view/causes.hpp"
#include "analysis/view/run.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::view {

struct DrawnTimes {
  std::vector<observe::WallTime> at;  ///< by number of the event
  /// All events, ascending by that time; none precedes its causes.
  std::vector<EventNumber> order;
  /// By which the clock of each node is put forward, or back. Clocks that agree with most others
  /// have 0.
  std::map<base::NodeId, base::Duration> shifts;
  std::size_t delayed = 0;     ///< events that are drawn later than that
  base::Duration delay_max{};  ///< by so much
};

/// A process's clock is its wall clock at its first event and its monotonic clock from there on,
/// which nobody sets. A crash has no time of its own: it is drawn when another node notices it, or
/// at the last event before it.
DrawnTimes drawn_times(const Run& run, const Causes& causes);

}  // namespace ovid::view
