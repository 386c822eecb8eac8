#include "agents/entities/host/prefetcher.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "agents/entities/host/decisions.hpp"
#include "agents/entities/host/open_tasks.hpp"
#include "agents/entities/host/replies.hpp"
#include "agents/entities/host/shard_step.hpp"
#include "agents/entities/requests.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// Collects the events that requests would run, as long as each is for another entity. The state
/// of such an entity is known already.
class Forecast {
 public:
  Forecast(ShardRecords& records, std::size_t events_max)
      : records_(records), events_max_(events_max) {}

  /// Returns false if the forecast ends within this request.
  bool add(std::string_view text) {
    if (!text.starts_with(kRequestMark)) return add_call(text);
    const auto request = parse_request(text);
    if (const auto* finish = request ? std::get_if<Finish>(&*request) : nullptr)
      return add_finish(*finish);
    const auto* deliver = request ? std::get_if<Deliver>(&*request) : nullptr;
    return !deliver || records_.host().frozen_until ||
           std::ranges::all_of(deliver->messages, [this](auto each) { return add_send(each); });
  }

  /// Leaves out a further timer of the same entity, and those that run no handler.
  void add_timer(std::string_view index) {
    const Event event = timer_in(indexed_key(Space::Timer, index));
    if (event.method != kAdmitMethod && event.method != kExpectMethod &&
        !follows_parked_send(records_, {.event = event, .from = event.entity}))
      add_event(event);
  }

  std::vector<Event> events;

 private:
  bool add_call(std::string_view text) {
    const auto parsed = parse_call(text);
    const Call* call = std::get_if<Call>(&parsed);
    if (!call) return true;
    auto resolved = event_of(*call, records_.schema());
    Event* event = std::get_if<Event>(&resolved);
    if (!event) return true;
    const bool is_executed = event->cause == Event::Cause::Query ||
                             (!records_.access().is_read() &&
                              KeyedCall(records_, *event, call->idempotency_key).is_new());
    return !is_executed || add_event(std::move(*event));
  }

  bool add_send(std::string_view encoded) {
    auto outgoing = cluster::decode<Outgoing>(encoded);
    Message* message = outgoing ? std::get_if<Message>(&*outgoing) : nullptr;
    if (!message || message->event.cause != Event::Cause::Send) return false;
    const std::string lane = lane_key(Space::Received, partition_of(message->event.entity.key),
                                      partition_of(message->from.key));
    const auto [received, is_new] = received_.try_emplace(lane);
    if (is_new) received->second = records_.get<std::uint64_t>(lane).value_or(0);
    if (message->number != received->second + 1 || message->version > records_.host().version)
      return true;
    ++received->second;
    return follows_parked_send(records_, *message) || add_event(std::move(message->event));
  }

  bool add_finish(const Finish& finish) {
    if (!finish.result.ends_task()) return false;  // The task may give up, and change its entity.
    std::optional<Event> event = event_at_finish(records_, finish);
    return !event || add_event(*std::move(event));
  }

  bool add_event(Event event) {
    if (!records_.serves(partition_of(event.entity.key))) return true;
    if (events.size() == events_max_ ||
        std::ranges::count(events, event.entity, &Event::entity) > 0)
      return false;
    events.push_back(std::move(event));
    return true;
  }

  ShardRecords& records_;
  const std::size_t events_max_;
  std::map<std::string, std::uint64_t> received_;  // by lane
};

}  // namespace

void Prefetcher::before(ShardStep& step, std::string_view request) {
  std::span<const std::string_view> upcoming = step.records().access().upcoming_requests();
  const bool is_same_batch = std::exchange(upcoming_, upcoming.size()) == upcoming.size() + 1;
  if (is_same_batch && upcoming.size() >= unseen_) return;
  unseen_ = upcoming.size();
  if (upcoming.empty() && !request.starts_with(kRequestMark)) return;
  const std::size_t events_max = step.runs().runs_ahead_max();
  if (events_max < 2) return;
  Forecast forecast(step.records(), events_max);
  // If this request runs no handler, the group may be paused, and then the others run none either.
  if (forecast.add(request) && !forecast.events.empty())
    while (!upcoming.empty() && forecast.add(upcoming.front())) upcoming = upcoming.subspan(1);
  unseen_ = upcoming.size();
  for (Event& event : forecast.events) step.run_ahead(std::move(event));
}

std::size_t start_due_timers(ShardStep& step, const EarliestTimers& earliest) {
  // The step may end after any timer, which wastes the remaining runs if they have read the time.
  const std::size_t timers_max = step.runs().runs_ahead_max() / 2;
  if (timers_max < 2) return 1;
  std::map<EarliestTimers::value_type, std::string> due;  // has a key of the index for each
  const auto find_next = [&](Partition partition, const std::string& from) {
    const base::Duration now = step.records().stale_now(partition);
    const auto next = step.records().table().first(prefix_of(Space::TimerIndex, partition), from);
    if (next && deadline_in(next->key) <= now)
      due.emplace(std::pair(deadline_in(next->key) - now, partition), next->key);
  };
  for (const auto& [wait, partition] : earliest) {
    if (wait > base::Duration() || due.size() == timers_max) break;
    find_next(partition, {});
  }
  Forecast forecast(step.records(), timers_max);
  for (std::size_t left = timers_max; left > 0 && !due.empty(); --left) {
    const std::string index = std::move(due.extract(due.begin()).mapped());
    forecast.add_timer(index);
    find_next(partition_in(index), index + '\0');
  }
  if (forecast.events.size() > 1)
    for (Event& event : forecast.events) step.run_ahead(std::move(event));
  return timers_max;
}

}  // namespace ovid::entities
