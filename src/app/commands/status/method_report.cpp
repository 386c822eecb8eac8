#include "app/commands/status/method_report.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace ovid::app {
namespace {

using entities::CallCounts;
using entities::kLatencyBoundsUs;

/// Interpolates within a bucket, as Prometheus does. Returns null without calls.
StatusJson quantile_ms(const CallCounts& counts, double quantile) {
  const auto calls = std::accumulate(counts.buckets.begin(), counts.buckets.end(), std::uint64_t{});
  if (calls == 0) return {};
  double rank = quantile * static_cast<double>(calls);
  double lower = 0;
  for (std::size_t i = 0; i < kLatencyBoundsUs.size(); ++i) {
    const auto within = static_cast<double>(counts.buckets[i]);
    const double upper = static_cast<double>(kLatencyBoundsUs[i]) / 1000;
    if (rank <= within) return std::round(100 * (lower + (upper - lower) * rank / within)) / 100;
    rank -= within;
    lower = upper;
  }
  return lower;
}

StatusJson counts_status(const CallCounts& counts) {
  StatusJson calls = StatusJson::object();
  for (std::size_t i = 0; i < counts.outcomes.size(); ++i)
    calls[std::string(entities::kCallOutcomeNames.at(i))] = counts.outcomes[i];
  return {{"calls", calls},
          {"median_ms", quantile_ms(counts, 0.5)},
          {"p99_ms", quantile_ms(counts, 0.99)}};
}

const char* method_state_name(MethodHealth::State state) {
  switch (state) {
    case MethodHealth::State::Working:
      return "working";
    case MethodHealth::State::Suspect:
      return "suspect";
    case MethodHealth::State::Failing:
      break;
  }
  return "failing";
}

CallCounts counts_between(const CallCounts& before, CallCounts after) {
  const auto subtract = [](std::vector<std::uint64_t>& from, const std::vector<std::uint64_t>& by) {
    for (std::size_t i = 0; i < from.size(); ++i) from[i] -= std::min(from[i], by.at(i));
  };
  subtract(after.outcomes, before.outcomes);
  subtract(after.buckets, before.buckets);
  after.latency -= before.latency;
  return after;
}

}  // namespace

StatusJson methods_status(const std::vector<MethodHealth>& methods) {
  StatusJson all = StatusJson::array();
  for (const MethodHealth& each : methods) {
    StatusJson method{
        {"agent", each.agent}, {"method", each.method}, {"state", method_state_name(each.state)}};
    method.update(counts_status(each.counts));
    const auto age = std::chrono::floor<std::chrono::seconds>(each.error_age).count();
    method["error"] = each.error.empty() ? StatusJson() : StatusJson(each.error);
    method["error_seconds_ago"] = each.error.empty() ? StatusJson() : StatusJson(age);
    all.push_back(std::move(method));
  }
  return all;
}

StatusJson http_status(const Survey& survey) {
  std::map<std::string, std::map<std::string, std::uint64_t>> sums;
  for (const auto& [box, reply] : survey.replies)
    for (const auto& [gateway, statuses] : reply.traffic.gateways) {
      if (!survey.layout.spec.boxes.contains(box)) continue;
      auto& sum = sums[gateway];
      for (const auto& [status, count] : statuses)
        if (count > 0) sum[std::to_string(status)] += count;
    }
  StatusJson all = StatusJson::array();
  for (const auto& [gateway, replies] : sums)
    all.push_back({{"gateway", gateway}, {"replies", replies}});
  return all;
}

/// The calls that a box has counted before its first reply cannot be dated, and are left out.
RecentCalls::Counts RecentCalls::calls_since_last(const Survey& survey) {
  Counts calls;
  for (const auto& [name, reply] : survey.replies) {
    Box box;
    for (const auto& [number, report] : reply.reports)
      if (report.box == name) box.incarnation = report.stamp.incarnation;
    for (const auto& [agent, application] : reply.traffic.applications)
      for (const auto& [method, figures] : application.methods)
        box.counts[{agent, method}] = figures.counts;
    if (const auto known = boxes_.find(name); known != boxes_.end()) {
      Counts& before = known->second.counts;
      if (known->second.incarnation != box.incarnation) before.clear();
      for (const auto& [method, counts] : box.counts)
        if (counts != before[method])
          add_counts(calls[method], counts_between(before[method], counts));
    }
    boxes_[name] = std::move(box);
  }
  return calls;
}

void RecentCalls::measure(const Survey& survey, base::Time now, StatusJson& methods) {
  intervals_.push_back({std::min(std::exchange(measured_at_, now), now), calls_since_last(survey)});
  while (intervals_.size() > 1 && now - intervals_.front().began_at > kWindow)
    intervals_.pop_front();
  Counts sums;
  for (const Interval& interval : intervals_)
    for (const auto& [method, counts] : interval.calls) add_counts(sums[method], counts);
  const std::chrono::duration<double> covered = now - intervals_.front().began_at;
  for (StatusJson& each : methods) {
    const std::pair name(each["agent"].get<std::string>(), each["method"].get<std::string>());
    each["recent"] = counts_status(sums[name]);
    each["recent"]["seconds"] = covered.count();
  }
}

}  // namespace ovid::app
