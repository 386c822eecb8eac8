#pragma once

// Orders the tasks that wait for room to run, so that their entities take turns.
//
// Each task has a time, and an entity offers its earliest task. Entities go in the order of that
// time or of their last turn, whichever is later.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "agents/entities/relay/partition_calls.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {

/// A pure value. An entity is named by any text that is the same for all of its tasks.
class TaskTurns {
 public:
  bool empty() const { return order_.empty(); }
  OutboxId next() const { return order_.begin()->second; }
  base::Time next_time() const { return order_.begin()->first.first; }

  void add(std::string_view entity, OutboxId id, base::Time time) {
    auto place = queues_.find(entity);
    if (place == queues_.end())
      place = queues_.emplace(entity, Queue{{}, base::Time::min(), ++last_ticket_}).first;
    Queue& queue = place->second;
    unlist(queue);
    base::check(queue.tasks.emplace(time, id).second, "a task waits once");
    list(queue);
  }

  void remove(std::string_view entity, OutboxId id, base::Time time) {
    const auto place = queues_.find(entity);
    base::check(place != queues_.end(), "an entity with a waiting task has a queue");
    Queue& queue = place->second;
    unlist(queue);
    base::check(queue.tasks.erase({time, id}) == 1, "only a waiting task is removed");
    if (queue.tasks.empty())
      queues_.erase(place);
    else
      list(queue);
  }

  /// Sends the entity's remaining tasks, if it has any, behind those of the others.
  void end_turn(std::string_view entity, base::Time now) {
    const auto place = queues_.find(entity);
    if (place == queues_.end()) return;
    Queue& queue = place->second;
    unlist(queue);
    queue.last_turn = std::max(now, queue.last_turn);
    queue.ticket = ++last_ticket_;
    list(queue);
  }

 private:
  using Rank = std::pair<base::Time, std::uint64_t>;
  struct Queue {
    std::set<std::pair<base::Time, OutboxId>> tasks;
    base::Time last_turn;
    std::uint64_t ticket;  // the tie-breaker between equal times

    Rank rank() const { return {std::max(tasks.begin()->first, last_turn), ticket}; }
  };

  void list(const Queue& queue) { order_.emplace(queue.rank(), queue.tasks.begin()->second); }
  void unlist(const Queue& queue) {
    if (!queue.tasks.empty()) order_.erase(queue.rank());
  }

  std::map<std::string, Queue, std::less<>> queues_;  // by entity
  std::map<Rank, OutboxId> order_;                    // the first task of each queue
  std::uint64_t last_ticket_ = 0;
};

}  // namespace ovid::entities
