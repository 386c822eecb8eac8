#include "agents/entities/relay/adaptive_concurrency.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "../test_relay.hpp"
#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kLoadTick = 50ms;
constexpr base::Duration kLoadTimeout = 2s;

/// An attempt waits for its provider, and then computes on one processor that all attempts share.
/// The key of its entity names the provider, as in "mail-7".
class SharedProcessor final : public TaskRunner {
 public:
  bool start(const TaskAttempt& attempt, OnResult on_result) override {
    const std::string provider = attempt.entity.key.substr(0, attempt.entity.key.find('-'));
    ++attempts;
    attempted.insert(provider);
    running_.push_back({provider, attempt.entity.key, down.contains(provider) ? 24h : latency,
                        computation, std::move(on_result)});
    return true;
  }

  void tick() {
    const auto is_computing = [](const Running& each) { return each.age >= each.latency; };
    const auto is_late = [](const Running& each) { return each.age > kLoadTimeout; };
    const auto computing = std::ranges::count_if(running_, is_computing);
    // TaskWorker replaces such a process, which ends its late attempts.
    const bool is_killed = std::ranges::count_if(running_, is_late) >= 64;
    running_.remove_if([&](Running& each) {
      if (is_computing(each)) each.left -= kLoadTick / computing;
      each.age += kLoadTick;
      if (is_computing(each) && each.left <= 0s) {
        done[each.provider].insert(each.key);
        each.on_result({.text = "1"});
      } else if (stops_at_timeout && each.age >= kLoadTimeout) {
        each.on_result({TaskResult::End::Failed, "deadline exceeded"});
      } else if (is_killed && is_late(each)) {
        each.on_result({TaskResult::End::Interrupted, "replaced"});
      } else {
        return false;
      }
      return true;
    });
  }

  base::Duration latency = 300ms;
  base::Duration computation{};
  bool stops_at_timeout = false;
  std::set<std::string> down;
  std::set<std::string> attempted;
  std::map<std::string, std::set<std::string>> done;  // the tasks, by provider
  std::size_t attempts = 0;

 private:
  struct Running {
    std::string provider;
    std::string key;
    base::Duration latency;
    base::Duration left;
    OnResult on_result;
    base::Duration age{};
  };
  std::list<Running> running_;
};

class LoadedShard final : public EntityRelay {
 public:
  explicit LoadedShard(const std::shared_ptr<TaskRunner>& worker) {
    shard.application->task() = {"work", "work", kLoadTimeout, 256};
    shard.application->task().is_adaptive = true;
    shard.application->copy_task("other");
    relay = make_relay(parts, shard.application, worker);
  }
  auto limits() const { return relay->status(shard.stored, {}).throttled_tasks; }

  using EntityRelay::act, EntityRelay::run_for, EntityRelay::shard;

 private:
  void TestBody() override {}
};

/// The parameter says whether an attempt stops at its timeout.
class TaskLoad : public testing::TestWithParam<bool> {
 protected:
  TaskLoad() {
    worker->stops_at_timeout = GetParam();
    shards.emplace_back(worker);
  }

  void add(std::size_t count, const std::string& provider, const std::string& function = "work") {
    for (std::size_t each = 0; each < count; ++each)
      shards[each % shards.size()].act(provider + "-" + std::to_string(++added_[provider]),
                                       {.tasks = {{function, "[]"}}});
  }
  void run_for(base::Duration duration) {
    for (; duration > 0s; duration -= kLoadTick) {
      for (LoadedShard& each : shards) each.run_for(kLoadTick);
      worker->tick();
    }
  }
  /// Returns the seconds until all tasks of a provider have succeeded, or 300.
  int seconds_for(const std::string& provider) {
    int waited = 0;
    for (; worker->done[provider].size() < added_[provider] && waited < 300; ++waited) run_for(1s);
    return waited;
  }

  const std::shared_ptr<SharedProcessor> worker = std::make_shared<SharedProcessor>();
  std::deque<LoadedShard> shards;

 private:
  std::map<std::string, std::size_t> added_;
};

TEST_P(TaskLoad, ABurstOfComputationEndsAndLeavesNoLimitBehind) {
  worker->computation = 100ms;
  add(150, "page");
  EXPECT_LE(seconds_for("page"), 25);
  EXPECT_LE(worker->attempts, GetParam() ? 330U : 300U);
  run_for(1s);
  EXPECT_TRUE(shards[0].limits().empty());
}

TEST_P(TaskLoad, MostTasksOfALargeBurstRunOnce) {
  worker->computation = 100ms;
  add(1000, "page");
  EXPECT_LE(seconds_for("page"), 140);
  EXPECT_LT(worker->attempts, 1500U);
}

TEST_P(TaskLoad, ABurstEndsThoughEightShardsShareTheWorker) {
  while (shards.size() < 8) shards.emplace_back(worker);
  worker->computation = 100ms;
  add(400, "page");
  EXPECT_LE(seconds_for("page"), 100);
  EXPECT_LE(worker->attempts, 1200U);
}

// Two attempts of each shard barely fit into the timeout, so the shards mistake the load of the
// others for an outage. Their monotonic clocks differ, as those of several machines do.
TEST_P(TaskLoad, ABurstEndsThoughAStreamOfNewTasksKeepsExemptingItsRetries) {
  while (shards.size() < 4) {
    const base::Duration origin = 8 * kLoadTimeout * static_cast<int>(shards.size());
    TestShard& shard = shards.emplace_back(worker).shard;
    shard.elapsed = shard.unix_lag = origin;
  }
  worker->computation = 200ms;
  add(400, "page");
  for (std::size_t second = 0; second < 600 && worker->done["page"].size() < 400; ++second) {
    shards[second % 4].act("icon-" + std::to_string(second), {.tasks = {{"work", "[]"}}});
    run_for(1s);
  }
  EXPECT_EQ(worker->done["page"].size(), 400U);
}

TEST_P(TaskLoad, AStatedConcurrencyStaysAsItIs) {
  shards[0].shard.application->task().is_adaptive = false;
  worker->down = {"mail"};
  add(150, "mail");
  run_for(6s);
  EXPECT_EQ(worker->attempts, 450U);
  EXPECT_TRUE(shards[0].limits().empty());
}

TEST_P(TaskLoad, SuccessesDoubleTheLimitAfterAnOutageEvenIfTheyAreSlow) {
  worker->down = {"mail"};
  worker->latency = 1500ms;
  add(250, "mail");
  run_for(60s);
  EXPECT_LE(worker->attempts, 2 * 250U + 60) << "two of each task, and two at a time after that";
  EXPECT_EQ(shards[0].limits().at("work"), (cluster::TaskConcurrency{256, 2}));
  worker->down.clear();
  EXPECT_LE(seconds_for("mail"), 16) << "two timeouts, and seven rounds";
}

TEST_P(TaskLoad, TheBacklogOfAnOutageStarvesNeitherItsOwnFunctionNorAnother) {
  worker->down = {"mail"};
  add(700, "mail");
  run_for(3s);
  EXPECT_EQ(shards[0].limits().at("work"), (cluster::TaskConcurrency{2, 2}));
  add(200, "sms", "other");
  add(20, "push");
  EXPECT_EQ(seconds_for("sms"), 1);
  EXPECT_LE(seconds_for("push"), 20);
}

TEST_P(TaskLoad, TheBacklogOfAnOutageDoesNotStarveTheRetryOfAnotherProvider) {
  worker->down = {"mail", "flaky"};
  add(700, "mail");
  add(1, "flaky");
  while (!worker->attempted.contains("flaky")) run_for(kLoadTick);
  worker->down.erase("flaky");
  EXPECT_LE(seconds_for("flaky"), 40);
}

TEST_P(TaskLoad, SlowSuccessesOfNewTasksDoNotHideAnOutage) {
  worker->down = {"mail", "flaky"};
  worker->latency = 1600ms;
  add(700, "mail");
  add(1, "flaky");
  while (!worker->attempted.contains("flaky")) run_for(kLoadTick);
  worker->down.erase("flaky");
  for (int round = 0; round < 30; ++round) {
    add(1, "model");
    run_for(3s);
  }
  EXPECT_EQ(worker->done["flaky"].size(), 1U);
}

TEST(AdaptiveConcurrency, FreedFirstRetriesLeaveOneSlotForLaterOnes) {
  AdaptiveConcurrency limit(256, kLoadTimeout);
  base::Time now{};
  const auto task = [](std::uint64_t sequence) { return OutboxId{{}, sequence}; };
  const auto time_out = [&](std::uint64_t sequence, std::uint32_t attempt) {
    limit.time_out(limit.begin(task(sequence), attempt, now), now + kLoadTimeout);
    now += 2 * kLoadTimeout;
    limit.update(true, now, {});
  };
  for (std::uint64_t each = 0; each < 100; ++each) time_out(each, 1);
  for (std::uint64_t each = 0; each < 50; ++each) time_out(each, 2);
  for (std::uint64_t each = 50; each < 100; ++each) limit.begin(task(each), 2, now);
  ASSERT_TRUE(limit.has_room(TaskClass::TimedOutAgain));
  const AdaptiveConcurrency::Slot slot = limit.begin(task(0), 3, now);
  EXPECT_FALSE(limit.has_room(TaskClass::TimedOutAgain));
  limit.release(slot);
  EXPECT_TRUE(limit.has_room(TaskClass::TimedOutAgain));
}

TEST(AdaptiveConcurrency, TheRoundsOfExemptRetriesBecomeRarerWhileNoneSucceeds) {
  AdaptiveConcurrency limit(256, kLoadTimeout);
  base::Time now{};
  for (const std::uint32_t attempt : {1U, 2U})
    for (std::uint64_t each = 0; each < 50; ++each) {
      const AdaptiveConcurrency::Slot slot = limit.begin({{}, each}, attempt, now);
      limit.time_out(slot, now += kLoadTimeout);
      limit.update(true, now, {});
    }
  limit.begin({{}, 0}, 3, now);  // It takes the only slot.
  const auto timeouts_until_exempt = [&] {
    const base::Time due = now += kLoadTimeout;
    for (;; now += kLoadTimeout) {
      limit.update(true, now, {});
      if (limit.is_exempt(TaskClass::TimedOutAgain, due)) return (now - due) / kLoadTimeout;
      limit.note_waiting(TaskClass::TimedOutAgain);
    }
  };
  for (const int expected : {32, 33, 67, 135}) EXPECT_EQ(timeouts_until_exempt(), expected);
  now += 1h;
  EXPECT_EQ(timeouts_until_exempt(), 32) << "a later backlog begins anew";
}

TEST_P(TaskLoad, ARecoveredProviderIsNotHeldBackByOneThatIsStillDown) {
  worker->down = {"mail", "push"};
  add(256, "mail");
  run_for(1s);
  for (int round = 0; round < 100; ++round) {
    add(4, "mail");
    add(1, "push");
    run_for(kLoadTick);
    if (round == 40) worker->down.erase("push");
  }
  EXPECT_LE(seconds_for("push"), 40);
}

TEST_P(TaskLoad, RetriesThatHangLeaveSlotsForNewTasks) {
  worker->down = {"mail"};
  add(255, "mail");
  add(1, "push");
  while (worker->attempts < 256 + 150) run_for(kLoadTick);
  run_for(300ms);
  add(50, "push");
  EXPECT_EQ(seconds_for("push"), 1);
}

TEST_P(TaskLoad, AStreamKeepsItsPaceWhileMostOfItsTasksHang) {
  worker->down = {"mail"};
  for (int second = 0; second < 15; ++second) {
    add(9, "mail");
    add(3, "push");
    ASSERT_EQ(seconds_for("push"), 1) << second;
  }
}

TEST_P(TaskLoad, ASlowProviderKeepsItsPaceWhileAnotherIsDown) {
  worker->down = {"mail"};
  worker->latency = 1200ms;
  for (int round = 0; round < 8; ++round) {
    add(20, "mail");
    add(20, "model");
    ASSERT_EQ(seconds_for("model"), 2) << round;
  }
}

TEST_P(TaskLoad, NewTasksGetTheirAttemptsThoughEveryResultIsLate) {
  worker->latency = 3s;
  add(600, "mail");
  run_for(30s);
  EXPECT_GE(worker->attempts, 600U);
}

TEST_P(TaskLoad, TasksThatAlwaysHangDelayNoNewTaskAndYieldToAFirstRetry) {
  worker->down = {"stuck", "flaky"};
  add(20, "stuck");
  run_for(200s);
  add(1, "flaky");
  run_for(kLoadTimeout);
  worker->down.erase("flaky");
  EXPECT_LE(seconds_for("flaky"), 7);
  add(200, "push");
  EXPECT_EQ(seconds_for("push"), 1);
}

INSTANTIATE_TEST_SUITE_P(Entities, TaskLoad, testing::Bool());

}  // namespace
}  // namespace ovid::entities
