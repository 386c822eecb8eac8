// What a process finds that starts after others: their values, or the reason why it must not start.

#include "core/store/recovery.hpp"

#include <algorithm>
#include <span>
#include <string>

#include "machine.hpp"
#include <gtest/gtest.h>

namespace ovid::store_test {
namespace {

const std::string kThirdOfSegment(300, 'x');

/// As many segments as asked for, with the values 0, 1, ... of which three fit into each.
void fill(Machine& machine, int segments) {
  machine.start();
  for (int i = 0; i < 2 * segments; ++i) {
    machine.append(std::to_string(i) + kThirdOfSegment);
    ASSERT_TRUE(machine.sync());
  }
}

std::string why(const std::optional<store::Refusal>& refusal) {
  return refusal ? refusal->why : "";
}

/// What happens to a store with these files.
std::string opened(const std::vector<store::File>& files,
                   const store::Identity& identity = kIdentity) {
  const auto opened = store::open(identity, files, {}, 1);
  const auto* const refusal = std::get_if<store::Refusal>(&opened);
  return refusal ? refusal->why : "opened";
}

TEST(AFolder, HasNoStoreAtFirst) {
  Machine machine;
  EXPECT_FALSE(store::has_store(machine.folder.files()));
  EXPECT_EQ(machine.start(), std::nullopt);
  EXPECT_TRUE(machine.values.empty());
  EXPECT_TRUE(store::has_store(machine.folder.files()));
  EXPECT_EQ(machine.names(), "0000000001.log");
}

TEST(AProcess, FindsTheValuesOfAllBeforeIt) {
  Machine machine;
  std::string expected;
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(machine.start(), std::nullopt);
    EXPECT_EQ(machine.values[kFirst], expected);
    EXPECT_FALSE(machine.torn);
    const std::string value = std::to_string(i) + kThirdOfSegment;
    machine.append(value);
    ASSERT_TRUE(machine.sync());
    expected += (i == 0 ? "" : ",") + value;
  }
}

TEST(AProcess, DoesNotFindWhatWasNotSealed) {
  Machine machine;
  machine.start();
  machine.append("a");
  machine.sync();
  machine.append("b");
  machine.start();
  EXPECT_EQ(machine.values[kFirst], "a");
}

TEST(AProcess, GivesNoNumberTwice) {
  Machine machine;
  std::uint64_t last = 0;
  for (int i = 0; i < 30; ++i) {
    ASSERT_EQ(machine.start(), std::nullopt);
    machine.checkpoint(kThirdOfSegment, i % 2 == 0 ? kFirst : kSecond);
    machine.sync();
    const auto read = store::read(machine.folder.files());
    const std::uint64_t number = std::get<store::Contents>(read).last_number;
    EXPECT_GT(number, last);
    last = number;
  }
}

TEST(AProcess, WritesTheLastSegmentAnewBeforeItUsesIt) {
  Machine machine;
  fill(machine, 2);
  const auto opened = store::open(kIdentity, machine.folder.files(), {}, 1);
  const auto plan =
      std::span(std::get<store::Opened>(opened).plan).subspan(store::create_mark({}).size());
  ASSERT_EQ(plan.size(), 6u);
  EXPECT_EQ(plan[0], store::Step(store::CreateFile{"0000000002.new"}));
  EXPECT_TRUE(std::holds_alternative<store::WriteBytes>(plan[1]));
  EXPECT_EQ(plan[2], store::Step(store::SyncFile{"0000000002.new"}));
  EXPECT_EQ(plan[3], store::Step(store::RenameFile{"0000000002.new", "0000000002.log"}));
  EXPECT_EQ(plan[4], store::Step(store::SyncFolder{}));
}

TEST(AProcess, IsNotDisturbedByOtherFiles) {
  Machine machine;
  fill(machine, 1);
  std::vector<store::File> files = machine.folder.files();
  for (const char* const name : {"lock", "lost+found", "0000000002.log~", "0000000009.new"})
    files.push_back({name, "anything"});
  EXPECT_EQ(opened(files), "opened");
}

TEST(AStore, OfAnotherNodeGridOrAgentIsRefusedByName) {
  Machine machine;
  machine.start();
  EXPECT_EQ(why(machine.start({"lab", 3, 2, "paxos,log"})),
            "the store belongs to node 1 of 3, grid lab, agents paxos,log, "
            "not to node 2 of 3, grid lab, agents paxos,log");
  EXPECT_NE(why(machine.start({"lab", 4, 1, "paxos,log"})), "");
  EXPECT_NE(why(machine.start({"", 3, 1, "paxos,log"})), "");
  EXPECT_NE(why(machine.start({"lab", 3, 1, "log,paxos"})), "");
  EXPECT_EQ(machine.start(), std::nullopt);
}

TEST(AStore, OfAnotherVersionIsRefused) {
  const std::string later = encode(store::SegmentHeader{.segment = 1}, store::kVersion + 1);
  EXPECT_EQ(opened({{"0000000001.log", later}}),
            "0000000001.log was written by another version of Ovid");
}

TEST(AStore, IsRefusedIfAnyOfItsFilesIsMissing) {
  Machine machine;
  fill(machine, 4);
  const std::vector<store::File> files = machine.folder.files();
  ASSERT_EQ(files.size(), 5u);
  for (std::size_t i = 0; i < files.size(); ++i) {
    std::vector<store::File> others = files;
    others.erase(others.begin() + static_cast<std::ptrdiff_t>(i));
    EXPECT_EQ(opened(others), files[i].name + " is missing");
  }
}

TEST(AStore, IsRefusedIfAFileIsAnothersCopy) {
  Machine machine;
  fill(machine, 3);
  std::vector<store::File> files = machine.folder.files();
  files[1].bytes = files[0].bytes;
  EXPECT_EQ(opened(files), "0000000002.log is a copy of 0000000001.log");
}

TEST(AStore, IsRefusedIfAFileIsFromAnotherStore) {
  Machine machine;
  Machine other({.segment_bytes = 1024, .ahead_bytes = 256}, 2);
  fill(machine, 3);
  fill(other, 3);
  std::vector<store::File> files = machine.folder.files();
  files[2].bytes = other.folder.files()[2].bytes;
  EXPECT_EQ(opened(files), "0000000003.log does not continue 0000000002.log");

  files[2].bytes = {};
  EXPECT_EQ(opened(files), "0000000003.log is damaged at byte 0");
  const std::string foreign = encode(
      store::SegmentHeader{.identity = {"lab", 3, 2, "paxos,log"}, .segment = 2, .needed = 1});
  files = machine.folder.files();
  files[1].bytes = foreign;
  EXPECT_EQ(opened(files),
            "0000000002.log belongs to node 2 of 3, grid lab, agents paxos,log, and "
            "0000000003.log to node 1 of 3, grid lab, agents paxos,log");
}

TEST(AValue, ThatLooksLikeAPartOfTheLogIsNone) {
  Machine machine({.segment_bytes = 1 << 20, .ahead_bytes = 0});
  machine.start();
  machine.append("a");
  machine.sync();
  const std::string whole(machine.folder.files()[0].bytes);
  machine.append(whole);
  const store::Plan plan = machine.log->seal();
  // The header of the last value is lost, its contents are there.
  store::WriteBytes write = std::get<store::WriteBytes>(plan[0]);
  std::fill_n(write.bytes.begin(), store::kValueHeaderBytes, '\0');
  ASSERT_TRUE(machine.carry_out({write}));
  ASSERT_EQ(machine.start(), std::nullopt);
  EXPECT_EQ(machine.values[kFirst], "a");
  EXPECT_TRUE(machine.torn);
}

}  // namespace
}  // namespace ovid::store_test
