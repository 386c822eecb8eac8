// How a host stores the tables of entities, and what a salvage and a dry run make of them.

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "../scripted_runner.hpp"
#include "../test_shard.hpp"
#include <gtest/gtest.h>

#include "agents/entities/images.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/table_messages.hpp"
#include "agents/entities/transaction.hpp"

namespace ovid::entities {
namespace {

/// The plain state of each entity stays the same, so only the revision shows a change.
class HostedTables : public testing::Test {
 protected:
  using Changes = std::vector<TableChange>;

  static TableChange entry(std::int64_t key, std::string value = "0", std::string table = "t") {
    return {std::move(table), stored_key(key), std::move(value)};
  }
  static Changes entries(std::int64_t count) {
    Changes all;
    for (std::int64_t key = 0; key < count; ++key) all.push_back(entry(key));
    return all;
  }
  static std::string change(TestShard& in, const Changes& changes, const std::string& key = "a",
                            bool deletes = false) {
    in.application->on_act([=](Outcome& outcome) {
      outcome = {.text = "null", .state = "{}", .deletes = deletes, .table_changes = changes};
    });
    return in.request("Box/" + key + "/act");
  }
  static std::string listed(const Tables& tables) {
    std::string text;
    tables.visit({}, false, [&](const Tables::Entry& each) {
      text += entry_text(each.table, each.key) + "=" + each.value.json + "@" +
              std::to_string(each.value.version) + " ";
      return true;
    });
    return text;
  }
  /// Returns the entries that a handler is shown.
  std::string shown(const std::string& key = "a") {
    shard.state(key);
    return listed(shard.application->last_tables);
  }
  StoredState record() const {
    return read_record<StoredState>(shard.stored, prefix_of(Space::Entity, box)).value();
  }
  std::vector<cluster::Image> images() const {
    return {{.slots = cluster::SlotSet(1), .values = shard.stored.pages()}};
  }
  std::vector<std::string> salvage_without(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) shard.stored.put(key, std::nullopt);
    std::vector<cluster::Image> all = images();
    std::vector<std::string> warnings = repair_images(all);
    shard.stored = table::Table(all.front().values);
    shard.start();
    return warnings;
  }
  static std::string delivery_of(const std::vector<std::string>& methods) {
    std::vector<std::string> messages;
    for (const std::string& method : methods) {
      const std::uint64_t number = messages.size() + 1;
      const Event event{Event::Cause::Send, {"Box", "a"}, method, "[]"};
      messages.push_back(
          cluster::encode(Outgoing{Message{event, {"Box", "b"}, number, number, 1}}));
    }
    return text_of(Deliver{partition_of("a"), {messages.begin(), messages.end()}});
  }
  /// Makes the method append the entries that it is shown to `seen`, and then make the changes.
  void observe_in(const std::string& method, const Changes& changes = {}) {
    shard.application->behaviors[method] = [this, changes](const Event&, Environment&,
                                                           Outcome& outcome) {
      seen.push_back(listed(shard.application->last_tables));
      outcome = {.text = "null", .state = "{}", .table_changes = changes};
    };
  }

  const EntityId box{"Box", "a"};
  const std::string header = prefix_of(Space::Header, partition_of("a"));
  TestShard shard;
  std::vector<std::string> seen;
};

TEST_F(HostedTables, ChangesApplyInOrderAndKeepTheVersionThatWroteThem) {
  ASSERT_EQ(change(shard, {entry(1), entry(2), entry(3), entry(1, "0", "tt")}), "ok null");
  shard.start(2);
  change(shard, {entry(2, "5"), {"t", stored_key(3)}, {"t", stored_key(9)}});
  EXPECT_EQ(shown(), "t[1]=0@1 t[2]=5@2 tt[1]=0@1 ");
  change(shard, {entry(7), {"t"}, entry(2, "6")});
  EXPECT_EQ(shown(), "t[2]=6@2 tt[1]=0@1 ");
}

TEST_F(HostedTables, AWriteAClearAndADeletionLogTheSameBytesAtAnySize) {
  const auto bytes_at = [](std::int64_t size) {
    TestShard sized;
    std::vector<std::size_t> bytes;
    const auto measure = [&](const Changes& changes, bool deletes) {
      EXPECT_EQ(change(sized, entries(size)), "ok null");
      sized.written_bytes = 0;
      EXPECT_EQ(change(sized, changes, "a", deletes), "ok null");
      bytes.push_back(sized.written_bytes);
    };
    measure({entry(5, "1")}, false);
    measure({{"t"}}, false);
    measure({}, true);
    EXPECT_EQ(usage_of(sized.stored, Space::Entry).entries, 0U);
    return bytes;
  };
  EXPECT_EQ(bytes_at(10), bytes_at(5000));
}

TEST_F(HostedTables, ADeletionRemovesOnlyItsOwnEntriesAndRevivesNone) {
  for (const char* key : {"{a}", "{a}b"}) change(shard, {entry(1), entry(1, "0", "u")}, key);
  change(shard, {entry(2)}, "{a}", true);
  change(shard, {entry(3)}, "{a}");
  EXPECT_EQ(shown("{a}"), "t[3]=0@1 ");
  EXPECT_EQ(shown("{a}b"), "t[1]=0@1 u[1]=0@1 ");
}

TEST_F(HostedTables, EachHandlerOfAStepSeesTheChangesOfThoseBeforeIt) {
  change(shard, {entry(1)});
  observe_in("add", {entry(2)});
  observe_in("clear", {{"t"}, entry(3)});
  shard.application->behaviors["delete"] = [](const Event&, Environment&, Outcome& outcome) {
    outcome.deletes = true;
  };
  const std::string request = delivery_of({"add", "clear", "add", "delete", "add"});
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 5");
  EXPECT_EQ(seen, (std::vector<std::string>{"t[1]=0@1 ", "t[1]=0@1 t[2]=0@1 ", "t[3]=0@1 ", ""}));
  EXPECT_EQ(shown(), "t[2]=0@1 ");
}

TEST_F(HostedTables, AStepBeyondALimitFailsAndChangesNothing) {
  const std::string largest(kJsonBytesMax, '1');
  EXPECT_EQ(change(shard, {entry(1), entry(2, largest + "1")}),
            "failed t[2] has 1048577 bytes; the limit is 1048576");
  EXPECT_TRUE(change(shard, Changes(8, entry(1, largest)))
                  .starts_with("failed the sum of the changes to tables has "));
  EXPECT_EQ(change(shard, Changes(257, {"t"})),
            "failed the step clears 257 tables; the limit is 256");
  EXPECT_EQ(shard.stored.bytes(), 0U);
  EXPECT_EQ(change(shard, Changes(7, entry(1, largest))), "ok null");
}

TEST_F(HostedTables, AQueryMustNotChangeATable) {
  const Outcome checked = checked_outcome({.table_changes = {entry(1)}}, {Event::Cause::Query, box},
                                          shard.application->schema());
  EXPECT_EQ(checked.end, Outcome::End::Failed);
}

TEST_F(HostedTables, BelowTheirLevelACallFailsAndASendWaits) {
  shard.log_level = agent::kTablesLevel - 1;
  EXPECT_TRUE(change(shard, {entry(1)}).starts_with("failed tables need level 5"));
  EXPECT_EQ(shard.stored.bytes(), 0U);
  EXPECT_EQ(change(shard, {}, "a", true), "ok null");
  observe_in("add", {entry(2)});
  EXPECT_EQ(shard.request(std::string_view(delivery_of({"add"}))), "ok 1");
  shard.advance(std::chrono::seconds(30));
  EXPECT_EQ(usage_of(shard.stored, Space::Entry).entries, 0U);
  shard.log_level = agent::kTablesLevel;
  shard.advance(std::chrono::seconds(30));
  EXPECT_EQ(shown(), "t[2]=0@1 ");
}

TEST_F(HostedTables, AFullShardRefusesEntriesButLetsThemBeRemoved) {
  TestShard full(attribute(Limits::kCapacity, 1));
  const auto count = [&] { return usage_of(full.stored, Space::Entry).entries; };
  ASSERT_EQ(change(full, entries(3)), "ok null");
  EXPECT_TRUE(change(full, {entry(3)}).starts_with("unavailable "));
  EXPECT_TRUE(change(full, {{"t"}, entry(1, std::string(500, '1'))}).starts_with("unavailable "));
  EXPECT_EQ(count(), 3U);
  EXPECT_EQ(change(full, {{"t", stored_key(0)}}), "ok null");
  EXPECT_EQ(count(), 2U);
  EXPECT_EQ(change(full, {{"t"}}), "ok null");
  EXPECT_EQ(count(), 0U);
}

TEST_F(HostedTables, ALateRunIsUsedOnlyForTheRevisionThatItWasShown) {
  const auto runner = std::make_shared<ScriptedRunner>(shard.application);
  shard.host->use(runner);
  observe_in("first", {entry(1)});
  observe_in("late");
  runner->is_slow = [](const Event& event) { return event.method == "late"; };
  const std::string request = delivery_of({"first", "late"});
  ASSERT_EQ(shard.request(std::string_view(request)), "ok 1");
  runner->finish();
  runner->is_slow = {};
  change(shard, {}, "a", true);
  change(shard, {entry(1, "5")});
  EXPECT_EQ(shard.request(std::string_view(request)), "ok 2");
  EXPECT_EQ(seen, (std::vector<std::string>{"", "t[1]=0@1 ", "t[1]=5@1 "}));
}

TEST_F(HostedTables, WaitingQueriesGetANoticeOfEachChange) {
  change(shard, {entry(1)});
  shard.notices.clear();
  change(shard, {});
  EXPECT_TRUE(shard.notices.empty());
  for (const TableChange& each : {entry(2), {"t", stored_key(1)}, {"t"}}) change(shard, {each});
  EXPECT_EQ(shard.notices, std::vector<std::string>(3, notice_of(box)));
}

TEST_F(HostedTables, TheyMoveWithTheirEntityAndItsRevisionKeepsRising) {
  TestShard source;
  change(source, {entry(1)});
  shard.import(source);
  const std::uint64_t moved = record().revision;
  change(shard, {entry(2)});
  EXPECT_GT(record().revision, moved);
  EXPECT_EQ(shown(), "t[1]=0@1 t[2]=0@1 ");
}

TEST_F(HostedTables, ASalvageGivesAStateToEntriesThatHaveLostTheirs) {
  change(shard, {entry(1), entry(2, "0", "u")});
  EXPECT_EQ(salvage_without({prefix_of(Space::Entity, box), header}),
            std::vector<std::string>{"Box/a has lost its fields, but keeps entries of its tables"});
  EXPECT_EQ(record().json, R"({"t":"<table>","u":"<table>"})");
  EXPECT_EQ(shown(), "t[1]=0@1 u[2]=0@1 ");
}

TEST_F(HostedTables, ASalvageRemovesTheEntriesFromBeforeALostDeletion) {
  change(shard, {entry(1)});
  shard.stored.put(prefix_of(Space::Entity, box), cluster::encode(StoredState{1, "{}"}));
  salvage_without({});
  change(shard, {entry(2)});
  EXPECT_EQ(shown(), "t[2]=0@1 ");
}

TEST_F(HostedTables, ASalvageWithoutTheHeaderRepeatsNoRevision) {
  for (int i = 0; i < 3; ++i) change(shard, {entry(i)});
  const std::uint64_t before = record().revision;
  EXPECT_TRUE(salvage_without({header}).empty());
  change(shard, {entry(3)});
  EXPECT_GT(record().revision, before);
}

TEST_F(HostedTables, ADryRunDecodesEachEntryOnceInParts) {
  change(shard, entries(2500));
  change(shard, Changes{entry(1, std::string(kJsonBytesMax, '1')), entry(2)}, "b");
  std::multiset<std::size_t> sizes;
  shard.application->check_state = [&](const StoredState& state) {
    sizes.insert(state.tables.count({}));
    return "";
  };
  EXPECT_EQ(decode_images(images(), *shard.application).objection, "");
  EXPECT_EQ(sizes, (std::multiset<std::size_t>{1, 1, 500, 1000, 1000}));
  shard.application->check_state = [](const StoredState& state) {
    return state.tables.count(range_of(entry(1500))) > 0 ? "unreadable" : "";
  };
  EXPECT_TRUE(decode_images(images(), *shard.application).objection.ends_with("Box/a: unreadable"));
}

}  // namespace
}  // namespace ovid::entities
