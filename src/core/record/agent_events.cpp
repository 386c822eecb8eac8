#include "core/record/agent_events.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "core/record/codec.hpp"
#include "core/record/writer.hpp"

namespace ovid::record {
namespace {

using observe::AgentEvent;
/// A step with its consequences, or one other event.
using Happening = std::vector<AgentEvent>;

void read_agent_events(const Process& process, std::vector<Happening>& into, AgentEvents& gaps) {
  Reader reader(process);
  bool in_step = false;  // consequences whose step was overwritten are dropped
  while (auto entry = reader.next()) {
    if (const auto* missing = std::get_if<Missing>(&entry->what)) {
      gaps.lacks_steps |= missing->kind.find(kAgentEventName) != std::string::npos;
      gaps.lacks_calls |= missing->kind == kAgentEventName;
    }
    auto* event = std::get_if<AgentEvent>(&entry->what);
    if (!event) continue;
    if (!event->is_consequence()) {
      in_step = true;
      into.emplace_back();
    }
    if (in_step) into.back().push_back(std::move(*event));
  }
  if (!reader.damage().empty()) gaps.lacks_steps = gaps.lacks_calls = true;
}

/// Keeps their order, except that an agent waits for the send of what it is to receive.
std::vector<Happening> in_causal_order(std::vector<Happening> happenings) {
  std::set<std::uint64_t> unsent;
  std::map<std::string, std::deque<std::size_t>> waiting;  // by agent
  for (std::size_t i = 0; i < happenings.size(); ++i) {
    waiting[happenings[i].front().agent].push_back(i);
    for (const AgentEvent& event : happenings[i])
      if (event.kind == AgentEvent::Kind::Send) unsent.insert(event.id);
  }
  const auto rank = [&](const auto& agent) {
    const AgentEvent& next = happenings[agent.second.front()].front();
    return std::pair(next.kind == AgentEvent::Kind::Deliver && unsent.contains(next.id),
                     agent.second.front());
  };
  std::vector<Happening> ordered;
  while (!waiting.empty()) {
    const auto first = std::ranges::min_element(waiting, {}, rank);
    for (const AgentEvent& event :
         ordered.emplace_back(std::move(happenings[first->second.front()])))
      if (event.kind == AgentEvent::Kind::Send) unsent.erase(event.id);
    first->second.pop_front();
    if (first->second.empty()) waiting.erase(first);
  }
  return ordered;
}

/// Of real boxes, whose times are those of their wall clocks.
std::vector<Happening> merge_boxes(const Run& run, AgentEvents& gaps) {
  std::vector<Happening> all;
  observe::WallTime began = observe::WallTime::max();
  for (const Process& process : run.processes()) {
    read_agent_events(process, all, gaps);
    began = std::min(began, process.began);
  }
  std::ranges::stable_sort(all, {}, [](const Happening& each) { return each.front().at; });
  std::set<std::pair<std::uint64_t, AgentEvent::Kind>> seen;
  std::erase_if(all, [&](const Happening& each) {
    return each.front().step != 0 && !seen.emplace(each.front().step, each.front().kind).second;
  });
  for (Happening& each : all)
    for (AgentEvent& event : each)
      if (event.at)
        event.at = std::max(*event.at, began.time_since_epoch()) -
                   std::max(began.time_since_epoch(), base::Duration());
  return in_causal_order(std::move(all));
}

}  // namespace

std::string recording_of(std::span<const AgentEvent> events, const Inputs& inputs) {
  std::string bytes;
  Writer writer(kNobody, 0, [&](std::string_view segment) { bytes += segment; });
  writer.write_inputs(inputs);
  for (const AgentEvent& event : events) writer.write(event);
  writer.finish();
  return bytes;
}

AgentEvents agent_events_of(const Run& run) {
  AgentEvents events;
  std::vector<Happening> happenings;
  for (const Process& process : run.others()) read_agent_events(process, happenings, events);
  if (happenings.empty()) happenings = merge_boxes(run, events);
  for (Happening& each : happenings) std::ranges::move(each, std::back_inserter(events.all));
  if (const auto& verdict = run.verdict(); verdict && !events.all.empty())
    events.all.push_back({.kind = AgentEvent::Kind::Violation,
                          .text = verdict->why,
                          .at = verdict->at.time_since_epoch()});
  return events;
}

}  // namespace ovid::record
