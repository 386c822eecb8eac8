// Deadlines, watches, databases and levels, and what snapshots and moves make of them.

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <optional>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/kvs/command.hpp"
#include "agents/kvs/key_value_store.hpp"
#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/salvage.hpp"
#include "agents/kvs/script.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

using namespace std::chrono_literals;

/// Words separated by spaces. Several commands, separated by commas, are a transaction.
std::string encode(std::string_view commands) {
  const bool is_transaction = commands.find(',') != std::string_view::npos;
  std::string text;
  for (; !commands.empty(); commands = base::halves_of(commands, ',').second) {
    std::string words;
    std::size_t count = 0;
    for (auto left = base::halves_of(commands, ',').first; !left.empty();
         left = base::first_word(left).second, ++count)
      resp::append_bulk(words, base::first_word(left).first);
    text += resp::header('*', count) + words;
  }
  return is_transaction ? fmt::format("{}{}{}", resp::kMulti, text, resp::kExec) : text;
}

/// A store with its host.
class Shard final : private agent::Effects {
 public:
  explicit Shard(const base::Rope& image = {}, std::uint64_t incarnation = 1,
                 std::size_t capacity = 1 << 30)
      : store({capacity}) {
    std::vector<std::string_view> pieces;
    for (const base::Bytes& each : image) pieces.push_back(each.view());
    store.set_level(2);
    store.step(agent::Start{{}, 1, agent::Recovered{{}, pieces}, {incarnation}}, *this);
  }

  std::string call(const std::string& message, std::uint16_t port = agent::kFirstCallPort) {
    asked_time = false;
    store.step(agent::Delivery{{port}, message}, *this);
    return reply_;
  }
  /// The reply, with spaces for its line ends.
  std::string operator()(std::string_view commands, const Envelope& envelope = {}) {
    std::string text = call(encode_envelope(envelope) + encode(commands));
    std::erase(text, '\r');
    std::ranges::replace(text, '\n', ' ');
    return text.substr(0, text.size() - 1);
  }
  Envelope watch(const std::string& key, Database database = 0) {
    const std::string reply = (*this)("watch " + key, {database});
    return {.watched = {{database, key, std::stoull(reply.substr(4))}}};
  }
  bool commits(const Envelope& watched) { return (*this)("ping,", watched) == "*1 +PONG"; }

  void pass_without_timers(base::Duration duration) {
    time = {time.unix_time + duration, time.elapsed + duration};
  }
  void pass(base::Duration duration) {
    const base::Duration end = time.elapsed + duration;
    while (due && *due <= end) {
      pass_without_timers(std::max(*std::exchange(due, {}) - time.elapsed, 0ns));
      store.step(agent::Timer{}, *this);
    }
    pass_without_timers(end - time.elapsed);
  }
  void import(const base::Rope& pieces, base::Duration shift) {
    for (const base::Bytes& piece : pieces) store.import_shifted(piece.view(), shift, *this);
  }
  void move_to(Shard& other, agent::SlotRange slots = {}) {
    other.import(store.export_slots(slots), other.time.elapsed - time.elapsed);
    store.drop_slots(slots, *this);
  }

  KeyValueStore store;
  agent::StepTime time{1'000'000s, 50s};
  std::optional<base::Duration> due;
  bool asked_time = false;
  std::vector<std::string> notices;

 private:
  void send(const agent::Destination&, std::string_view contents) override { reply_ = contents; }
  void timer(agent::TimerId, base::Duration min, base::Duration) override {
    due = time.elapsed + min;
  }
  void reply(base::ClientId, base::Rope text) override { notices.push_back(base::flatten(text)); }
  agent::StepTime step_time() override {
    asked_time = true;
    return time;
  }
  void cancel(agent::TimerId) override { FAIL(); }
  void append(std::string_view) override { FAIL(); }
  void checkpoint(std::string_view) override { FAIL(); }
  void note(base::Severity, std::string_view) override { FAIL(); }
  void crash(agent::Crash) override { FAIL(); }

  std::string reply_;
};

/// Everything that a client can see.
std::string contents_of(Shard& shard) {
  std::string all = std::to_string(shard.store.state_bytes());
  for (Database database = 0; database < 3; ++database) {
    all += shard("keys *,dbsize", {database});
    for (const char* key : {"a", "b", "c", "{a}1"})
      all += shard(fmt::format("type {0},pttl {0},get {0},lrange {0} 0 -1,hgetall {0}", key),
                   {database});
  }
  return all;
}

TEST(Expiry, ReadsAndPlainWritesDoNotAskForTheTime) {
  Shard shard;
  shard("set lease v px 100");
  for (const char* command : {"set k v", "incr n", "get k", "get lease", "keys *", "dbsize"}) {
    shard(command);
    EXPECT_FALSE(shard.asked_time) << command;
  }
}

TEST(Expiry, AKeyLastsItsTimeAndThenFreesItsMemoryUnread) {
  Shard shard;
  shard.pass(900us);
  shard("set late v ex 5,set k v px 100,rpush list x,pexpire list 100");
  shard.pass(100ms);
  EXPECT_EQ(shard("exists k list"), ":2");
  shard.pass(1ms);
  EXPECT_EQ(shard("exists k list"), ":0");
  shard.pass(5s);
  EXPECT_EQ(shard.store.state_bytes(), 0U);
  EXPECT_FALSE(shard.due) << "an idle store writes nothing";
  EXPECT_EQ(parse_statistics(shard.call(std::string(kStatisticsRequest)))->expired_keys, 3U);
}

TEST(Expiry, AnEarlierDeadlineBringsTheTimerForward) {
  Shard shard;
  shard("set late v ex 100");
  shard("set early v pxat 1000000010");
  shard.pass(11ms);
  EXPECT_EQ(shard("get early"), "$-1");
}

TEST(Expiry, ManyKeysGoInBoundedSteps) {
  Shard shard;
  for (int i = 0; i < 5000; ++i) shard(fmt::format("set {} v px 1", i));
  shard.pass(2ms);
  EXPECT_EQ(shard.store.state_bytes(), 0U);
}

TEST(Expiry, AKeyThatWasReportedGoneStaysGoneInEveryGrammar) {
  Shard shard;
  shard("set k v px 10");
  shard.pass_without_timers(20ms);
  EXPECT_EQ(shard("get k"), "$1 v") << "that time is not logged yet";
  EXPECT_EQ(shard("ttl k"), ":-2");
  Shard restarted(shard.store.snapshot());
  Shard other({}, 2);
  other.import(shard.store.export_slots({}), other.time.elapsed - shard.time.elapsed);
  for (Shard* const each : {&shard, &restarted, &other}) {
    EXPECT_EQ((*each)("get k,dbsize,keys *,scan 0"), "*4 $-1 :0 *0 *2 $1 0 *0");
    EXPECT_EQ(each->call("get k"), "No such entry");
    EXPECT_EQ(each->call("list"), "");
    EXPECT_EQ((*each)("randomkey,incr k,ttl k"), "*3 $-1 :1 :-1");
  }
}

TEST(Expiry, AJumpOfUnixTimeEndsOnlyAbsoluteDeadlines) {
  Shard shard;
  shard("set relative v ex 60,set absolute v exat 1000060");
  shard.time.unix_time += 1h;
  shard.pass(1s);
  EXPECT_EQ(shard("ttl relative,ttl absolute"), "*2 :59 :-2");
}

TEST(Expiry, AMoveCarriesTheTimeThatRemainsToTheNanosecond) {
  for (const base::Duration elapsed : {1'000'400us, 900'000'700us}) {
    for (const bool has_expired : {false, true}) {
      Shard source;
      Shard target({}, 2);
      target.time.elapsed = elapsed;
      source("set k v px 100,hset h f v,pexpire h 100");
      source.pass_without_timers(has_expired ? 101ms : 40ms);
      EXPECT_EQ(source("pttl k"), has_expired ? ":-2" : ":60");
      source.move_to(target);
      EXPECT_EQ(target("exists k h"), has_expired ? ":0" : ":2");
      target.pass(60'999us);
      EXPECT_EQ(target("exists k h"), has_expired ? ":0" : ":2");
      target.pass(2ms);
      EXPECT_EQ(target.store.state_bytes() + source.store.state_bytes(), 0U);
    }
  }
}

TEST(Watch, EveryChangeAbortsTheTransaction) {
  for (const char* change : {"set k v", "del k,set k v", "expire k 99", "flushdb", "flushall",
                             "swapdb 0 1", "rename k other", "move k 1", "append k x"}) {
    Shard shard;
    shard("set k v");
    const Envelope watched = shard.watch("k");
    shard(change);
    shard.watch("k");  // by another client
    EXPECT_EQ(shard("set new v,", watched), "*-1") << change;
    EXPECT_EQ(shard("exists new"), ":0");
  }
}

TEST(Watch, NothingElseDoes) {
  Shard shard;
  shard("set k v");
  const Envelope present = shard.watch("k");
  const Envelope absent = shard.watch("k", 1);
  shard("set {k}1 v,del {k}1,setnx k w,persist k,get k,swapdb 2 3");
  shard("set k v", {2});
  shard("flushdb,del k", {1});
  EXPECT_TRUE(shard("set k w,setrange k 9999999 x").starts_with("-ERR value exceeds"));
  shard.watch("k");
  EXPECT_TRUE(shard.commits(present));
  EXPECT_TRUE(shard.commits(absent));
  shard("set k v,del k", {1});
  EXPECT_TRUE(shard.commits(present));
  EXPECT_FALSE(shard.commits(absent));
}

TEST(Watch, ExpiryCountsOnlyAfterTheWatch) {
  Shard shard;
  shard("set before v px 1,set after v px 50");
  shard.pass_without_timers(10ms);
  const Envelope before = shard.watch("before");
  const Envelope after = shard.watch("after");
  shard.pass_without_timers(50ms);
  EXPECT_EQ(shard("set x v,", after), "*-1");
  shard.pass(1ms);
  EXPECT_FALSE(shard.commits(after));
  EXPECT_TRUE(shard.commits(before));
  shard.pass(1h);
  EXPECT_FALSE(shard.commits(before));
  EXPECT_FALSE(shard.due);
}

TEST(Watch, SurvivesRestartsAndMovesAndNeedsNoCapacity) {
  Shard first({}, 1, 1);
  const Envelope watched = first.watch("k");
  Shard restarted(first.store.snapshot());
  Shard target({}, 2);
  restarted.move_to(target, agent::SlotRange::of_key("k"));
  EXPECT_TRUE(target.commits(watched));
  target("set k v");
  target.watch("k");
  EXPECT_FALSE(target.commits(watched));
  const std::string request = encode_envelope(watched) + encode("ping,");
  EXPECT_EQ(redis_scope(request).slots, agent::SlotRange::of_key("k"));
}

std::string random_write(std::mt19937& random) {
  const std::vector<std::string_view> forms{"set {0} {1}",
                                            "set {0} v ex 50",
                                            "expireat {0} 2000000",
                                            "persist {0}",
                                            "del {0}",
                                            "rpush {0} {2}",
                                            "rpush {0} {2} {2} x",
                                            "lpop {0}",
                                            "hset {0} {1} {2}",
                                            "rename {0} {1}",
                                            "copy {0} {1} db 1 replace",
                                            "move {0} 2",
                                            "swapdb 0 1",
                                            "swapdb 1 2",
                                            "flushdb"};
  const std::vector<std::string_view> keys{"a", "b", "c", "{a}1"};
  const std::string_view form = forms[random() % forms.size()];
  const std::string_view key = keys[random() % keys.size()];
  return fmt::format(fmt::runtime(form), key, keys[random() % keys.size()], std::string(700, 'x'));
}

TEST(Keyspace, RollbackSnapshotsAndMovesPreserveEverything) {
  std::mt19937 random(1);
  Shard shard;
  for (int round = 0; round < 40; ++round) {
    shard.store.set_level(round < 20 ? 2 : agent::kPackedLevel);
    const base::Rope earlier = shard.store.snapshot();
    const std::string earlier_bytes = base::flatten(earlier);
    std::string undone;
    for (int i = 0; i < 12; ++i) {
      shard(random_write(random), {static_cast<Database>(i % 2)});
      undone += random_write(random) + ',';
    }
    const std::string expected = contents_of(shard);
    shard.notices.clear();
    ASSERT_TRUE(shard(undone + "setrange new 9999999 x").starts_with("-ERR value exceeds"));
    ASSERT_TRUE(shard.notices.empty());
    ASSERT_EQ(contents_of(shard), expected);
    Shard restarted(shard.store.snapshot());
    ASSERT_EQ(contents_of(restarted), expected);
    Shard target({}, 2);
    target.time.elapsed = 7h;
    for (const agent::SlotRange slots : {agent::SlotRange{9000}, {0, 9000}})
      restarted.move_to(target, slots);
    ASSERT_EQ(contents_of(target), expected);
    ASSERT_EQ(restarted.store.state_bytes(), 0U);
    ASSERT_TRUE(base::flatten(earlier) == earlier_bytes);
  }
}

TEST(Keyspace, ALargeCollectionTravelsInSmallPiecesEvenAcrossARestart) {
  Shard source;
  for (int i = 0; i < 300; ++i) source(fmt::format("rpush list {:0>500}", i));
  const base::Rope pieces = source.store.export_slots({});
  for (const base::Bytes& piece : pieces) EXPECT_LT(piece.size(), 4096U);
  Shard target({}, 2);
  target.import({pieces.begin(), pieces.begin() + 50}, {});
  Shard restarted(target.store.snapshot(), 2);
  restarted.import({pieces.begin() + 50, pieces.end()}, {});
  EXPECT_TRUE(restarted("lrange list 0 -1") == source("lrange list 0 -1"));
  EXPECT_EQ(restarted.call("get list"), "the key holds a list, not a string");

  base::Rope damaged = pieces;
  damaged.erase(damaged.begin() + 50);
  EXPECT_EQ(Shard(damaged)("dbsize"), ":0");
}

/// Adds five small collections for each number below `count`, all in one slot.
void add_small_collections(Shard& shard, int count) {
  shard.store.set_level(agent::kPackedLevel);
  for (int i = 0; i < count; ++i)
    shard(
        fmt::format("hset {{a}}h{0} f {0},rpush {{a}}l{0} x y,sadd {{a}}s{0} 1 m,"
                    "zadd {{a}}z{0} 2 a -1 c 2 b,xadd {{a}}x{0} 1 f v,expire {{a}}h{0} 9",
                    i));
}

std::ptrdiff_t collection_headers(const base::Rope& pieces) {
  return std::ranges::count(pieces, PieceHeader::Kind::Collection, [](const base::Bytes& piece) {
    return PieceHeader(piece.view()).kind;
  });
}

TEST(Keyspace, SmallCollectionsHavePiecesOfTheirOwnOnlyBelowThePackedLevel) {
  Shard shard;
  add_small_collections(shard, 200);
  for (const auto& [level, headers] :
       {std::pair(agent::kPackedLevel - 1, 1000), {agent::kPackedLevel, 0}}) {
    shard.store.set_level(static_cast<agent::Level>(level));
    const base::Rope pieces = shard.store.snapshot();
    EXPECT_EQ(collection_headers(pieces), headers);
    const MendedPieces mended = mend_pieces({&pieces, 1});
    EXPECT_EQ(collection_headers(mended.pieces), headers);
    Shard restarted(mended.pieces);
    EXPECT_EQ(restarted.store.state_bytes(), shard.store.state_bytes());
    EXPECT_EQ(restarted("zrange {a}z7 0 -1,ttl {a}h7"), "*2 *3 $1 c $1 a $1 b :9");
    restarted.store.set_level(agent::kPackedLevel);
    EXPECT_LT(restarted.store.snapshot().size(), 60U);
  }
}

TEST(Keyspace, AStreamYieldsTheStateAtWhichItWasOpened) {
  for (const agent::Level level : {agent::kStreamsLevel, agent::kPackedLevel}) {
    Shard shard;
    add_small_collections(shard, 400);
    shard.store.set_level(level);
    const std::string large(2000, 'x');
    for (int i = 0; i < 400; i += 3) shard(fmt::format("rpush {{a}}l{} {}", i, large));
    const std::string expected = base::flatten(shard.store.snapshot());
    base::PieceStream stream = shard.store.stream_snapshot();
    EXPECT_EQ(stream.bytes(), expected.size());
    std::string actual;
    for (int i = 0; !stream.empty(); ++i) {
      shard(fmt::format("rpop {{a}}l{0},hset {{a}}h{0} f {1},del {{a}}z{0}", i, large));
      if (i == 200) shard("flushall");
      actual += stream.take().view();
    }
    EXPECT_TRUE(actual == expected);
  }
}

TEST(Keyspace, ADamagedPackedCollectionIsRefusedOrRemainsReadable) {
  Shard shard;
  add_small_collections(shard, 1);
  const base::Bytes page = shard.store.export_slots({}).at(1);
  std::size_t refused = 0;
  for (std::size_t bit = 8; bit < 8 * page.size(); ++bit) {
    std::string damaged(page.view());
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
    Keyspace keys;
    try {
      keys.restore(damaged);
    } catch (const std::runtime_error&) {
      ++refused;
      EXPECT_EQ(keys.bytes(), 0U);
    }
    EXPECT_EQ(base::size_of(keys.share({})), keys.stream({}).bytes());
  }
  EXPECT_GT(refused, page.size());
}

TEST(Keyspace, AMalformedSortedSetIsRefusedEveryTime) {
  Shard shard;
  shard("zadd z 1 a");
  const base::Rope pieces = shard.store.export_slots({});
  std::string page(pieces.at(2).view());
  page.back() = 'b';
  Keyspace keys;
  keys.restore(pieces[1].view());
  EXPECT_THROW(keys.restore(page), std::runtime_error);
  EXPECT_THROW(keys.restore(page), std::runtime_error);
}

TEST(Keyspace, KeysExpireInTheOrderOfTheirDeadlinesAndPositions) {
  std::mt19937 random(1);
  KeyTable table;
  const std::string text(200, 'x');
  for (int i = 0; i < 8000; ++i) {
    Value value{.string = text};
    if (i % 7 != 0) value.deadline = {Clock::Unix, static_cast<std::int64_t>(random() % 300)};
    table.assign(fmt::format("{}{}", i % 4 == 0 ? "" : "{a}", random() % 4000), value);
  }
  std::set<std::tuple<std::int64_t, KeyTable::Position, std::string>> expected;
  table.scan({}, 0, [&](KeyTable::Position at, std::string_view key, const Value& value) {
    if (value.deadline) expected.emplace(value.deadline->ms, at, key);
    return true;
  });
  EXPECT_EQ(static_cast<std::ptrdiff_t>(table.count_expired({}, {.unix_ms = 100})),
            std::distance(expected.begin(), expected.lower_bound({100, 0, ""})));
  for (const auto& [ms, position, key] : expected) {
    ASSERT_EQ(table.first_deadline(Clock::Unix), (Deadline{Clock::Unix, ms}));
    ASSERT_EQ(table.first_to_expire(Clock::Unix), key);
    table.assign(key, nullptr);
  }
  EXPECT_FALSE(table.first_deadline(Clock::Unix));
}

TEST(Keyspace, SmallKeysDoNotCopyALargeNeighbour) {
  Shard shard;
  shard("set {a}large " + std::string(100'000, 'x'));
  const base::Rope before = shard.store.export_slots({});
  for (int i = 0; i < 20; ++i) shard(fmt::format("set {{a}}{0} v,del {{a}}{0}", i * 7919));
  const base::Rope after = shard.store.export_slots({});
  ASSERT_EQ(after.size(), 1U);
  EXPECT_TRUE(after[0].view().data() == before[0].view().data());
}

TEST(Keyspace, ReplicasDrawTheSameRandomKeys) {
  Shard shard;
  shard("mset {t}1 v {t}2 v other v,randomkey");
  Shard replica(shard.store.snapshot());
  std::set<std::string> drawn;
  for (int i = 0; i < 30; ++i)
    EXPECT_EQ(*drawn.insert(shard("randomkey")).first, replica("randomkey"));
  EXPECT_EQ(drawn.size(), 3U);
}

TEST(Keyspace, CommandsOnAllKeysWorkInParts) {
  const agent::Traits traits = store_traits();
  Shard shard({}, 1, 1000);
  const auto in_parts = [&](const std::string& request) {
    EXPECT_EQ(traits.scope(request).split, agent::Split::All);
    return traits.merge(request, {shard.call(traits.narrow(request, {0, 9000})),
                                  shard.call(traits.narrow(request, {9000}))});
  };
  shard("set a v ex 9,set b v");
  EXPECT_EQ(in_parts(encode("swapdb 0 5")), resp::kOk);
  const StoreStatistics usage = parse_statistics(in_parts(std::string(kStatisticsRequest))).value();
  EXPECT_EQ(usage.capacity, 1000U);
  EXPECT_EQ(usage.used_bytes, shard.store.state_bytes());
  EXPECT_EQ(usage.databases[5].keys, 2U);
  EXPECT_EQ(usage.databases[5].expires, 1U);
  shard("del b", {5});
  EXPECT_EQ(in_parts(encode_envelope({5, true}) + encode("randomkey")), resp::bulk("a"));
}

TEST(PubSub, WithShardsOnlyRequestsForSlot0MayPublish) {
  if (script_obstacle()) GTEST_SKIP() << *script_obstacle();
  const auto script = [](const char* keys) {
    return fmt::format("eval redis.pcall(unpack(ARGV)) {} publish c m", keys);
  };
  Shard shard;
  shard.store.set_served_slots({{0, 9000}});
  const Envelope watched = shard.watch("k");
  EXPECT_TRUE(shard("publish c m,", watched).starts_with("-CROSSSLOT"));
  for (const std::string& request :
       std::vector<std::string>{"set k v,publish c m", script("1 k"), "set k v," + script("0")})
    EXPECT_TRUE(shard(request).starts_with("-CROSSSLOT")) << request;
  EXPECT_EQ(shard.store.state_bytes(), 0U);
  EXPECT_TRUE(shard.notices.empty());
  for (const std::string& request :
       std::vector<std::string>{"publish c m", "set {3560}k v,publish c m", script("0")})
    shard(request);
  shard.store.set_served_slots({agent::SlotRange{}});
  EXPECT_EQ(shard("set k v,publish c m"), "*2 +OK :0");
  EXPECT_EQ(shard.notices.size(), 4U);
}

/// A store with the stream s and its group g.
struct Jobs {
  explicit Jobs(agent::Level level, std::size_t capacity = 1 << 30) : shard({}, 1, capacity) {
    shard.store.set_level(level);
    shard("xgroup create s g 0 mkstream");
  }
  /// The entries in the reply to XREAD or XREADGROUP, or -1 for an error.
  int read(const std::string& command) {
    const std::string reply = shard(command);
    if (reply.starts_with('-')) return -1;
    return reply == "*-1" ? 0 : std::stoi(reply.substr(reply.find(" s *") + 4));
  }
  int take(const std::string& options = "") {
    return read("xreadgroup group g ann " + options + "streams s >");
  }
  /// A field of XINFO GROUPS, in RESP.
  std::string info(const std::string& name) {
    const std::string reply = shard("xinfo groups s");
    return std::string(base::first_word(&reply[reply.find(name) + name.size() + 1]).first);
  }

  Shard shard;
};

TEST(Workers, DrainAFullStoreFromLevel4) {
  for (const char* take :
       {"xreadgroup group g ann streams s >", "xreadgroup group g new noack streams s >",
        "xautoclaim s g another 0 0", "xclaim s g another 0 1-1", "lmove l taken left right",
        "xgroup createconsumer s g new", "brpoplpush l taken 0",
        "xreadgroup group g ann count 1 streams s >,xack s g 1-1"})
    for (const agent::Level level : {agent::Level{3}, agent::Level{4}}) {
      Jobs jobs(level, 2000);
      jobs.shard(
          "xadd s 1-1 a b,xadd s 1-2 a b,rpush l a b,xreadgroup group g x count 1 streams s >");
      while (jobs.shard("append filler x").starts_with(':')) continue;
      EXPECT_EQ(jobs.shard(take).starts_with("-OOM"), level == 3) << take;
      EXPECT_TRUE(jobs.shard("append filler x").starts_with("-OOM")) << take;
      EXPECT_TRUE(jobs.shard(take + std::string(",xadd s * a b")).starts_with("-OOM")) << take;
    }
}

TEST(Workers, TheirReserveIsBounded) {
  Jobs jobs(4, 10'000);
  for (int i = 0; i < 100; ++i) jobs.shard("xadd s * a b");
  const std::string take =
      "xreadgroup group g " + std::string(1 << 19, 'c') + " count 1 streams s >";
  while (jobs.read(take) == 1) continue;
  EXPECT_TRUE(jobs.shard(take).starts_with("-OOM"));
  EXPECT_NEAR(static_cast<double>(jobs.shard.store.state_bytes()), 63 << 20, 2 << 20);
}

TEST(Workers, GetABacklogInPagesFromLevel4) {
  const std::string name(20'000, 'c');  // it makes each delivery costly
  for (const agent::Level level : {agent::Level{3}, agent::Level{4}}) {
    Jobs jobs(level);
    for (int i = 0; i < 3000; ++i) jobs.shard("xadd s * a b");
    jobs.shard("xgroup create s " + name + " 0");
    const std::string take = "xreadgroup group " + name + " ann streams s ";
    const int first = jobs.read(take + ">");
    ASSERT_EQ(first < 0, level == 3);
    if (level == 3) continue;
    int taken = first;
    for (int page = 0; (page = jobs.read(take + ">")) > 0;) taken += page;
    EXPECT_LT(first, 3000);
    EXPECT_EQ(taken, 3000);
    EXPECT_GT(jobs.read(take + "0"), 0);
  }
}

TEST(Workers, GetLargeEntriesInPages) {
  Jobs jobs(4);
  for (int i = 0; i < 70; ++i) jobs.shard("xadd s * a " + std::string(1'000'000, 'v'));
  const auto begins = [&](const char* command, const std::string& count) {
    return jobs.shard.call(encode(command)).starts_with("*1\r\n*2\r\n$1\r\ns\r\n*" + count + "\r");
  };
  EXPECT_TRUE(begins("xreadgroup group g ann streams s >", "17"));
  EXPECT_TRUE(begins("xread streams s 0", "59"));
  EXPECT_EQ(jobs.info("lag"), ":53");
}

TEST(ConsumerGroups, TheLagIsWhatAReadReturnsOrNull) {
  std::mt19937 random(1);
  Jobs jobs(4);
  int last = 0, known = 0;
  for (int step = 0; step < 600; ++step) {
    const auto choice = random() % 8;
    if (choice < 4) jobs.shard(fmt::format("xadd s {} a b", ++last));
    if (choice == 4) jobs.shard(fmt::format("xtrim s maxlen {}", random() % 6));
    if (choice == 5 && last > 5) jobs.shard(fmt::format("xdel s {}", last - step % 5));
    if (choice == 6) jobs.take("count 1 ");
    if (choice != 7) continue;
    const std::string lag = jobs.info("lag");
    const int unread = jobs.take();
    EXPECT_TRUE(lag == "$-1" || lag == fmt::format(":{}", unread)) << lag << " at step " << step;
    known += lag != "$-1" ? 1 : 0;
  }
  EXPECT_GT(known, 40);
}

TEST(ConsumerGroups, Level4CorrectsTheCountersThatLevel3HasLeft) {
  Jobs jobs(3);
  for (const int added : {2, 10}) {
    for (int i = 0; i < added; ++i) jobs.shard("xadd s maxlen 3 * a b");
    jobs.take();
  }
  EXPECT_EQ(jobs.info("lag"), ":7");
  jobs.shard.store.set_level(4);
  EXPECT_EQ(jobs.info("lag"), ":0");
  jobs.shard("xadd s * a b");
  jobs.take();
  EXPECT_EQ(jobs.info("entries-read"), ":13");
}

TEST(ConsumerGroups, WithoutRemovalsTheLagFollowsEntriesreadAsInRedis) {
  Jobs jobs(4);
  jobs.shard("xadd s * a b,xadd s * a b,xadd s * a b,xgroup setid s g $ entriesread 1");
  EXPECT_EQ(jobs.info("lag"), ":2");
}

TEST(Levels, JoinedReadsGetNoLargeReplyFromLevel8On) {
  Shard shard;
  shard("set large " + std::string(600'000, 'x'));
  const std::string get = resp::command({"GET", "large"});
  const std::string reads = std::string(resp::kMulti) + get + get + std::string(resp::kExec);
  const std::string joined = "@0 16384 " + reads;
  shard.store.set_level(7);
  EXPECT_TRUE(shard.call(joined).starts_with("*2"));
  shard.store.set_level(8);
  EXPECT_TRUE(shard.call(joined).starts_with("-ERR reply exceeds"));
  EXPECT_TRUE(shard.call(reads).starts_with("*2"));
}

TEST(Levels, RequestsThatLevel1RefusedStayRefused) {
  Shard shard;
  shard.store.set_level(agent::kFirstLevel);
  EXPECT_EQ(shard("set old v,set k v ex 9"), "*2 +OK -ERR key expiry is not supported");
  EXPECT_EQ(shard("expire old 0"), "-ERR command 'expire' is not supported: keys do not expire");
  EXPECT_TRUE(shard("del old,rename old k").starts_with("-ERR unknown command 'rename'"));
  EXPECT_TRUE(shard("flushall", {1}).starts_with("-ERR Protocol error"));
  shard("set large " + std::string(600'000, 'x'));
  EXPECT_TRUE(shard("del old,mget large large").starts_with("-ERR reply exceeds"));
  EXPECT_EQ(shard("exists old k"), ":1");
  for (const base::Bytes& piece : shard.store.snapshot()) EXPECT_EQ(piece.view()[0], '\0');
  shard.store.set_level(2);
  EXPECT_TRUE(shard("set k v ex 9,mget large large").starts_with("*2 +OK *2"));
}

TEST(Levels, Level1RoutesLaterCommandsToSlot0) {
  const agent::SlotRange own = agent::SlotRange::of_key("k");
  EXPECT_EQ(store_traits().scope(encode("lpush k v")).slots, own);
  EXPECT_EQ(store_slots(encode("lpush k v"), 1), (agent::SlotRange{0, 1}));
  EXPECT_EQ(store_slots(encode_envelope({1}) + encode("get k"), 1), (agent::SlotRange{0, 1}));
  EXPECT_EQ(store_slots(encode("set k v ex 9,expire other 1"), 1), own);
}

TEST(Levels, AMessageThatAnEarlierLevelHasRoutedTouchesNoKeyOfAnotherShard) {
  constexpr std::uint16_t kAgentPort = 1;
  Shard shard;
  shard.store.set_served_slots({{0, 1}, agent::SlotRange::of_key("own")});
  for (const char* command : {"lpush k v", "set own v,expire k 1", "swapdb 0 1"})
    EXPECT_TRUE(shard.call(encode(command), kAgentPort).starts_with("-ERR not executed"))
        << command;
  EXPECT_EQ(shard.store.state_bytes(), 0U);
  EXPECT_EQ(shard.call(encode("lpush own v"), kAgentPort), ":1\r\n");
  shard.store.set_level(agent::kFirstLevel);
  EXPECT_TRUE(shard.call(encode("lpush k v"), kAgentPort).starts_with("-ERR command 'lpush'"));
}

TEST(Levels, ATransactionWithARefusedCommandHasNoEffect) {
  Shard shard;
  for (const std::string refused : {"setbit k 1 1", "subscribe c", "watch k", "get", "nosuch"})
    EXPECT_TRUE(shard("set k v," + refused).starts_with("-ERR")) << refused;
  EXPECT_EQ(shard("dbsize"), ":0");
}

TEST(CommandTable, TheManualListsIt) {
  std::ifstream file(OVID_REDIS_MANUAL);
  std::string manual(std::istreambuf_iterator<char>(file), {});
  const std::size_t begin = manual.find("| group | commands |");
  const std::size_t end = manual.find("\n<!-- end of generated tables -->");
  ASSERT_LT(begin, end);
  ASSERT_NE(end, std::string::npos);
  if (std::getenv("OVID_UPDATE_MANUAL"))
    std::ofstream(OVID_REDIS_MANUAL) << manual.replace(begin, end - begin, redis::manual_tables());
  else
    EXPECT_EQ(manual.substr(begin, end - begin), redis::manual_tables())
        << "run this test with OVID_UPDATE_MANUAL=1";
}

}  // namespace
}  // namespace ovid::agents
