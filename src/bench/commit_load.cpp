#include "bench/commit_load.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <ctime>
#include <utility>

#include <fmt/format.h>

#include "bench/asker.hpp"
#include "bench/statistics.hpp"

namespace ovid::bench {
namespace {

using CommitWords = std::array<std::int64_t, sizeof(Commits) / sizeof(std::int64_t)>;

double processor_seconds() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

}  // namespace

std::string CommitPlan::key(std::int64_t request) const {
  constexpr std::int64_t kPrimeStride = 2'654'435'761;
  return fmt::format("k{:011}", keys == 0 ? request : request % keys * kPrimeStride % keys);
}

CommitTimes::CommitTimes(Clock::time_point start)
    : start_(start), processor_(processor_seconds()), last_(start) {}

void CommitTimes::add(Clock::time_point sent, Clock::time_point now, int requests, int failed) {
  gap_ = std::max(gap_, Seconds(now - std::exchange(last_, now)).count());
  times_.push_back(Seconds(now - sent).count());
  requests_ += requests;
  failed_ += failed;
}

Commits CommitTimes::summary() const {
  const double processor = processor_seconds() - processor_;
  return {.per_s = (requests_ - failed_) / Seconds(last_ - start_).count(),
          .median_us = 1e6 * median(times_),
          .p99_us = 1e6 * quantile(times_, 0.99),
          .client_us = 1e6 * processor / requests_,
          .gap_ms = 1e3 * gap_,
          .slowest_ms = 1e3 * std::ranges::max(times_),
          .failed = failed_};
}

CommitLoad::CommitLoad(const Channel& parent, const CommitPlan& plan)
    : parent_(parent),
      plan_(plan),
      start_(Clock::now() + plan.warm_up()),
      began_(static_cast<std::size_t>(plan.clients)) {}

bool CommitLoad::answered(int client, bool failed) {
  const auto now = Clock::now();
  if (is_over_) return false;
  if (now < start_) return true;
  if (!times_) times_.emplace(start_);
  times_->add(began_[static_cast<std::size_t>(client)], now, 1, failed ? 1 : 0);
  is_over_ = now >= start_ + plan_.length;
  if (is_over_)
    for (const std::int64_t word : std::bit_cast<CommitWords>(times_->summary())) parent_.say(word);
  return !is_over_;
}

Commits hear_commits(const Child& from, const std::vector<Child>& group) {
  CommitWords words{};
  for (std::int64_t& word : words) word = hear(from, group);
  const auto commits = std::bit_cast<Commits>(words);
  if (commits.failed > 0) throw BenchError(fmt::format("{} requests failed", commits.failed));
  return commits;
}

Row commit_row(std::string figure, std::string of, std::string unit, std::vector<double> samples) {
  return {std::move(figure), std::move(of),   3,
          int{kValueBytes},  std::move(unit), std::move(samples)};
}

CommitRows::CommitRows(const std::string& figure, const std::string& of, const std::string& counted)
    : rate(commit_row(figure, of, counted + "s/s")),
      client(commit_row(figure + ", client", of, "us CPU/" + counted)),
      median(commit_row(figure + ", time", of, "us")),
      p99(commit_row(figure + ", time, p99", of, "us")) {}

void CommitRows::add(const Commits& commits) {
  rate.samples.push_back(commits.per_s);
  client.samples.push_back(commits.client_us);
  median.samples.push_back(commits.median_us);
  p99.samples.push_back(commits.p99_us);
}

void CommitRows::show(Table& table) const {
  for (const Row& each : {rate, client, median, p99}) table.add(each);
}

}  // namespace ovid::bench
