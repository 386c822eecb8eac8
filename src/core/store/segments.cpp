#include "core/store/segments.hpp"

#include <algorithm>

#include "core/base/check.hpp"

namespace ovid::store {

const Segment& Segments::first_needed() const {
  const auto found =
      std::ranges::find_if(all_, [](const Segment& each) { return !each.live.empty(); });
  return found == all_.end() ? all_.back() : *found;
}

void Segments::add(std::uint64_t bytes, const AgentBytes& live) {
  Segment& last = all_.back();
  last.bytes += bytes;
  bytes_ += bytes;
  for (const auto& [agent, agent_bytes] : live) {
    last.live[agent] += agent_bytes;
    live_bytes_ += agent_bytes;
  }
}

void Segments::make_obsolete(AgentNumber agent) {
  for (Segment& segment : all_) {
    const auto found = segment.live.find(agent);
    if (found == segment.live.end()) continue;
    live_bytes_ -= found->second;
    segment.live.erase(found);
  }
}

void Segments::make_obsolete(std::uint64_t segment) {
  for (Segment& each : all_) {
    if (each.number != segment) continue;
    for (const auto& [agent, bytes] : each.live) live_bytes_ -= bytes;
    each.live.clear();
  }
}

void Segments::remove_first() {
  base::check(all_.size() > 1 && all_.front().live.empty(), "only obsolete values are removed");
  bytes_ -= all_.front().bytes;
  all_.pop_front();
}

}  // namespace ovid::store
