#include "platform/zeromq/feed.hpp"

#include <chrono>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "patience.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "analysis/feed/told.hpp"
#include "core/observe/budget.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::net_test {
namespace {

using namespace std::chrono_literals;
using observe::ConnectionRefused;
using observe::LineRead;
using observe::RecordsSent;

/// A feed and a listener in one thread. Tests can set the node's clock forward.
struct FeedTest : testing::Test {
  FeedTest() {
    listener.set(zmq::sockopt::rcvhwm, 0);
    listener.connect("inproc://feed");
  }
  void listen(const std::string& topic) { listener.set(zmq::sockopt::subscribe, topic); }
  /// Tells lines until there is no time for more.
  void tell_too_many() {
    for (const auto end = net::now() + kPatience; !rests() && net::now() < end;)
      stream.tell(LineRead{{1}, "hello"});
    EXPECT_TRUE(rests());
  }
  bool rests() const { return !stream.wants<LineRead>(); }
  /// At the end of a turn.
  std::vector<feed::Told> received() {
    feed.turn(now(), false);
    std::vector<feed::Told> all;
    for (zmq::message_t part; net::receive(listener, part);)
      if (!part.more()) all.push_back(feed::told_of(net::view_of(part)).value());
    return all;
  }

  base::Time now() const { return net::now() + ahead; }

  base::Duration ahead{};
  zmq::context_t context{1};
  observe::Stream stream;
  observe::Chronicle chronicle{stream, [this] { return observe::Moment{now(), {}}; }};
  net::Feed feed{context, {3}, "inproc://feed", chronicle};
  zmq::socket_t listener{context, zmq::socket_type::sub};
};

TEST_F(FeedTest, ABusyNodeLeavesOutWhatIsFrequentAndTellsTheRest) {
  listen("");
  feed.turn(now(), true);
  ASSERT_FALSE(rests());
  tell_too_many();
  stream.tell(RecordsSent{{1}, 1, 1, 5, 1});
  stream.tell(ConnectionRefused{{1}});
  const std::vector<feed::Told> told = received();
  EXPECT_GT(told.size(), 10u) << "there was time at first";
  EXPECT_EQ(told.back().event, observe::Event(ConnectionRefused{{1}}));
}

TEST_F(FeedTest, GoesOnAfterAPauseAndShowsTheGap) {
  listen("");
  feed.turn(now(), true);
  tell_too_many();
  for (int i = 0; i < 3; ++i) stream.tell(RecordsSent{{1}, 1, 1, 5, 1});
  const std::uint64_t last = received().back().stamp.seq;
  ahead += 10s;
  feed.turn(now(), false);
  ASSERT_FALSE(rests());
  stream.tell(LineRead{{1}, "again"});
  stream.tell(RecordsSent{{1}, 1, 1, 5, 1});
  const std::vector<feed::Told> told = received();
  ASSERT_EQ(told.size(), 2u);
  EXPECT_GT(told[0].stamp.seq, last + 1);
  EXPECT_EQ(told[1].stamp.seq, 4u) << "three were left out";
}

TEST_F(FeedTest, WhoListensToTextsOnlyDoesNotStopTheFeed) {
  listen("line_read");
  feed.turn(now(), true);
  tell_too_many();
  ahead += 10s;
  feed.turn(now(), false);
  EXPECT_FALSE(rests());
}

TEST(FeedInFileTest, MakesNothingForListenersThatHaveLeft) {
  const std::string endpoint = fmt::format(
      "ipc://{}/ovid-feed-test-{}", std::filesystem::temp_directory_path().string(), getpid());
  zmq::context_t context{1};
  observe::Stream stream;
  base::Duration ahead{};
  const auto now = [&] { return net::now() + ahead; };
  observe::Chronicle chronicle{stream, [&] { return observe::Moment{now(), {}}; }};
  net::Feed feed{context, {3}, endpoint, chronicle};
  const auto until = [&](bool is_wanted) {
    for (const auto end = net::now() + kPatience; net::now() < end; ahead += 1s) {
      feed.turn(now(), true);
      if (stream.wants<LineRead>() == is_wanted) return true;
      std::this_thread::sleep_for(1ms);
    }
    return false;
  };
  {
    zmq::socket_t leaves{context, zmq::socket_type::sub};
    leaves.set(zmq::sockopt::subscribe, "line_read");
    leaves.connect(endpoint);
    EXPECT_TRUE(until(true));
  }
  EXPECT_TRUE(until(false));
}

}  // namespace
}  // namespace ovid::net_test
