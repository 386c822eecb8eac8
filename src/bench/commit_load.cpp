#include "bench/commit_load.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <ctime>

#include "bench/statistics.hpp"

namespace ovid::bench {
namespace {

constexpr int kWarmUpShare = 5;

double processor_seconds() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

}  // namespace

CommitLoad::CommitLoad(const Channel& parent, const CommitPlan& plan)
    : parent_(parent),
      plan_(plan),
      start_(Clock::now() + std::chrono::milliseconds(plan.length) / kWarmUpShare),
      began_(static_cast<std::size_t>(plan.clients)) {}

bool CommitLoad::answered(int client) {
  const auto now = Clock::now();
  if (is_over_) return false;
  if (now < start_) return true;
  if (times_.empty())
    processor_ = processor_seconds();
  else
    gap_ = std::max(gap_, Seconds(now - last_).count());
  last_ = now;
  times_.push_back(Seconds(now - began_[static_cast<std::size_t>(client)]).count());
  is_over_ = now >= start_ + plan_.length;
  if (is_over_) tell();
  return !is_over_;
}

void CommitLoad::tell() const {
  const double answers = static_cast<double>(times_.size());
  const std::array nanoseconds{1e9 * Seconds(last_ - start_).count() / answers,
                               1e9 * median(times_), 1e9 * quantile(times_, 0.99),
                               1e9 * (processor_seconds() - processor_) / answers, 1e9 * gap_};
  for (const double each : nanoseconds) parent_.say(static_cast<std::int64_t>(each));
}

Commits hear_commits(const std::vector<Child>& processes) {
  const auto next = [&] { return static_cast<double>(hear(processes.front(), processes)); };
  Commits commits;
  commits.per_s = 1e9 / next();
  commits.median_us = next() / 1e3;
  commits.p99_us = next() / 1e3;
  commits.client_us = next() / 1e3;
  commits.gap_ms = next() / 1e6;
  return commits;
}

}  // namespace ovid::bench
