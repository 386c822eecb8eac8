#include "agents/entities/call_meter.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "agents/entities/application.hpp"

namespace ovid::entities {
namespace {

class CallMetering : public testing::Test {
 protected:
  void call(std::string_view text, const cluster::Result& result, base::Duration latency = {}) {
    MeteredCall metered(&meter, text);
    now += latency;
    metered.end(result);
    metered.count();
  }
  void answer(std::string_view text, const std::string& reply, base::Duration latency = {}) {
    call(text, {cluster::Outcome::Replied, reply}, latency);
  }
  MethodFigures figures(const std::string& method) const {
    return meter.figures().methods.at(method);
  }
  std::uint64_t counted(const std::string& method, std::string_view outcome) const {
    const auto at = std::ranges::find(kCallOutcomeNames, outcome) - kCallOutcomeNames.begin();
    return figures(method).counts.outcomes.at(static_cast<std::size_t>(at));
  }

  const Schema schema{.types = {{"Order",
                                 "Purchase",
                                 {{"place", "buy", Schema::Access::Public},
                                  {"größe", "größe", Schema::Access::Query},
                                  {"expire", "expire"}}}}};
  base::Time now{};
  CallMeter meter{{schema, 1, [this] { return now; }, [] { return std::uint64_t{7}; }}};
};

TEST_F(CallMetering, EachEndOfACallHasItsOutcome) {
  for (const char* reply : {"ok 1", "refused no", "not-yet ", "invalid x", "not-found x",
                            "conflict x", "unavailable x", "failed x"})
    answer("Order/1/place", reply);
  call("Order/1/place", {cluster::Outcome::Unknown, "timeout"});
  for (const std::string_view outcome : kCallOutcomeNames)
    EXPECT_EQ(counted("Order.place", outcome), 1U) << outcome;
  call("Order/1/place", {cluster::Outcome::NotExecuted, "failed to reach a leader"});
  EXPECT_EQ(counted("Order.place", "not_executed"), 2U);
  call("Order/1/größe", {cluster::Outcome::Unknown, "timeout"});
  EXPECT_EQ(counted("Order.größe", "not_executed"), 1U);
}

TEST_F(CallMetering, ATimeoutIsAFailedRunEvenIfItsCallerHasGivenUp) {
  call("Order/1/place", {cluster::Outcome::Unknown, "timeout"});
  meter.record_timeout({Event::Cause::Call, {"Purchase", "1"}, "buy", "[]"}, "too slow");
  meter.record_timeout({Event::Cause::Timer, {"Purchase", "1"}, "expire", "[]"}, "parked");
  EXPECT_EQ(meter.figures().methods.size(), 1U);
  EXPECT_EQ(figures("Order.place").streak, 1U);
  EXPECT_EQ(figures("Order.place").error, "too slow");
  EXPECT_EQ(counted("Order.place", "failed"), 0U);
}

TEST_F(CallMetering, AMethodHangsOnlyWhileTheBreakersSaySo) {
  meter.record_timeout({Event::Cause::Timer, {"Purchase", "1"}, "buy", "[]"}, "too slow", true);
  const MethodFigures hung = meter.figures({{"Purchase", "buy"}}).methods.at("Order.place");
  EXPECT_TRUE(hung.is_hanging);
  EXPECT_EQ(hung.error, "too slow");
  EXPECT_FALSE(figures("Order.place").is_hanging);
}

TEST_F(CallMetering, NamesComeFromTheCodeAndNeverFromClients) {
  for (const char* text : {"Purchase/1/buy", "Order/a%2Fb/place?idempotency_key=k {\"a\":\"/\"}",
                           "%4Frder/1/place", "Order/1/gr%C3%B6%C3%9Fe?query"})
    answer(text, "ok null");
  for (const char* text : {"Order/1/expire", "Order/1/x", "X/1/place", "Order/1/place/x", "%", ""})
    answer(text, "not-found x");
  EXPECT_EQ(meter.figures().methods.size(), 3U);
  EXPECT_EQ(counted("Order.place", "ok"), 3U);
  EXPECT_EQ(counted("Order.größe", "ok"), 1U);
  EXPECT_EQ(counted("(unknown)", "not_found"), 6U);
}

TEST_F(CallMetering, ABucketIncludesItsBound) {
  using std::chrono::microseconds;
  answer("Order/1/place", "ok 1", microseconds(500));
  answer("Order/1/place", "ok 1", microseconds(500) + base::Duration(1));
  answer("Order/1/place", "ok 1", std::chrono::hours(1));
  const CallCounts counts = figures("Order.place").counts;
  EXPECT_EQ(counts.buckets[0], 1U);
  EXPECT_EQ(counts.buckets[1], 1U);
  EXPECT_EQ(counts.buckets.back(), 1U);
  EXPECT_EQ(counts.latency, std::chrono::hours(1) + microseconds(1000) + base::Duration(1));
}

TEST_F(CallMetering, AnAbandonedCallCountsOnceAsUnknown) {
  MeteredCall metered(&meter, "Order/1/place");
  metered.count();
  metered.count();
  EXPECT_EQ(counted("Order.place", "unknown"), 1U);
}

TEST_F(CallMetering, WhatItKeepsOfFailuresIsBounded) {
  for (int key = 0; key < 100; ++key)
    answer("Order/" + std::to_string(key) + "/place", "failed " + std::string(100'000, 'e'));
  EXPECT_EQ(figures("Order.place").runs.size(), kJudgedRuns);
  EXPECT_LT(figures("Order.place").error.size(), 600U);
}

}  // namespace
}  // namespace ovid::entities
