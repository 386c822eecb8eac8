// These tests cover how a returning replica gets its data, and what operators see meanwhile.

#include "probe.hpp"
#include <gtest/gtest.h>

#include "replication/cluster/replica/message.hpp"
#include "runtime/operator/health.hpp"

namespace ovid::test {
namespace {

/// Box c has been killed, with a store of about 200 kB. Box a leads.
class ReturningReplica : public testing::Test {
 protected:
  static constexpr int kKeys = 200;
  static constexpr std::size_t kStateBytes = 200'000;

  ReturningReplica() {
    write(kKeys, 'o');
    grid.run(1000);
    grid.kill("c");
  }

  void write(int keys, char letter) {
    for (int i = 0; i < keys; ++i)
      same(grid.call('a', "put k" + std::to_string(i) + " " + std::string(1000, letter)), "ok");
  }
  void start_c(std::size_t bytes_per_round = 0) {
    grid.run(500);
    grid['a'].bytes_per_round = grid['b'].bytes_per_round = bytes_per_round;
    grid.edit = [this](char to, std::string& message) {
      if (to == 'c' && message.starts_with("chunk")) fetched += message.size();
    };
    grid.start("c");
    grid.until([&] { return grid['c'].supervisor->reports().size() == 3; });
  }
  std::string missing_data() {
    return app::GridHealth{grid.layout('c'), grid['c'].supervisor->reports()}.missing_data(
        grid.group('c'), 2);
  }
  void await_c() {
    grid.until([&] { return grid.status('c').applied == grid.status('a').applied; });
    EXPECT_EQ(grid.status('c').digest, grid.status('a').digest);
    EXPECT_EQ(grid.status('c').bytes, grid.status('a').bytes);
    EXPECT_EQ(missing_data(), "");
  }

  ProbeGrid grid{kStore};
  std::size_t fetched = 0;
};

TEST_F(ReturningReplica, FetchesOnlyLogAfterMissingATwentiethOfTheState) {
  write(kKeys / 20, 'n');
  start_c();
  contains(missing_data(), "log slots behind");
  await_c();
  EXPECT_GT(fetched, kStateBytes / 20);
  EXPECT_LT(fetched, kStateBytes / 10);
}

TEST_F(ReturningReplica, WritesASnapshotAsItArrivesAndOutlivesItsDonors) {
  write(kKeys, 'n');
  const std::size_t stored = grid['c'].disk_bytes();
  start_c(2000);
  grid.until([&] { return fetched > kStateBytes / 2; });
  contains(missing_data(), "needs a snapshot");
  EXPECT_GT(grid['c'].disk_bytes(), stored + kStateBytes / 3);
  grid.kill("ab");
  grid.run(500);
  EXPECT_GT(grid.status('c').bytes, kStateBytes);
  EXPECT_LT(grid['c'].disk_bytes(), stored + kStateBytes / 10);
  grid.start("a");
  EXPECT_EQ(grid.call('c', "get k7"), std::string(1000, 'n'));
  await_c();
}

TEST_F(ReturningReplica, GetsNoSnapshotThatEndsBeforeTheSlotsThatItHasLearned) {
  write(kKeys, 'n');
  grid.run(500);
  const paxos::Slot applied = grid.status('a').applied;
  paxos::Slot learned = 0;
  std::size_t snapshot_bytes = 0;
  // The donors are told that c has learned more than they have applied, as after their restart.
  grid.edit = [&](char to, std::string& text) {
    auto message = cluster::decode<cluster::Message>(text);
    if (!message) return;
    if (const auto* chunk = std::get_if<cluster::Chunk>(&*message); chunk && to == 'c')
      snapshot_bytes += chunk->bytes.size();
    if (auto* fetch = std::get_if<cluster::Fetch>(&*message); fetch && fetch->log_end == 0) {
      learned = std::exchange(fetch->log_first, 2 * applied);
      text = cluster::tagged(*fetch);
    }
  };
  grid.start("c");
  grid.run(1000);
  EXPECT_GT(learned, 0U);
  EXPECT_EQ(snapshot_bytes, 0U);
  grid.edit = nullptr;
  await_c();
}

TEST_F(ReturningReplica, StopsFetchingWhileItsDiskHangs) {
  for (int i = 0; i < 200; ++i)
    same(grid.call('a', "put k" + std::to_string(i) + " " + std::string(20'000, 'n')), "ok");
  start_c();
  grid.until([&] { return fetched > 0; });
  grid['c'].disk_hangs = true;
  grid.run(6000);
  EXPECT_LT(fetched, 3'000'000U);
  grid['c'].disk_hangs = false;
  await_c();
}

TEST_F(ReturningReplica, VotesWhileItLoadsAndKeepsThoseVotesInACrash) {
  write(kKeys, 'n');
  grid['c'].readable_parts = 5;
  start_c();
  grid.run(3000);
  ASSERT_GT(fetched, kStateBytes);
  grid.kill("b");
  EXPECT_EQ(grid.call('a', "put vote counted"), "ok");
  contains(missing_data(), "needs a snapshot");
  grid.kill("ac");
  grid.start("bc");
  EXPECT_EQ(grid.call('b', "get vote"), "counted");
  EXPECT_EQ(grid.call('b', "get k7"), std::string(1000, 'n'));
}

TEST_F(ReturningReplica, LacksNothingWhileItTrailsABusyLeaderFromAfar) {
  grid['c'].delay = std::chrono::milliseconds(300);
  start_c();
  write(kKeys, 'n');
  for (int i = 0; i < 200; ++i) {
    write(1, 'm');
    cluster::Reports reports = grid['a'].supervisor->reports();
    ASSERT_GT(lag_of(reports, grid.group('a'), reports.at(2).replicas.at(grid.group('a'))), 0U);
    ASSERT_EQ((app::GridHealth{grid.layout(), reports}.missing_data(grid.group('a'), 2)), "");
  }
}

TEST_F(ReturningReplica, LacksDataOnceItStopsFollowingTheLog) {
  start_c();
  grid.run(1000);
  grid.edit = [](char to, std::string& message) {
    if (to == 'c' && (message.starts_with("paxos") || message.starts_with("chunk"))) message = "?";
  };
  write(5, 'n');
  grid.run(4000);
  contains(missing_data(), "log slots behind");
}

/// Box c has lost its disk, and has begun to fetch a store of 30 MB.
class ReplacedReplica : public testing::Test {
 protected:
  static constexpr int kKeys = 150;
  static constexpr std::size_t kValueBytes = 200'000;
  static constexpr std::size_t kStateBytes = kKeys * kValueBytes;

  ReplacedReplica() {
    grid.run(1500);
    overwrite(kKeys);
    grid.wipe("c");
    grid.edit = [this](char to, std::string& message) {
      if (to == 'c' && message.starts_with("chunk")) fetched += message.size();
    };
    grid.start("c");
    grid.until([&] { return fetched > kValueBytes; });
  }

  void overwrite(int keys) {
    for (int i = 0; i < keys; ++i, ++written)
      same(grid.call('a', "put k" + std::to_string(written % kKeys) + " " +
                              std::string(kValueBytes, static_cast<char>('a' + written / kKeys))),
           "ok");
  }
  /// The shorter log is that of the donor.
  std::size_t log_bytes() {
    const auto slots = [&](char box) {
      return grid.status(box).applied - grid.status(box).retained;
    };
    return std::min(slots('a'), slots('b')) * kValueBytes;
  }
  bool has_caught_up() { return grid.status('c').applied + 50 > grid.status('a').applied; }

  DefaultStoreGrid grid;
  std::size_t fetched = 0;
  int written = 0;
};

TEST_F(ReplacedReplica, CostsItsDonorNoThirdCopyAndCatchesUpUnderEndlessOverwrites) {
  grid['c'].disk_hangs = true;
  overwrite(kKeys);
  ASSERT_LT(fetched, kStateBytes / 3);
  EXPECT_LT(log_bytes(), fetched + kStateBytes * 2 / 3);
  grid['c'].disk_hangs = false;
  grid['c'].delay = std::chrono::milliseconds(600);  // Clients now write faster than it copies.
  for (int rounds = 0; !has_caught_up(); ++rounds) {
    ASSERT_LT(rounds, 10 * kKeys);
    overwrite(1);
  }
  EXPECT_GT(fetched, 2 * kStateBytes);
}

TEST_F(ReplacedReplica, FetchesOneSnapshotIfClientsWriteMoreSlowlyThanThat) {
  const int before = written;
  const auto overwritten = [&] { return static_cast<std::size_t>(written - before) * kValueBytes; };
  grid['c'].delay = std::chrono::milliseconds(200);
  while (fetched < kStateBytes) overwritten() < fetched * 3 / 4 ? overwrite(1) : grid.run(10);
  grid.until([&] { return has_caught_up(); });
  EXPECT_GT(overwritten(), kStateBytes / 2);
  EXPECT_LT(fetched, kStateBytes + overwritten() + kStateBytes / 10);
}

TEST(OutvotedReplica, TrimsItsLogWhileDistantDonorsRefuseTheirSnapshots) {
  ProbeGrid grid("snapshotting");
  grid['c'].delay = std::chrono::milliseconds(150);
  int refused = 0;
  grid.edit = [&](char /*to*/, std::string& text) {
    auto message = cluster::decode<cluster::Message>(text);
    auto* fetch = message ? std::get_if<cluster::Fetch>(&*message) : nullptr;
    if (!fetch || fetch->log_end != 0) return;
    ++refused;
    fetch->log_first += 1'000'000;
    text = cluster::tagged(*fetch);
  };
  grid.call('a', "skew count");
  grid.call('a', "count");
  grid.until([&] { return refused > 0; });
  const paxos::Slot applied = grid.status('a').applied;
  for (int i = 0; i < 100; ++i) grid.call('a', "count " + std::string(1000, 'x'));
  EXPECT_GT(refused, 3);
  EXPECT_GT(grid.status('c').retained, applied);
}

}  // namespace
}  // namespace ovid::test
