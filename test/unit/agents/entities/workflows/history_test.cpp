// The histories of workflows, their budget, and the counts of ends.

#include <chrono>
#include <set>
#include <string>

#include "../test_workflow.hpp"

#include "agents/entities/images.hpp"
#include "agents/entities/workflows/history_steps.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

class Histories : public WorkflowShard {
 protected:
  using Keys = std::set<std::string>;
  static constexpr const char* kResult = R"({"result":1})";
  static constexpr const char* kRefusal = R"({"refusal":"no \"stock\""})";
  static constexpr base::Duration kStart = 1000h;

  Histories() {
    shard.application->behaviors[kForgetMethod] = [](const Event&, Environment&, Outcome& outcome) {
      outcome.deletes = true;
    };
  }

  static void end_with(Outcome& outcome, const std::string& end) {
    outcome.state = R"({"#workflow":{"format":1,"end":)" + end + "}}";
    outcome.awaited = "";
    outcome.timers.push_back({kForgetMethod, "[]", 1h});
  }
  void end_at_next_event() {
    on_event = [](const Event&, Outcome& outcome) { end_with(outcome, kRefusal); };
  }
  /// Starts and ends a workflow in one step, and lets a second pass.
  void run(const std::string& key, const std::string& end, const std::string& record = "") {
    shard.application->on_act([&](Outcome& outcome) {
      end_with(outcome, end);
      outcome.final_record = record;
    });
    ASSERT_EQ(shard.request("Box/" + key + "/act [5]"), "ok null");
    shard.advance(1s);
  }
  void fail_attempt(std::uint32_t number) {
    shard.advance(1s);
    shard.request(Finish{partition_of("a"),
                         task().sequence,
                         {TaskResult::End::Failed, "down"},
                         task().task_id,
                         number});
  }
  std::vector<Item> items(Visit visit) {
    std::vector<Item> all;
    for (;;) {
      const std::string reply = shard.request(visit);
      EXPECT_LE(reply.size(), agent::kContentsBytesMax);
      const auto page = cluster::decode_stored<Page>(reply.substr(3));
      all.insert(all.end(), page.items.begin(), page.items.end());
      if (!page.partition) return all;
      visit.partition = *page.partition;
      visit.from = page.from;
    }
  }
  Keys finished(Visit visit = {}) {
    visit.only_finished = true;
    Keys keys;
    for (const Item& item : items(visit)) keys.insert(item.entity.key);
    return keys;
  }
  Item show(const std::string& key = "a") {
    return items({.partition = partition_of(key), .type = "Box", .key = key}).at(0);
  }
  WorkflowHistory history(const std::string& key = "a") { return show(key).history.value(); }
  std::size_t bytes() const { return history_bytes(shard.stored); }
  OutcomeCounts counts() const {
    return count_ends(shard.stored, shard.served, shard.application->schema()).by_type.at("Box");
  }
};

TEST_F(Histories, ATaskHasItsTimesAttemptsAndLastErrorWhileOpenAndAfterwards) {
  wait_for_task();
  fail_attempt(1);
  fail_attempt(2);
  const StepHistory open = history().steps.at(0);
  EXPECT_EQ(StepHistory::fields(open), std::tuple(kStart, 0s, 2u, "down"));
  end_at_next_event();
  shard.request(Finish{
      partition_of("a"), task().sequence, {TaskResult::End::Returned, "7"}, task().task_id, 3});
  const WorkflowHistory ended = history();
  EXPECT_EQ(StepHistory::fields(ended.steps.at(0)), std::tuple(kStart, kStart + 2s, 3u, "down"));
  EXPECT_EQ(ended.steps.at(1).ended, kStart + 2s);
  EXPECT_EQ(ended.run.journal.at(0).outcome, R"({"result":7})");
  EXPECT_EQ(ended.run.journal.at(1).outcome, R"({"result":0})");
  EXPECT_EQ(ended.started, kStart);
}

TEST_F(Histories, TheLastStepOfAnOlderLibraryIsInferred) {
  run("b", kResult);
  EXPECT_EQ(history("b").run.arguments, "[5]");
  on_event = [](const Event&, Outcome& outcome) {
    end_with(outcome, kRefusal);
    outcome.sends = {{{"Box", "c"}, "note", "[]"}};
  };
  for (const auto& [call, expected] : {std::pair{"take [9]", R"({"result":9})"},
                                       {"cancel", R"({"cancelled":true})"},
                                       {"state", R"({"timed_out":true})"}}) {
    wait_at(kReceive);
    shard.request(std::string("Box/a/") + call);
    shard.advance(2min);
    EXPECT_TRUE(history().is_inferred);
    EXPECT_EQ(history().run.journal.at(0).outcome, expected);
    EXPECT_EQ(history().run.journal.at(1).label(), "Box/c/note");
    shard.advance(2h);
  }
}

TEST_F(Histories, ARestartBeginsAnewEvenIfTheLibraryDoesNotReportIt) {
  wait_at(kReceive);
  for (const bool is_reported : {true, false}) {
    shard.advance(1s);
    wait_at(kReceive, [=](Outcome& outcome) {
      if (is_reported) outcome.sends_before_restart = 0;
    });
    EXPECT_EQ(history().started, kStart);
    EXPECT_EQ(history().restarted, kStart + shard.elapsed);
    EXPECT_EQ(history().steps.at(0).began, kStart + shard.elapsed);
    EXPECT_EQ(history().steps.at(0).ended, 0s);
  }
}

TEST_F(Histories, AwaitingAnEarlierHandleIsNoRestart) {
  wait_at(R"({"kind":"call"},{"kind":"call"})");
  wait_at(R"({"kind":"call","outcome":{"result":1}},{"kind":"call"})");
  EXPECT_EQ(history().restarted, 0s);
}

TEST_F(Histories, EachGatheredReplyHasItsTimeAndWritesABoundedAmount) {
  constexpr std::size_t kCalls = 200;
  std::string journal = R"({"kind":"call"})";
  for (std::size_t i = 1; i < kCalls; ++i) journal += R"(,{"kind":"call"})";
  wait_at(journal);
  const std::uint64_t name = show().wait.value().run;
  for (std::size_t i = 0; i < kCalls; ++i) {
    shard.advance(1s);
    shard.written_bytes = 0;
    send(kReplyMethod, fmt::format(R"([{{"result":1}},{},"x"])", i), "p", name);
    EXPECT_LT(shard.written_bytes, 1000u);
  }
  const WorkflowHistory open = history();
  for (std::size_t i = 0; i < kCalls; ++i)
    EXPECT_EQ(open.steps.at(i).ended, kStart + std::chrono::seconds(i + 1));
}

TEST_F(Histories, ATerminationKeepsTheOpenStepsUntilTheWorkflowIsForgotten) {
  wait_for_task();
  fail_attempt(1);
  const auto terminated = items({.partition = partition_of("a"),
                                 .action = Visit::Action::Refuse,
                                 .type = "Box",
                                 .key = "a",
                                 .only_open = true});
  EXPECT_EQ(terminated.at(0).history.value().steps.at(0).error, "down");
  EXPECT_EQ(history().steps.at(0).error, "down");
  EXPECT_EQ(history().steps.at(1).ended, 0s);
  EXPECT_EQ(finished({.outcomes = {WorkflowOutcome::Terminated}}), Keys{"a"});
  finished({.action = Visit::Action::Forget});
  finish_task();
  EXPECT_EQ(bytes(), 0u);
  EXPECT_EQ(counts(), (OutcomeCounts{0, 0, 0, 0, 1}));
}

TEST_F(Histories, AHistoryOutlastsLateSignalsAndNewCodeButNotItsRetention) {
  run("a", kResult);
  shard.start(2);
  state = R"({"#workflow":{"format":1,"end":{"result":1}}})";
  ASSERT_TRUE(send("note"));
  EXPECT_EQ(show().end.value().unix_time, kStart);
  EXPECT_TRUE(show().history);
  shard.advance(1h);
  EXPECT_EQ(bytes(), 0u);
}

TEST_F(Histories, AHistoryEndsWithTheRetentionEvenIfItsTypeIsNoLongerAWorkflow) {
  run("a", kResult);
  shard.application->type().is_workflow = false;
  shard.application->throws_in(kForgetMethod);
  shard.advance(1h);
  EXPECT_EQ(bytes(), 0u);
}

TEST_F(Histories, WithoutABudgetEndsAreStillCountedAndListed) {
  shard.apply({{Limits::kHistories, 0}});
  wait_for_task();
  run("b", kResult);
  run("c", kRefusal);
  run("d", R"({"refusal":"x","cancelled":true})");
  run("e", R"({"refusal":"x","timed_out":true})");
  EXPECT_EQ(bytes(), 0u);
  EXPECT_EQ(counts(), (OutcomeCounts{1, 1, 1, 1, 0}));
  EXPECT_EQ(finished({.ended_from = kStart + 1s, .ended_before = kStart + 3s}), (Keys{"c", "d"}));
  EXPECT_EQ(finished({.outcomes = {WorkflowOutcome::Refused}}), Keys{"c"});
  EXPECT_EQ(show("c").error, "no \"stock\"");
}

TEST_F(Histories, TheOldestGiveWayAndSuccessfulOnesFirst) {
  shard.apply({{Limits::kHistories, 3000}});
  run("failed", kRefusal);
  for (int i = 0; i < 100; ++i) {
    run(std::to_string(i), kResult);
    ASSERT_LE(bytes(), 3000u);
  }
  EXPECT_TRUE(show("99").history);
  for (int i = 1; i < 100; ++i)
    EXPECT_TRUE(show(std::to_string(i)).history || !show(std::to_string(i - 1)).history);
  wait_at(kReceive);
  for (int i = 0; i < 100; ++i) shard.request(fmt::format("Box/open{}/act", i));
  EXPECT_TRUE(show("failed").history);
  for (int i = 100; i < 200; ++i) run(std::to_string(i), kRefusal);
  EXPECT_FALSE(show("failed").history);
  EXPECT_TRUE(show("199").history);
  EXPECT_EQ(finished().size(), 201u);
}

TEST_F(Histories, ALoweredBudgetIsReachedInStepsAndFreesNoCapacity) {
  for (int i = 0; i < 1500; ++i) run(std::to_string(i), kResult);
  wait_at(kReceive);
  const std::size_t data = shard.usage().data;
  shard.apply({{Limits::kHistories, 0}});
  shard.wake();
  EXPECT_GT(bytes(), 0u);
  shard.advance(1s);
  EXPECT_EQ(bytes(), 0u);
  EXPECT_EQ(shard.usage().data, data);
}

TEST_F(Histories, AStepThatAFullShardUndoesLeavesNoHistoryAndNoCount) {
  run("a", kResult);
  const std::size_t before = bytes();
  shard.use_up_margin();
  shard.application->on_act([](Outcome& outcome) { end_with(outcome, kResult); });
  EXPECT_NE(shard.request("Box/b/act"), "ok null");
  EXPECT_EQ(bytes(), before);
  EXPECT_EQ(counts().at(0), 1u);
}

TEST_F(Histories, HugeValuesAreAbridgedAndDisplaceNoOtherHistory) {
  const std::string huge = '"' + std::string(kJsonBytesMax - 100, 'x') + '"';
  std::string journal = R"({"kind":"task","outcome":{"result":"receipt"}})";
  const auto record = [&] {
    return fmt::format(R"({{"arguments":[17,{}],"journal":[{}]}})", huge, journal);
  };
  for (int i = 1; i < 1000; ++i)
    journal += fmt::format(R"(,{{"kind":"send","name":"Box.note","key":"{:01024}"}})", i);
  run("a", R"({"result":)" + huge + "}", record());
  const WorkflowHistory abridged = history();
  EXPECT_TRUE(abridged.is_abridged);
  EXPECT_EQ(abridged.run.arguments, R"-([17,"(1048478 bytes)"])-");
  EXPECT_EQ(abridged.run.journal.at(0).outcome, R"({"result":"receipt"})");
  EXPECT_EQ(abridged.steps.size(), 1000u);
  shard.apply({{Limits::kHistories, 3000}});
  run("b", kResult);
  run("c", kRefusal, record());
  EXPECT_TRUE(show("b").history);
  EXPECT_FALSE(show("c").history);
}

TEST_F(Histories, BelowLevel7NothingIsStoredAndAnOpenWorkflowLacksOnlyItsTimes) {
  shard.log_level = agent::kHistoryLevel - 1;
  run("b", kRefusal);
  wait_for_task();
  EXPECT_EQ(bytes() + usage_of(shard.stored, Space::EndCount).bytes, 0u);
  shard.log_level = agent::kHistoryLevel;
  end_at_next_event();
  finish_task();
  const StepHistory first = history().steps.at(0);
  EXPECT_EQ(StepHistory::fields(first), std::tuple(0s, kStart + 1s, 1u, ""));
  EXPECT_EQ(finished({.outcomes = {WorkflowOutcome::Refused}}), (Keys{"a", "b"}));
}

TEST_F(Histories, NoFailureGivesWayToSuccessesThatAreStillMovingIn) {
  run("a", kRefusal);
  for (int i = 0; i < 50; ++i) run(std::to_string(i), kResult);
  const std::uint16_t slot = slot_of(partition_of("a"));
  shard.served = {{slot, static_cast<std::uint16_t>(slot + 1)}};
  shard.apply({{Limits::kHistories, 1000}});
  shard.advance(1s);
  EXPECT_EQ(counts(), (OutcomeCounts{0, 1, 0, 0, 0}));
  shard.served = {agent::SlotRange{}};
  shard.advance(1s);
  EXPECT_LE(bytes(), 1000u);
  EXPECT_TRUE(show().history);
}

TEST_F(Histories, ASalvageRebuildsTheIndexAndErasesHistoriesWithoutAWorkflow) {
  wait_for_task();
  run("b", kResult);
  const std::size_t intact = bytes();
  run("c", kResult);
  shard.stored.put(prefix_of(Space::Entity, {"Box", "c"}), std::nullopt);
  for (const char* key : {"a", "b"})
    shard.stored.erase_range(prefix_of(Space::HistoryIndex, partition_of(key)));
  std::vector<cluster::Image> images{{.slots = shard.served, .values = shard.stored.pages()}};
  repair_images(images);
  EXPECT_EQ(history_bytes(table::Table(images[0].values)), intact);
}

}  // namespace
}  // namespace ovid::entities
