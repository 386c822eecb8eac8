#include "agents/legacy_json/kvs/numbered_store.hpp"

#include <stdexcept>
#include <string_view>

#include "../kinds/steps.hpp"
#include <gtest/gtest.h>

namespace ovid::agents {
namespace {

agent::Event asked(std::string_view text) {
  return agent::Delivery{{1}, text};
}

class NumberedStoreTest : public testing::Test {
 protected:
  NumberedStoreTest() { after(store_, agent::Start{{}, 1, agent::Recovered{}}); }

  /// Without what is made durable.
  std::string answer(std::string_view message) {
    const Done done = after(store_, asked(message));
    return done.empty() ? "" : done.back();
  }

  NumberedStore store_;
};

TEST_F(NumberedStoreTest, AWriteIsAppendedBeforeItIsAnswered) {
  EXPECT_EQ(after(store_, asked("200 1 put a b c")),
            (Done{"append: 200 1 put a b c", "send route 200: 1 ok"}));
  EXPECT_EQ(after(store_, asked("200 2 get a")), Done{"send route 200: 2 value b c"});
}

TEST_F(NumberedStoreTest, CarriesOutSeveralRequestsOfOneMessage) {
  EXPECT_EQ(after(store_, asked("200 1 put a b\n201 5 get a")),
            (Done{"append: 200 1 put a b", "send route 200: 1 ok", "send route 201: 5 value b"}));
}

TEST_F(NumberedStoreTest, CarriesOutEachKindOfRequest) {
  EXPECT_EQ(answer("200 1 get a"), "send route 200: 1 none");
  EXPECT_EQ(answer("200 2 cas a 1 2"), "send route 200: 2 none");
  EXPECT_EQ(answer("200 3 put a 1"), "send route 200: 3 ok");
  EXPECT_EQ(answer("200 4 cas a 2 3"), "send route 200: 4 differs");
  EXPECT_EQ(answer("200 5 cas a 1 3 4"), "send route 200: 5 ok");
  EXPECT_EQ(answer("200 6 get a"), "send route 200: 6 value 3 4");
  answer("200 7 put ab 1");
  answer("200 8 put b 1");
  EXPECT_EQ(answer("200 9 list a"), "send route 200: 9 keys a ab");
  EXPECT_EQ(answer("200 10 list"), "send route 200: 10 keys a ab b");
  EXPECT_EQ(answer("200 11 delete a"), "send route 200: 11 ok");
  EXPECT_EQ(answer("200 12 delete a"), "send route 200: 12 none");
  EXPECT_EQ(answer("200 13 list"), "send route 200: 13 keys ab b");
}

TEST_F(NumberedStoreTest, ARepeatedWriteIsAnsweredAgainAndNotCarriedOut) {
  answer("200 1 put a 1");
  answer("200 2 cas a 1 2");
  answer("300 1 put a 1");
  EXPECT_EQ(after(store_, asked("200 2 cas a 1 2")), Done{"send route 200: 2 ok"});
  EXPECT_EQ(after(store_, asked("200 1 put a 9")), Done{});
  EXPECT_EQ(answer("200 3 get a"), "send route 200: 3 value 1");
  EXPECT_EQ(answer("200 0"), "send route 200: 0 2");
  EXPECT_EQ(answer("400 0"), "send route 400: 0 0");
}

TEST_F(NumberedStoreTest, WhatAnEarlierLifeOfAClientHasAskedIsNotCarriedOutAnyMore) {
  EXPECT_EQ(after(store_, asked("200 1000000 begin")),
            (Done{"append: 200 1000000 begin", "send route 200: 1000000 ok"}));
  EXPECT_EQ(after(store_, asked("200 8 put a 1")), Done{});
  EXPECT_EQ(answer("200 1000001 get a"), "send route 200: 1000001 none");
}

TEST_F(NumberedStoreTest, AWriteThatChangedNothingIsNotCarriedOutLater) {
  answer("200 1 cas a 1 2");
  answer("300 1 put a 1");
  EXPECT_EQ(answer("200 1 cas a 1 2"), "send route 200: 1 none");
  EXPECT_EQ(answer("300 2 get a"), "send route 300: 2 value 1");
}

TEST_F(NumberedStoreTest, ComesBackFromWhatWasAppended) {
  const std::vector<std::string_view> appended{"200 1 put a 1", "300 4 cas a 1 2"};
  NumberedStore again;
  after(again, agent::Start{{}, 1, agent::Recovered{{}, appended}});
  EXPECT_EQ(after(again, asked("200 2 get a")), Done{"send route 200: 2 value 2"});
  EXPECT_EQ(after(again, asked("300 4 cas a 1 2")), Done{"send route 300: 4 ok"});
}

/// The checkpoint that replaces what was appended, once that is long.
std::string checkpoint_after(agent::Agent& store, const std::string& value) {
  class Checkpoints final : public agent::AsValues {
   public:
    std::string last;

   private:
    void done(agent::Effect effect) override {
      if (auto* checkpoint = std::get_if<agent::Checkpoint>(&effect)) last = checkpoint->value;
    }
  } effects;
  for (int i = 1; effects.last.empty() && i < 100; ++i)
    store.step(asked("200 " + std::to_string(i) + " put key" + std::to_string(i % 9) + " " + value),
               effects);
  return effects.last;
}

TEST_F(NumberedStoreTest, ComesBackFromACheckpointAndWhatWasAppendedAfterIt) {
  const std::string value(100'000, 'x');
  const std::string checkpoint = checkpoint_after(store_, value);
  ASSERT_FALSE(checkpoint.empty());
  const std::vector<std::string_view> appended{"300 1 put b 1"};
  NumberedStore again;
  after(again, agent::Start{{}, 1, agent::Recovered{checkpoint, appended}});
  EXPECT_EQ(after(again, asked("300 2 get b")), Done{"send route 300: 2 value 1"});
  EXPECT_EQ(after(again, asked("300 3 list key1")), after(store_, asked("300 3 list key1")));
  EXPECT_EQ(after(again, asked("200 0")), after(store_, asked("200 0")));
  EXPECT_EQ(after(again, asked("300 4 get key7")), after(store_, asked("300 4 get key7")));
}

TEST_F(NumberedStoreTest, WhatItHasNotWrittenItDoesNotBegin) {
  for (const std::string_view damaged : {"", "x", "9:a,", "1:1,", "1:a,", "99999999999:"}) {
    NumberedStore again;
    EXPECT_THROW(after(again, agent::Start{{}, 1, agent::Recovered{damaged, {}}}),
                 std::runtime_error)
        << damaged;
  }
}

TEST_F(NumberedStoreTest, AFullStoreRefusesToGrow) {
  const std::string value(1'000'000, 'x');
  std::string last;
  for (int i = 1; i < 40; ++i)
    last = answer("200 " + std::to_string(i) + " put k" + std::to_string(i) + " " + value);
  EXPECT_EQ(last, "send route 200: 39 refused the store is full: it holds 33554432 bytes");
  EXPECT_EQ(answer("200 40 delete k1"), "send route 200: 40 ok");
  EXPECT_EQ(answer("200 41 put k1 y"), "send route 200: 41 ok");
}

TEST_F(NumberedStoreTest, OnlyVersion1NeedsRoomForBothTheOldAndTheNewValue) {
  const std::string value(1'000'000, 'x');
  for (int i = 1; i <= 33; ++i)
    answer("200 " + std::to_string(i) + " put k" + std::to_string(i) + " " + value);
  const std::string full(kStoreFull);
  EXPECT_EQ(answer("300 1 put k1 " + value), "send route 300: 1 " + full);
  EXPECT_EQ(answer("300 2 cas k1 other " + value), "send route 300: 2 differs");
  EXPECT_EQ(answer("300 3 v2 put k1 " + value), "send route 300: 3 ok");
  EXPECT_EQ(answer("300 4 v2 put new " + value), "send route 300: 4 " + full);
}

TEST_F(NumberedStoreTest, LargeRepliesAreSpreadOverTurnsInOrder) {
  answer("200 1 put a " + std::string(1'000'000, 'x'));
  EXPECT_EQ(after(store_, asked("1 1 get a\n2 1 get a")).size(), 2U) << "a reply and a timer";
  EXPECT_EQ(after(store_, asked("3 1 delete a")), Done{});
  EXPECT_TRUE(after(store_, agent::Timer{{1}}).front().starts_with("send route 2: 1 value x"));
  EXPECT_EQ(after(store_, agent::Timer{{1}}).back(), "send route 3: 1 ok");
}

TEST_F(NumberedStoreTest, RefusesToStartFromARecordThatIsNotAWrite) {
  for (const std::string_view record : {"1:a,", "200 1 get a"})
    EXPECT_THROW(after(store_, agent::Start{{}, 1, agent::Recovered{{}, {&record, 1}}}),
                 std::runtime_error);
}

}  // namespace
}  // namespace ovid::agents
