#include "platform/disk/writer.hpp"

#include <system_error>

#include "temporary_folder.hpp"
#include <gtest/gtest.h>

namespace ovid::disk {
namespace {

using namespace store;

class Writing : public ::testing::Test {
 protected:
  std::string failure_of(const Plan& plan) {
    try {
      writer_.carry_out(plan);
    } catch (const std::system_error& error) {
      return error.what();
    }
    return "";
  }

  const TemporaryFolder temporary_;
  const Folder folder_{temporary_.path()};
  Writer writer_{folder_};
};

TEST_F(Writing, EveryStepDoesWhatItSays) {
  writer_.carry_out({CreateFile{"a"}, WriteBytes{"a", 0, "hello", 3}, SyncFile{"a"}});
  EXPECT_EQ(temporary_.contents_of("a"), std::string("hello\0\0\0", 8));
  writer_.carry_out({CreateFile{"b"}, WriteBytes{"b", 0, "new"}, WriteBytes{"a", 5, "!"}});
  EXPECT_EQ(temporary_.contents_of("a"), std::string("hello!\0\0", 8));
  writer_.carry_out({RenameFile{"b", "a"}, SyncFolder{}, WriteBytes{"a", 3, "er"}, SyncFile{"a"}});
  EXPECT_EQ(temporary_.contents_of("a"), "newer");
  writer_.carry_out({CreateFile{"a"}});
  EXPECT_EQ(temporary_.contents_of("a"), "");
  writer_.carry_out({RemoveFile{"a"}, SyncFolder{}});
  EXPECT_TRUE(folder_.read_all().empty());
}

TEST_F(Writing, AFileThatHasTakenTheNameOfAnotherIsWritten) {
  writer_.carry_out({CreateFile{"b"}, CreateFile{"a"}, WriteBytes{"a", 0, "old"}});
  writer_.carry_out({RenameFile{"b", "a"}, WriteBytes{"a", 0, "new"}});
  EXPECT_EQ(temporary_.contents_of("a"), "new");
}

TEST_F(Writing, TheFirstFailureStopsThePlanAndNamesStepFolderAndReason) {
  EXPECT_EQ(failure_of({CreateFile{"a"}, RemoveFile{"missing"}, WriteBytes{"a", 0, "x"}}),
            "cannot remove missing in " + folder_.path() + ": No such file or directory");
  EXPECT_EQ(temporary_.contents_of("a"), "");
}

}  // namespace
}  // namespace ovid::disk
