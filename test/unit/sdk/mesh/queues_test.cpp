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
  void arrive(int from, const std::string& bytes) {
    Incoming incoming{from};
    incoming.batch.push(bytes);
    queues_.deliver(std::move(incoming));
  }
  int receive_all() {
    int messages = 0;
    while (const auto event = queues_.receive())
      messages += std::holds_alternative<Message>(*event) ? 1 : 0;
    return messages;
  }
  bool flush() { return queues_.end_flush(queues_.begin_flush()); }

  const std::string largest_ = std::string(kMessageBytesMax, 'x');
  Queues queues_{
      {.nodes = 3, .outbox_bytes_max = kMessageBytesMax, .inbox_bytes_max = kMessageBytesMax}};
};

TEST_F(MeshQueues, AFullPeerRefusesAWholeBroadcastButNoSendToAnother) {
  EXPECT_EQ(queues_.send(1, largest_), Sent::Queued);
  EXPECT_EQ(queues_.send(kAllPeers, "all"), Sent::WouldBlock);
  EXPECT_EQ(queues_.unconfirmed(2), 0);
  EXPECT_EQ(queues_.send(2, "one"), Sent::Queued);
}

TEST_F(MeshQueues, RoomIsSignalledUntilTheSendIsRepeatedOrTheProgramReceives) {
  for (const std::uint64_t round : {1U, 2U}) {
    queues_.send(1, largest_);
    queues_.exchange();
    ASSERT_EQ(queues_.send(1, "more"), Sent::WouldBlock);
    queues_.receive();
    EXPECT_FALSE(queues_.is_readable());
    queues_.confirm(1, round);
    queues_.send(2, "elsewhere");
    EXPECT_TRUE(queues_.is_readable());
    if (round == 1)
      queues_.receive();
    else
      queues_.send(1, "more");
    EXPECT_FALSE(queues_.is_readable());
  }
}

TEST_F(MeshQueues, NothingReachesTheNextSessionBeforeThePeerDownIsRead) {
  queues_.send(kAllPeers, "old");
  queues_.peer_down(1, "refused");
  queues_.peer_up(1);
  EXPECT_EQ(queues_.send(1, "reply"), Sent::PeerDown);
  EXPECT_EQ(queues_.send(kAllPeers, "skips"), Sent::Queued);
  const Queues::Turn turn = queues_.exchange();
  ASSERT_EQ(turn.outgoing.size(), 1);
  EXPECT_EQ(turn.outgoing.front().to, std::vector{2});
  const auto down = std::get<PeerDown>(queues_.receive().value());
  EXPECT_EQ(down.unconfirmed, 1);
  EXPECT_EQ(down.skipped, 1);
  EXPECT_EQ(queues_.send(1, "new"), Sent::Queued);
}

TEST_F(MeshQueues, ALossCountsUntilItWasReceivedAndAFlushHasReportedIt) {
  queues_.send(kAllPeers, "text");
  queues_.exchange();
  queues_.peer_down(1, "silent");
  EXPECT_FALSE(flush());  // This one times out.
  queues_.confirm(2, 1);
  EXPECT_FALSE(flush());
  EXPECT_FALSE(flush());
  receive_all();
  EXPECT_TRUE(flush());
  queues_.send(2, "text");
  queues_.peer_down(2, "silent");
  receive_all();
  EXPECT_FALSE(flush());
  EXPECT_TRUE(flush());
}

TEST_F(MeshQueues, AClosingNodeKeepsConfirming) {
  arrive(1, largest_);
  queues_.close();
  arrive(1, largest_);
  EXPECT_FALSE(queues_.exchange().withholds);
  EXPECT_EQ(queues_.unread(), 2);
}

TEST_F(MeshQueues, APeerThatKeepsRestartingCannotGrowAFullInbox) {
  arrive(1, largest_);
  ASSERT_TRUE(queues_.exchange().withholds);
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
  queues_.exchange();
  queues_.peer_down(1, "refused");
  queues_.peer_up(1);
  arrive(1, "confirmed");
  queues_.receive();
  ASSERT_FALSE(queues_.exchange().withholds);
  arrive(2, largest_);
  queues_.exchange();
  queues_.peer_down(1, "refused");
  EXPECT_EQ(receive_all(), 2);
}

}  // namespace
}  // namespace ovid::mesh
