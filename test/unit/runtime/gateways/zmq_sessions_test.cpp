#include "runtime/gateways/protocol/zmq_sessions.hpp"

#include "held_calls.hpp"
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

namespace ovid::gateways {
namespace {

class ZmqSessionsTest : public testing::Test {
 protected:
  using Sent = ZmqSessions::Sent;
  using Replies = std::vector<std::string>;

  /// The replies that one flush offers.
  Replies offered(Sent sent = Sent::Yes) {
    Replies replies;
    sessions_.flush([&](const std::string& client, const ZmqSessions::Frames& frames) {
      replies.push_back(fmt::format("{}: {}", client, fmt::join(frames, "|")));
      return sent;
    });
    return replies;
  }

  HeldCalls calls_;
  std::vector<std::string> warnings_;
  ZmqSessions sessions_{calls_, "kv",
                        [this](const std::string& text) { warnings_.push_back(text); }};
};

TEST_F(ZmqSessionsTest, RefusalsWaitForTheResultsOfEarlierRequests) {
  sessions_.receive("a", {"1", "", "put k v"});
  sessions_.receive("a", {"2", "", "two", "frames"});
  sessions_.receive("a", {"no", "delimiter"});
  sessions_.run();
  EXPECT_EQ(offered(), Replies{});
  ASSERT_EQ(calls_.open.size(), 1U);
  calls_.complete({cluster::Outcome::Unknown, "lost"});
  const std::string refusal =
      "error|not-executed|a request must be one frame, after an optional envelope";
  EXPECT_EQ(offered(), (Replies{"a: 1||error|unknown|lost", "a: 2||" + refusal, "a: " + refusal}));
  sessions_.run();
  EXPECT_FALSE(sessions_.has_session("a"));
}

TEST_F(ZmqSessionsTest, TheNextHolderOfANameGetsNoneOfTheEarlierReplies) {
  for (const bool noticed_by_sending : {false, true}) {
    sessions_.receive("a", {"done"});
    sessions_.receive("a", {"in progress"});
    sessions_.run();
    calls_.complete({.text = "first"});
    if (noticed_by_sending)
      offered(Sent::Gone);
    else
      sessions_.disconnect("a");
    sessions_.receive("a", {"new"});
    sessions_.run();
    calls_.complete({.text = "second"});
    calls_.complete({.text = "third"});
    EXPECT_EQ(offered(), Replies{"a: third"});
  }
}

TEST_F(ZmqSessionsTest, AnUnsentReplyPausesItsClientOnly) {
  sessions_.receive("a", {"one"});
  sessions_.run();
  calls_.complete({.text = "1"});
  EXPECT_EQ(offered(Sent::Later), Replies{"a: 1"});
  sessions_.receive("a", {"two"});
  sessions_.receive("b", {"three"});
  sessions_.run();
  ASSERT_EQ(calls_.open.size(), 1U);
  EXPECT_EQ(calls_.open.front().second, "three");
  EXPECT_EQ(offered(), Replies{"a: 1"});
  EXPECT_TRUE(sessions_.can_run());
}

}  // namespace
}  // namespace ovid::gateways
