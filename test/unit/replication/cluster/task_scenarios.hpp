#pragma once

// Scenarios in which tasks compete for slots. In all of them, each attempt must begin within the
// bound that docs/applications/tasks.md states.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "application_grid.hpp"
#include "scenario.hpp"
#include <fmt/format.h>

#include "core/base/backoff.hpp"

namespace ovid::test::scenarios {

/// Each task calls the endpoint of a customer, and belongs to an entity of its own.
class WebhookGrid : public background::ApplicationGrid {
 public:
  enum class Endpoint : std::uint8_t {
    Works,
    Fails,
    Hangs,         ///< The attempt stops at its timeout.
    HangsForever,  ///< The attempt outlives its timeout.
  };
  static constexpr base::Duration kTimeout = std::chrono::seconds(1);

  /// Without a concurrency, the limit adapts.
  explicit WebhookGrid(std::optional<std::uint32_t> concurrency = std::nullopt)
      : slots_(concurrency.value_or(2)) {
    code->task() = {"work", "work", kTimeout, concurrency.value_or(256)};
    code->task().is_adaptive = !concurrency;
    code->copy_task("other");
    on("act", [](const entities::Event& event, entities::Outcome& outcome) {
      outcome.tasks = {{event.entity.key.starts_with(kOtherFunction) ? "other" : "work", "[]"}};
    });
    tasks->on_start = [this](const auto& attempt, const auto& on_result) {
      start_attempt(attempt.entity.key, on_result);
    };
  }

  /// Starts tasks for a customer. Those of the customer kOtherFunction have another function.
  void add(char customer, int count) {
    for (; count > 0; --count) {
      const std::string key = customer + std::to_string(++added_);
      begin(caller_, "Box/" + key + "/act");
      open_[key].due = now();
    }
  }
  /// Each second, every letter of `stream` starts a task for that customer.
  void run_seconds(int seconds, const std::string& stream = "") {
    for (; seconds > 0; --seconds) {
      for (const char customer : stream) add(customer, 1);
      for (int round = 0; round < 20; ++round) {
        run(50);
        while (!answers_.empty() && answers_.begin()->first <= now())
          answers_.extract(answers_.begin()).mapped()();
        check_waits();
      }
    }
  }
  /// Repairs the endpoint of a customer, whose tasks must then end in time.
  void recover(char customer, int seconds, const std::string& stream = "") {
    endpoints[customer] = Endpoint::Works;
    const auto is_open = [&](const auto& each) { return each.first.starts_with(customer); };
    for (; std::ranges::any_of(open_, is_open); run_seconds(1, stream))
      require(seconds-- > 0, fmt::format("the tasks of {} have not ended in time", customer));
  }
  /// Restarts the leader's box. The bound counts from the failover.
  void fail_over() {
    const auto leader =
        static_cast<char>('a' + *leader_of((*this)[caller_].supervisor->reports(), group(caller_)));
    kill({&leader, 1});
    caller_ = leader == 'a' ? 'b' : 'a';
    run(2000);
    start({&leader, 1});
    for (auto& [key, task] : open_) task.deadline.reset();
  }

  static constexpr char kOtherFunction = 'o';
  std::map<char, Endpoint> endpoints;  // by customer

 private:
  struct Task {
    base::Time due;  // the latest time at which its back-off ends
    std::uint32_t failures = 0;
    std::optional<base::Time> deadline{};  // for its next attempt, once that is due
  };

  void start_attempt(const std::string& key, const entities::TaskRunner::OnResult& on_result) {
    using std::chrono::milliseconds;
    const Endpoint endpoint = endpoints[key.front()];
    const bool hangs = endpoint == Endpoint::Hangs || endpoint == Endpoint::HangsForever;
    const base::Time end = now() + milliseconds(50) + (hangs ? kTimeout : milliseconds(50));
    entities::TaskResult result{entities::TaskResult::End::Failed, "no reply"};
    if (endpoint == Endpoint::Works) {
      result = {.text = "1"};
      open_.erase(key);
    } else if (open_.contains(key)) {
      const std::uint32_t failures = open_.at(key).failures + 1;
      open_[key] = {end + base::backoff(failures, milliseconds(100), milliseconds(30'000)),
                    failures};
    }
    if (endpoint != Endpoint::HangsForever) answers_.emplace(end, [=] { on_result(result); });
  }

  /// Counts the tasks of the same function that wait, like this one, for a first attempt or a
  /// retry.
  std::int64_t rivals_of(const std::string& key, const Task& task) const {
    return std::ranges::count_if(open_, [&](const auto& other) {
      return other.first != key && (other.second.failures > 0) == (task.failures > 0) &&
             other.first.starts_with(kOtherFunction) == key.starts_with(kOtherFunction);
    });
  }

  void check_waits() {
    for (auto& [key, task] : open_) {
      if (task.due > now()) continue;
      if (!task.deadline)
        task.deadline = now() + 3 * kTimeout * rivals_of(key, task) / slots_ + 3 * kTimeout;
      if (now() > *task.deadline)
        require(false,
                fmt::format("task {} starves: attempt {} has been due for {} s", key,
                            task.failures + 1, (now() - task.due) / std::chrono::seconds(1)));
    }
  }

  const std::int64_t slots_;
  std::map<std::string, Task> open_;  // by the key of the entity
  std::multimap<base::Time, std::function<void()>> answers_;
  int added_ = 0;
  char caller_ = 'a';
};

using Endpoint = WebhookGrid::Endpoint;

/// The endpoint of a is back after 15 s, when its back-off is still below 13 s.
OVID_SCENARIO(a_dead_endpoint_does_not_hold_back_the_retries_for_one_that_has_recovered) {
  for (const Endpoint dead : {Endpoint::Hangs, Endpoint::HangsForever, Endpoint::Fails})
    for (const char* stream : {"bbb", "bbbc", "bbbbbbbbbbooo"}) {
      WebhookGrid grid;
      grid.endpoints = {{'a', dead}, {'b', dead}, {'o', dead}};
      grid.add('a', 5);
      grid.run_seconds(15, stream);
      grid.recover('a', 20, stream);
    }
}

OVID_SCENARIO(a_retry_gets_a_slot_however_long_a_dead_endpoint_gets_new_tasks) {
  WebhookGrid grid;
  grid.endpoints = {{'a', Endpoint::Hangs}, {'b', Endpoint::Hangs}};
  grid.add('a', 5);
  grid.run_seconds(150, "bbb");
  grid.recover('a', 40, "bbb");
}

OVID_SCENARIO(a_long_outage_frees_the_retries_of_a_backlog) {
  WebhookGrid grid;
  grid.endpoints = {{'a', Endpoint::HangsForever}, {'b', Endpoint::HangsForever}};
  grid.add('b', 300);
  grid.run_seconds(1);
  grid.add('a', 5);
  grid.run_seconds(30);
  grid.recover('a', 45);
}

OVID_SCENARIO(first_attempts_that_outlive_their_timeouts_leave_a_slot_for_retries) {
  WebhookGrid grid;
  grid.endpoints = {{'a', Endpoint::HangsForever}, {'b', Endpoint::HangsForever}};
  grid.add('a', 5);
  grid.run_seconds(5, "bbbbbbbbbb");
  grid.recover('a', 10, "bbbbbbbbbb");
}

OVID_SCENARIO(a_stream_of_first_attempts_does_not_starve_retries) {
  for (const std::uint32_t concurrency : {1U, 2U, 5U}) {
    WebhookGrid grid(concurrency);
    const std::string stream(12 * concurrency, 'c');
    grid.endpoints = {{'a', Endpoint::Fails}};
    grid.add('a', 2);
    grid.run_seconds(5, stream);
    grid.recover('a', 10, stream);
  }
}

OVID_SCENARIO(retries_that_hang_leave_half_of_the_slots_to_first_attempts) {
  for (const std::uint32_t concurrency : {1U, 2U, 5U}) {
    WebhookGrid grid(concurrency);
    grid.endpoints = {{'b', Endpoint::Hangs}};
    grid.add('b', static_cast<int>(20 * concurrency));
    grid.run_seconds(90);
    grid.add('c', static_cast<int>(20 * concurrency));
    grid.recover('c', 10);
  }
}

OVID_SCENARIO(retries_keep_their_order_through_failovers) {
  WebhookGrid grid(2);
  grid.endpoints = {{'a', Endpoint::Fails}, {'b', Endpoint::Fails}};
  grid.add('a', 20);
  grid.add('b', 20);
  grid.run_seconds(4);
  grid.endpoints = {{'a', Endpoint::Works}, {'b', Endpoint::Hangs}};
  for (int round = 0; round < 4; ++round) {
    grid.fail_over();
    grid.run_seconds(4);
  }
  grid.recover('a', 0);
}

OVID_SCENARIO(a_new_leader_runs_first_attempts_beside_the_backlog_of_an_outage) {
  WebhookGrid grid;
  grid.endpoints = {{'b', Endpoint::Hangs}};
  grid.add('b', 600);
  grid.run_seconds(80);
  grid.fail_over();
  grid.run_seconds(20, "c");
  grid.recover('c', 2);
}

}  // namespace ovid::test::scenarios
