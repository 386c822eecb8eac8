#include "sdk/mesh/queues/queues.hpp"

#include <gtest/gtest.h>

namespace ovid::mesh {
namespace {

class MeshQueues : public testing::Test {
 protected:
  MeshQueues() {
    queues_.peer_up(1);
    queues_.peer_up(2);
    receive_all();
  }
  Sent send(const std::vector<int>& to, const std::string& bytes) {
    return fills_batch(bytes.size()) ? queues_.send(to, queues_.copy(to, bytes))
                                     : queues_.send(to, bytes);
  }
  std::optional<Event> receive() {
    Parts parts;
    return queues_.receive(parts);
  }
  Queues::Turn exchange() { return queues_.exchange(now_ += std::chrono::seconds(1)); }
  /// Returns how many of the peer's messages the next turn leaves unconfirmed, if it says so.
  std::optional<std::size_t> held_from(int peer) {
    for (const Confirmation& each : exchange().confirmations)
      if (each.peer == peer) return each.held;
    return std::nullopt;
  }
  void arrive(int from, const std::string& bytes) {
    Incoming incoming{from};
    incoming.batch.push(bytes);
    queues_.deliver(std::move(incoming));
  }
  int receive_all() {
    int messages = 0;
    while (const auto event = receive())
      messages += std::holds_alternative<Message>(*event) ? 1 : 0;
    return messages;
  }
  bool flush() { return queues_.end_flush(queues_.begin_flush()); }

  const std::string largest_ = std::string(kMessageBytesMax, 'x');
  base::Time now_{};
  Queues queues_{
      {.nodes = 3, .outbox_bytes_max = kMessageBytesMax, .inbox_bytes_max = kMessageBytesMax}};
};

TEST_F(MeshQueues, AFullPeerRefusesAWholeBroadcastButNoSendToAnother) {
  EXPECT_EQ(send({1}, largest_), Sent::Queued);
  EXPECT_EQ(send({kAllPeers}, "all"), Sent::WouldBlock);
  EXPECT_EQ(queues_.unconfirmed(2), 0);
  EXPECT_EQ(send({2}, "one"), Sent::Queued);
}

TEST_F(MeshQueues, RoomIsSignalledUntilTheSendIsRepeatedOrTheProgramReceives) {
  for (const std::uint64_t round : {1U, 2U}) {
    send({1}, largest_);
    exchange();
    ASSERT_EQ(send({1}, "more"), Sent::WouldBlock);
    receive();
    EXPECT_FALSE(queues_.is_readable());
    queues_.confirm(1, round);
    send({2}, "elsewhere");
    EXPECT_TRUE(queues_.is_readable());
    if (round == 1)
      receive();
    else
      send({1}, "more");
    EXPECT_FALSE(queues_.is_readable());
  }
}

TEST_F(MeshQueues, NothingReachesTheNextSessionBeforeThePeerDownIsRead) {
  send({kAllPeers}, "old");
  queues_.peer_down(1, "refused");
  queues_.peer_up(1);
  EXPECT_EQ(send({1}, "reply"), Sent::PeerDown);
  EXPECT_EQ(send({kAllPeers}, "skips"), Sent::Queued);
  const Queues::Turn turn = exchange();
  ASSERT_EQ(turn.outgoing.size(), 1);
  EXPECT_EQ(turn.outgoing.front().to, std::vector{2});
  const auto down = std::get<PeerDown>(receive().value());
  EXPECT_EQ(down.unconfirmed, 1);
  EXPECT_EQ(down.skipped, 1);
  EXPECT_EQ(send({1}, "new"), Sent::Queued);
}

TEST_F(MeshQueues, ALossCountsUntilItWasReceivedAndAFlushHasReportedIt) {
  send({kAllPeers}, "text");
  exchange();
  queues_.peer_down(1, "silent");
  EXPECT_FALSE(flush());  // This one times out.
  queues_.confirm(2, 1);
  EXPECT_FALSE(flush());
  EXPECT_FALSE(flush());
  receive_all();
  EXPECT_TRUE(flush());
  send({2}, "text");
  queues_.peer_down(2, "silent");
  receive_all();
  EXPECT_FALSE(flush());
  EXPECT_TRUE(flush());
}

TEST_F(MeshQueues, AClosingNodeKeepsConfirming) {
  arrive(1, largest_);
  queues_.enter(Queues::Phase::Lingering);
  arrive(1, largest_);
  EXPECT_EQ(held_from(1), 0);
  EXPECT_EQ(queues_.unread(), 2);
}

TEST_F(MeshQueues, APeerThatKeepsRestartingCannotGrowAFullInbox) {
  arrive(1, largest_);
  exchange();
  for (int life = 0; life < 100; ++life) {
    queues_.peer_down(1, "refused");
    queues_.peer_up(1);
    arrive(1, "never confirmed");
    arrive(2, "kept");
  }
  EXPECT_EQ(receive_all(), 1 + 1 + 100);
}

TEST_F(MeshQueues, AnUnreadSessionStaysOnceAnyOfItWasConfirmed) {
  arrive(1, largest_);
  exchange();
  queues_.peer_down(1, "refused");
  queues_.peer_up(1);
  arrive(1, "confirmed");
  receive();
  ASSERT_EQ(held_from(1), 0);
  arrive(2, largest_);
  exchange();
  queues_.peer_down(1, "refused");
  EXPECT_EQ(receive_all(), 2);
}

TEST_F(MeshQueues, AFullInboxConfirmsAQuietPeerAndServesItInTurn) {
  const std::string job(1000, 'x');
  for (int count = 0; count < 2000; ++count) arrive(1, job);
  EXPECT_GT(held_from(1).value(), 1000);
  arrive(2, "stop");
  EXPECT_EQ(held_from(2), 0);
  EXPECT_EQ(std::get<Message>(receive().value()).from, 1);
  EXPECT_EQ(std::get<Message>(receive().value()).from, 2);
}

TEST_F(MeshQueues, TheReserveOfAPeerCoversAllItsSessions) {
  arrive(1, largest_);
  const std::string half(Inbox::kReserve / 2, 'x');
  for (int life = 0; life < 100; ++life) {
    arrive(2, half);
    queues_.peer_down(2, "refused");
    queues_.peer_up(2);
  }
  EXPECT_EQ(receive_all(), 1 + 2);
}

TEST_F(MeshQueues, OnlyAReadOrAConfirmationOfTheAwaitedPeerIsProgress) {
  const std::vector awaited{1};
  for (const std::string& bytes : {std::string("first"), largest_}) send({kAllPeers}, bytes);
  exchange();
  EXPECT_FALSE(queues_.progress(awaited));
  arrive(2, largest_);
  const std::uint64_t before = queues_.progress(awaited).value();
  queues_.confirm(2, 1);
  EXPECT_EQ(queues_.progress(awaited), before);
  queues_.confirm(1, 1);
  EXPECT_GT(queues_.progress(awaited), before);
}

TEST_F(MeshQueues, AMulticastSharesOneBatchAndCountsOnlyForListedPeers) {
  EXPECT_EQ(send({0, 1, 2}, "all"), Sent::Queued);
  const Queues::Turn turn = exchange();
  ASSERT_EQ(turn.outgoing.size(), 1);
  EXPECT_EQ(turn.outgoing.front().to, (std::vector{1, 2}));
  EXPECT_EQ(std::get<Message>(receive().value()).from, 0);
  queues_.peer_down(1, "refused");
  EXPECT_EQ(send({1}, "nobody"), Sent::PeerDown);
  EXPECT_EQ(send({}, "nobody"), Sent::PeerDown);
  send({1, 2}, "skips");
  send({0, 2}, "does not concern it");
  EXPECT_EQ(std::get<PeerDown>(receive().value()).skipped, 1);
}

TEST_F(MeshQueues, MessagesToOneselfOccupyAnOutboxUntilTheyAreRead) {
  EXPECT_EQ(send({0}, largest_), Sent::Queued);
  EXPECT_EQ(send({0}, "more"), Sent::WouldBlock);
  EXPECT_TRUE(flush());
  receive();
  EXPECT_TRUE(queues_.is_readable());
  EXPECT_EQ(send({0}, "more"), Sent::Queued);
}

TEST_F(MeshQueues, ADisconnectionTakesEffectBeforeTheNodesNextTurn) {
  send({1}, largest_);
  queues_.disconnect(1, std::chrono::seconds(10));
  EXPECT_EQ(send({kAllPeers}, "goes on"), Sent::Queued);
  arrive(1, "too late");
  queues_.peer_down(1, "refused");
  queues_.peer_up(1);
  EXPECT_EQ(exchange().disconnects.size(), 1);
  EXPECT_EQ(std::get<PeerDown>(receive().value()).unconfirmed, 1);
  EXPECT_FALSE(receive());
  EXPECT_EQ(queues_.status(1).reason, "disconnected");
}

TEST_F(MeshQueues, TheFarewellFollowsTheLastBlockOfALongMessage) {
  send({1}, std::string(std::size_t{40} << 20, 'x'));
  queues_.enter(Queues::Phase::Leaving);
  const Queues::Turn first = exchange();
  EXPECT_EQ(first.outgoing.at(0).records.messages(), 0);
  EXPECT_EQ(first.farewells, std::vector{2});
  ASSERT_TRUE(queues_.needs_turn());
  const Queues::Turn second = exchange();
  EXPECT_EQ(second.outgoing.at(0).records.messages(), 1);
  EXPECT_EQ(second.farewells, std::vector{1});
  queues_.confirm(1, 1);
  EXPECT_EQ(queues_.status(1).unconfirmed_bytes, 0);
}

TEST_F(MeshQueues, TheStatusCountsWhatAClosedNodeHasLeftUnconfirmed) {
  for (const char* const bytes : {"a", "bb", "ccc"}) send({1}, bytes);
  exchange();
  queues_.confirm(1, 1);
  queues_.enter(Queues::Phase::Stopped);
  const PeerStatus status = queues_.status(1);
  EXPECT_FALSE(status.up);
  EXPECT_EQ(status.sent, 3);
  EXPECT_EQ(status.unconfirmed, 2);
  EXPECT_EQ(status.unconfirmed_bytes, 5);
  EXPECT_FALSE(flush());
  EXPECT_FALSE(flush());
}

}  // namespace
}  // namespace ovid::mesh
