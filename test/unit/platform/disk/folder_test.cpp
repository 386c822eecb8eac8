#include "platform/disk/folder.hpp"

#include <fstream>
#include <functional>

#include "temporary_folder.hpp"
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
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

TEST(AFolder, IsNotMadeOnADiskThatMayNotBeMountedAndTheErrorSaysWhatToDo) {
  const TemporaryFolder temporary;
  const std::string disk = temporary.path() + "/disk";
  try {
    Folder::make(disk + "/data/0");
    ADD_FAILURE() << "no error";
  } catch (const std::system_error& error) {
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "first mount or create " + disk + ")", error.what());
  }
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

TEST(AFolder, ReadsAFileOnceADescriptorIsFree) {
  const TemporaryFolder temporary;
  std::ofstream(temporary.path() + "/segment") << "values";
  const Folder folder(temporary.path());
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{0, usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const pid_t restorer = fork();  // UBSan would need a descriptor to start a thread.
  if (restorer == 0) {
    usleep(200'000);
    _exit(prlimit(getppid(), RLIMIT_NOFILE, &usual, nullptr));
  }
  FileBytes read;
  EXPECT_NO_THROW(read = folder.read("segment"));
  waitpid(restorer, nullptr, 0);
  setrlimit(RLIMIT_NOFILE, &usual);
  EXPECT_EQ(read.view(), "values");
}

TEST(AFolder, ThatWasNeverWrittenCanBeReadWithoutALeftover) {
  const TemporaryFolder temporary;
  EXPECT_EQ(Folder(temporary.path()).lock(Access::Read), std::nullopt);
  EXPECT_TRUE(std::filesystem::is_empty(temporary.path()));
}

}  // namespace
}  // namespace ovid::disk
