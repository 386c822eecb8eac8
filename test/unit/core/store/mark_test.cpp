// A store knows how far it was durable, so a lost tail is damage and not a torn write.

#include "core/store/mark.hpp"

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "machine.hpp"
#include <gtest/gtest.h>

#include "core/store/group_commit.hpp"

namespace ovid::store_test {
namespace {

class AMarkedLog : public testing::Test {
 protected:
  AMarkedLog() {
    machine_.start();
    commit_.emplace(std::move(*machine_.log), base::Time());
  }
  store::Plan plan_of(const std::string& value) {
    commit_->append(kFirst, value);
    commit_->sync(++syncs_);
    return std::get<store::Plan>(*commit_->next_work({}));
  }
  void commit(const std::string& value) {
    ASSERT_TRUE(machine_.carry_out(plan_of(value)));
    commit_->plan_done({});
  }
  std::string bytes_of(std::size_t file) {
    return std::string(machine_.folder.files()[file].bytes);
  }

  Machine machine_;
  std::optional<store::GroupCommit> commit_;
  std::uint64_t syncs_ = 0;
};

TEST_F(AMarkedLog, NeedsOneSyncForACommit) {
  const store::Plan plan = plan_of("a");
  ASSERT_EQ(plan.size(), 3u);
  EXPECT_EQ(plan[1], store::Step(store::SyncFile{"0000000001.log"}));
  EXPECT_EQ(std::get<store::WriteBytes>(plan[2]).name, store::kMarkFile);
}

TEST_F(AMarkedLog, IsRefusedWhereverItIsCut) {
  for (const char* const value : {"first", "second", "the last"}) commit(value);
  const sim::Folder whole = machine_.folder.copy();
  for (std::size_t size = bytes_of(0).find("the last") + 8; size-- > 0;) {
    machine_.folder = whole.copy();
    machine_.folder.truncate("0000000001.log", size);
    ASSERT_TRUE(machine_.kept().starts_with("0000000001.log is damaged at byte ")) << size;
  }
}

TEST_F(AMarkedLog, IsNotNewIfItsOnlySegmentIsDeleted) {
  commit("a");
  machine_.carry_out({store::RemoveFile{"0000000001.log"}});
  EXPECT_EQ(machine_.start(), store::Refusal{"0000000001.log is missing"});
}

TEST_F(AMarkedLog, IsRefusedWithoutItsWholeMark) {
  commit("a");
  machine_.folder.truncate(store::kMarkFile, 2000);
  EXPECT_EQ(machine_.kept(), "mark is damaged at byte 0");
  machine_.carry_out({store::RemoveFile{store::kMarkFile}});
  EXPECT_EQ(machine_.kept(), "mark is missing");
}

TEST_F(AMarkedLog, KeepsTheSyncedMarkThroughAPowerFailure) {
  commit("a");
  const base::Time later(std::chrono::seconds(1));
  machine_.carry_out(std::get<store::Plan>(commit_->next_work(later).value()));
  commit_->plan_done(later);
  commit("b");
  machine_.folder.damage(store::kMarkFile, 4096, machine_.random);  // a torn write
  EXPECT_EQ(store::mark_in(machine_.folder.files())->transaction, 1u);
  EXPECT_EQ(machine_.kept(), "a,b");
}

TEST(AStoreOfVersion1, OpensWithoutAMarkAndGetsOne) {
  for (std::size_t steps = 0; steps <= 11; ++steps) {
    Machine machine({}, steps);
    machine.start();
    machine.append("a");
    machine.sync();
    const auto header = store::decode_segment(machine.folder.files()[0].bytes);
    const std::string old = encode(std::get<store::SegmentHeader>(header), 1);
    machine.carry_out(
        {store::WriteBytes{"0000000001.log", 0, old}, store::RemoveFile{store::kMarkFile}});
    machine.folder = machine.folder.copy();
    const auto opened = store::open(kIdentity, machine.folder.files(), {}, 1);
    machine.carry_out(std::get<store::Opened>(opened).plan, steps);
    machine.folder.crash(machine.random);
    ASSERT_EQ(machine.start(), std::nullopt);
    EXPECT_EQ(machine.values[kFirst], "a");
    machine.carry_out({store::RemoveFile{"0000000001.log"}});
    EXPECT_EQ(machine.kept(), "0000000001.log is missing");
  }
}

}  // namespace
}  // namespace ovid::store_test
