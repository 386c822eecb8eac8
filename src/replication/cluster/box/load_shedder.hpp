#pragma once

// Decides whether a box rejects a new call, because its application's shard has too many already.
//
// The expected wait is the number of open calls times the recent interval between results. A burst
// and a stall end by themselves, so shedding begins only if calls would soon time out. It then
// keeps the wait short, until the load has fallen.
//
// Slow calls of the past say little about those that wait now. So shedding begins on the evidence
// of the present queue alone, unless its oldest call has already waited too long.

#include <cstddef>
#include <cstdint>

#include "ovid/base/time.hpp"

namespace ovid::cluster {

/// A pure value that a forwarder owns, for calls that the group answers in order.
class LoadShedder {
 public:
  /// The parameters are those of Tuning.
  LoadShedder(base::Duration overload_wait, std::size_t overload_calls)
      : overload_wait_(overload_wait), overload_calls_(overload_calls) {}

  /// A call has been added while no other was open.
  void resume(base::Time now);
  /// A call has got its result, or else its caller has given up.
  void close(bool has_result, base::Time now);
  /// Returns whether a call may join so many open ones, of which the first was added at `oldest`.
  bool admits(std::size_t open, base::Time oldest, base::Time now);

 private:
  /// A time during which calls were open.
  struct Period {
    base::Duration length{};
    std::int64_t results = 0;
    base::Duration longest_silence{};
  };
  struct Window {
    base::Duration length() const { return previous.length + current.length; }
    base::Duration result_interval() const;

    Period previous;
    Period current;
  };

  void measure(Window& window, base::Duration silence, bool has_result) const;
  base::Duration scaled(int percent) const { return overload_wait_ * percent / 100; }

  base::Duration overload_wait_;
  std::size_t overload_calls_;
  Window recent_;
  Window queue_;              // It goes back no further than the latest resume().
  base::Time measured_at_{};  // the end of both windows
  base::Time sheds_until_{};
};

}  // namespace ovid::cluster
