#include "verify/sim/service/checkers/redis_history.hpp"

#include <gtest/gtest.h>

namespace ovid::service_sim {
namespace {

using history::Verdict;

const RedisOperation kBothWritten{
    {{"SET", "a", "1"}, {"SET", "b", "1"}}, true, 1, 10, 20, "*2\r\n+OK\r\n+OK\r\n"};
constexpr const char* kNeither = "*2\r\n$-1\r\n$-1\r\n";
constexpr const char* kHalf = "*2\r\n$1\r\n1\r\n$-1\r\n";
constexpr const char* kBoth = "*2\r\n$1\r\n1\r\n$1\r\n1\r\n";

RedisOperation read_at(std::int64_t at, const char* reply, std::uint64_t connection = 2) {
  return {{{"MGET", "a", "b"}}, false, connection, at, at + 1, reply};
}

Verdict verdict_of(const std::vector<RedisOperation>& operations) {
  return check_redis_history(operations).verdict;
}

TEST(RedisHistory, AConcurrentReadSeesAllOfATransactionOrNothing) {
  EXPECT_EQ(verdict_of({kBothWritten, read_at(12, kNeither), read_at(15, kBoth)}),
            Verdict::Linearizable);
  const RedisVerdict torn = check_redis_history({kBothWritten, read_at(12, kHalf)});
  EXPECT_EQ(torn.verdict, Verdict::NotLinearizable);
  EXPECT_EQ(torn.explanation,
            "the longest valid order has 1 of 2 operations and ends with [a=1 b=1]; client 2: MGET "
            "a b -> *2 $1 1 $-1 (there: *2 $1 1 $1 1)");
}

TEST(RedisHistory, ALaterReadIsNeverStale) {
  EXPECT_EQ(verdict_of({kBothWritten, read_at(21, kNeither)}), Verdict::NotLinearizable);
  EXPECT_EQ(verdict_of({kBothWritten, read_at(12, kBoth), read_at(15, kNeither, 3)}),
            Verdict::NotLinearizable);
}

TEST(RedisHistory, APipelineKeepsItsOrder) {
  EXPECT_EQ(verdict_of({kBothWritten, read_at(12, kNeither, 1)}), Verdict::NotLinearizable);
}

TEST(RedisHistory, AnUnknownOutcomeTakesEffectLateOrNeverButWhollyAndOnce) {
  RedisOperation unknown = kBothWritten;
  unknown.reply.reset();
  EXPECT_EQ(verdict_of({unknown, read_at(30, kNeither)}), Verdict::Linearizable);
  EXPECT_EQ(verdict_of({unknown, read_at(30, kNeither), read_at(40, kBoth)}),
            Verdict::Linearizable);
  EXPECT_EQ(verdict_of({unknown, read_at(30, kHalf)}), Verdict::NotLinearizable);
  EXPECT_EQ(verdict_of({unknown, read_at(1, kBoth)}), Verdict::NotLinearizable);
  const RedisOperation increment{{{"INCR", "a"}}, false, 1, 1};
  EXPECT_EQ(verdict_of({increment, {{{"INCR", "a"}}, false, 2, 5, 6, ":3\r\n"}}),
            Verdict::NotLinearizable);
}

/// Alone on its connection. It takes 10 ms.
RedisOperation command_at(std::int64_t ms, RedisCommand command, const char* reply) {
  return {.commands = {std::move(command)},
          .connection = static_cast<std::uint64_t>(ms),
          .invoked = ms,
          .returned = ms + 10,
          .reply = reply,
          .sent_at = std::chrono::milliseconds(ms),
          .answered_at = std::chrono::milliseconds(ms + 10)};
}

TEST(RedisHistory, AKeyExpiresLateButNeverEarlyAndStaysExpired) {
  const RedisOperation set = command_at(0, {"SET", "a", "1", "PX", "100"}, "+OK\r\n");
  const auto exists = [](std::int64_t ms, const char* reply) {
    return command_at(ms, {"EXISTS", "a"}, reply);
  };
  EXPECT_EQ(verdict_of({set, exists(90, ":0\r\n")}), Verdict::Linearizable);
  EXPECT_EQ(verdict_of({set, exists(500, ":1\r\n"), exists(600, ":0\r\n")}), Verdict::Linearizable);
  EXPECT_EQ(verdict_of({set, exists(89, ":0\r\n")}), Verdict::NotLinearizable);
  EXPECT_EQ(verdict_of({set, exists(500, ":0\r\n"), exists(600, ":1\r\n")}),
            Verdict::NotLinearizable);
  EXPECT_EQ(verdict_of({set, command_at(20, {"PTTL", "a"}, ":70\r\n")}), Verdict::Linearizable);
  for (const char* wrong : {":69\r\n", ":101\r\n", ":-1\r\n"})
    EXPECT_EQ(verdict_of({set, command_at(20, {"PTTL", "a"}, wrong)}), Verdict::NotLinearizable);
}

TEST(RedisHistory, ATransactionCommitsOnlyIfItsWatchedKeyIsUnchanged) {
  RedisOperation watch = command_at(0, {"WATCH", "a"}, "+OK\r\n");
  RedisOperation exec = command_at(40, {"SET", "b", "1"}, "*1\r\n+OK\r\n");
  exec.is_transaction = true;
  watch.watch = exec.watch = 1;
  EXPECT_EQ(verdict_of({watch, command_at(20, {"INCR", "c"}, ":1\r\n"), exec}),
            Verdict::Linearizable);
  EXPECT_EQ(verdict_of({watch, command_at(20, {"INCR", "a"}, ":1\r\n"), exec}),
            Verdict::NotLinearizable);
}

TEST(RedisHistory, NoElementGoesToTwoClients) {
  const RedisOperation push = command_at(0, {"RPUSH", "a", "x"}, ":1\r\n");
  const RedisOperation pop = command_at(20, {"LPOP", "a"}, "$1\r\nx\r\n");
  EXPECT_EQ(verdict_of({push, pop, command_at(21, {"LPOP", "a"}, "$-1\r\n")}),
            Verdict::Linearizable);
  EXPECT_EQ(verdict_of({push, pop, command_at(21, {"LPOP", "a"}, "$1\r\nx\r\n")}),
            Verdict::NotLinearizable);
}

}  // namespace
}  // namespace ovid::service_sim
