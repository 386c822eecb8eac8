// Pipelined lookups, from a session's input to a real store and back.

#include <algorithm>
#include <cstddef>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "held_calls.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/kvs/command.hpp"
#include "agents/kvs/redis_commands.hpp"
#include "runtime/gateways/protocol/resp_session.hpp"

namespace ovid::gateways {
namespace {

/// A connection whose calls a store executes when the test says so.
struct StoreConnection {
  explicit StoreConnection(bool joins_reads = true) {
    calls.joins_reads = joins_reads;
    exchange("SET a 1\nSET b 22\nHSET h f v g w\nSADD s x y\nZADD z 1.5 x\nRPUSH l p q\n");
  }

  void send(std::string_view commands) {
    session.receive(commands);
    run();
  }
  void run() {
    while (session.can_run()) session.run();
  }
  void fail(cluster::Outcome outcome) {
    calls.complete({outcome, "reason"});
    run();
  }
  void execute_oldest() {
    agents::Transaction transaction(keyspace, settings);
    calls.complete(
        {cluster::Outcome::Replied, agents::execute_redis(calls.open.front().second, transaction)});
    ++executed;
    run();
  }
  /// Executes all calls, and returns the output with a space for each line end.
  std::string finish() {
    while (!calls.open.empty()) execute_oldest();
    std::string text(session.output());
    session.sent(text.size());
    std::erase(text, '\r');
    std::ranges::replace(text, '\n', ' ');
    return text;
  }
  std::string exchange(std::string_view commands) {
    send(commands);
    return finish();
  }

  agents::Keyspace keyspace;
  agents::Transaction::Settings settings{.capacity = 1 << 20, .level = agents::kLatestLevel};
  std::size_t executed = 0;
  HeldCalls calls;
  RespServer server{calls, {.box = "a", .agent = "kv"}};
  RespSession session{server, 1, [] {}};
};

class JoinedReads : public testing::Test, public StoreConnection {};

TEST_F(JoinedReads, CostOneCallAndCountAsCommands) {
  const auto commands_before = server.counters.commands;
  send("GET a\nGET h\nPING\nGET none\nMGET a b\n");
  EXPECT_EQ(calls.open.size(), 1U);
  EXPECT_EQ(calls.joined, std::vector<std::size_t>{4});
  EXPECT_EQ(finish(),
            "$1 1 -WRONGTYPE Operation against a key holding the wrong kind of value +PONG $-1 "
            "*2 $1 1 $2 22 ");
  EXPECT_EQ(server.counters.commands - commands_before, 5U);
  EXPECT_EQ(session.buffered_bytes(), StoreConnection().session.buffered_bytes());
}

TEST_F(JoinedReads, NeverDelayACallThatIsAtHand) {
  send("GET a\nGET b\nDBSIZE\n");
  EXPECT_EQ(calls.open.size(), 3U);
  finish();
  send("SET a 2\nGET a\nGET b\n");
  EXPECT_EQ(calls.open.size(), 3U);
  EXPECT_TRUE(calls.joined.empty());
}

TEST_F(JoinedReads, HoldLaterCallsAndAreRepeatedSinglyBeforeThem) {
  for (const auto outcome : {cluster::Outcome::CrossShard, cluster::Outcome::Unknown}) {
    exchange("SET a 1\n");
    send("GET a\nGET b\n");
    send("SET a 2\nGET a\n");
    ASSERT_EQ(calls.open.size(), 1U);
    fail(outcome);
    EXPECT_EQ(calls.open.size(), 4U);
    EXPECT_EQ(finish(), "$1 1 $2 22 +OK $1 2 ");
  }
}

TEST_F(JoinedReads, ThatHaveGatheredMeanwhileLeaveWithTheResult) {
  send("GET a\nGET b\n");
  for (int i = 0; i < 3; ++i) send("GET b\n");
  calls.complete({cluster::Outcome::Replied, "*2\r\n$-1\r\n$-1\r\n"});
  EXPECT_EQ(calls.joined, (std::vector<std::size_t>{2, 3}));
}

TEST_F(JoinedReads, SucceedSinglyIfTheirRepliesTogetherExceedTheLimit) {
  settings.reply_bytes_max = 10;
  EXPECT_EQ(exchange("GET a\nGET b\n"), "$1 1 $2 22 ");
  EXPECT_TRUE(exchange("GET a\nHGETALL h\n").starts_with("$1 1 -ERR reply exceeds the limit"));
  EXPECT_EQ(calls.joined.size(), 2U);
}

TEST_F(JoinedReads, EachFailOnceIfTheStoreIsUnavailable) {
  send("GET a\nGET b\n");
  fail(cluster::Outcome::NotExecuted);
  EXPECT_TRUE(calls.open.empty());
  EXPECT_EQ(finish(), "-CLUSTERDOWN not executed: reason -CLUSTERDOWN not executed: reason ");
  send("GET a\nGET b\n");
  send("SET a 2\n");
  fail(cluster::Outcome::NotExecuted);
  EXPECT_EQ(finish(), "-NOTEXECUTED not executed: reason -NOTEXECUTED not executed: reason +OK ");
}

TEST_F(JoinedReads, StayWithinTheWindowOfTheConnection) {
  std::string pipeline;
  for (int i = 0; i < 130; ++i) pipeline += "GET a\n";
  exchange(pipeline);
  EXPECT_EQ(calls.joined, (std::vector<std::size_t>{64, 64, 2}));
}

TEST_F(JoinedReads, AreSentSinglyWithLargeKeysOrAfterALargeReply) {
  const std::string large(40'000, 'x');
  exchange(resp::command({"GET", large}) + resp::command({"GET", large}));
  exchange(resp::command({"SET", "large", large}) + "GET large\n");
  exchange("GET a\nGET b\n");
  EXPECT_TRUE(calls.joined.empty());
  for (int i = 0; i < 100; ++i) exchange("GET a\nGET b\n");
  EXPECT_FALSE(calls.joined.empty());
}

/// Returns every lookup on every type, and some commands that end a run or change its envelope.
std::vector<std::string> commands_around_lookups() {
  std::vector<std::string> all;
  for (const agents::redis::Family& family : agents::redis::families())
    for (const agents::redis::Command& command : family.commands) {
      if (!command.has(agents::redis::kLookup)) continue;
      EXPECT_EQ(command.flags, agents::redis::kLookup) << command.name;
      EXPECT_EQ(command.keys.first, 1) << command.name;
      const char* const rest = command.arity == 2 ? "" : command.arity == 4 ? "0 -1" : "x";
      for (const char key : std::string_view("abhszl?"))
        all.push_back(fmt::format("{} {} {}\n", command.name, key, rest));
    }
  for (int i = 0; i < 4; ++i)
    all.insert(all.end(), {"INCR a\n", "SELECT 1\n", "SELECT 0\n", "SELECT 0\n", "HELLO 2\n",
                           "HELLO 3\n", "GET\n", "DBSIZE\n", "MULTI\nGET a\nEXEC\n", "PING\n"});
  return all;
}

TEST(JoiningCaller, ChangesNoReplyOfARandomPipeline) {
  const std::vector<std::string> commands = commands_around_lookups();
  StoreConnection joining(true), plain(false);
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    for (auto parts = 1 + random() % 3; parts > 0; --parts) {
      std::string part;
      for (auto left = 1 + random() % 8; left > 0; --left)
        part += commands[random() % commands.size()];
      joining.send(part);
      plain.send(part);
      if (joining.calls.open.size() != 1 || random() % 2 == 0) continue;
      const bool is_joined = joining.calls.open.front().second == joining.calls.last_joined;
      is_joined ? joining.fail(cluster::Outcome::CrossShard) : joining.execute_oldest();
    }
    ASSERT_EQ(joining.finish(), plain.finish()) << round;
  }
  EXPECT_LT(joining.executed, plain.executed);
}

TEST(RespValueSize, IsZeroUntilTheValueIsComplete) {
  for (const std::string_view value :
       {"+OK\r\n", "-ERR 1\r\n", ":-1\r\n", ":7\r\n", "$-1\r\n", "*-1\r\n", "_\r\n", ",1.5\r\n",
        "$0\r\n\r\n", "$4\r\n\r\n\r\n\r\n", "*0\r\n", "~1\r\n:1\r\n",
        "*2\r\n%1\r\n$1\r\nf\r\n*1\r\n_\r\n:2\r\n"}) {
    EXPECT_EQ(resp::value_size(std::string(value) + "+OK\r\n"), value.size()) << value;
    for (std::size_t size = 0; size < value.size(); ++size)
      EXPECT_EQ(resp::value_size(value.substr(0, size)), 0U) << value;
  }
}

}  // namespace
}  // namespace ovid::gateways
