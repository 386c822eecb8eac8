#include "platform/os/temporary.hpp"

#include <cerrno>
#include <filesystem>
#include <system_error>

#include <gtest/gtest.h>

namespace ovid::app {
namespace {

TEST(ATemporaryDirectory, HoldsPrivateFilesWithUniqueNamesUntilItIsDestroyed) {
  using std::filesystem::perms;
  std::string path;
  {
    const TemporaryDirectory directory(::testing::TempDir() + "ovid-test-");
    path = directory.path();
    const UniqueFile one = create_unique_file(path + "/file-");
    const UniqueFile other = create_unique_file(path + "/file-");
    ASSERT_TRUE(disk::write_all(one.descriptor, "abc"));
    EXPECT_EQ(std::filesystem::file_size(one.path), 3U);
    EXPECT_EQ(std::filesystem::file_size(other.path), 0U);
    for (const std::string& each : {path, one.path})
      EXPECT_EQ(std::filesystem::status(each).permissions() & ~perms::owner_all, perms::none);
  }
  EXPECT_FALSE(std::filesystem::exists(path));
  EXPECT_THROW(create_unique_directory(path + "/directory-"), std::system_error);
  EXPECT_FALSE(create_unique_file(path + "/file-").descriptor);
  EXPECT_EQ(errno, ENOENT);
}

}  // namespace
}  // namespace ovid::app
