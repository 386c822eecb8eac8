#include "runtime/gateways/protocol/resp_session.hpp"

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

  std::string after_notice(cluster::Notice::Kind kind, std::string_view text = {}) {
    calls_.notify({kind, text});
    return replies();
  }
  std::string after_push() { return after_notice(cluster::Notice::Kind::Text, {"l\0k", 3}); }
  std::string after_waiting(std::chrono::milliseconds duration) {
    server_.begin_turn(server_.now() + duration);
    return replies();
  }
  /// A second client that waits for key k, behind that of the fixture.
  void block_other() {
    other_.receive("BLPOP k 0\n");
    other_.run();
    calls_.complete({cluster::Outcome::Replied, "*-1\r\n"});
  }
  void SetUp() override { server_.begin_turn({}); }

  HeldCalls calls_;
  RespServer server_{calls_, {.box = "a", .agent = "kv", .splits_commands = true}};
  RespSession session_{server_, 1, [] {}};
  RespSession other_{server_, 2, [] {}};
};

class IsolatedBox : public RespSessionTest {
 protected:
  void SetUp() override {
    RespSessionTest::SetUp();
    reach_majority(true);
  }
  void reach_majority(bool is_connected, bool misses_leader = false) {
    server_.show_members({{{"a", "host", "1", true}}, is_connected, misses_leader});
    server_.begin_turn(server_.now());
  }
  /// Returns all that a new connection receives, and "EOF" if it is then closed.
  std::string exchange(std::string_view commands) {
    RespSession client(server_, 3, [] {});
    client.receive(commands);
    while (client.can_run()) client.run();
    const std::string received(client.output());
    client.sent(received.size());
    return received + (client.finished() ? "EOF" : "");
  }
  std::string after_grace() {
    std::string all;
    for (int i = 0; i < 6; ++i) all += after_waiting(std::chrono::milliseconds(250));
    return all;
  }
};

TEST_F(IsolatedBox, ClosesAfterAFailedPipelineButNotWhileIdle) {
  reach_majority(false);
  after_grace();
  EXPECT_EQ(after_sending("GET a\nGET"), "");
  after_grace();
  EXPECT_EQ(after_failure(), "-NOTEXECUTED");
  EXPECT_FALSE(session_.finished());
  EXPECT_EQ(after_sending(" b\n"), "");
  EXPECT_EQ(after_failure(), "-CLUSTERDOWN");
  EXPECT_TRUE(session_.finished());
}

TEST_F(IsolatedBox, StaysOpenAfterARequestThatSpansShards) {
  reach_majority(false);
  after_sending("RENAME a b\n");
  EXPECT_EQ(after_result(cluster::Outcome::CrossShard), "-CROSSSLOT");
  EXPECT_FALSE(session_.finished());
}

TEST_F(IsolatedBox, GivesNoReplyThatAClientTakesAsFinal) {
  reach_majority(false);
  after_grace();
  EXPECT_EQ(exchange("SENTINEL get-master-addr-by-name kv\nECHO a\n"), "EOF");
  EXPECT_EQ(exchange("CLIENT SETINFO lib-name node-redis\nSENTINEL MASTER kv\n"), "+OK\r\nEOF");
  EXPECT_EQ(exchange("HELLO 3\n"), "EOF");
  EXPECT_EQ(exchange("AUTH default x\nCLIENT SETINFO lib-name Lettuce\n"), "+OK\r\nEOF");
}

TEST_F(IsolatedBox, TellsAnOperatorWhatIsWrong) {
  reach_majority(false);
  after_grace();
  const std::string reason = " this box reaches neither a leader nor a majority\r\nEOF";
  EXPECT_EQ(exchange("PING\n"), "-LOADING" + reason);
  EXPECT_EQ(exchange("SENTINEL CKQUORUM kv\n"), "-NOQUORUM" + reason);
  EXPECT_NE(exchange("SENTINEL MASTERS\n").find("master,s_down"), std::string::npos);
  EXPECT_EQ(exchange("SENTINEL get-master-addr-by-name other\n"), "*-1\r\nEOF");
}

TEST_F(IsolatedBox, DeliversEarlierRepliesAndExecutesNothingAfterAnUnansweredRequest) {
  reach_majority(false);
  after_grace();
  EXPECT_EQ(after_sending("SET a 1\nSELECT 1\nSET b 1\nSENTINEL master kv\nSET c 1\n"), "");
  EXPECT_FALSE(session_.finished());
  EXPECT_EQ(after_failure(), "");
  EXPECT_EQ(after_result(cluster::Outcome::Unknown), "-NOTEXECUTED +OK -TIMEOUT");
  EXPECT_TRUE(calls_.open.empty());
  EXPECT_TRUE(session_.finished());
}

TEST_F(IsolatedBox, HoldsAHandshakeUntilItRecoversOrTheGraceEnds) {
  reach_majority(false);
  int wakeups = 0;
  RespSession client(server_, 3, [&wakeups] { ++wakeups; });
  client.receive("HELLO 3\n");
  client.run();
  EXPECT_EQ(after_sending("SELECT 1\nPING\nSENTINEL get-master-addr-by-name kv\n"), "+OK");
  EXPECT_EQ(after_waiting(std::chrono::milliseconds(750)), "");
  wakeups = 0;
  reach_majority(true);
  EXPECT_GT(wakeups, 0);
  EXPECT_TRUE(client.can_run());
  EXPECT_EQ(replies(), "+PONG *2 $4 host $1 1");
  after_grace();
  EXPECT_FALSE(session_.finished());
  reach_majority(false);
  EXPECT_EQ(after_sending("HELLO 3\n"), "");
  EXPECT_FALSE(session_.finished());
  EXPECT_EQ(after_grace(), "");
  EXPECT_TRUE(session_.finished());
}

TEST_F(IsolatedBox, HoldsNothingOnceItShutsDown) {
  reach_majority(false);
  EXPECT_EQ(after_sending("PING\n"), "");
  session_.shut_down();
  EXPECT_EQ(replies(), "-LOADING");
  EXPECT_TRUE(session_.finished());
}

TEST_F(IsolatedBox, IsAlsoOneThatKeepsMissingTheLeaderOfItsPeers) {
  reach_majority(true, true);
  EXPECT_EQ(exchange("PING\n"), "+PONG\r\n");
  after_grace();
  reach_majority(true, true);
  after_grace();
  EXPECT_EQ(exchange("SENTINEL get-master-addr-by-name kv\n"), "EOF");
  EXPECT_EQ(exchange("PING\n"),
            "-LOADING this box cannot reach the leader that other boxes follow\r\nEOF");
  reach_majority(false);
  reach_majority(true, true);
  EXPECT_EQ(exchange("HELLO 3\n"), "EOF");
  reach_majority(true);
  EXPECT_EQ(exchange("PING\n"), "+PONG\r\n");
}

TEST_F(IsolatedBox, ClosesAfterOtherCommandsUnlessItRecoversInTime) {
  reach_majority(false);
  EXPECT_EQ(after_sending("SELECT 0\n"), "+OK");
  reach_majority(true);
  after_sending("GET k\n");
  EXPECT_EQ(after_failure(), "-CLUSTERDOWN");
  reach_majority(false);
  after_grace();
  EXPECT_FALSE(session_.finished());
  EXPECT_EQ(after_sending("SELECT 0\n"), "+OK");
  after_grace();
  EXPECT_TRUE(session_.finished());
}

TEST_F(IsolatedBox, EndsBlockingPopsAndSubscriptions) {
  after_sending("BLPOP k 0\n");
  EXPECT_EQ(after_reply("*-1\r\n"), "");
  other_.receive("SUBSCRIBE +sdown\n");
  other_.run();
  reach_majority(false);
  EXPECT_EQ(after_grace(), "-CLUSTERDOWN");
  EXPECT_TRUE(session_.finished());
  other_.run();
  EXPECT_TRUE(other_.output().ends_with("master kv host 1\r\n"));
  other_.sent(other_.output().size());
  EXPECT_TRUE(other_.finished());
}

TEST_F(RespSessionTest, AnUnsupportedCommandOrUnknownScriptAbortsTheWholeTransaction) {
  EXPECT_EQ(after_sending("MULTI\nDEL old\nSETBIT s 1 1\nEXEC\n"), "+OK +QUEUED -ERR -EXECABORT");
  EXPECT_EQ(after_sending("MULTI\nDEL old\nEVALSHA 00 0\nEXEC\n"),
            "+OK +QUEUED -NOSCRIPT -EXECABORT");
  EXPECT_TRUE(calls_.open.empty());
}

TEST_F(RespSessionTest, AfterARefusedSelectNoCommandReachesAnotherDatabase) {
  EXPECT_EQ(after_sending("SELECT 16\nFLUSHDB\nGET k\nPING\n"), "-ERR -ERR -ERR +PONG");
  EXPECT_EQ(after_sending("MULTI\nSET k v\nEXEC\n"), "+OK -ERR -EXECABORT");
  EXPECT_EQ(after_sending("SELECT 0\nMULTI\nSELECT x\nEXEC\nFLUSHDB\n"),
            "+OK +OK -ERR -EXECABORT -ERR");
  EXPECT_TRUE(calls_.open.empty());
  EXPECT_EQ(after_sending("SELECT 0\nMULTI\nSELECT 1\nEXEC\nFLUSHDB\n"), "+OK +OK +QUEUED");
  EXPECT_EQ(after_failure(), "*1 -CLUSTERDOWN -ERR");
  EXPECT_TRUE(calls_.open.empty());
}

TEST_F(RespSessionTest, AFailedWatchFailsTheNextTransactionOnly) {
  EXPECT_EQ(after_sending("WATCH k\nMULTI\nSET k v\nEXEC\n"), "");
  EXPECT_EQ(after_result(cluster::Outcome::Unknown), "-TIMEOUT +OK +QUEUED *-1");
  EXPECT_TRUE(calls_.open.empty());
  EXPECT_EQ(after_sending("MULTI\nSET k v\nEXEC\n"), "+OK +QUEUED");
  EXPECT_EQ(calls_.open.size(), 1U);
}

TEST_F(RespSessionTest, AnOversizedWatchOrMalformedSelectCountsAsRefused) {
  const std::string key(std::size_t{2} << 20, 'k');
  EXPECT_EQ(after_sending(resp::command({"WATCH", key}) + "MULTI\nSET k v\nEXEC\n"),
            "-ERR +OK +QUEUED *-1");
  EXPECT_EQ(after_sending("SELECT 1 2\nFLUSHDB\n"), "-ERR -ERR");
  EXPECT_TRUE(calls_.open.empty());
}

TEST_F(RespSessionTest, AWatchOfTooManyKeysCountsAsRefused) {
  resp::Arguments watch(200'000, "k");
  watch[0] = "WATCH";
  EXPECT_EQ(after_sending(resp::command(watch) + "MULTI\nSET k v\nEXEC\n"), "-ERR +OK +QUEUED *-1");
}

TEST_F(RespSessionTest, ASelectCountsAsRefusedInAnAbortedTransactionOrWhileSubscribed) {
  EXPECT_EQ(after_sending("MULTI\nSELECT 1\nBITCOUNT s\nEXEC\nFLUSHDB\nSELECT 0\nSUBSCRIBE c\n"),
            "+OK +QUEUED -ERR -EXECABORT -ERR +OK");
  server_.end_turn();
  after_failure();
  after_sending("SELECT 1\nUNSUBSCRIBE\n");
  server_.end_turn();
  after_failure();
  EXPECT_EQ(after_sending("FLUSHDB\n"), "-ERR");
  EXPECT_TRUE(calls_.open.empty());
}

TEST(RespSession, ASelectBeforeAuthCountsAsRefused) {
  HeldCalls calls;
  RespServer server(calls, {.box = "a", .agent = "kv", .passwords = {"secret"}});
  RespSession session(server, 1, [] {});
  session.receive("SELECT 1\nAUTH secret\nFLUSHDB\n");
  session.run();
  EXPECT_NE(session.output().find("+OK\r\n-ERR SELECT was refused"), std::string_view::npos);
  EXPECT_TRUE(calls.open.empty());
}

TEST_F(RespSessionTest, ALengthWithLeadingZerosIsAProtocolError) {
  EXPECT_EQ(after_sending("*1\r\n$4\r\nPING\r\n*1\r\n$04\r\nPING\r\nPING\n"), "+PONG -ERR");
  EXPECT_TRUE(session_.finished());
}

TEST_F(RespSessionTest, TheQueuesOfABlockedClientCountTowardsItsBuffers) {
  resp::Arguments pop(1000, "1");
  pop[0] = "BLPOP";
  after_sending(resp::command(pop));
  EXPECT_GT(session_.buffered_bytes(), 100'000U);
}

TEST_F(RespSessionTest, ACommandCountsTowardsTheBuffersFromItsArrivalUntilItsResult) {
  after_sending("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n");
  EXPECT_LT(session_.buffered_bytes(), 1000U);
  for (int i = 0; i < 20; ++i) after_sending(std::string(50'000, 'x'));
  EXPECT_LT(session_.buffered_bytes(), 1'100'000U);
  after_sending("\r\n");
  EXPECT_GT(session_.buffered_bytes(), 1'000'000U);
  EXPECT_LT(session_.buffered_bytes(), 1'100'000U);
  EXPECT_EQ(after_reply("+OK\r\n"), "+OK");
  EXPECT_EQ(session_.buffered_bytes(), 0U);
}

TEST_F(RespSessionTest, ASessionStaysAdmittedWhileItsPasswordIsAccepted) {
  server_.set_passwords({"old"});
  EXPECT_FALSE(other_.review_password());
  EXPECT_EQ(after_sending("RESET\n"), "+RESET");
  EXPECT_TRUE(session_.review_password());
  EXPECT_EQ(after_sending("PING\nAUTH old\n"), "-NOAUTH +OK");
  server_.set_passwords({"new", "old"});
  EXPECT_TRUE(session_.review_password());
  server_.set_passwords({"new"});
  EXPECT_FALSE(session_.review_password());
  EXPECT_EQ(after_sending("RESET\nPING\n"), "+RESET -NOAUTH");
  server_.set_passwords({});
  EXPECT_TRUE(session_.review_password());
  EXPECT_EQ(after_sending("PING\n"), "+PONG");
}

TEST_F(RespSessionTest, ARetiredSessionEndsAfterItsTransaction) {
  EXPECT_EQ(after_sending("MULTI\nINCR k\n"), "+OK +QUEUED");
  session_.retire();
  after_sending("EXEC\n");
  after_sending("INCR k\n");
  EXPECT_EQ(after_reply("*1\r\n:1\r\n"), "*1 :1");
  EXPECT_TRUE(session_.finished());
  EXPECT_TRUE(calls_.open.empty());
}

TEST_F(RespSessionTest, ARetiredSessionFinishesAPipelineThatIsStillArriving) {
  session_.receive("PING\n");
  session_.run(true);
  session_.retire();
  session_.run(true);
  EXPECT_EQ(after_sending("PING\n"), "+PONG +PONG");
  EXPECT_TRUE(session_.finished());
}

TEST_F(RespSessionTest, ABlockedClientCallsOnlyWhenWokenAndMissesNoWakeUp) {
  after_sending("BLPOP k 0\nPING\n");
  after_push();
  EXPECT_EQ(after_reply("*-1\r\n"), "");
  ASSERT_EQ(calls_.open.size(), 1U) << "it was woken during the attempt";
  after_reply("*-1\r\n");
  EXPECT_EQ(server_.deadline(), base::kNever);
  EXPECT_TRUE(calls_.open.empty());
  after_notice(cluster::Notice::Kind::Gap);
  EXPECT_EQ(after_failure(), "");
  after_waiting(std::chrono::seconds(1));
  ASSERT_EQ(calls_.open.size(), 1U);
  EXPECT_EQ(after_reply("+popped\r\n"), "+popped +PONG");
}

TEST_F(RespSessionTest, ATimeoutWaitsForTheAttemptInProgress) {
  after_sending("BLPOP k 1\nBLPOP k 1\n");
  EXPECT_EQ(after_waiting(std::chrono::seconds(2)), "");
  EXPECT_EQ(after_reply("+popped\r\n"), "+popped");
  after_reply("*-1\r\n");
  EXPECT_EQ(after_waiting(std::chrono::milliseconds(999)), "");
  EXPECT_EQ(after_waiting(std::chrono::milliseconds(1)), "*-1");
}

TEST_F(RespSessionTest, AClientThatIsGonePopsNothingAndPassesItsWakeUpOn) {
  after_sending("BLPOP k 0\n");
  after_reply("*-1\r\n");
  block_other();
  calls_.notify({cluster::Notice::Kind::Text, {"l\0k", 3}});
  EXPECT_FALSE(other_.can_run());
  session_.hang_up();
  EXPECT_EQ(replies(), "-NOTEXECUTED");
  EXPECT_TRUE(calls_.open.empty());
  EXPECT_TRUE(other_.can_run());
}

TEST_F(RespSessionTest, ASubscriberIsDisconnectedIfItMayHaveMissedAMessage) {
  after_sending("HELLO 3\n");
  EXPECT_EQ(after_sending("SUBSCRIBE c\n"), "");
  server_.end_turn();
  after_notice(cluster::Notice::Kind::Start);
  EXPECT_EQ(after_notice(cluster::Notice::Kind::Text, resp::command({"c", "m"})), "");
  EXPECT_EQ(after_failure(), ">3 $9 subscribe $1 c :1 >3 $7 message $1 c $1 m");
  EXPECT_FALSE(session_.finished());
  after_notice(cluster::Notice::Kind::Gap);
  EXPECT_TRUE(session_.finished());
  EXPECT_FALSE(other_.finished());
}

TEST_F(RespSessionTest, ABlockedClientWatchesItsKeyAndTriesAgainWhenItsNoticesStart) {
  const agent::SlotRange own = agent::SlotRange::of_key("k"), other{0, 1};
  after_sending("BLPOP k 0\n");
  after_reply("*-1\r\n");
  EXPECT_EQ(calls_.watched, std::multiset{own.first});
  for (const agent::SlotRange started : {other, own}) {
    calls_.notify({cluster::Notice::Kind::Start, {}, {&started, 1}});
    replies();
    ASSERT_EQ(calls_.open.size(), started == own ? 1U : 0U);
  }
  after_reply(resp::command({"k", "v"}));
  EXPECT_TRUE(calls_.watched.empty());
}

TEST_F(RespSessionTest, ASubscriberWatchesOnlyTheSlotOfMessages) {
  const auto register_command = [&](std::string_view command) {
    after_sending(command);
    server_.end_turn();
    after_failure();
    server_.end_turn();
  };
  register_command("SUBSCRIBE c\n");
  EXPECT_EQ(calls_.watched, std::multiset{Subscriptions::kSlot});
  const agent::SlotRange others{1, agent::kHashSlots};
  calls_.notify({cluster::Notice::Kind::Start, {}, {&others, 1}});
  register_command("UNSUBSCRIBE c\n");
  EXPECT_TRUE(calls_.watched.empty());
  after_sending("SUBSCRIBE c\n");
  after_notice(cluster::Notice::Kind::Start);
  EXPECT_FALSE(session_.finished());
}

TEST_F(RespSessionTest, APartlyExecutedSplitCommandDoesNotClaimToHaveNoEffect) {
  after_sending("MSET a 1 b 2\nMGET a b\n");
  EXPECT_EQ(after_reply("+OK\r\n"), "");
  EXPECT_EQ(after_failure(), "-TIMEOUT");
  EXPECT_EQ(after_reply("*1\r\n$-1\r\n"), "");
  EXPECT_EQ(after_failure(), "-CLUSTERDOWN");
}

TEST_F(RespSessionTest, ACommandIsValidatedBeforeItIsSplit) {
  const std::string value((std::size_t{1} << 20) + 1, 'v');
  EXPECT_EQ(after_sending(resp::command({"MSET", "a", "1", "b", value}) + "MSET a 1 b\n"),
            "-ERR -ERR");
  EXPECT_TRUE(calls_.open.empty());
}

TEST_F(RespSessionTest, WhatIsLeftOutSaysSo) {
  for (const char* command : {"CONFIG SET maxmemory-policy allkeys-lru\n", "WAIT 1 0\n",
                              "SLOWLOG GET\n", "LATENCY LATEST\n"}) {
    session_.receive(command);
    session_.run();
    EXPECT_NE(session_.output().find("Ovid does not support"), std::string_view::npos) << command;
    EXPECT_EQ(replies(), "-ERR");
  }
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
