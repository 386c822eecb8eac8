// Replicas against restarted clients, large requests, lost disks and edited memberships.

#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/legacy_json/replication/replica.hpp"
#include "ovid/agent/recorder.hpp"

namespace ovid::paxos::safety_test {
namespace {

using Messages = std::vector<std::string>;

/// Replica 1 of three, with store id 11 and a service at virtual id 30.
class ReplicaSafety : public testing::Test {
 protected:
  ReplicaSafety() { restart(); }

  void restart() {
    replica_.emplace(settings);
    const Messages stored = disk_;
    const std::vector<std::string_view> views(stored.begin(), stored.end());
    step(agent::Start{{}, 1, agent::Recovered{{}, views}, {++incarnation_}});
  }
  /// Returns what was sent, each as "<virtual id>: <contents>".
  Messages step(const agent::Event& event) {
    agent::Recorder effects;
    replica_->step(event, effects);
    Messages sent;
    for (const agent::Effect& each : effects.take()) {
      if (const auto* append = std::get_if<agent::Append>(&each)) disk_.push_back(append->value);
      if (const auto* note = std::get_if<agent::Note>(&each)) log += note->text;
      if (const auto* send = std::get_if<agent::Send>(&each))
        sent.push_back(
            fmt::format("{}: {}", std::get<agent::Route>(send->to).to.value, send->contents));
    }
    return sent;
  }
  Messages deliver(std::uint16_t port, std::string_view text) {
    return step(agent::Delivery{{port}, text});
  }
  Messages peer(std::string_view text) { return deliver(1, text); }
  Messages client(std::string_view text) { return deliver(2, text); }
  void meet() { peer("2 hello 0 1 1 0 2 22 3 33"); }
  Messages decide(std::string_view request) {
    return peer(encode({{2}, Decision{++slot_, command_of(request)}}));
  }
  bool logged(const char* text) const { return log.find(text) != std::string::npos; }

  Replica::Settings settings{{1}, {{1}, {2}, {3}}, {}, agent::VirtualId{30}};
  std::string log;

 private:
  std::optional<Replica> replica_;
  Messages disk_;
  std::uint64_t incarnation_ = 10;
  Slot slot_ = 0;
};

TEST_F(ReplicaSafety, AQueryIsAnsweredOnlyFromItsOwnLogEntry) {
  meet();
  client("100 0");
  decide("100 0");
  EXPECT_EQ(deliver(100, "0 0"), Messages());
  client("100 0");  // a retry keeps the tag
  EXPECT_EQ(decide("100 0 b.1"), Messages{"30: 100 0"}) << "the service sees no tag";
  EXPECT_EQ(deliver(100, "0 7"), Messages{"100: 0 7"});
}

TEST_F(ReplicaSafety, APendingQueryEndsWithTheClientsSession) {
  meet();
  client("100 0");
  step(agent::Reach{{100}, 0});
  step(agent::Reach{{100}, 1});
  client("100 0");
  decide("100 0 b.1");
  EXPECT_EQ(deliver(100, "0 0"), Messages());
}

TEST_F(ReplicaSafety, AnotherTextWithTheSameNumberIsNotReportedAsCommitted) {
  settings.service.reset();
  restart();
  meet();
  client("100 1 new");
  EXPECT_EQ(decide("100 1 old"), Messages{"100: last 100 1"});
}

TEST_F(ReplicaSafety, ALateReadDoesNotMakeALowerWriteADuplicate) {
  meet();
  decide("100 7 get a");
  deliver(100, "0 5");
  deliver(100, "7 none");
  EXPECT_EQ(decide("100 6 put a 1"), Messages{"30: 100 0"});
  EXPECT_EQ(deliver(100, "0 5"), Messages{"30: 100 6 put a 1"});
}

TEST_F(ReplicaSafety, RefusesWhatCannotReachTheServiceIntact) {
  EXPECT_EQ(client("100 1 put a x\n101 9 delete b"),
            Messages{"100: 1 refused a request must be a single line"});
  EXPECT_EQ(client("100 1 " + std::string(kRequestBytesMax, 'x')),
            Messages{"100: 1 refused the request is longer than 1052416 bytes"});
}

TEST_F(ReplicaSafety, ANewLeaderProposesALongBacklogThroughAWindow) {
  constexpr Slot kSlots = 70;
  meet();
  step(agent::Timer{{static_cast<std::uint32_t>(Alarm::Lead)}});
  const Ballot ballot{1, {1}};
  for (Slot slot = 1; slot <= kSlots; ++slot)
    peer(encode({{2},
                 P1b{ballot,
                     ballot,
                     slot == kSlots ? P1b::kNoMore : slot + 1,
                     {{{0, {2}}, slot, std::string(1 << 20, 'x')}}}}));
  const auto proposals = [](const Messages& sent) {
    return std::ranges::count_if(sent,
                                 [](const auto& each) { return each.starts_with("1: 1 p2a"); });
  };
  EXPECT_EQ(proposals(peer("1 p1b 1.1 1.1 0")), 8);
  peer("1 p2b 1.1 1.1 1");
  EXPECT_EQ(proposals(peer("2 p2b 1.1 1.1 1")), 1);
}

TEST_F(ReplicaSafety, APeerCountsOnlyAfterItsHelloInThisSession) {
  meet();
  EXPECT_EQ(peer("2 p1a 1.2 1"), Messages{"2: 1 p1b 1.2 1.2 0"});
  step(agent::Reach{{2}, 0});
  EXPECT_EQ(peer("2 p1a 2.2 1"), Messages{"2: 1 hello 1 1 1 11 2 22 3 33"});
}

TEST_F(ReplicaSafety, APeerWithAnotherStoreIsIgnoredEvenIfOnlyOthersHadMetIt) {
  meet();
  restart();
  peer("3 hello 0 1 1 0 2 0 3 99");
  EXPECT_EQ(peer("3 p1a 1.3 1"), Messages{"3: 1 hello 0 1 1 11 2 22 3 33"});
  EXPECT_TRUE(logged("ignoring replica 3: it has lost its data"));
}

TEST_F(ReplicaSafety, AReplicaThatLearnsOfItsLossStaysOutAfterARestart) {
  peer("2 hello 0 1 1 5 2 22 3 0");
  log.clear();
  restart();
  EXPECT_TRUE(logged("--data"));
  meet();
  EXPECT_EQ(peer("2 p1a 1.2 1"), Messages());
}

TEST_F(ReplicaSafety, AMemberOfAnotherGroupCannotDeclareItLost) {
  meet();
  peer("3 hello 0 1 1 97 2 98 3 99");
  EXPECT_TRUE(logged("belongs to another group"));
  EXPECT_EQ(peer("2 p1a 1.2 1"), Messages{"2: 1 p1b 1.2 1.2 0"});
}

TEST_F(ReplicaSafety, AReplicaBehindAnothersTruncationHasLostData) {
  peer("2 hello 0 300 1 11 2 22 3 33");
  EXPECT_TRUE(logged("replica 1 has lost its data"));
}

TEST_F(ReplicaSafety, NothingIsPromisedAboutTruncatedSlots) {
  meet();
  peer("2 decision 1 0:");
  peer("2 heartbeat 1.2 2 2");
  EXPECT_EQ(peer("2 p1a 2.2 1"), Messages());
  EXPECT_EQ(peer("2 p1a 2.2 2"), Messages{"2: 1 p1b 2.2 2.2 0"});
}

TEST_F(ReplicaSafety, RefusesAnotherMembershipFromAPeerOrItsFile) {
  peer("2 hello 0 1 1 0 2 22");
  EXPECT_TRUE(logged("its `replicas` are [1, 2], not [1, 2, 3]"));
  settings.replicas.pop_back();
  EXPECT_THROW(restart(), std::runtime_error);
}

}  // namespace
}  // namespace ovid::paxos::safety_test
