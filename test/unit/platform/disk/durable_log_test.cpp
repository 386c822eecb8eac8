#include "platform/disk/durable_log.hpp"

#include <algorithm>

#include "../zeromq/patience.hpp"
#include "temporary_folder.hpp"
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/resource.h>

#include "core/base/cannot_start.hpp"

namespace ovid::disk {
namespace {

constexpr store::AgentNumber kAgent{0};
constexpr store::AgentNumber kOther{1};
const store::Identity kNode{.grid = "lab", .nodes = 3, .node = 1, .agents = "a,b"};

class ALog : public ::testing::Test {
 protected:
  std::unique_ptr<DurableLog> open(const store::Identity& identity = kNode,
                                   const store::Settings& settings = {}) {
    return std::make_unique<DurableLog>(Folder(temporary_.path()), identity, ++salt_, settings);
  }
  static DurableLog::News next_news(DurableLog& log) {
    for (;;) {
      pollfd news{log.descriptor(), POLLIN, 0};
      EXPECT_EQ(poll(&news, 1, net_test::kPatienceMs), 1);
      if (auto taken = log.take_news()) return *taken;
    }
  }
  static void expect_synced(DurableLog& log, std::uint64_t number) {
    const DurableLog::News news = next_news(log);
    ASSERT_TRUE(std::holds_alternative<DurableLog::Synced>(news))
        << std::get<DurableLog::Failed>(news).why;
    EXPECT_EQ(std::get<DurableLog::Synced>(news).number, number);
  }
  /// "checkpoint|value|value"
  static std::string recovered(const DurableLog& log, store::AgentNumber agent) {
    const store::AgentValues& values = log.recovered(agent);
    std::string text(values.checkpoint_bytes().value_or(""));
    for (const std::string_view each : values.appended_bytes()) text.append("|").append(each);
    return text;
  }

  const TemporaryFolder temporary_;
  std::uint64_t salt_ = 0;
};

TEST_F(ALog, GivesBackWhatWasSynced) {
  {
    auto log = open();
    EXPECT_EQ(recovered(*log, kAgent), "");
    log->append(kAgent, "one");
    log->append(kOther, "two");
    log->sync(1);
    expect_synced(*log, 1);
    log->checkpoint(kAgent, "three");
    log->append(kAgent, "four");
    log->sync(2);
    expect_synced(*log, 2);
  }
  auto log = open();
  EXPECT_EQ(recovered(*log, kAgent), "three|four");
  EXPECT_EQ(recovered(*log, kOther), "|two");
  log->forget_recovered();
  EXPECT_EQ(recovered(*log, kAgent), "");
}

TEST_F(ALog, NeverWritesWhatWasAppendedAfterTheLastSync) {
  {
    auto log = open();
    log->append(kAgent, "synced");
    log->sync(1);
    log->append(kAgent, "not synced");  // a turn that has begun while the disk is busy
    expect_synced(*log, 1);
  }
  EXPECT_EQ(recovered(*open(), kAgent), "|synced");
}

TEST_F(ALog, MakesTogetherDurableWhatGathersWhileTheDiskIsBusy) {
  auto log = open();
  for (std::uint64_t number = 1; number <= 5; ++number) {
    log->append(kAgent, std::to_string(number));
    log->sync(number);
  }
  expect_synced(*log, 1);
  expect_synced(*log, 5);
  log.reset();
  EXPECT_EQ(recovered(*open(), kAgent), "|1|2|3|4|5");
}

TEST_F(ALog, InMemoryIsSyncedAtOnceIfItsFilesAreOpen) {
  const TemporaryFolder temporary("/dev/shm");
  DurableLog log(Folder(temporary.path()), kNode, 1);
  log.append(kAgent, "1");
  log.sync(1);
  expect_synced(log, 1);
  for (std::uint64_t number = 2; number <= 4; ++number) {
    log.append(kAgent, std::to_string(number));
    log.sync(number);
    const auto news = log.take_news();  // without waiting
    ASSERT_TRUE(news);
    EXPECT_EQ(std::get<DurableLog::Synced>(*news).number, number);
  }
}

TEST_F(ALog, InMemoryLetsItsOwnerFreeADescriptor) {
  const TemporaryFolder temporary("/dev/shm");
  const std::string value(1000, 'x');
  DurableLog log(Folder(temporary.path()), kNode, 1,
                 {.segment_bytes = 4 * value.size(), .ahead_bytes = 0});
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{0, usual.rlim_max};
  for (std::uint64_t number = 1; number <= 12; ++number) {
    log.append(kAgent, value);
    // UBSan needs a descriptor when it first checks a type.
    setrlimit(RLIMIT_NOFILE, number > 6 ? &none : &usual);
    log.sync(number);
    setrlimit(RLIMIT_NOFILE, &usual);
    expect_synced(log, number);
  }
}

TEST_F(ALog, OfAnotherNodeIsRefusedByName) {
  open().reset();
  store::Identity other = kNode;
  other.node = 2;
  try {
    open(other);
    FAIL();
  } catch (const base::CannotStart& error) {
    EXPECT_NE(std::string(error.what()).find(temporary_.path() + ": "), std::string::npos);
    EXPECT_NE(std::string(error.what()).find("node 1 of 3"), std::string::npos) << error.what();
  }
}

TEST_F(ALog, ThatHasLostItsLastTransactionIsRefused) {
  {
    auto log = open();
    log->append(kAgent, "the last value");
    log->sync(1);
    expect_synced(*log, 1);
  }
  const std::string name = store::file_name(1);
  std::filesystem::resize_file(temporary_.path() + "/" + name,
                               temporary_.contents_of(name).find("the last value"));
  EXPECT_THROW(open(), DamagedStore);
}

TEST_F(ALog, RecoversMoreThanItKeepsResident) {
  const std::string value(std::size_t{1} << 20, 'x');
  {
    auto log = open();
    for (std::uint64_t number = 1; number <= 12; ++number) {
      log->append(kAgent, value);
      log->sync(number);
      expect_synced(*log, number);
    }
  }
  const auto log = open();
  const auto values = log->recovered(kAgent).appended_bytes();
  EXPECT_EQ(std::ranges::count(values, value), 12);
}

TEST_F(ALog, FreesObsoleteValuesWhileItRuns) {
  const store::Settings small{.segment_bytes = 4096, .ahead_bytes = 512};
  auto log = open(kNode, small);
  log->append(kOther, "kept");
  for (std::uint64_t number = 1; number <= 200; ++number) {
    log->checkpoint(kAgent, std::string(300, 'x') + std::to_string(number));
    log->sync(number);
    expect_synced(*log, number);
  }
  log.reset();
  std::size_t bytes = 0;
  for (const FileBytes& each : Folder(temporary_.path()).read_all()) bytes += each.size;
  EXPECT_LT(bytes, 7 * small.segment_bytes);
  log = open(kNode, small);
  EXPECT_EQ(recovered(*log, kAgent), std::string(300, 'x') + "200");
  EXPECT_EQ(recovered(*log, kOther), "|kept");
}

TEST_F(ALog, CommitsACheckpointBeforeItHasRemovedAllObsoleteSegments) {
  auto log = open(kNode, {.segment_bytes = 4096, .ahead_bytes = 0});
  const std::string value(3000, 'x');
  for (std::uint64_t number = 1; number <= 20; ++number) {
    number < 20 ? log->append(kAgent, value) : log->checkpoint(kAgent, value);
    log->sync(number);
    expect_synced(*log, number);
  }
  const Folder folder(temporary_.path());
  EXPECT_GT(folder.names().size(), 15U);
  while (folder.names().size() > 2) {
    pollfd news{log->descriptor(), POLLIN, 0};
    ASSERT_EQ(poll(&news, 1, net_test::kPatienceMs), 1);
    EXPECT_FALSE(log->take_news());
  }
}

TEST_F(ALog, RemovesSmallSegmentsAsFastAsItMergesThem) {
  constexpr std::size_t kValues = 100;
  const std::string value(4000, 'x');
  auto log = open(kNode, {.segment_bytes = value.size(), .ahead_bytes = 0});
  for (std::uint64_t number = 1; number <= kValues; ++number) {
    log->append(kOther, value);
    log->sync(number);
    expect_synced(*log, number);
  }
  log.reset();
  log = open(kNode, {.segment_bytes = 6 * value.size(), .ahead_bytes = 0});
  for (std::uint64_t number = 1; number <= kValues; ++number) {
    log->checkpoint(kAgent, value);
    log->sync(number);
    expect_synced(*log, number);
    std::uintmax_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(temporary_.path())) {
      std::error_code is_removed;
      if (const std::uintmax_t size = file.file_size(is_removed); !is_removed) bytes += size;
    }
    ASSERT_LT(bytes, 9 * kValues * value.size() / 4);
  }
  EXPECT_FALSE(std::filesystem::exists(temporary_.path() + "/" + store::file_name(kValues)));
}

TEST_F(ALog, ReportsTheFirstFailureAndThenNothing) {
  auto log = open();
  log->append(kAgent, "one");
  log->sync(1);
  expect_synced(*log, 1);
  std::filesystem::remove_all(temporary_.path());
  // Until a file is full, the open one is written.
  std::uint64_t number = 1;
  for (;;) {
    log->append(kAgent, std::string(1 << 20, 'x'));
    log->sync(++number);
    const DurableLog::News news = next_news(*log);
    if (const auto* failed = std::get_if<DurableLog::Failed>(&news)) {
      EXPECT_NE(failed->why.find("No such file or directory"), std::string::npos) << failed->why;
      break;
    }
  }
  log->append(kAgent, "more");
  log->sync(++number);
  pollfd news{log->descriptor(), POLLIN, 0};
  EXPECT_EQ(poll(&news, 1, 50), 0);
}

}  // namespace
}  // namespace ovid::disk
