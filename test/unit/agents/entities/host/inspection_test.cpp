#include "agents/entities/host/inspection.hpp"

#include <chrono>
#include <string>
#include <vector>

#include "../test_shard.hpp"
#include <gtest/gtest.h>

#include "agents/entities/host/tombstones.hpp"
#include "agents/entities/images.hpp"
#include "agents/entities/table_messages.hpp"

namespace ovid::entities {
namespace {

/// Box/a and Box/c each have two timers, and have sent two messages to Box/b.
class EntityDrops : public testing::Test {
 protected:
  EntityDrops() {
    shard.application->on_act([](Outcome& outcome) {
      const std::chrono::seconds delay(1);
      outcome.sends = {{{"Box", "b"}, "take", "[1]"}, {{"Box", "b"}, "give", "[2]"}};
      outcome.timers = {{"take", "[]", delay}, {"give", "[]", delay}};
    });
    shard.request("Box/a/act");
    shard.request("Box/c/act");
  }
  std::size_t drop(Visit visit) {
    visit.action = Visit::Action::Drop;
    return cluster::decode_stored<Page>(shard.request(visit).substr(3)).items.size();
  }
  /// Returns what the relay would offer for Box/a's message with this sequence number.
  std::string record(std::uint64_t sequence) const {
    const auto message = shard.stored.find(outbox_key(partition_of("a"), sequence));
    return std::string(message ? *message
                               : *shard.stored.find(tombstone_key(partition_of("a"), sequence)));
  }
  std::string offer(const std::string& bytes) {
    return shard.request(Deliver{partition_of("b"), {bytes}});
  }

  TestShard shard;
};

TEST_F(EntityDrops, SelectByIdEntityTypeAndMethod) {
  for (const Visit::Subject subject : {Visit::Subject::Timers, Visit::Subject::Messages}) {
    EXPECT_EQ(drop({.subject = subject, .type = "Other"}), 0U);
    EXPECT_EQ(drop({.subject = subject, .method = "Other.take"}), 0U);
    EXPECT_EQ(drop({.partition = partition_of("a"),
                    .subject = subject,
                    .type = "Box",
                    .key = "a",
                    .method = "take"}),
              1U);
    EXPECT_EQ(drop({.subject = subject, .type = "Box", .method = "Box.take"}), 1U);
    const Item first = shard.visit(subject).at(0);
    const Visit by_id{.partition = partition_of(first.entity.key),
                      .subject = subject,
                      .sequence = first.sequence};
    EXPECT_EQ(drop(by_id), 1U);
    EXPECT_EQ(drop(by_id), 0U);
    const Item last = shard.visit(subject).at(0);
    EXPECT_NE(last.entity, first.entity);
    EXPECT_EQ(drop({.subject = subject}), 1U);
  }
  EXPECT_EQ(usage_of(shard.stored, Space::TimerIndex).entries, 0U);
  shard.advance(std::chrono::seconds(2));
  EXPECT_EQ(shard.state("a") + shard.state("c"), "act;act;");
}

TEST_F(EntityDrops, OfParkedEventsAndTasksLeaveSendsAndTimers) {
  EXPECT_EQ(drop({.subject = Visit::Subject::Parked}) + drop({.subject = Visit::Subject::Tasks}),
            0U);
  EXPECT_EQ(shard.visit(Visit::Subject::Messages).size(), 4U);
  EXPECT_EQ(shard.visit(Visit::Subject::Timers).size(), 4U);
}

TEST_F(EntityDrops, TheReceiverTakesTheFirstOfASendAndItsTombstoneInTheirTurn) {
  const std::vector<std::string> originals{record(1), record(2)};
  drop({.subject = Visit::Subject::Messages});
  EXPECT_EQ(offer(record(2)), "ok 0");
  EXPECT_EQ(shard.request(Deliver{partition_of("c"), {record(1)}}), "ok 0");
  for (const std::string& each : {record(1), originals[0], originals[1], record(2), originals[1]})
    EXPECT_EQ(offer(each), "ok 1");
  EXPECT_EQ(shard.state("b"), "give[2];");
}

TEST_F(EntityDrops, OfSendsNeedLevel5ButThoseOfTimersDoNot) {
  shard.log_level = agent::kTombstoneLevel - 1;
  const auto reply = parse_reply(
      shard.request(Visit{.subject = Visit::Subject::Messages, .action = Visit::Action::Drop}));
  EXPECT_EQ(reply->status, Status::Unavailable);
  EXPECT_NE(reply->text.find("level 5"), std::string::npos);
  EXPECT_EQ(shard.visit(Visit::Subject::Messages).size(), 4U);
  EXPECT_EQ(drop({.subject = Visit::Subject::Timers}), 4U);
}

TEST_F(EntityDrops, WorkInAFullShardAndShrinkIt) {
  TestShard full(attribute("capacity", 1));
  full.stored = shard.stored;
  EXPECT_EQ(full.visit(Visit::Subject::Messages, Visit::Action::Drop).size(), 4U);
  EXPECT_LT(full.usage().data, shard.usage().data);
  const std::string tombstone(*full.stored.find(tombstone_key(partition_of("a"), 1)));
  EXPECT_EQ(full.request(Deliver{partition_of("b"), {tombstone}}), "ok 1");
}

TEST_F(EntityDrops, LoseNoSendOfABackupAndAreRenumberedByASalvage) {
  drop({.subject = Visit::Subject::Messages, .method = "take"});
  const auto objection = [](const std::vector<cluster::Image>& images) {
    LaneAudit audit;
    audit.add(images);
    return audit.objection();
  };
  EXPECT_EQ(objection({{.slots = shard.served, .values = shard.stored.pages()}}), "");
  shard.stored.put(outbox_key(partition_of("a"), 2), std::nullopt);
  shard.request("Box/a/act");
  std::vector<cluster::Image> images{{.slots = shard.served, .values = shard.stored.pages()}};
  EXPECT_EQ(repair_images(images).size(), 1U);
  EXPECT_EQ(objection(images), "");
  shard.stored = table::Table(images[0].values);
  for (const std::uint64_t sequence : {1U, 3U, 4U}) EXPECT_EQ(offer(record(sequence)), "ok 1");
  EXPECT_EQ(shard.state("b"), "take[1];give[2];");
}

TEST(EntityEntries, AreReadInPagesOfBoundedSize) {
  TestShard shard;
  shard.application->on_act([](Outcome& outcome) {
    for (int key = 0; key < 5000; ++key)
      outcome.table_changes.push_back({"small", stored_key(key), "1"});
    for (int key = 0; key < 2; ++key)
      outcome.table_changes.push_back({"large", stored_key(key), std::string(300'000, '1')});
  });
  ASSERT_EQ(shard.request("Box/a/act"), "ok null");
  const auto read = [&](const EntrySelection& selection) {
    const Visit visit{
        .partition = partition_of("a"), .type = "Box", .key = "a", .entries = selection};
    return cluster::decode_stored<Page>(shard.request(visit).substr(3)).table.value();
  };
  const EntryPage many = read({.table = "small", .limit = 5000});
  EXPECT_EQ(std::tuple(many.count, many.entries.size(), many.is_cut),
            std::tuple(5000U, 4096U, true));
  const EntryPage large = read({.table = "large", .limit = 2});
  EXPECT_EQ(std::tuple(large.count, large.entries.size(), large.is_cut), std::tuple(2U, 1U, true));
  const EntryPage last = read({"small", stored_key(7), stored_key(9), true, 10});
  ASSERT_EQ(last.entries.size(), 2U);
  EXPECT_EQ(key_in(last.entries.front().first), 8);
  EXPECT_FALSE(last.is_cut);
  EXPECT_EQ(read({.table = "smal", .limit = 1}).count, 0U);
}

}  // namespace
}  // namespace ovid::entities
