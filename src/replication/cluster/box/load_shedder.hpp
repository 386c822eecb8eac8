#pragma once

// Decides whether a box rejects a new call, because its application's shard has too many already.
//
// The expected wait is the number of open calls times the recent interval between results. A burst
// and a stall end by themselves, so shedding begins only if calls would soon time out. It then
// keeps the wait short, until the load has fallen.

#include <cstddef>
#include <cstdint>

#include "ovid/base/time.hpp"

namespace ovid::cluster {

/// A pure value that a forwarder owns, for calls that the group answers in order.
class LoadShedder {
 public:
  /// A call has been added while no other was open.
  void resume(base::Time now) { measured_at_ = now; }
  /// A call has got its result, or else its caller has given up.
  void close(bool has_result, base::Time now);
  /// Returns whether a call may join so many open ones, of which the first was added at `oldest`.
  bool admits(std::size_t open, base::Time oldest, base::Time now);

 private:
  /// A time during which calls were open.
  struct Period {
    base::Duration length{};
    std::int64_t results = 0;
  };

  base::Duration result_interval() const;

  Period previous_;
  Period current_;
  base::Time measured_at_{};  // the end of current_
  base::Time sheds_until_{};
};

}  // namespace ovid::cluster
