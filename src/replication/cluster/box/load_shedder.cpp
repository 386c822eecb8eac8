#include "replication/cluster/box/load_shedder.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "replication/cluster/layout/calls.hpp"

namespace ovid::cluster {
namespace {

constexpr base::Duration kOverloadWait = Calls::kReplyTimeout / 2;
/// This is well below the 2 s after which clients repeat a silent attempt.
constexpr base::Duration kSheddingWait = std::chrono::seconds(1);
/// Shedding ends after this time without a rejection. It outlasts the Retry-After of a rejection.
constexpr base::Duration kSheddingTime = std::chrono::seconds(2);
constexpr base::Duration kMeasuredPeriod = std::chrono::seconds(1);
/// A longer silence may be one stall, so it counts as at most kIntervalGrowthMax usual intervals.
constexpr base::Duration kUsualSilenceMax = std::chrono::milliseconds(500);
constexpr int kIntervalGrowthMax = 4;
/// The interval may be out of date, so an overload also needs a queue of this length and age.
constexpr std::size_t kOverloadCallsMin = 8;
constexpr base::Duration kOverloadAgeMin = std::chrono::milliseconds(500);
/// With so many open calls, the next one is at hand when a slow handler returns.
constexpr std::size_t kAdmittedCallsMin = 2;

}  // namespace

base::Duration LoadShedder::result_interval() const {
  return (previous_.length + current_.length) /
         std::max<std::int64_t>(previous_.results + current_.results, 1);
}

void LoadShedder::close(bool has_result, base::Time now) {
  current_.length += std::min(now - std::exchange(measured_at_, now),
                              std::max(kUsualSilenceMax, kIntervalGrowthMax * result_interval()));
  current_.results += has_result ? 1 : 0;
  if (current_.length >= kMeasuredPeriod) previous_ = std::exchange(current_, {});
}

bool LoadShedder::admits(std::size_t open, base::Time oldest, base::Time now) {
  const base::Duration wait = static_cast<std::int64_t>(open) * result_interval();
  const bool rejects = now < sheds_until_ ? wait > kSheddingWait && open >= kAdmittedCallsMin
                                          : wait > kOverloadWait && open >= kOverloadCallsMin &&
                                                now >= oldest + kOverloadAgeMin;
  if (rejects) sheds_until_ = now + kSheddingTime;
  return !rejects;
}

}  // namespace ovid::cluster
