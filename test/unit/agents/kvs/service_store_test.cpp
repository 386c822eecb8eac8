#include <map>
#include <random>
#include <set>

#include "../kinds/steps.hpp"
#include <gtest/gtest.h>

#include "agents/kvs/redis_commands.hpp"
#include "agents/legacy_json/kvs/numbered_store.hpp"

namespace ovid::agents {
namespace {

std::string redis(const resp::Arguments& arguments) {
  std::string text = resp::header('*', arguments.size());
  for (const std::string_view each : arguments) resp::append_bulk(text, each);
  return text;
}

std::string multi(const std::string& commands) {
  return redis({"MULTI"}) + commands + redis({"EXEC"});
}

struct OnlyReplies final : agent::Effects {
  void send(const agent::Destination& to, std::string_view contents) override {
    EXPECT_TRUE(to == agent::Destination(agent::Route{{40000}}));
    replies.emplace_back(contents);
  }
  void timer(agent::TimerId, base::Duration, base::Duration) override { FAIL(); }
  void cancel(agent::TimerId) override { FAIL(); }
  void reply(base::ClientId, base::Rope) override { FAIL(); }
  void append(std::string_view) override { FAIL(); }
  void checkpoint(std::string_view) override { FAIL(); }
  void note(base::Severity, std::string_view) override { FAIL(); }
  void crash(agent::Crash) override { FAIL(); }

  std::vector<std::string> replies;
};

struct ServiceStore {
  explicit ServiceStore(std::size_t capacity = 1 << 30, const base::Rope& image = {})
      : agent(NumberedStore::Service{capacity}) {
    std::vector<std::string_view> pieces;
    for (const base::Bytes& each : image) pieces.push_back(each.view());
    agent::Recovered recovered;
    if (!pieces.empty()) recovered = {pieces.front(), std::span(pieces).subspan(1)};
    after(agent, agent::Start{{}, 1, recovered});
  }
  std::string operator()(const std::string& request) {
    OnlyReplies effects;
    agent.step(agent::Delivery{{40000}, request}, effects);
    EXPECT_EQ(effects.replies.size(), 1U);
    return effects.replies.at(0);
  }

  NumberedStore agent;
};

std::vector<std::pair<std::string, std::string>> entries_of(const KeyTable& table) {
  std::vector<std::pair<std::string, std::string>> entries;
  table.scan({}, 0, [&](KeyTable::Position, std::string_view key, const Value& value) {
    entries.emplace_back(key, value.string);
    return true;
  });
  return entries;
}

TEST(KeyTableTest, MatchesAMapAndLeavesEarlierSnapshotsUnchanged) {
  std::mt19937 random(1);
  Keyspace keyspace;
  KeyTable& table = keyspace.table(0);
  std::map<std::string, std::string> model;
  for (int round = 0; round < 20; ++round) {
    base::PieceStream pages = keyspace.stream({});
    KeyTable expected;
    for (const auto& [key, value] : model) expected.assign(key, {.string = value});
    for (int i = 0; i < 1000; ++i) {
      const std::string key = (i % 8 == 0 ? "" : "{tag}") + std::to_string(random() % 500);
      ASSERT_EQ(table.find(key).value_or(Value{.string = "none"}).string,
                model.contains(key) ? model[key] : "none");
      if (static_cast<int>(random() % 20) <= round) {
        model.erase(key);
        table.assign(key, nullptr);
      } else {
        model[key].assign(random() % (i % 30 == 0 ? 9000 : 200), static_cast<char>(i));
        table.assign(key, {.string = model[key]});
      }
    }
    ASSERT_EQ(table.count({}).keys, model.size());
    KeyTable loaded;
    while (!pages.empty()) loaded.load_page(pages.take().view());
    ASSERT_TRUE(entries_of(loaded) == entries_of(expected));
    ASSERT_EQ(loaded.bytes(), expected.bytes());
  }
}

TEST(KeyTableTest, ThePageFormatIsStable) {
  using namespace std::string_view_literals;
  const auto page = "\0\xc0\x30\x62\x29\1\0\0\0\2\0\0\0axy"sv;
  KeyTable table;
  for (std::size_t size = 1; size < page.size(); ++size)
    EXPECT_THROW(table.load_page(page.substr(0, size)), std::runtime_error);
  table.load_page(page);
  EXPECT_EQ(table.find("a")->string, "xy");
}

TEST(ServiceStoreTest, AllProtocolsShareOneKeyspace) {
  ServiceStore store;
  EXPECT_EQ(store("get colour"), "No such entry");
  EXPECT_EQ(store("put colour blue"), "ok");
  EXPECT_EQ(store(redis({"SET", "colour", "red", "IFEQ", "green"})), resp::kNull);
  EXPECT_EQ(store(redis({"SET", "colour", "red", "IFEQ", "blue", "GET"})), resp::bulk("blue"));
  EXPECT_EQ(after(store.agent, agent::Delivery{{1}, "7 1 cas colour red pink"}),
            Done{"send route 7: 1 ok"});
  EXPECT_TRUE(store("7 2 delete colour").starts_with("unknown: 7"));
  EXPECT_EQ(store("get colour"), "pink");
}

TEST(ServiceStoreTest, StartsFromTheRecordsOfAJsonStoreWhateverItsCapacity) {
  ServiceStore store(1, {base::Bytes::of("1:1,1:a,1:x,"), base::Bytes::of("7 1 put b y")});
  EXPECT_EQ(store("list"), "a b");
}

TEST(ServiceStoreTest, AboveItsCapacityItStillReadsDeletesAndShrinks) {
  ServiceStore large;
  large(redis({"MSET", "a", "1234", "b", "1234"}));
  ServiceStore store(20, large.agent.snapshot());
  EXPECT_TRUE(store("put c 1").starts_with("the store is full"));
  EXPECT_TRUE(store(redis({"APPEND", "a", "5"})).starts_with("-OOM"));
  EXPECT_TRUE(store(redis({"MSET", "a", "1", "c", "1"})).starts_with("-OOM"));
  EXPECT_EQ(store("get a"), "1234");
  EXPECT_EQ(store(redis({"SET", "a", "12"})), resp::kOk);
  EXPECT_EQ(store("delete b"), "ok");
  EXPECT_EQ(store("put a 123"), "ok");
}

TEST(ServiceStoreTest, EachGrammarReportsTheSharedLimitsInItsOwnWords) {
  ServiceStore store(100);
  const std::string large(kStoredValueBytesMax + 1, 'x');
  EXPECT_EQ(store("put a " + large), "the value is longer than 1048576 bytes");
  EXPECT_EQ(store("put a " + large.substr(1)), "the store is full: its capacity is 100 bytes");
  EXPECT_EQ(after(store.agent, agent::Delivery{{1}, "7 1 put a " + large.substr(1)}),
            Done{"send route 7: 1 refused the store is full: its capacity is 100 bytes"});
  EXPECT_EQ(store(redis({"SET", "a", large.substr(1)})),
            "-OOM the store is full: its capacity is 100 bytes\r\n");
  EXPECT_EQ(store.agent.state_bytes(), 0U);
}

TEST(ServiceStoreTest, ATransactionBeyondALimitHasNoEffect) {
  ServiceStore store;
  const std::string large(600'000, 'x');
  store(redis({"MSET", "large", large, "n", "1", "untouched", "2"}));
  const std::string before = base::flatten(store.agent.snapshot());
  const std::string writes = redis({"INCR", "n"}) + redis({"INCR", "new"}) +
                             redis({"GETDEL", "large"}) + redis({"FLUSHALL"}) +
                             redis({"SET", "k", large});
  EXPECT_EQ(store(multi(writes + redis({"GET", "k"}))),
            reply_too_long_error(agent::kContentsBytesMax));
  EXPECT_TRUE(store(multi(writes + redis({"APPEND", "k", large}))).starts_with("-ERR value"));
  EXPECT_TRUE(store(multi(writes + redis({"NOPE"}))).starts_with("-ERR unknown"));
  EXPECT_TRUE(base::flatten(store.agent.snapshot()) == before);
}

TEST(ServiceStoreTest, APatternThatBacktracksRunsOutOfBudget) {
  Keyspace keyspace;
  keyspace.table(0).assign(std::string(100'000, 'a'), Value{});
  Transaction transaction(keyspace, {});
  transaction.charge((1 << 28) - 1'000'000);
  EXPECT_TRUE(execute_redis(redis({"KEYS", '*' + std::string(50'000, 'a') + 'b'}), transaction)
                  .starts_with("-ERR request exceeds the work limit"));
}

TEST(ServiceStoreTest, MergedPartsEqualTheWholeReply) {
  const agent::Traits traits = store_traits();
  ServiceStore store;
  store.agent.set_level(2);
  for (int i = 0; i < 100; ++i) store(redis({"SET", "a " + std::to_string(i), "v"}));
  for (int i = 0; i < 40; ++i)
    store(redis({"SET", std::to_string(i) + std::string(100'000, 'k'), "v"}));
  for (const std::string& request :
       {std::string("list"), std::string("list a"), redis({"DBSIZE"}), redis({"KEYS", "a*"}),
        redis({"KEYS", "*"}), redis({"FLUSHALL"})}) {
    EXPECT_EQ(traits.scope(request).split, agent::Split::All);
    const std::string merged = traits.merge(
        request, {store(traits.narrow(request, {0, 9000})), store(traits.narrow(request, {9000}))});
    EXPECT_TRUE(merged == store(request)) << request;
  }
}

TEST(ServiceStoreTest, AScanReturnsEachKeyOnceWhileShardBoundariesMove) {
  const agent::Traits traits = store_traits();
  ServiceStore store;
  std::multiset<std::string> expected;
  for (int i = 0; i < 600; ++i)
    store(redis(
        {"SET", *expected.insert((i % 2 == 0 ? "" : "{tag}") + std::to_string(i)), "some value"}));
  std::mt19937 random(1);
  std::multiset<std::string> found;
  std::string cursor = "0";
  do {
    const std::string request = redis({"SCAN", cursor});
    agent::SlotRange slots = traits.scope(request).slots;
    slots.end = std::min(slots.end, static_cast<std::uint16_t>(slots.first + 1 + random() % 900));
    const std::string reply = store(traits.narrow(request, slots)).replace(0, 2, "*1");
    std::string_view rest = reply;
    resp::Arguments strings;
    ASSERT_TRUE(resp::take_command(rest, strings));
    cursor = strings[0];
    resp::take_command(rest, strings);
    for (const std::string_view key : strings) found.emplace(key);
  } while (cursor != "0");
  EXPECT_EQ(found, expected);
}

}  // namespace
}  // namespace ovid::agents
