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
    auto place = backlogs_.find(entity);
    if (place == backlogs_.end())
      place = backlogs_.emplace(entity, Backlog{{}, base::Time::min(), ++last_ticket_}).first;
    Backlog& backlog = place->second;
    unlist(backlog);
    base::check(backlog.tasks.emplace(time, id).second, "a task waits once");
    list(backlog);
  }

  void remove(std::string_view entity, OutboxId id, base::Time time) {
    const auto place = backlogs_.find(entity);
    base::check(place != backlogs_.end(), "an entity with a waiting task has a backlog");
    Backlog& backlog = place->second;
    unlist(backlog);
    base::check(backlog.tasks.erase({time, id}) == 1, "only a waiting task is removed");
    if (backlog.tasks.empty())
      backlogs_.erase(place);
    else
      list(backlog);
  }

  /// Sends the entity's remaining tasks, if it has any, behind those of the others.
  void end_turn(std::string_view entity, base::Time now) {
    const auto place = backlogs_.find(entity);
    if (place == backlogs_.end()) return;
    Backlog& backlog = place->second;
    unlist(backlog);
    backlog.last_turn = std::max(now, backlog.last_turn);
    backlog.ticket = ++last_ticket_;
    list(backlog);
  }

 private:
  using Rank = std::pair<base::Time, std::uint64_t>;
  struct Backlog {
    std::set<std::pair<base::Time, OutboxId>> tasks;
    base::Time last_turn;
    std::uint64_t ticket;  // the tie-breaker between equal times

    Rank rank() const { return {std::max(tasks.begin()->first, last_turn), ticket}; }
  };

  void list(const Backlog& backlog) {
    order_.emplace(backlog.rank(), backlog.tasks.begin()->second);
  }
  void unlist(const Backlog& backlog) {
    if (!backlog.tasks.empty()) order_.erase(backlog.rank());
  }

  std::map<std::string, Backlog, std::less<>> backlogs_;  // by entity
  std::map<Rank, OutboxId> order_;                        // the first task of each backlog
  std::uint64_t last_ticket_ = 0;
};

}  // namespace ovid::entities
