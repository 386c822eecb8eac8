#include "agents/entities/check/timer_order.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {

TimerOrder::Id TimerOrder::id_of(std::string_view method, std::string_view arguments) {
  return base::text_hash(arguments, base::text_hash(method));
}

void TimerOrder::follow(const Event& event, const Outcome& outcome,
                        std::optional<base::Duration> now) {
  if (outcome.deletes) return timers_.clear();
  if (const auto fired = timers_.find(id_of(event.method, event.arguments));
      event.cause == Event::Cause::Timer && fired != timers_.end()) {
    for (const auto& [other, lead] : fired->second.leads)
      timers_.at(other).left = std::min(timers_.at(other).left, lead);
    remove(fired->first);
  }
  std::set<Id> simultaneous;
  for (const auto& [method, arguments, delay] : outcome.timers) {
    const Id id = id_of(method, arguments);
    remove(id);
    if (!delay || is_hidden(method)) continue;
    Timer added{*delay, now ? std::optional(*now + *delay) : std::nullopt};
    for (auto& [other, older] : timers_) {
      added.leads[other] = older.left - *delay;
      if (simultaneous.contains(other)) older.leads[id] = *delay - older.left;
    }
    timers_.emplace(id, std::move(added));
    simultaneous.insert(id);
  }
}

void TimerOrder::remove(Id timer) {
  if (timers_.erase(timer) == 0) return;
  for (auto& [id, other] : timers_) other.leads.erase(timer);
}

std::vector<TimerOrder::Id> TimerOrder::earlier_than(Id timer) const {
  std::vector<Id> earlier;
  const auto found = timers_.find(timer);
  if (found == timers_.end()) return earlier;
  const Timer& own = found->second;
  for (const auto& [id, other] : timers_)
    if (const auto lead = own.leads.find(id);
        (lead != own.leads.end() && lead->second < base::Duration()) ||
        (other.deadline && own.deadline && *other.deadline < *own.deadline))
      earlier.push_back(id);
  return earlier;
}

std::optional<base::Duration> TimerOrder::deadline_of(Id timer) const {
  const auto found = timers_.find(timer);
  return found == timers_.end() ? std::nullopt : found->second.deadline;
}

}  // namespace ovid::entities
