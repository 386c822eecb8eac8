#pragma once

// The timers of one entity fire in the order of their deadlines. Any time may pass between two of
// its steps, so a search does not know those deadlines. This keeps what it does know: a timer is
// due before one with a longer delay that is set later, and the time that one timer has taken has
// also passed for the older ones.

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::entities {

/// A value. It leaves out the hidden timers of a workflow, which has only one of them at a time.
class TimerOrder {
 public:
  using Id = std::uint64_t;
  static Id id_of(std::string_view method, std::string_view arguments);

  /// Follows a handler of the entity that has returned. If `now` is given, the deadlines of its
  /// timers are known, as they are to a handler that has read the clock.
  void follow(const Event& event, const Outcome& outcome, std::optional<base::Duration> now);
  void remove(Id timer);

  /// Returns the timers that must fire before this one.
  std::vector<Id> earlier_than(Id timer) const;
  std::optional<base::Duration> deadline_of(Id timer) const;
  bool empty() const { return timers_.empty(); }

  static auto fields(auto& self) { return std::tie(self.timers_); }
  auto operator<=>(const TimerOrder&) const = default;

 private:
  struct Timer {
    base::Duration left{};  // the most time until its deadline
    std::optional<base::Duration> deadline{};
    std::map<Id, base::Duration> leads{};  // the most by which it is due before each other timer

    static auto fields(auto& self) { return std::tie(self.left, self.deadline, self.leads); }
    auto operator<=>(const Timer&) const = default;
  };

  std::map<Id, Timer> timers_;
};

}  // namespace ovid::entities
