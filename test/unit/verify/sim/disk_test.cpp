// How long a virtual disk takes to make values durable, and what the next process finds on it: all
// values that were reported as durable, and those of the sync under way or none of them.

#include "verify/sim/disk.hpp"

#include <cstdint>
#include <set>
#include <string>

#include <gtest/gtest.h>

namespace ovid::sim {
namespace {

using namespace std::chrono_literals;

constexpr agent::AgentId kFirstOwner{0};
constexpr agent::AgentId kSecondOwner{1};

class ADisk : public ::testing::Test {
 protected:
  /// Syncs, and waits for the disk to report it. Returns why it has failed.
  std::string sync(Disk& disk) {
    disk.sync(++syncs_);
    agenda_.advance(disk.done_at());
    const auto done = disk.report();
    if (!done) return "no report";
    if (done->failure.empty()) {
      EXPECT_EQ(done->number, syncs_);
    }
    return done->failure;
  }
  /// What the next process finds, as "checkpoint|a,b", or as "a,b" if there is no checkpoint.
  static std::string kept(Disk& disk, agent::AgentId agent = kFirstOwner) {
    disk.crash();
    if (const auto why = disk.open()) return *why;
    const node::Recovery recovery = disk.recover(agent);
    std::string text;
    if (recovery.checkpoint) text += std::string(*recovery.checkpoint) + "|";
    std::string_view comma;
    for (const std::string_view value : recovery.appended) {
      text += std::string(comma) + std::string(value);
      comma = ",";
    }
    return text;
  }

  Agenda agenda_;
  SeededRandom random_{1};
  Disk disk_{agenda_, random_};
  std::uint64_t syncs_ = 0;
};

TEST_F(ADisk, HasNothingAtFirst) {
  EXPECT_EQ(disk_.open(), std::nullopt);
  EXPECT_EQ(disk_.recover(kFirstOwner).checkpoint, std::nullopt);
  EXPECT_TRUE(disk_.recover(kFirstOwner).appended.empty());
}

TEST_F(ADisk, DrawsNoRandomNumberForANodeThatKeepsNothing) {
  SeededRandom same(1);
  disk_.open();
  disk_.recover(kFirstOwner);
  disk_.crash();
  disk_.lose_power();
  EXPECT_EQ(random_.next(), same.next());
}

TEST_F(ADisk, KeepsInOrderWhatWasSynced) {
  disk_.append(kFirstOwner, "a");
  disk_.append(kFirstOwner, "b");
  EXPECT_EQ(disk_.unsynced(), 2u);
  EXPECT_EQ(sync(disk_), "");
  EXPECT_EQ(disk_.unsynced(), 0u);
  disk_.checkpoint(kSecondOwner, "B");
  EXPECT_EQ(sync(disk_), "");
  EXPECT_EQ(kept(disk_), "a,b");
  EXPECT_EQ(kept(disk_, kSecondOwner), "B|");
}

TEST_F(ADisk, LosesInACrashWhatIsNotSyncedOrNothingOfIt) {
  std::set<std::string> seen;
  for (int i = 0; i < 100; ++i) {
    Disk disk(agenda_, random_);
    disk.append(kFirstOwner, "a");
    EXPECT_EQ(sync(disk), "");
    disk.append(kFirstOwner, "b");
    disk.checkpoint(kFirstOwner, "C");
    disk.append(kFirstOwner, "d");
    disk.sync(++syncs_);
    disk.append(kFirstOwner, "e");
    const std::size_t count = disk.crash();
    EXPECT_EQ(disk.unsynced(), 0u);
    EXPECT_EQ(disk.done_at(), base::kNever);
    seen.insert(std::to_string(count) + ": " + kept(disk));
  }
  EXPECT_EQ(seen, (std::set<std::string>{"0: a", "3: C|d"}));
}

TEST_F(ADisk, KeepsWhatIsDurableWhenTheMachineCrashes) {
  std::set<std::string> seen;
  for (int i = 0; i < 300; ++i) {
    Disk disk(agenda_, random_);
    disk.append(kFirstOwner, "a");
    EXPECT_EQ(sync(disk), "");
    disk.append(kFirstOwner, "b");
    disk.sync(++syncs_);
    disk.crash();
    disk.lose_power();
    const std::string found = kept(disk);
    seen.insert(found);
    // A process has seen it, so it stays.
    disk.crash();
    disk.lose_power();
    EXPECT_EQ(kept(disk), found);
  }
  EXPECT_EQ(seen, (std::set<std::string>{"a", "a,b"}));
}

TEST_F(ADisk, WhatIsRecoveredStaysReadableUntilASync) {
  disk_.checkpoint(kFirstOwner, "a checkpoint");
  disk_.append(kFirstOwner, "a value");
  EXPECT_EQ(sync(disk_), "");
  disk_.crash();
  disk_.open();
  const node::Recovery recovery = disk_.recover(kFirstOwner);
  disk_.checkpoint(kFirstOwner, "another one");
  for (int i = 0; i < 1000; ++i) disk_.append(kFirstOwner, "and more");
  EXPECT_EQ(recovery.checkpoint, "a checkpoint");
  EXPECT_EQ(recovery.appended.front(), "a value");
}

TEST_F(ADisk, TakesTimeForASync) {
  disk_.takes({3ms, 3ms});
  disk_.append(kFirstOwner, "a");
  disk_.sync(1);
  EXPECT_EQ(disk_.done_at(), base::Time(3ms));
  agenda_.advance(base::Time(3ms) - 1ns);
  EXPECT_FALSE(disk_.report());
  EXPECT_EQ(disk_.unsynced(), 1u);
  agenda_.advance(base::Time(3ms));
  const auto done = disk_.report();
  ASSERT_TRUE(done);
  EXPECT_EQ(done->values, 1u);
  EXPECT_FALSE(disk_.report());
  disk_.slow_by(50ms);
  disk_.append(kFirstOwner, "b");
  disk_.sync(2);
  EXPECT_EQ(disk_.done_at(), base::Time(53ms));
}

TEST_F(ADisk, MakesOneSyncOfThoseThatWaitForTheOneUnderWay) {
  disk_.takes({1ms, 1ms});
  for (std::uint64_t number = 1; number <= 4; ++number) {
    disk_.append(kFirstOwner, std::to_string(number));
    disk_.sync(number);
  }
  agenda_.advance(base::Time(1ms));
  EXPECT_EQ(disk_.report()->number, 1u);
  EXPECT_EQ(disk_.done_at(), base::Time(2ms));
  agenda_.advance(base::Time(2ms));
  const auto rest = disk_.report();
  ASSERT_TRUE(rest);
  EXPECT_EQ(rest->number, 4u);
  EXPECT_EQ(rest->values, 3u);
  EXPECT_EQ(disk_.done_at(), base::kNever);
  EXPECT_EQ(kept(disk_), "1,2,3,4");
}

TEST_F(ADisk, DoesNotSyncValuesOfATurnThatHasNotEnded) {
  disk_.takes({1ms, 1ms});
  disk_.append(kFirstOwner, "a");
  disk_.sync(1);
  disk_.append(kFirstOwner, "b");
  agenda_.advance(base::Time(1ms));
  EXPECT_EQ(disk_.report()->values, 1u);
  EXPECT_EQ(disk_.done_at(), base::kNever);
  disk_.end();
  EXPECT_EQ(kept(disk_), "a");
}

TEST_F(ADisk, CanCrashBetweenTheRemovalsOfObsoleteSegments) {
  const std::string value(1500, 'x');
  for (int i = 0; i < 10; ++i) {
    disk_.append(kFirstOwner, value);
    EXPECT_EQ(sync(disk_), "");
  }
  disk_.checkpoint(kFirstOwner, value);
  EXPECT_EQ(sync(disk_), "");
  const std::size_t files = disk_.files().size();
  ASSERT_GT(files, 5u);
  agenda_.advance(disk_.done_at());
  EXPECT_FALSE(disk_.report());
  EXPECT_EQ(disk_.files().size(), files - 1);
  EXPECT_EQ(kept(disk_), value + "|");
  EXPECT_EQ(disk_.files().size(), 2u);
}

TEST_F(ADisk, SyncsTheMarkWhenItIsDueWithoutAnEventOfItsOwn) {
  disk_.takes({1s, 1s});
  disk_.append(kFirstOwner, "a");
  EXPECT_EQ(sync(disk_), "");
  EXPECT_EQ(disk_.done_at(), base::kNever);
  disk_.crash();
  disk_.lose_power();
  EXPECT_EQ(store::mark_in(disk_.files()).value().transaction, 1u);
}

TEST_F(ADisk, SaysWhyItFails) {
  disk_.append(kFirstOwner, "a");
  EXPECT_EQ(sync(disk_), "");
  disk_.append(kFirstOwner, "b");
  disk_.set_fault(DiskFault::Error);
  EXPECT_EQ(sync(disk_), "sync 0000000001.log: Input/output error");
  EXPECT_EQ(kept(disk_), "sync mark.new: Input/output error");
  disk_.set_fault(DiskFault::None);
  const std::string found = kept(disk_);
  EXPECT_TRUE(found == "a" || found == "a,b") << found;
}

TEST_F(ADisk, RefusesALogThatIsCutShort) {
  for (int values = 2; values < 40; ++values) {
    Disk disk(agenda_, random_);
    for (int i = 0; i < values; ++i) {
      disk.append(kFirstOwner, "value");
      EXPECT_EQ(sync(disk), "");
    }
    disk.crash();
    disk.cut_log();
    EXPECT_EQ(kept(disk).find("0000000001.log is damaged at byte "), 0u) << values;
  }
}

TEST_F(ADisk, CanBeExchangedWithAnOlderCopy) {
  disk_.append(kFirstOwner, "a");
  EXPECT_EQ(sync(disk_), "");
  disk_.take_copy();
  disk_.append(kFirstOwner, "b");
  EXPECT_EQ(sync(disk_), "");
  for (const char* const expected : {"a", "a,b"}) {
    disk_.crash();
    disk_.exchange_with_copy();
    EXPECT_EQ(kept(disk_), expected);
  }
}

TEST_F(ADisk, GivesNoDamagedValue) {
  int refused = 0;
  for (int i = 0; i < 100; ++i) {
    Disk disk(agenda_, random_);
    std::string all;
    for (int value = 10; value < 40; ++value) {
      disk.append(kFirstOwner, std::to_string(value));
      EXPECT_EQ(sync(disk), "");
      all += (all.empty() ? "" : ",") + std::to_string(value);
    }
    disk.damage();
    const std::string found = kept(disk);
    EXPECT_TRUE(found == all || found.find(".log is damaged at byte ") == 10) << found;
    refused += found == all ? 0 : 1;
    EXPECT_EQ(kept(disk), all) << "after the repair";
  }
  EXPECT_GT(refused, 50);
}

}  // namespace
}  // namespace ovid::sim
