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
    auto place = lines_.find(entity);
    if (place == lines_.end()) place = lines_.emplace(entity, Line{{}, {}, ++last_ticket_}).first;
    Line& line = place->second;
    unlist(line);
    base::check(line.tasks.emplace(time, id).second, "a task waits once");
    list(line);
  }

  void remove(std::string_view entity, OutboxId id, base::Time time) {
    const auto place = lines_.find(entity);
    base::check(place != lines_.end(), "an entity with a waiting task has a line");
    Line& line = place->second;
    unlist(line);
    base::check(line.tasks.erase({time, id}) == 1, "only a waiting task is removed");
    if (line.tasks.empty())
      lines_.erase(place);
    else
      list(line);
  }

  /// Sends the entity's remaining tasks, if it has any, behind those of the others.
  void end_turn(std::string_view entity, base::Time now) {
    const auto place = lines_.find(entity);
    if (place == lines_.end()) return;
    Line& line = place->second;
    unlist(line);
    line.last_turn = std::max(now, line.last_turn);
    line.ticket = ++last_ticket_;
    list(line);
  }

 private:
  using Rank = std::pair<base::Time, std::uint64_t>;
  struct Line {
    std::set<std::pair<base::Time, OutboxId>> tasks;
    base::Time last_turn;
    std::uint64_t ticket;  // orders the lines with equal times

    Rank rank() const { return {std::max(tasks.begin()->first, last_turn), ticket}; }
  };

  void list(const Line& line) { order_.emplace(line.rank(), line.tasks.begin()->second); }
  void unlist(const Line& line) {
    if (!line.tasks.empty()) order_.erase(line.rank());
  }

  std::map<std::string, Line, std::less<>> lines_;  // by entity
  std::map<Rank, OutboxId> order_;                  // has the first task of each line
  std::uint64_t last_ticket_ = 0;
};

}  // namespace ovid::entities
