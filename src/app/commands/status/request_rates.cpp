#include "app/commands/status/request_rates.hpp"

#include <chrono>
#include <utility>

namespace ovid::app {

std::map<cluster::GroupId, RequestRate> RateMeter::measure(const Survey& survey, base::Time now) {
  auto earlier = std::exchange(groups_, {});
  if (std::exchange(grid_, survey.layout.grid) != survey.layout.grid) earlier.clear();
  const std::chrono::duration<double> elapsed = now - std::exchange(measured_at_, now);
  const auto rate_of = [&](std::uint64_t from, std::uint64_t to) {
    return to > from ? static_cast<double>(to - from) / elapsed.count() : 0;
  };
  std::map<cluster::GroupId, RequestRate> rates;
  for (const auto& [group, plan] : survey.layout.groups) {
    const auto* latest = cluster::most_advanced(survey.reports, group);
    if (!latest) continue;
    Counters& counters = groups_[group];
    counters = {cluster::leader_of(survey.reports, group).has_value(), latest->deliveries};
    for (const auto& [box, reply] : survey.replies)
      if (reply.layout.grid == grid_ && reply.reads.contains(group))
        counters.reads[box] = reply.reads.at(group);
    if (!earlier.contains(group)) continue;
    const Counters& before = earlier.at(group);
    RequestRate& rate = rates[group];
    if (before.has_leader) rate.writes = rate_of(before.writes, counters.writes);
    for (const auto& [box, reads] : counters.reads)
      if (before.reads.contains(box)) rate.reads += rate_of(before.reads.at(box), reads);
  }
  return rates;
}

}  // namespace ovid::app
