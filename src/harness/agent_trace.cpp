#include "harness/agent_trace.hpp"

#include <vector>

#include "harness/service_run.hpp"

namespace ovid::harness {

void AgentTrace::lost(cluster::GroupId from, const cluster::RouteTarget& to,
                      std::string_view text) {
  if (run_.world().traces_agents()) lost_.insert(cluster::datagram_id(from, to, text));
}

void AgentTrace::configure(cluster::Settings& settings) {
  if (run_.world().traces_agents()) settings.trace = this;
}

void AgentTrace::take(std::span<observe::AgentEvent> events, bool /*is_replay*/) {
  using Kind = observe::AgentEvent::Kind;
  const std::uint64_t step = events.front().step;
  if (has_failed_ || (step != 0 && !reported_.insert(step).second)) return;
  std::vector<observe::AgentEvent> all(events.begin(), events.end());
  for (const observe::AgentEvent& each : events)
    if (each.kind == Kind::Send && lost_.extract(each.id))
      all.push_back({Kind::Lose, each.peer, each.agent, each.text, each.id});
  run_.world().trace_agents(all);
  has_failed_ = run_.groups.violation().has_value();
}

}  // namespace ovid::harness
