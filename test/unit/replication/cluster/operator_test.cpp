// The transfers and the server of the operator channel.

#include "probe.hpp"
#include <gtest/gtest.h>

#include "runtime/operator/backup.hpp"
#include "runtime/operator/operator_server.hpp"

namespace ovid::app {
namespace {

using namespace std::chrono_literals;

std::vector<std::string> chunks_of(const std::string& value) {
  ImageSplitter splitter({cluster::SlotSet(1), true, {base::Bytes::of(value)}}, 4);
  std::vector<std::string> chunks;
  while (!splitter.finished()) chunks.push_back(splitter.next());
  return chunks;
}

bool assembles(const std::vector<std::string>& chunks) {
  ImageAssembler assembler;
  for (const std::string& chunk : chunks)
    if (!assembler.add(chunk)) return false;
  return partition_all_slots(assembler.images());
}

TEST(ImageChunks, AMissingRepeatedOrForeignChunkIsDetected) {
  const std::vector<std::string> whole = chunks_of("aaaabbbbccccdddd");
  ASSERT_EQ(whole.size(), 4U);
  EXPECT_TRUE(assembles(whole));
  for (std::size_t i = 0; i < whole.size(); ++i) {
    auto missing = whole, repeated = whole, foreign = whole;
    missing.erase(missing.begin() + static_cast<std::ptrdiff_t>(i));
    repeated.insert(repeated.begin() + static_cast<std::ptrdiff_t>(i), whole[i]);
    foreign[i] = chunks_of("AAAABBBBCCCCDDDD")[i];
    EXPECT_FALSE(assembles(missing)) << i;
    EXPECT_FALSE(assembles(repeated)) << i;
    EXPECT_FALSE(assembles(foreign)) << i;
  }
}

TEST(Backup, TakesMovingSlotsFromTheDonorOnlyUntilTheRecipientMayServeThem) {
  const cluster::SlotSet low{{0, 100}}, high{{100, agent::kHashSlots}};
  const cluster::Coverage donor{1, 7, high, cluster::SlotMove{7, 1, 2, low.front()}};
  using Chosen = std::vector<cluster::SlotSet>;
  EXPECT_EQ(choose_slots({donor, {2, 7}}), (Chosen{cluster::SlotSet(1), {}}));
  EXPECT_EQ(choose_slots({donor, {2, 8, low}}), (Chosen{high, low}));
  EXPECT_EQ(choose_slots({donor, {2, 9}}), std::nullopt);  // it may have served them in between
  EXPECT_EQ(choose_slots({donor}), std::nullopt);
  EXPECT_EQ(choose_slots({{1, 6, cluster::SlotSet(1)}, {2, 8, low}}),
            (Chosen{cluster::SlotSet(1), {}}));
}

TEST(Restore, TheRehearsalFailsIfTheAgentCannotStartFromTheData) {
  test::ProbeGrid grid;
  const auto rehearse = [&](const char* checkpoint) {
    return cluster::rehearse_start(
        grid.spec, "x", {{cluster::SlotSet(1), true, {base::Bytes::of(checkpoint)}}}, grid.kinds);
  };
  EXPECT_EQ(rehearse("7"), "");
  EXPECT_TRUE(rehearse("not a number").starts_with("x cannot start: threw"));
}

TEST(Fence, AGroupThatIsHeldBackIsRefusedWithItsOwnRemedy) {
  test::ProbeGrid grid(test::kStore);
  const cluster::GroupId group = grid.group('a');
  cluster::Reports reports = grid['a'].supervisor->reports();
  EXPECT_EQ(cluster::fence_objection(grid.layout(), reports, group), "");
  for (auto& [box, report] : reports)
    report.replicas[group] = {.id = report.replicas.at(group).id,
                              .cause = cluster::Cause::HeldBack};
  test::contains(cluster::fence_objection(grid.layout(), reports, group), "held back on box a");
}

class OperatorChannel : public testing::Test {
 protected:
  template <typename Sent>
  rpc::Response<Sent> ask(const Sent& command, const std::string& connection = "") {
    const auto response = send(command, connection);
    grid.until([&] { return !response->empty(); });
    return rpc::decode<Sent>({.body = *response});
  }
  std::shared_ptr<std::string> send(const rpc::Command& command, const std::string& connection) {
    auto response = std::make_shared<std::string>();
    server.handle(rpc::encode({"s", "b", command}),
                  {.connection = connection,
                   .respond = [response](const std::string& body) { *response = body; }});
    return response;
  }

  test::ProbeGrid grid{test::kStore};
  const char leader =
      static_cast<char>('a' + leader_of(grid['a'].supervisor->reports(), grid.group('a')).value());
  base::Time now{};
  OperatorServer server{
      *grid[leader].supervisor,
      {"s", "b", [this] { return now; }, [] { return OperatorServer::Condition(); }, nullptr, 16}};
};

TEST_F(OperatorChannel, ALateRequestOfAnEarlierAttemptTakesNoChunk) {
  grid.call('a', "put key " + std::string(100, 'v'));
  const cluster::GroupId group = grid.group('a');
  const cluster::SlotSet all(1);
  ASSERT_TRUE(ask(rpc::BeginBackup{{5, 1}, group}).reply);
  ASSERT_TRUE(ask(rpc::BeginBackup{{5, 2}, group}).reply);
  EXPECT_FALSE(ask(rpc::BeginBackup{{5, 1}, group}).reply);
  ImageAssembler assembler;
  for (std::uint64_t index = 0; assembler.images().empty(); ++index) {
    EXPECT_FALSE(ask(rpc::Download{{5, 1}, group, index, all}).reply);
    EXPECT_FALSE(ask(rpc::Download{{5, 2}, group, index + 1, all}).reply);
    ASSERT_TRUE(assembler.add(ask(rpc::Download{{5, 2}, group, index, all}).reply.value()));
  }
  EXPECT_GT(base::size_of(assembler.images().front().values), 100U);
}

TEST_F(OperatorChannel, StatusCountsEveryAcknowledgedWriteAsLagOfAReplicaWithoutIt) {
  const char follower = leader == 'a' ? 'b' : 'a';
  const cluster::GroupId group = grid.group(follower);
  grid.call(leader, "put key first");
  grid.run(400);
  const cluster::ReplicaStatus behind = grid.status(follower);
  grid[follower].muted = true;
  for (std::uint64_t writes = 1; writes <= 5; ++writes) {
    ASSERT_EQ(grid.call(leader, "put key next"), "ok");
    EXPECT_GE(lag_of(ask(rpc::Status{}).reply.value().reports, group, behind), writes);
  }
}

TEST_F(OperatorChannel, ACallEndsOnceItsCallerIsSilent) {
  const auto kept = send(rpc::Call{"x", "put a 1", 3'600'000}, "pings");
  const auto abandoned = send(rpc::Call{"x", "put b 1", 3'600'000}, "gone");
  now += 6s;
  send(rpc::Probe{}, "pings");
  now += 6s;
  server.tick();
  EXPECT_EQ(*kept, "");
  EXPECT_EQ(rpc::decode<rpc::Call>({.body = *abandoned}).reply.value().outcome,
            cluster::Outcome::Unknown);
}

}  // namespace
}  // namespace ovid::app
