// A box gets every notice of the watched slots, or tells its listeners of a gap.

#include "replication/cluster/box/listeners.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "replication/cluster/box/peers.hpp"
#include "replication/cluster/replica/notice_log.hpp"

namespace ovid::cluster {
namespace {

/// Box 1, of a grid in which box 2 leads the only shard of agent kv.
class ListeningBox final : public Context, private agent::Platform {
 public:
  static constexpr BoxNumber kLeader = 2;
  static constexpr GroupId kShard = 2;
  static constexpr agent::SlotRange kLower{0, 8192};
  static constexpr agent::SlotRange kUpper{8192, agent::kHashSlots};

  ListeningBox() : Context({}) {
    platform = this;
    self = 1;
    latest_ = {.grid = 1, .version = 1, .last_group = kShard};
    latest_.groups[kShard] = {.agent = "kv", .slots = {agent::SlotRange{}}};
    up_[kLeader].replicas[kShard].leads = true;
    peers.up(kLeader);
    listeners.add({1}, "kv", [this](const Notice& notice) {
      if (notice.kind == Notice::Kind::Gap) ++gaps;
      if (notice.kind == Notice::Kind::NewLeader) ++new_leaders;
      if (notice.kind == Notice::Kind::Start)
        starts.emplace_back(notice.slots.begin(), notice.slots.end());
    });
    listeners.watch({1}, 0);
  }

  void follow(Version version, GroupId last_group) {
    latest_.version = version;
    latest_.last_group = last_group;
    listeners.review();
    listeners.flush();
  }

  /// Moves the upper half of the slots to a second shard.
  void split() {
    up_[self].box = "a";
    latest_.groups[kShard].slots = {kLower};
    latest_.groups[kShard + 1] = {.agent = "kv", .slots = {kUpper}};
    up_[kLeader].replicas[kShard + 1].leads = true;
    follow(latest.version + 1, kShard + 1);
  }
  /// Answers the open requests after a second, and returns their groups.
  std::vector<GroupId> answer() {
    time += std::chrono::seconds(1);
    follow(latest.version, latest.last_group);
    peers.flush();
    std::vector<GroupId> asked;
    for (const std::string& text : std::exchange(sent, {}))
      if (const auto message = decode<Message>(text);
          const auto* listen = std::get_if<Listen>(&message.value()))
        listeners.receive({asked.emplace_back(listen->group), listen->id});
    std::ranges::sort(asked);
    return asked;
  }

  using Context::latest_;
  using Context::up_;
  std::vector<SlotSet> starts;
  std::vector<std::string> sent;
  int gaps = 0;
  int new_leaders = 0;
  base::Time time{};
  Peers peers{*this, up_, [this](BoxNumber, std::string_view text) { sent.emplace_back(text); }};
  Listeners listeners{*this};

 private:
  void post(BoxNumber to, std::string message) override { peers.post(to, message); }
  void post_durably(BoxNumber, std::string) override { FAIL(); }
  void perform(agent::Effect) override { FAIL(); }
  void count_state(std::string_view) override {}

  base::Time now() const override { return time; }
  agent::Recovery recover(agent::StreamId) override { return {}; }
  void write(agent::StreamId, std::string_view) override { FAIL(); }
  void replace(agent::StreamId, std::string_view) override { FAIL(); }
  std::uint64_t written() const override { return 0; }
  std::uint64_t durable() const override { return 0; }
};

TEST(Listeners, ARequestIsRepeatedOnceWithItsIdAfterTheLeaderHasAdoptedLayouts) {
  ListeningBox box;
  box.up_[box.self].box = "a";
  box.follow(1, ListeningBox::kShard);
  for (Version version = 2; version < 5; ++version) {
    box.up_[ListeningBox::kLeader].version = version;
    box.follow(1, ListeningBox::kShard);
  }
  for (int i = 0; i < 3; ++i) {
    box.time += std::chrono::seconds(2);
    box.follow(1, ListeningBox::kShard);
  }
  box.peers.flush();
  const std::vector<std::string> expected{tagged(box.up.at(box.self)),
                                          tagged(Listen{ListeningBox::kShard, 1}),
                                          tagged(Listen{ListeningBox::kShard, 1})};
  EXPECT_EQ(box.sent, expected);
  EXPECT_EQ(box.gaps, 0);
}

TEST(Listeners, ARequestWaitsForTheFirstReportAndReachesAPeerThatHasJustConnected) {
  ListeningBox box;
  box.listeners.flush();
  box.peers.flush();
  EXPECT_TRUE(box.sent.empty());
  box.up_[box.self].box = "a";
  box.listeners.flush();
  box.peers.flush();
  const std::vector<std::string> expected{tagged(box.up.at(box.self)),
                                          tagged(Listen{ListeningBox::kShard, 1})};
  EXPECT_EQ(box.sent, expected);
}

TEST(Listeners, HearOfEachLeaderAfterTheFirstAndOfItsLoss) {
  ListeningBox box;
  box.up_[box.self].box = "a";
  box.follow(1, ListeningBox::kShard);
  box.listeners.receive({ListeningBox::kShard, 1});
  box.follow(1, ListeningBox::kShard);
  EXPECT_EQ(box.new_leaders, 0);
  ++box.up_[ListeningBox::kLeader].replicas[ListeningBox::kShard].epoch;
  for (int turn = 0; turn < 2; ++turn) box.follow(1, ListeningBox::kShard);
  EXPECT_EQ(box.new_leaders, 1);
  box.up_.erase(ListeningBox::kLeader);
  box.listeners.review();
  box.listeners.flush();
  EXPECT_EQ(box.new_leaders, 2);
  EXPECT_EQ(box.gaps, 0);
}

TEST(Peers, TheMessagesOfATurnLeavePeerByPeerAndEndWithTheirSession) {
  ListeningBox box;
  box.peers.up(3);
  box.peers.up(4);
  box.peers.publish({.box = "a"});
  box.peers.flush();
  box.sent.clear();
  for (const std::string group : {"first", "second"})
    for (const BoxNumber peer : {BoxNumber{3}, BoxNumber{2}, BoxNumber{4}})
      box.peers.post(peer, group + " to " + std::to_string(peer));
  box.peers.down(4);
  box.peers.up(4);
  box.peers.flush();
  const std::vector<std::string> expected{"first to 2", "second to 2", "first to 3", "second to 3"};
  EXPECT_EQ(box.sent, expected);
}

TEST(Listeners, SkippingTheWholeLifeOfAShardIsOneGap) {
  ListeningBox box;
  box.peers.publish({.box = "a"});
  box.follow(5, ListeningBox::kShard);
  EXPECT_EQ(box.gaps, 0);
  box.latest_.revision += 2;
  box.latest_.groups[ListeningBox::kShard].last_move = 6;
  box.follow(9, ListeningBox::kShard + 1);
  EXPECT_EQ(box.gaps, 1);
  box.follow(12, ListeningBox::kShard + 1);
  EXPECT_EQ(box.gaps, 1);
}

TEST(Listeners, AShardIsAskedOnlyWhileOneOfItsSlotsIsWatched) {
  ListeningBox box;
  const std::vector<GroupId> first{2}, both{2, 3};
  box.split();
  EXPECT_EQ(box.answer(), first);
  for (int round = 0; round < 2; ++round) {
    box.starts.clear();
    for (int client = 0; client < 2; ++client) box.listeners.watch({1}, 9000);
    box.listeners.unwatch({1}, 9000);
    for (int second = 0; second < 5; ++second) EXPECT_EQ(box.answer(), both);
    EXPECT_EQ(box.starts, std::vector(1, SlotSet{ListeningBox::kUpper}));
    box.listeners.unwatch({1}, 9000);
    for (int second = 0; second < 3; ++second) box.answer();
    EXPECT_EQ(box.answer(), first);
  }
  box.listeners.remove({1});
  for (int second = 0; second < 3; ++second) box.answer();
  EXPECT_TRUE(box.answer().empty());
  EXPECT_EQ(box.gaps, 0);
}

TEST(Listeners, AWatchedSlotStartsAgainAtEachNewOwner) {
  ListeningBox box;
  box.up_[box.self].box = "a";
  box.listeners.watch({1}, 9000);
  box.answer();
  box.starts.clear();
  box.split();
  box.answer();
  EXPECT_EQ(box.starts, std::vector(1, SlotSet{ListeningBox::kUpper}));
  box.latest_.groups[2].slots = SlotSet(1);
  box.latest_.groups[3].slots.clear();
  box.follow(3, 3);
  EXPECT_EQ(box.starts, std::vector(2, SlotSet{ListeningBox::kUpper}));
}

TEST(NoticeLog, SkipsOldNoticesAlthoughNoNewOneHasEvictedThem) {
  NoticeLog log;
  log.add("news", {});
  const auto read_at = [&](int seconds) {
    return log.read({.next = 0}, base::Time(std::chrono::seconds(seconds)));
  };
  EXPECT_EQ(read_at(30).texts.size(), 1U);
  EXPECT_TRUE(read_at(31).texts.empty());
  EXPECT_EQ(read_at(31).first, 1U);
}

}  // namespace
}  // namespace ovid::cluster
