#include "verify/explore/deadlines.hpp"

#include <algorithm>

#include "core/base/check.hpp"

namespace ovid::explore {

std::size_t Deadlines::position_of(agent::TimerId timer) const {
  return static_cast<std::size_t>(std::ranges::find(timers_, timer) - timers_.begin()) + 1;
}

bool Deadlines::may_fire(agent::TimerId timer) const {
  return after_[0].at(position_of(timer)) >= base::Duration();
}

void Deadlines::fire(agent::TimerId timer) {
  base::check(may_fire(timer), "a timer fires before all later ones");
  const std::size_t fired = position_of(timer);
  for (auto& row : after_)
    for (std::size_t j = 0; j < row.size(); ++j)
      row[j] = std::min(row[j], row[fired] + after_[0][j]);
  cancel(timer);
}

void Deadlines::set(agent::TimerId timer, base::Duration min, base::Duration max) {
  cancel(timer);
  std::vector<base::Duration> own = after_[0];
  for (base::Duration& each : own) each += max;
  own.emplace_back();
  for (auto& row : after_) row.push_back(row[0] - min);
  after_.push_back(std::move(own));
  timers_.push_back(timer);
}

void Deadlines::cancel(agent::TimerId timer) {
  const auto position = static_cast<std::ptrdiff_t>(position_of(timer));
  if (std::erase(timers_, timer) == 0) return;
  after_.erase(after_.begin() + position);
  for (auto& row : after_) row.erase(row.begin() + position);
}

void Deadlines::wait() {
  for (std::size_t j = 1; j < after_.size(); ++j) {
    after_[0][j] = {};
    for (const auto& row : after_) after_[0][j] = std::min(after_[0][j], row[j]);
  }
}

std::string Deadlines::comparable_state(std::span<const agent::TimerId> timers) const {
  std::string state;
  for (const agent::TimerId one : timers) {
    const auto& row = after_.at(position_of(one));
    state += std::to_string(row[0].count()) + " ";
    for (const agent::TimerId other : timers)
      state += std::to_string(row[position_of(other)].count()) + " ";
  }
  return state;
}

}  // namespace ovid::explore
