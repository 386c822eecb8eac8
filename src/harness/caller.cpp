#include "harness/caller.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "compat/json/kvs/store_notes.hpp"
#include "config/topology.hpp"
#include "core/base/shown.hpp"
#include "kvs/store_request.hpp"

namespace ovid::app {
namespace {

constexpr base::Duration kSimulatedReplyTimeout = std::chrono::seconds(3);

/// The reverse of agents::text_for_people.
std::string store_answer(const std::string& reply) {
  for (const char* answer : {"ok", "none", "differs"})
    if (reply == agents::text_for_people(answer)) return answer;
  return (reply.starts_with("the store is full") ? "refused " : "value ") + reply;
}

}  // namespace

bool has_callers(const config::Configuration& service, config::PhysicalId agent,
                 const AgentKind& kind) {
  // The history of a store is checkable only if it has all writes.
  if (kind.calls && kind.type.protocol != config::kStoreProtocol) return true;
  for (const auto& [id, plan] : service.agents)
    for (const auto& [route, targets] : plan.routes)
      if (std::ranges::count(targets, agent, &config::Target::agent) > 0) return false;
  return !kind.talks_to_person;
}

Caller::Caller(cluster::Calls& calls, CallLog& log, const AgentKind& kind,
               const WorkloadContext& context)
    : calls_(calls),
      log_(log),
      context_(context),
      agent_(context.grid.agents.at(context.agent).name),
      is_store_(kind.type.protocol == config::kStoreProtocol),
      workload_(kind.calls ? kind.calls(context) : TerminalWorkload{context.unique}),
      client_(calls.connect(
          agent_, [this](const cluster::Result& result) { complete(result); },
          kSimulatedReplyTimeout)) {}

void Caller::act(bool resting) {
  if (!open_.empty()) return;
  failed_ = false;
  if (resting) {
    for (std::string& read : std::exchange(log_.unread[agent_], {}))
      workload_.final_lines.push_back(std::move(read));
    for (const std::string& request : workload_.final_lines) call(request);
    workload_.next = nullptr;
  } else if (is_store_ && context_.random(6) == 0) {
    pipeline();
  } else if (const auto request = workload_.next ? workload_.next() : std::nullopt) {
    call(*request);
  }
}

/// Checks a client's order on a key, and spreads data over all slots.
void Caller::pipeline() {
  const std::string key = context_.unique();
  call("get " + key, agents::text_for_people("none"));
  call("put " + key + " first");
  call("put " + key + " second");
  call("get " + key, "second");
  log_.unread[agent_].push_back("get " + key);
}

void Caller::call(const std::string& request, std::string expected) {
  const std::int64_t id = ++log_.moment;
  if (is_store_ && agents::read_typed_request(request).verb != agents::Verb::Invalid)
    log_.history.add(id, agent_,
                     text_of(agents::StoreNote{agents::StoreNote::What::Asks, 0,
                                               text_of(agents::read_typed_request(request))}),
                     id);
  log_.checker.called(agent_, request);
  open_.push_back({request, id, std::move(expected)});
  calls_.call(client_, request);
}

void Caller::complete(const cluster::Result& result) {
  const Open done = std::move(open_.front());
  open_.pop_front();
  log_.checker.returned(agent_, done.request, result);
  const bool replied = result.outcome == cluster::Outcome::Replied;
  const std::string answer = replied ? store_answer(result.text) : "refused";
  if (is_store_ && result.outcome != cluster::Outcome::Unknown)
    log_.history.add(done.id, agent_,
                     text_of(agents::StoreNote{agents::StoreNote::What::Told, 0, answer}),
                     ++log_.moment);
  failed_ |= answer.starts_with("refused");
  if (!failed_ && !done.expected.empty() && result.text != done.expected)
    log_.checker.broken(fmt::format("{} reordered pipelined calls: \"{}\" returned \"{}\"", agent_,
                                    done.request, result.text));
  if (replied) ++log_.coverage.operations;
  if (!workload_.next && (replied || !workload_.awaits_replies))
    std::erase(workload_.final_lines, done.request);
}

std::optional<std::string> Caller::unanswered() const {
  if (workload_.final_lines.empty()) return std::nullopt;
  return fmt::format("{} does not answer \"{}\"", agent_,
                     base::shown(workload_.final_lines.front()));
}

}  // namespace ovid::app
