#include "analysis/history/checker.hpp"

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "every_order.hpp"
#include "small_history.hpp"
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "analysis/history/reading.hpp"

namespace ovid::history {
namespace {

Outcome checked(const History& history) {
  return check(history, [](std::size_t) { return true; });
}

/// Of lines "client operation value invoke return", such as "1 put a 0 5"; "-" stands for no value
/// and for an unknown return.
History told(const std::vector<std::string>& lines, const std::string& key = "x") {
  History history;
  for (const std::string& line : lines) {
    std::vector<std::string> words(1);
    for (const char c : line)
      if (c == ' ')
        words.emplace_back();
      else
        words.back() += c;
    Operation operation;
    operation.client = std::stoi(words.at(0));
    operation.kind = words.at(1) == "get" ? Kind::Get : Kind::Put;
    operation.key = key;
    if (words.at(2) != "-") operation.value = words.at(2);
    operation.invoked = std::stoi(words.at(3));
    if (words.at(4) != "-") operation.returned = std::stoi(words.at(4));
    history.operations.push_back(operation);
  }
  return history;
}

Verdict verdict(const std::vector<std::string>& lines) {
  return checked(told(lines)).verdict;
}

TEST(Checker, AnOrderOfEachClientAloneIsNotEnough) {
  // Sequentially consistent: the second client may be behind. Not linearizable: time has passed.
  EXPECT_EQ(verdict({"1 put a 0 1", "2 get - 2 3", "2 get a 4 5"}), Verdict::NotLinearizable);
  EXPECT_EQ(verdict({"1 put a 0 2", "2 get - 2 3", "2 get a 4 5"}), Verdict::Linearizable)
      << "they overlap";
  EXPECT_EQ(verdict({"1 put a 0 1", "1 put b 2 3", "2 get a 4 5", "2 get b 6 7"}),
            Verdict::NotLinearizable);
}

TEST(Checker, WhatWasReadOnceIsNotUnread) {
  EXPECT_EQ(verdict({"1 put a 0 9", "2 get a 1 2", "3 get - 3 4"}), Verdict::NotLinearizable);
  EXPECT_EQ(verdict({"1 put a 0 9", "2 get - 1 2", "3 get a 3 4"}), Verdict::Linearizable);
}

TEST(Checker, AnUnknownOutcomeMayTakeEffectLateOrNever) {
  EXPECT_EQ(verdict({"1 put a 0 -", "2 get - 1 2"}), Verdict::Linearizable);
  EXPECT_EQ(verdict({"1 put a 0 -", "2 get - 1 2", "2 get a 90 91"}), Verdict::Linearizable);
  EXPECT_EQ(verdict({"1 put a 0 -", "2 get a 1 2", "2 get - 3 4"}), Verdict::NotLinearizable);
  EXPECT_EQ(verdict({"2 get a 1 2", "1 put a 3 -"}), Verdict::NotLinearizable) << "not before";
  EXPECT_EQ(verdict({"1 put a 0 -", "2 put b 1 2", "2 get a 3 4", "2 get b 5 6"}),
            Verdict::NotLinearizable)
      << "b was written once";
}

TEST(Checker, KeysDoNotMatterToEachOther) {
  History both = told({"1 put a 0 1", "2 get a 2 3"}, "x");
  for (const Operation& each : told({"1 put b 4 5", "2 get b 6 7"}, "y").operations)
    both.operations.push_back(each);
  EXPECT_EQ(checked(both).verdict, Verdict::Linearizable);
  both.operations.back().value = "a";
  const Outcome outcome = checked(both);
  EXPECT_EQ(outcome.verdict, Verdict::NotLinearizable);
  EXPECT_EQ(outcome.conflict.operations.front().key, "y");
}

TEST(Checker, TheConflictIsTheShortestAndHasNothingToSpare) {
  const Outcome outcome =
      checked(told({"1 put a 0 10", "1 put b 20 30", "2 get a 90 91", "3 put c 100 104",
                    "4 get c 101 105", "5 get b 110 112", "1 put d 120 130"}));
  ASSERT_EQ(outcome.verdict, Verdict::NotLinearizable);
  std::vector<std::string> texts;
  for (const Operation& each : outcome.conflict.operations) texts.push_back(text_of(each));
  EXPECT_EQ(texts, (std::vector<std::string>{"get x: \"c\"", "get x: \"b\""}));
  EXPECT_TRUE(outcome.conflict.is_shortest);
}

/// Clients have changed 0 to i and i to 0, in any order. Whoever also changed 1 and 2 to values
/// from which nothing leads away was the last one: there were two, which only shows when all was
/// tried.
History round_trips(int values) {
  History history = told({"0 put 0 -10 -5"});
  const auto change = [&](int from, int to) {
    Operation cas{from, Kind::Cas, "x", std::to_string(to), std::to_string(from), true, 0, 100};
    history.operations.push_back(cas);
  };
  for (int i = 1; i <= values; ++i) {
    change(0, i);
    change(i, 0);
  }
  change(1, values + 1);
  change(2, values + 2);
  return history;
}

TEST(Checker, IsUndecidedIfItMustNotGoOn) {
  EXPECT_EQ(checked(round_trips(2)).verdict, Verdict::NotLinearizable);
  const Outcome outcome = check(round_trips(14), [](std::size_t) { return false; });
  EXPECT_EQ(outcome.verdict, Verdict::Undecided);
  EXPECT_EQ(outcome.open, std::vector<std::string>{"x"});
}

void agrees_with_every_order(std::uint32_t seed, const std::vector<Kind>& kinds) {
  constexpr std::uint32_t kHistories = 20;
  for (std::uint32_t i = 0; i < kHistories; ++i) {
    const test::SmallHistory small(seed * kHistories + i, kinds);
    const bool has_one = test::EveryOrder(small.history()).has_one();
    const Outcome outcome = checked(small.history());
    RC_LOG() << test::text_of(small.history());
    RC_ASSERT(outcome.verdict == (has_one ? Verdict::Linearizable : Verdict::NotLinearizable));
  }
}

RC_GTEST_PROP(Checker, AgreesWithEveryOrderOfARegister, (std::uint32_t seed)) {
  agrees_with_every_order(seed, {Kind::Get, Kind::Put});
}

RC_GTEST_PROP(Checker, AgreesWithEveryOrderOfComparisons, (std::uint32_t seed)) {
  agrees_with_every_order(seed, {Kind::Get, Kind::Put, Kind::Cas, Kind::Cas});
}

RC_GTEST_PROP(Checker, AgreesWithEveryOrderOfDeletions, (std::uint32_t seed)) {
  agrees_with_every_order(seed, {Kind::Get, Kind::Put, Kind::Cas, Kind::Delete});
}

RC_GTEST_PROP(Checker, AgreesWithEveryOrderOfAppends, (std::uint32_t seed)) {
  agrees_with_every_order(seed, {Kind::Get, Kind::Put, Kind::Append, Kind::Append});
}

}  // namespace
}  // namespace ovid::history
