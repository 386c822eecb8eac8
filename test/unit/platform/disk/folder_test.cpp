#include "platform/disk/folder.hpp"

#include <functional>

#include "temporary_folder.hpp"
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

namespace ovid::disk {
namespace {

/// Its return value is the exit status of the process that calls it.
int in_another_process(const std::function<int()>& call) {
  const pid_t child = fork();
  if (child == 0) _exit(call());
  int status = 0;
  waitpid(child, &status, 0);
  return WEXITSTATUS(status);
}

TEST(AFolder, IsMadeWithTheOneItIsIn) {
  const TemporaryFolder temporary;
  const std::string path = temporary.path() + "/data/0";
  EXPECT_EQ(Folder::make(path).path(), path);
  EXPECT_TRUE(Folder::make(path).read_all().empty());
  EXPECT_THROW(Folder(temporary.path() + "/none"), std::system_error);
}

TEST(AFolder, IsLockedAgainstOtherProcessesWhichLearnTheOwnersId) {
  const TemporaryFolder temporary;
  Folder folder(temporary.path());
  ASSERT_EQ(folder.lock(Access::Write), std::nullopt);
  const pid_t owner = getpid();
  for (const Access access : {Access::Read, Access::Write})
    EXPECT_EQ(in_another_process([&] {
                return Folder(temporary.path()).lock(access) == std::optional(owner) ? 7 : 1;
              }),
              7);
}

TEST(AFolder, IsReadByManyProcessesAtATime) {
  const TemporaryFolder temporary;
  {
    Folder writer(temporary.path());
    ASSERT_EQ(writer.lock(Access::Write), std::nullopt);
  }
  Folder reader(temporary.path());
  ASSERT_EQ(reader.lock(Access::Read), std::nullopt);
  EXPECT_EQ(in_another_process([&] {
              Folder other(temporary.path());
              return !other.lock(Access::Read) && Folder(temporary.path()).lock(Access::Write) ? 7
                                                                                               : 1;
            }),
            7);
}

TEST(AFolder, ThatWasNeverWrittenCanBeReadWithoutALeftover) {
  const TemporaryFolder temporary;
  EXPECT_EQ(Folder(temporary.path()).lock(Access::Read), std::nullopt);
  EXPECT_TRUE(std::filesystem::is_empty(temporary.path()));
}

}  // namespace
}  // namespace ovid::disk
