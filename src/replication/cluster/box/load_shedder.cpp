#include "replication/cluster/box/load_shedder.hpp"

#include <algorithm>
#include <utility>

namespace ovid::cluster {
namespace {

// The percentages are of Tuning::overload_wait, and the comments assume its default.

/// This is well below the 2 s after which clients repeat a silent attempt.
constexpr int kSheddingWaitPercent = 20;
/// Shedding ends after this time without a rejection. It outlasts the Retry-After of a rejection.
constexpr int kSheddingTimePercent = 40;
constexpr int kMeasuredPeriodPercent = 20;
/// A longer silence may be a stall, so it counts as at most kIntervalGrowthMax usual intervals.
constexpr int kUsualSilenceMaxPercent = 10;
constexpr int kIntervalGrowthMax = 4;
/// A window that is shorter than this may consist of one stall.
constexpr int kEvidenceMinPercent = 15;
/// With so many open calls, the next one is at hand when a slow handler returns.
constexpr std::size_t kAdmittedCallsMin = 2;

}  // namespace

base::Duration LoadShedder::Window::result_interval() const {
  return length() / std::max<std::int64_t>(previous.results + current.results, 1);
}

void LoadShedder::measure(Window& window, base::Duration silence, bool has_result) const {
  auto& [previous, current] = window;
  current.length += std::min(silence, std::max(scaled(kUsualSilenceMaxPercent),
                                               kIntervalGrowthMax * window.result_interval()));
  current.results += has_result ? 1 : 0;
  if (current.length >= scaled(kMeasuredPeriodPercent)) previous = std::exchange(current, {});
}

void LoadShedder::resume(base::Time now) {
  measured_at_ = now;
  queue_ = {};
}

void LoadShedder::close(bool has_result, base::Time now) {
  const base::Duration silence = now - std::exchange(measured_at_, now);
  measure(recent_, silence, has_result);
  // A silence is evidence only as far as an earlier one confirms it, which leaves out one stall.
  base::Duration& longest = queue_.current.longest_silence;
  const auto confirmed = std::min(silence, std::max(queue_.previous.longest_silence, longest));
  longest = std::max(longest, silence);
  measure(queue_, confirmed, has_result);
}

bool LoadShedder::admits(std::size_t open, base::Time oldest, base::Time now) {
  const bool is_shedding = now < sheds_until_;
  const bool needs_evidence = !is_shedding && now < oldest + overload_wait_;
  if (needs_evidence && queue_.length() < scaled(kEvidenceMinPercent)) return true;
  const base::Duration wait =
      static_cast<std::int64_t>(open) * (needs_evidence ? queue_ : recent_).result_interval();
  const bool rejects = is_shedding
                           ? wait > scaled(kSheddingWaitPercent) && open >= kAdmittedCallsMin
                           : wait > overload_wait_ && open >= overload_calls_;
  if (rejects) sheds_until_ = now + scaled(kSheddingTimePercent);
  return !rejects;
}

}  // namespace ovid::cluster
