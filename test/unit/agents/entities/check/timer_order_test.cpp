#include "agents/entities/check/timer_order.hpp"

#include <chrono>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "verify/sim/network/seeded_random.hpp"

namespace ovid::entities {
namespace {

using std::chrono::seconds;

class TimerOrderTest : public testing::Test {
 protected:
  /// Runs a call, or the timer `fired`, whose handler sets these timers.
  void step(const std::map<std::string, int>& delays, const std::string& fired = {},
            std::optional<base::Duration> now = std::nullopt) {
    Outcome outcome;
    for (const auto& [name, delay] : delays) outcome.timers.push_back({name, "[]", seconds(delay)});
    order_.follow({fired.empty() ? Event::Cause::Call : Event::Cause::Timer, {}, fired, "[]"},
                  outcome, now);
  }
  bool may_fire(const std::string& name) const {
    return order_.earlier_than(TimerOrder::id_of(name, "[]")).empty();
  }

  TimerOrder order_;
};

TEST_F(TimerOrderTest, TheTimersOfOneStepFireByTheirDelays) {
  step({{"expire", 7}, {"remind", 4}, {"warn", 4}});
  EXPECT_FALSE(may_fire("expire"));
  EXPECT_TRUE(may_fire("remind") && may_fire("warn"));
}

TEST_F(TimerOrderTest, ALaterTimerMayPassAnEarlierOneOnlyIfItIsShorter) {
  step({{"first", 5}});
  step({{"shorter", 4}});
  step({{"longer", 6}});
  EXPECT_TRUE(may_fire("first") && may_fire("shorter"));
  EXPECT_FALSE(may_fire("longer"));
}

TEST_F(TimerOrderTest, ARecurringTimerCannotPassALongOneForEver) {
  step({{"expire", 35}, {"tick", 10}});
  int ticks = 0;
  for (; ticks < 9 && may_fire("tick"); ++ticks) step({{"tick", 10}}, "tick");
  EXPECT_EQ(ticks, 3);
}

TEST_F(TimerOrderTest, HandlersThatReadTheClockKnowTheOrder) {
  step({{"expire", 100}}, {}, seconds(0));
  step({{"remind", 30}}, {}, seconds(10));
  EXPECT_FALSE(may_fire("expire"));
}

TEST_F(TimerOrderTest, TheEarliestDeadlineMayAlwaysFire) {
  sim::SeededRandom random(1);
  std::map<std::string, std::uint64_t> deadlines;
  for (std::uint64_t now = 0; now < 100'000; now += random.below(4)) {
    std::string fired;
    for (const auto& [name, deadline] : deadlines)
      if (deadline <= now && (fired.empty() || deadline < deadlines[fired])) fired = name;
    ASSERT_TRUE(may_fire(fired)) << now;
    deadlines.erase(fired);
    std::map<std::string, int> delays;
    for (std::uint64_t left = random.below(3); left > 0; --left)
      delays[std::to_string(random.below(12))] = static_cast<int>(random.below(20));
    for (const auto& [name, delay] : delays) deadlines[name] = now + std::uint64_t(delay);
    step(delays, fired);
  }
}

}  // namespace
}  // namespace ovid::entities
