#include "gateways/protocol/resp_session.hpp"

#include "held_calls.hpp"
#include <gtest/gtest.h>

namespace ovid::gateways {
namespace {

class RespSessionTest : public testing::Test {
 protected:
  /// Returns the replies so far, with errors reduced to their codes.
  std::string replies() {
    while (session_.can_run()) session_.run();
    std::string summary;
    for (std::string_view rest = session_.output(); !rest.empty();) {
      summary.append(summary.empty() ? "" : " ").append(rest.substr(0, rest.find_first_of(" \r")));
      rest.remove_prefix(rest.find('\n') + 1);
    }
    session_.sent(session_.output().size());
    return summary;
  }
  std::string after_sending(std::string_view commands) {
    session_.receive(commands);
    return replies();
  }
  std::string after_result(cluster::Outcome outcome, std::string text = "reason") {
    calls_.complete({outcome, std::move(text)});
    return replies();
  }
  std::string after_failure() { return after_result(cluster::Outcome::NotExecuted); }
  std::string after_reply(std::string text) {
    return after_result(cluster::Outcome::Replied, std::move(text));
  }

  HeldCalls calls_;
  const RespServer server_{"a", "kv"};
  RespSession session_{calls_, server_, 1, [] {}};
};

TEST_F(RespSessionTest, AnUnsupportedCommandAbortsTheWholeTransaction) {
  EXPECT_EQ(after_sending("MULTI\nDEL old\nSETBIT new 1 1\nEXEC\n"), "+OK +QUEUED -ERR -EXECABORT");
  EXPECT_TRUE(calls_.open.empty());
  EXPECT_EQ(after_sending("MULTI\nSET ex ex IFEQ ex GET\nSET k v bogus\n"), "+OK +QUEUED +QUEUED");
}

TEST_F(RespSessionTest, AfterARefusedSelectNoCommandReachesDatabase0) {
  EXPECT_EQ(after_sending("SELECT 1\nFLUSHDB\nGET k\nPING\n"), "-ERR -ERR -ERR +PONG");
  EXPECT_EQ(after_sending("MULTI\nSET k v\nEXEC\n"), "+OK -ERR -EXECABORT");
  EXPECT_EQ(after_sending("SELECT 0\nMULTI\nSELECT 2\nEXEC\nFLUSHDB\n"),
            "+OK +OK -ERR -EXECABORT -ERR");
  EXPECT_TRUE(calls_.open.empty());
  EXPECT_EQ(after_sending("SELECT 0\nFLUSHDB\n"), "+OK");
  EXPECT_EQ(calls_.open.size(), 1U);
}

TEST_F(RespSessionTest, ARefusedWatchFailsTheNextTransactionOnly) {
  EXPECT_EQ(after_sending("WATCH k\nEXEC\nMULTI\nSET k v\nEXEC\n"),
            "-ERR -ERR +OK -NOTEXECUTED -EXECABORT");
  EXPECT_EQ(after_sending("MULTI\nSET k v\nDISCARD\n"), "+OK +QUEUED +OK");
  EXPECT_EQ(after_sending("WATCH k\nUNWATCH\nMULTI\nSET k v\nEXEC\n"), "-ERR -ERR +OK +QUEUED");
  EXPECT_EQ(calls_.open.size(), 1U);
}

TEST_F(RespSessionTest, APipelineWithoutAnyEffectMayBeResent) {
  after_sending("INCR a\nINCR b\nGET c\nGET d\n");
  EXPECT_EQ(after_failure(), "");
  EXPECT_EQ(after_failure(), "-CLUSTERDOWN -CLUSTERDOWN") << "later reads do not matter";
  EXPECT_EQ(after_failure(), "-CLUSTERDOWN");
  EXPECT_EQ(after_reply("$-1\r\n"), "$-1");
}

TEST_F(RespSessionTest, APipelineWithALaterWriteThatMayHaveExecutedMustNotBeResent) {
  after_sending("GET a\nPING\nINCR b\n");
  EXPECT_EQ(after_failure(), "");
  EXPECT_EQ(after_reply(":1\r\n"), "-NOTEXECUTED +PONG :1");
  after_sending("INCR a\nMULTI\nGET b\nINCR b\nEXEC\n");
  EXPECT_EQ(after_failure(), "");
  EXPECT_EQ(after_result(cluster::Outcome::Unknown),
            "-NOTEXECUTED +OK +QUEUED +QUEUED *2 -TIMEOUT -TIMEOUT");
}

TEST_F(RespSessionTest, WritesThatHaveNotStartedOrArrivedYetBelongToThePipeline) {
  after_sending("GET a\nGET a\nGET a\nGET a\nINCR b\n");
  ASSERT_EQ(calls_.open.size(), 4U);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(after_failure(), "");
  EXPECT_EQ(after_reply(":1\r\n"), "-NOTEXECUTED -NOTEXECUTED -NOTEXECUTED -NOTEXECUTED :1");
  after_sending("GET a\n*2\r\n$4\r\nINCR\r\n");
  EXPECT_EQ(after_failure(), "-NOTEXECUTED");
}

TEST_F(RespSessionTest, LaterCommandsDoNotKeepAnErrorWaiting) {
  after_sending("INCR a\nINCR a\n");
  EXPECT_EQ(after_failure(), "");
  EXPECT_EQ(after_sending("INCR a\n"), "");
  EXPECT_EQ(after_failure(), "-CLUSTERDOWN -CLUSTERDOWN");
}

TEST_F(RespSessionTest, AFailedTransactionHasOneErrorForEachCommand) {
  after_sending("MULTI\nSET a 1\nSET b 1\nEXEC\nMULTI\nEXEC\n");
  EXPECT_EQ(after_reply("-OOM full\r\n"), "*2 -OOM -OOM +OK");
  EXPECT_EQ(after_failure(), "-CLUSTERDOWN");
}

}  // namespace
}  // namespace ovid::gateways
