#include "agents/entities/host/replies.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "../test_shard.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/entities/blake2b.hpp"
#include "agents/entities/images.hpp"
#include "agents/entities/transaction.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

/// By then a key of the default lifetime is gone: a sixteenth later, and two polls of the host.
constexpr base::Duration kKeyIsGone = 1h + 225s + 11s;

/// Returns whether a call with this key is answered without running. It changes nothing.
bool remembers_key(TestShard& shard, const std::string& key, const std::string& entity = "a") {
  shard.hears_of_backlog = true;
  const std::string reply = shard.request("Box/" + entity + "/act?idempotency_key=" + key);
  shard.hears_of_backlog = false;
  return reply == "ok null";
}

void use_key(TestShard& shard, const std::string& key, const std::string& entity = "a") {
  ASSERT_EQ(shard.request("Box/" + entity + "/act?idempotency_key=" + key), "ok null");
}

void use_many_keys(TestShard& shard, int count) {
  shard.application->on_act([](Outcome& outcome) { outcome.state = "1"; });
  for (int key = 0; key < count; ++key) use_key(shard, std::to_string(key));
}

std::size_t stored_keys(const TestShard& shard) {
  return usage_of(shard.stored, Space::Reply).entries +
         usage_of(shard.stored, Space::CompactReply).entries;
}

void expect_no_keys(TestShard& shard) {
  EXPECT_EQ(shard.usage().replies, 0U);
  shard.advance(1min);
  EXPECT_EQ(shard.wakes_at, std::nullopt);
}

/// The parameter is the level of the shard's log.
class IdempotencyKeys : public testing::TestWithParam<int> {
 protected:
  IdempotencyKeys() { shard.log_level = static_cast<agent::Level>(GetParam()); }
  TestShard shard;
};
INSTANTIATE_TEST_SUITE_P(Levels, IdempotencyKeys, testing::Values(4, 5));

TEST_P(IdempotencyKeys, RepeatTheirRepliesForTheirLifetime) {
  shard.advance(224s);
  shard.application->on_act([](Outcome& outcome) { outcome = {Outcome::End::Refused, "no"}; });
  EXPECT_EQ(shard.request("Box/a/act?idempotency_key=k"), "refused no");
  EXPECT_EQ(usage_of(shard.stored, Space::CompactReply).entries, GetParam() < 5 ? 0U : 1U);
  shard.application->on_act([](Outcome& outcome) { outcome.deletes = true; });
  EXPECT_EQ(shard.request("Box/a/act"), "ok null");
  EXPECT_EQ(shard.request("Box/b/act?idempotency_key=k"), "ok null");
  shard.advance(1h - 1ns);
  shard.hears_of_backlog = true;
  EXPECT_EQ(shard.request("Box/a/act?idempotency_key=k"), "refused no");
  EXPECT_TRUE(shard.request("Box/a/act?idempotency_key=k [1]").starts_with("conflict "));
  shard.hears_of_backlog = false;
  shard.advance(2s);
  expect_no_keys(shard);
  EXPECT_EQ(shard.request("Box/a/act?idempotency_key=k"), "ok null");
}

TEST_P(IdempotencyKeys, BelongToOneEntityOfTheirPartition) {
  use_key(shard, "bc", "{t}a");
  EXPECT_TRUE(remembers_key(shard, "bc", "{t}a"));
  EXPECT_FALSE(remembers_key(shard, "bc", "{t}b"));
  EXPECT_FALSE(remembers_key(shard, "c", "{t}ab"));
}

TEST_P(IdempotencyKeys, BeyondTheirBudgetAreNotExecuted) {
  TestShard small(attribute(Limits::kReplies, 1));
  small.log_level = shard.log_level;
  EXPECT_EQ(small.request("Box/a/act?idempotency_key=1"), "ok null");
  EXPECT_TRUE(small.request("Box/a/act?idempotency_key=2").starts_with("unavailable "));
  EXPECT_EQ(small.request("Box/a/act?idempotency_key=1"), "ok null");
  EXPECT_EQ(small.state("a"), "act;");
}

TEST_P(IdempotencyKeys, KeepTheirLifetimeInAShardWithAnotherClock) {
  for (const base::Duration target_time : {0h, 2000h}) {
    TestShard source;
    source.log_level = shard.log_level;
    source.advance(1000h);
    use_key(source, "early");
    source.advance(30min);
    use_key(source, "late");
    source.served = {};
    TestShard target;
    target.served = {};
    target.advance(target_time);
    target.import(source);
    source.advance(2h);
    EXPECT_EQ(stored_keys(source), 2U);
    target.advance(10s);
    target.served = {agent::SlotRange{}};
    target.advance(30min - 11s);
    EXPECT_TRUE(remembers_key(target, "early"));
    target.advance(30min);
    EXPECT_FALSE(remembers_key(target, "early"));
    EXPECT_TRUE(remembers_key(target, "late"));
    target.advance(kKeyIsGone - 1h);
    expect_no_keys(target);
  }
}

TEST_P(IdempotencyKeys, ExpireInBoundedStepsThatLeaveRoomForTimersAndMayBeDiscarded) {
  use_many_keys(shard, 2500);
  shard.advance(30min);
  shard.application->on_act([](Outcome& outcome) { outcome.timers = {{"ring", "[]", 1h}}; });
  shard.request("Box/a/act");
  shard.elapsed += 2h;
  const table::Table before = shard.stored;
  shard.wake();
  shard.stored = before;
  shard.wake();
  EXPECT_EQ(shard.state("a"), "1act;ring[];");
  EXPECT_EQ(stored_keys(shard), 2500U - 2048U);
  shard.advance(0s);
  expect_no_keys(shard);
}

TEST(CompactReplies, TakeOneSmallRecordAndDoNotAskForTheTime) {
  TestShard shard;
  shard.advance(1s);
  shard.time_requests = 0;
  use_key(shard, "first");
  const std::size_t bytes = shard.usage().replies;
  use_key(shard, std::string(255, 'k'));
  EXPECT_EQ(shard.usage().replies - bytes, 40 + std::string("null").size());
  EXPECT_EQ(shard.time_requests, 0);
  shard.advance(kKeyIsGone);
  expect_no_keys(shard);
}

TEST(CompactReplies, KeepTheirStoredFormat) {
  using namespace std::string_literals;
  EXPECT_EQ(compact_reply_key(prefix_of(Space::Reply, EntityId{"Box", "a"}) + "k"),
            table::prefix_of(11, slot_of(partition_of("a"))) + blake2b_128("Box\0a\0k"s));
  const CompactReply compact{0x0102, {0x0304, Status::Refused, "no"}};
  EXPECT_EQ(compact.encode(), "\2\1\0\0\4\3\0\0\0\0\0\0\1no"s);
}

TEST(CompactReplies, LastTheirWholeLifetimeAfterACallThatSawAStaleTime) {
  TestShard shard;
  use_key(shard, "k");
  shard.elapsed += 5h;  // The time catches up only now.
  shard.start();
  shard.advance(1h - 1ns);
  EXPECT_TRUE(remembers_key(shard, "k"));
  shard.advance(1s);
  expect_no_keys(shard);
}

TEST(CompactReplies, ExpireWhileCallsContinueAndLeadersChange) {
  TestShard shard;
  for (int minute = 0; minute < 150; ++minute) {
    use_key(shard, std::to_string(minute));
    EXPECT_TRUE(remembers_key(shard, std::to_string(std::max(0, minute - 59))));
    EXPECT_LE(stored_keys(shard), 64U);
    shard.advance(1min);
    shard.start();
  }
}

TEST(CompactReplies, KeepTheLifetimeThatWasConfiguredDuringTheirCall) {
  TestShard shard;
  use_key(shard, "long");
  TestShard changed(attribute(Limits::kReplyLifetime, 1));
  changed.stored = shard.stored;
  use_key(changed, "short");
  changed.advance(3s);
  EXPECT_FALSE(remembers_key(changed, "short"));
  changed.advance(1h - 4s);
  EXPECT_TRUE(remembers_key(changed, "long"));
}

TEST(CompactReplies, ExistBesideTheRecordsOfLevel4) {
  TestShard shard;
  shard.log_level = 4;
  use_key(shard, "old");
  shard.advance(30min);
  shard.log_level = 5;
  use_key(shard, "new");
  EXPECT_TRUE(remembers_key(shard, "old"));
  shard.advance(31min);
  EXPECT_FALSE(remembers_key(shard, "old"));
  EXPECT_TRUE(remembers_key(shard, "new"));
  shard.advance(kKeyIsGone - 31min);
  expect_no_keys(shard);
}

TEST(CompactReplies, SurviveTheLossOfTheirGenerationOrTheirClockAndStillExpire) {
  for (const Space lost : {Space::ReplyGeneration, Space::Header}) {
    TestShard shard;
    shard.stored.put(prefix_of(Space::Header, partition_of("a")),
                     cluster::encode(PartitionHeader{.clock_offset = -500h}));
    use_key(shard, "before");
    shard.advance(1min);
    shard.stored.put(std::string(shard.stored.first(prefix_of(lost))->key), std::nullopt);
    std::vector<cluster::Image> images{
        {.slots = cluster::SlotSet(1), .values = shard.stored.pages(), .time = shard.peek_time()}};
    repair_images(images);
    shard.stored = table::Table(images[0].values);
    shard.start();
    shard.advance(1min);
    use_key(shard, "after");
    shard.advance(58min);
    EXPECT_TRUE(remembers_key(shard, "before"));
    shard.advance(2min - 1ns);
    EXPECT_TRUE(remembers_key(shard, "after"));
    shard.advance(kKeyIsGone - 1h);
    expect_no_keys(shard);
  }
}

TEST(Blake2b, AgreesWithPythonsHashlib) {
  const std::map<std::size_t, std::string> digests{
      {0, "cae66941d9efbd404e4d88758ea67670"},   {3, "0670ccd376552c74b1e07587db0a9977"},
      {127, "40efb3ed1b6eb973c5f774422adb0230"}, {128, "06e5bcee475a6bf6d9b8a07c6f4ae80a"},
      {129, "2ec7e7bf8a8265ffd68aadd70ecd2b7e"}, {256, "dbb08d79105462394550aa4d4e10133f"},
      {1000, "8095a6f38992fefe1c12ac8ec5e70791"}};
  for (const auto& [size, expected] : digests) {
    std::string bytes;
    for (std::size_t i = 0; i < size; ++i) bytes += static_cast<char>(i * 7);
    std::string hex;
    for (const char byte : blake2b_128(bytes))
      hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    EXPECT_EQ(hex, expected) << size;
  }
}

TEST(EntityTransaction, ReadsItsOwnChangesBeforeAndAfterItCopiesTheTable) {
  TestShard shard;
  const auto key = [](Partition other) { return lane_key(Space::Sent, 0, other); };
  shard.stored.put(key(1), cluster::encode(1));
  Transaction records(shard, shard);
  EXPECT_EQ(&records.table(), &shard.stored);
  records.erase(key(1));
  records.put(key(2), 2);
  EXPECT_EQ(records.get<int>(key(1)), std::nullopt);
  EXPECT_EQ(records.get<int>(key(2)), 2);
  const Transaction before = records;
  EXPECT_EQ(records.table().first(prefix_of(Space::Sent))->key, key(2));
  records.put(key(0), 3);
  EXPECT_EQ(records.table().first(prefix_of(Space::Sent))->key, key(0));
  records = before;
  EXPECT_EQ(records.table().first(prefix_of(Space::Sent))->key, key(2));
  EXPECT_EQ(shard.stored.first(prefix_of(Space::Sent))->key, key(1));
}

TEST(EntityReplies, ARestoreKeepsTheRemainingLifetimeOfAKeyAtEveryLevel) {
  for (const agent::Level level : {agent::Level{4}, agent::Level{5}}) {
    TestShard source;
    source.log_level = level;
    use_key(source, "old");
    source.advance(40min);
    use_key(source, "new");
    cluster::Image image{.values = source.stored.pages(), .time = source.peek_time()};
    preserve_replies(image, image.time.unix_time + 48h);
    TestShard restored;
    restored.stored = table::Table(image.values);
    restored.elapsed = source.elapsed + 48h;
    restored.start();
    restored.advance(19min);
    EXPECT_TRUE(remembers_key(restored, "old")) << level;
    restored.advance(40min);
    EXPECT_FALSE(remembers_key(restored, "old")) << level;
    EXPECT_TRUE(remembers_key(restored, "new")) << level;
    restored.advance(10min);
    EXPECT_FALSE(remembers_key(restored, "new")) << level;
  }
}

TEST(EntityReplyNumbers, ARetryMaySpellItsNumbersDifferentlyButNotChangeThem) {
  for (const agent::Level level : {agent::Level{4}, agent::Level{5}}) {
    TestShard shard;
    shard.log_level = level;
    const auto call = [&](const std::string& key, const std::string& arguments) {
      return shard.request("Box/a/act?idempotency_key=" + key + " " + arguments).substr(0, 2);
    };
    // A gateway of 0.5.0 has sent these arguments for those of the retry.
    EXPECT_EQ(call("old", R"([1.5,100.0,-0.001,"\"1.50"])"), "ok");
    shard.log_level = 5;
    EXPECT_EQ(call("old", R"([1.50,1e2,-1E-3,"\"1.50"])"), "ok");
    EXPECT_EQ(call("old", R"([1.5,100.0,-0.001,"\"1.5"])"), "co");
    // Only a call below level 5 may have been rounded.
    EXPECT_EQ(call("old", R"([1.500000000000000000001,100.0,-0.001,"\"1.50"])"),
              level == 5 ? "co" : "ok");
    EXPECT_EQ(call("old", R"([1.500001,100.0,-0.001,"\"1.50"])"), "co");
    shard.log_level = level;
    EXPECT_EQ(call("new", "[2.50]"), "ok");
    shard.log_level = 5;
    EXPECT_EQ(call("new", "[2.50]"), "ok");
    EXPECT_EQ(call("new", "[2.5]"), level == 5 ? "ok" : "co");
    EXPECT_EQ(shard.state("a"), R"(act[1.5,100.0,-0.001,"\"1.50"];act[2.50];)");
  }
}

}  // namespace
}  // namespace ovid::entities
