#include "agents/kinds/agents/mutex.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <random>

#include "steps.hpp"
#include <gtest/gtest.h>

namespace ovid::agents {
namespace {

constexpr const char* kHas = "reply 0: you have the lock ";

agent::Event entered(std::string_view text) {
  return agent::Line{agent::kTerminal, text};
}
agent::Event heard(std::string_view text) {
  return agent::Delivery{{1}, text};
}

agent::Event reached(int others) {
  return agent::Reach{{1}, others};
}

TEST(Mutex, WaitsForAllOthersAndSomethingLaterFromEach) {
  Mutex one(1, 2);
  EXPECT_EQ(after(one, {reached(1), entered("lock")}), Done{});
  EXPECT_EQ(after(one, reached(2)), Done{"send route 1: request 1 1"});
  EXPECT_EQ(after(one, heard("acknowledge 2 2")), Done{});
  EXPECT_EQ(after(one, heard("acknowledge 2 3")), (Done{"note info: lock=held", kHas}));
  EXPECT_EQ(after(one, heard("request 1 2")), Done{"send route 1: acknowledge 3 1"});
  EXPECT_EQ(after(one, entered("unlock")),
            (Done{"note info: lock=free", "send route 1: release 4 1"}));
}

TEST(Mutex, TheEarlierRequestGoesFirst) {
  Mutex two(2, 1);
  after(two, {reached(1), entered("lock")});
  EXPECT_EQ(after(two, heard("request 1 1")), Done{"send route 1: acknowledge 2 2"});
  EXPECT_EQ(after(two, heard("acknowledge 3 1")), Done{});
  EXPECT_EQ(after(two, heard("release 4 1")), (Done{"note info: lock=held", kHas}));
}

/// Messages between two of them arrive in order, at random times.
TEST(Mutex, OnlyOneHasTheLockAtATime) {
  constexpr std::uint16_t kMutexes = 4;
  std::mt19937 random(1);
  std::deque<Mutex> all;
  for (std::uint16_t i = 0; i < kMutexes; ++i)
    after(all.emplace_back(i, kMutexes - 1), reached(kMutexes - 1));
  std::map<std::pair<std::size_t, std::size_t>, std::deque<std::string>> ways;
  int holder = -1;
  int times = 0;
  const auto step = [&](std::size_t who, const agent::Event& event) {
    for (const std::string& each : after(all[who], event)) {
      constexpr std::string_view kSend = "send route 1: ";
      if (each.starts_with(kSend)) {
        for (std::size_t to = 0; to < all.size(); ++to)
          if (to != who) ways[{who, to}].push_back(each.substr(kSend.size()));
      } else if (each == "note info: lock=held") {
        ASSERT_EQ(holder, -1);
        holder = static_cast<int>(who);
        ++times;
      } else if (each == "note info: lock=free") {
        holder = -1;
      }
    }
  };
  for (int i = 0; i < 20'000; ++i) {
    const std::size_t who = random() % kMutexes;
    const std::size_t from = random() % kMutexes;
    if (random() % 8 == 0) {
      step(who, entered(holder == static_cast<int>(who) ? "unlock" : "lock"));
    } else if (auto& way = ways[{from, who}]; !way.empty()) {
      const std::string message = way.front();
      way.pop_front();
      step(who, heard(message));
    }
    ASSERT_FALSE(HasFatalFailure());
  }
  EXPECT_GT(times, 100);
}

}  // namespace
}  // namespace ovid::agents
