// What a virtual folder keeps when its machine crashes: what was synced, and any part of the rest.

#include "verify/sim/folder.hpp"

#include <set>
#include <string>

#include <gtest/gtest.h>

namespace ovid::sim {
namespace {

using store::CreateFile;
using store::RemoveFile;
using store::RenameFile;
using store::SyncFile;
using store::SyncFolder;
using store::WriteBytes;

class AFolder : public ::testing::Test {
 protected:
  /// Returns why it has failed.
  std::string carry_out(Folder& folder, const store::Plan& plan) {
    for (const store::Step& step : plan)
      if (const auto failure = folder.carry_out(step, random_)) return std::string(*failure);
    return "";
  }
  /// "name=bytes" of all files.
  static std::string contents(const Folder& folder) {
    std::string text;
    for (const store::File& file : folder.files())
      text.append(text.empty() ? "" : " ").append(file.name).append("=").append(file.bytes);
    return text;
  }
  /// What a crash can leave after these steps.
  std::set<std::string> after_crash(const store::Plan& plan, std::size_t sector_bytes = 512) {
    std::set<std::string> found;
    for (int i = 0; i < 1000; ++i) {
      Folder folder(sector_bytes);
      carry_out(folder, plan);
      folder.crash(random_);
      found.insert(contents(folder));
    }
    return found;
  }

  SeededRandom random_{1};
  const store::Plan made_{CreateFile{"a"}, WriteBytes{"a", 0, "old"}, SyncFile{"a"}, SyncFolder{}};
};

store::Plan operator+(store::Plan first, const store::Plan& then) {
  first.insert(first.end(), then.begin(), then.end());
  return first;
}

TEST_F(AFolder, ShowsAtOnceWhatWasWritten) {
  Folder folder(512);
  EXPECT_EQ(carry_out(folder, {CreateFile{"b"}, WriteBytes{"b", 0, "bytes"}, CreateFile{"a"}}), "");
  EXPECT_EQ(contents(folder), "a= b=bytes");
  carry_out(folder, {WriteBytes{"b", 1, "Y", 1}, RenameFile{"b", "a"}, CreateFile{"c"}});
  EXPECT_EQ(contents(folder), std::string("a=bY\0es c=", 10));
  carry_out(folder, {RemoveFile{"a"}});
  EXPECT_EQ(contents(folder), "c=");
}

TEST_F(AFolder, KeepsWhatWasSynced) {
  EXPECT_EQ(after_crash(made_), std::set<std::string>{"a=old"});
}

TEST_F(AFolder, MayLoseNamesThatWereNotSynced) {
  EXPECT_EQ(after_crash({CreateFile{"a"}, WriteBytes{"a", 0, "b"}, SyncFile{"a"}}),
            (std::set<std::string>{"", "a=b"}));
  EXPECT_EQ(after_crash(made_ + store::Plan{RemoveFile{"a"}}),
            (std::set<std::string>{"", "a=old"}));
  const store::Plan replace{CreateFile{"b"}, WriteBytes{"b", 0, "new"}, SyncFile{"b"},
                            RenameFile{"b", "a"}};
  EXPECT_EQ(after_crash(made_ + replace), (std::set<std::string>{"a=old", "a=old b=new", "a=new"}));
}

TEST_F(AFolder, MayLoseAnySectorThatWasNotSynced) {
  const std::string old(8, 'o');
  const store::Plan write{CreateFile{"a"}, WriteBytes{"a", 0, old}, SyncFile{"a"}, SyncFolder{},
                          WriteBytes{"a", 2, "nnnn"}};
  const std::set<std::string> found = after_crash(write, 4);
  for (const char* const possible : {"a=oooooooo", "a=oonnoooo", "a=oooonnoo", "a=oonnnnoo"})
    EXPECT_TRUE(found.contains(possible)) << possible;
  EXPECT_TRUE(found.contains("a=oonooooo")) << "half of a sector";
  for (const std::string& each : found) EXPECT_EQ(each.size(), 10u) << each;
}

TEST_F(AFolder, CannotGrowWhileTheDiskIsFull) {
  Folder folder(512);
  carry_out(folder, made_);
  folder.set_fault(DiskFault::Full);
  EXPECT_EQ(carry_out(folder, {WriteBytes{"a", 0, "new"}, SyncFile{"a"}}), "");
  EXPECT_EQ(carry_out(folder, {WriteBytes{"a", 2, "long"}}), "No space left on device");
  EXPECT_EQ(contents(folder), "a=nel");
}

TEST_F(AFolder, LeavesAnyPartAfterAFailedSyncAndNeverWritesTheRest) {
  std::set<std::string> readable;
  std::set<std::string> on_disk;
  for (int i = 0; i < 1000; ++i) {
    Folder folder(2);
    carry_out(folder, made_);
    folder.set_fault(DiskFault::Error);
    EXPECT_EQ(carry_out(folder, {WriteBytes{"a", 0, "ne"}, SyncFile{"a"}}), "Input/output error");
    readable.insert(contents(folder));
    folder.set_fault(DiskFault::None);
    EXPECT_EQ(carry_out(folder, {SyncFile{"a"}}), "");
    folder.crash(random_);
    on_disk.insert(contents(folder));
  }
  EXPECT_TRUE(readable.contains("a=old") && readable.contains("a=ned"));
  EXPECT_TRUE(on_disk.contains("a=old") && on_disk.contains("a=ned"));
}

}  // namespace
}  // namespace ovid::sim
