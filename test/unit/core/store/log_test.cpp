// The log of a running process: transactions, segments, and what becomes of obsolete values.

#include "core/store/log.hpp"

#include <string>

#include "machine.hpp"
#include <gtest/gtest.h>

namespace ovid::store_test {
namespace {

using store::Gain;

const std::string kLongValue(300, 'x');

TEST(ALog, KeepsWhatWasSyncedInTheOrderOfEachAgent) {
  Machine machine;
  ASSERT_EQ(machine.start(), std::nullopt);
  machine.append("a");
  machine.append("A", kSecond);
  machine.append("b");
  EXPECT_EQ(machine.kept(), "");
  ASSERT_TRUE(machine.sync());
  EXPECT_EQ(machine.kept(), "a,b");
  machine.append("");
  machine.checkpoint("B", kSecond);
  ASSERT_TRUE(machine.sync());
  EXPECT_EQ(machine.kept(), "a,b,");
  EXPECT_EQ(machine.kept(kSecond), "B|");
}

TEST(ALog, MakesOneSyncOfEverythingPending) {
  Machine machine;
  machine.start();
  for (int i = 0; i < 5; ++i) machine.append("value");
  const store::Plan plan = machine.log->seal();
  ASSERT_EQ(plan.size(), 2u);
  EXPECT_TRUE(std::holds_alternative<store::WriteBytes>(plan[0]));
  EXPECT_EQ(plan[1], store::Step(store::SyncFile{"0000000001.log"}));
  EXPECT_FALSE(machine.log->has_pending());
}

TEST(ALog, TakesValuesWhileAPlanIsCarriedOut) {
  Machine machine;
  machine.start();
  machine.append("a");
  const store::Plan first = machine.log->seal();
  machine.append("b");
  ASSERT_TRUE(machine.carry_out(first));
  machine.log->done();
  EXPECT_EQ(machine.kept(), "a");
  ASSERT_TRUE(machine.sync());
  EXPECT_EQ(machine.kept(), "a,b");
}

TEST(ALog, LeavesTheSizeOfItsFileAsItIsMostOfTheTime) {
  Machine machine({.segment_bytes = 4096, .ahead_bytes = 1000});
  machine.start();
  int grown = 0;
  for (int i = 0; i < 30; ++i) {
    const std::size_t before = machine.folder.files()[0].bytes.size();
    machine.append("value");
    ASSERT_TRUE(machine.sync());
    grown += machine.folder.files()[0].bytes.size() > before ? 1 : 0;
  }
  EXPECT_EQ(grown, 1);
}

TEST(ALog, BeginsASegmentWhenATransactionDoesNotFit) {
  Machine machine;
  machine.start();
  for (const char* const value : {"a", "b", "c", "d"}) {
    machine.append(value + kLongValue);
    ASSERT_TRUE(machine.sync());
  }
  EXPECT_EQ(machine.names(), "0000000001.log 0000000002.log");
  EXPECT_EQ(machine.kept(),
            "a" + kLongValue + ",b" + kLongValue + ",c" + kLongValue + ",d" + kLongValue);
  for (const store::File& file : machine.segments()) EXPECT_LE(file.bytes.size(), 1024u);
}

TEST(ALog, HasALargerSegmentForALargerTransaction) {
  Machine machine;
  machine.start();
  machine.append("a");
  ASSERT_TRUE(machine.sync());
  const std::string large(5000, 'l');
  machine.append(large);
  ASSERT_TRUE(machine.sync());
  EXPECT_EQ(machine.kept(), "a," + large);
  EXPECT_EQ(machine.names(), "0000000001.log 0000000002.log");
}

TEST(ALog, RemovesSegmentsWithoutLiveValuesWhenTheNextOneBegins) {
  Machine machine;
  machine.start();
  for (int i = 0; i < 20; ++i) {
    machine.checkpoint(std::to_string(i) + kLongValue);
    ASSERT_TRUE(machine.sync());
    EXPECT_LE(machine.segments().size(), 2u);
  }
  EXPECT_EQ(machine.kept(), "19" + kLongValue + "|");
}

TEST(ALog, RemovesNothingBeforeTheValuesThatMakeItObsoleteAreDurable) {
  Machine machine;
  machine.start();
  machine.append("a" + kLongValue);
  ASSERT_TRUE(machine.sync());
  machine.append("b" + kLongValue);
  ASSERT_TRUE(machine.sync());
  machine.checkpoint("c" + kLongValue);
  const store::Plan plan = machine.log->seal();
  ASSERT_EQ(plan.back(), store::Step(store::RemoveFile{"0000000001.log"}));
  EXPECT_EQ(plan[plan.size() - 2], store::Step(store::SyncFolder{}));
}

/// One value of the second agent at the log's beginning, and then many checkpoints of the first.
void pin(Machine& machine, int checkpoints) {
  machine.start();
  machine.append("pinned", kSecond);
  for (int i = 0; i < checkpoints; ++i) {
    machine.checkpoint(std::to_string(i) + kLongValue);
    ASSERT_TRUE(machine.sync());
  }
}

void move(Machine& machine, Gain gain) {
  while (const auto wanted = machine.log->wanted(gain)) {
    for (const store::File& file : machine.folder.files()) {
      if (file.name != *wanted) continue;
      ASSERT_EQ(machine.log->move(file), std::nullopt);
      break;
    }
    ASSERT_TRUE(machine.sync());
  }
}

TEST(ALog, WantsToMoveALiveValueThatKeepsManyObsoleteOnes) {
  Machine machine;
  pin(machine, 20);
  const std::size_t files = machine.segments().size();
  EXPECT_GT(files, 5u);
  ASSERT_EQ(machine.log->wanted(), "0000000001.log");
  machine.append("later", kSecond);
  move(machine, Gain::Much);
  EXPECT_LE(machine.segments().size(), 3u);
  machine.append("and later", kSecond);
  ASSERT_TRUE(machine.sync());
  EXPECT_EQ(machine.kept(), "19" + kLongValue + "|");
  EXPECT_EQ(machine.kept(kSecond), "pinned,later,and later");
  ASSERT_EQ(machine.start(), std::nullopt);
  EXPECT_EQ(machine.values[kSecond], "pinned,later,and later");
}

TEST(ALog, DoesNotMoveValuesForLittle) {
  Machine machine;
  pin(machine, 5);
  EXPECT_EQ(machine.log->wanted(), std::nullopt);
  EXPECT_NE(machine.log->wanted(Gain::Any), std::nullopt);
}

TEST(ALog, HasNoObsoleteByteWhenThereIsNothingToGainFromMoving) {
  Machine machine;
  pin(machine, 7);
  move(machine, Gain::Any);
  EXPECT_EQ(machine.log->segments().obsolete_bytes(), 0u);
  EXPECT_EQ(machine.kept(), "6" + kLongValue + "|");
  EXPECT_EQ(machine.kept(kSecond), "pinned");
  ASSERT_EQ(machine.start(), std::nullopt);
  EXPECT_EQ(machine.log->segments().obsolete_bytes(), 0u);
}

TEST(ALog, ForgetsAMovedValueWhenACheckpointComesLater) {
  Machine machine;
  pin(machine, 20);
  const store::File first = machine.folder.files()[0];
  ASSERT_EQ(machine.log->move(first), std::nullopt);
  machine.checkpoint("new", kSecond);
  ASSERT_TRUE(machine.sync());
  EXPECT_EQ(machine.kept(kSecond), "new|");
}

TEST(ALog, DoesNotMoveDamagedValues) {
  Machine machine;
  pin(machine, 20);
  const store::File first = machine.folder.files()[0];
  std::string damaged(first.bytes);
  damaged[damaged.find("pinned")] = 'P';
  const auto refusal = machine.log->move({first.name, damaged});
  ASSERT_NE(refusal, std::nullopt);
  EXPECT_EQ(refusal->why, "0000000001.log is damaged at byte 104");
}

}  // namespace
}  // namespace ovid::store_test
