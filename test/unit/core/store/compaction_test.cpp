// Compaction must bound the files of a log, however long it runs.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine.hpp"
#include <gtest/gtest.h>

#include "core/store/group_commit.hpp"

namespace ovid::store_test {
namespace {

/// A busy agent fills the segments, and a quiet one leaves a small live value in each of them.
class Compaction : public testing::Test {
 protected:
  static constexpr std::size_t kSegmentBytes = 32 << 10;
  static constexpr int kSegments = 200;

  store::Log open() {
    machine.start();
    return std::move(machine.log.value());
  }

  void fill_segment() {
    const std::string value = std::to_string(syncs);
    quiet_values += (quiet_values.empty() ? "" : ",") + value;
    commit.append(kSecond, value);
    for (int i = 0; i < 4; ++i) {
      commit.append(kFirst, std::string(kSegmentBytes / 4 - 100, 'x'));
      sync();
    }
  }

  void take_checkpoint() {
    commit.checkpoint(kFirst, "state");
    sync();
  }

  void sync() {
    commit.sync(++syncs);
    std::size_t read_bytes = 0;
    int reads = 0;
    while (const auto work = commit.next_work({})) {
      if (const auto* plan = std::get_if<store::Plan>(&*work)) {
        ASSERT_TRUE(machine.carry_out(*plan));
        commit.plan_done({});
        read_bytes = 0;
        reads = 0;
        continue;
      }
      ASSERT_LE(read_bytes, kSegmentBytes) << "a commit waits for too many bytes";
      ASSERT_LE(++reads, 32) << "a commit waits for too many files";
      const std::vector<store::File> files = machine.segments();
      const auto file =
          std::ranges::find(files, std::get<store::ReadFile>(*work).name, &store::File::name);
      ASSERT_NE(file, files.end());
      ASSERT_FALSE(commit.file_read(*file, {}));
      read_bytes += file->bytes.size();
    }
  }

  std::size_t file_bytes() const {
    std::size_t bytes = 0;
    for (const store::File& file : machine.segments()) bytes += file.bytes.size();
    return bytes;
  }

  Machine machine{{.segment_bytes = kSegmentBytes, .ahead_bytes = kSegmentBytes / 8}};
  store::GroupCommit commit{open(), {}};
  std::uint64_t syncs = 0;
  std::string quiet_values;
};

TEST_F(Compaction, MergesTheSmallFilesThatItHasLeft) {
  for (int i = 1; i <= kSegments; ++i) {
    fill_segment();
    if (i % 5 != 0) continue;
    take_checkpoint();
    ASSERT_LE(machine.segments().size(), 10U) << "after segment " << i;
    ASSERT_LE(file_bytes(), 4 * kSegmentBytes) << "after segment " << i;
  }
  EXPECT_EQ(machine.kept(kSecond), quiet_values);
  EXPECT_EQ(machine.kept(kFirst), "state|");
}

TEST_F(Compaction, KeepsValuesReadableInOrderWhileItMovesThem) {
  for (int i = 1; i <= 40; ++i) {
    fill_segment();
    if (i % 5 == 0) take_checkpoint();
  }
  std::string read;
  for (std::size_t part = 0; read.size() < quiet_values.size(); ++part) {
    ASSERT_TRUE(commit.read_back(kSecond, part).empty());
    sync();
    for (const std::string& value : commit.read_back(kSecond, part))
      read += (read.empty() ? "" : ",") + value;
    commit.append(kFirst, std::string(kSegmentBytes / 2, 'x'));
    take_checkpoint();
  }
  EXPECT_EQ(read, quiet_values);
}

TEST_F(Compaction, RefusesToReadBackADamagedValue) {
  commit.append(kSecond, "intact");
  sync();
  commit.read_back(kSecond, 0);
  const std::string name = std::get<store::ReadFile>(commit.next_work({}).value()).name;
  std::string bytes(machine.segments().back().bytes);
  bytes.at(bytes.find("intact")) = '?';
  EXPECT_TRUE(commit.file_read({name, bytes}, {}));
}

TEST_F(Compaction, APurgeRemovesEvenOneObsoleteValueAndThenEnds) {
  for (int i = 0; i < 3; ++i) fill_segment();
  commit.append(kSecond, "deleted");
  commit.checkpoint(kSecond, "state");
  sync();
  const std::string kept = machine.kept(kFirst);
  const std::uint64_t mark = syncs;
  EXPECT_FALSE(commit.purge(mark));
  commit.append(kSecond, "later");
  sync();
  EXPECT_TRUE(commit.purge(mark));
  for (const store::File& file : machine.segments())
    EXPECT_EQ(file.bytes.find("deleted"), std::string::npos) << file.name;
  EXPECT_EQ(machine.kept(kFirst), kept);
  EXPECT_EQ(machine.kept(kSecond), "state|later");
}

TEST_F(Compaction, LeavesLittleOfALongLog) {
  for (int i = 0; i < kSegments; ++i) fill_segment();
  take_checkpoint();
  EXPECT_LE(file_bytes(), 4 * kSegmentBytes);
  for (int i = 0; i < 10; ++i) {
    fill_segment();
    take_checkpoint();
  }
  EXPECT_LE(machine.segments().size(), 10U);
  EXPECT_EQ(machine.kept(kSecond), quiet_values);
}

}  // namespace
}  // namespace ovid::store_test
