// The names of runs, and the outcomes that a salvage has lost.

#include "agents/entities/workflows/workflow_runs.hpp"

#include <chrono>
#include <string>

#include "../test_workflow.hpp"

#include "agents/entities/images.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

class WorkflowRuns : public WorkflowShard {
 protected:
  static constexpr const char* kReply = R"([{"result":1},0,"x"])";

  /// Lets Box/a start or restart, and call Box/b. Returns the name on that call.
  std::uint64_t call(std::optional<std::uint32_t> sends_before_restart = {}) {
    wait_at(R"({"kind":"call","name":"Box.take","key":"b"})", [&](Outcome& outcome) {
      outcome.sends = {{{"Box", "b"}, "take", "[]", R"([0,"x"])"}};
      outcome.sends_before_restart = sends_before_restart;
    });
    return outbox().back().run;
  }
  Page visit(Visit request) {
    return cluster::decode_stored<Page>(shard.request(request).substr(3));
  }
  void terminate() { visit({.action = Visit::Action::Refuse, .only_open = true}); }
  Page forget(const std::string& key = "") {
    return visit({.partition = key.empty() ? Partition{} : partition_of(key),
                  .action = Visit::Action::Forget,
                  .type = "Box",
                  .key = key,
                  .only_finished = true});
  }
  std::vector<std::string> salvage() {
    std::vector<cluster::Image> images{{.slots = shard.served, .values = shard.stored.pages()}};
    std::vector<std::string> warnings = repair_images(images);
    shard.stored = table::Table(images[0].values);
    shard.start();
    shard.advance(1s);
    return warnings;
  }
};

TEST_F(WorkflowRuns, AReplyReachesNeitherALaterRunOfItsKeyNorOneAfterARestart) {
  const std::uint64_t terminated = call();
  terminate();
  EXPECT_EQ(forget().items.size(), 1U);
  const std::uint64_t first = call();
  EXPECT_EQ(call(1), first) << "that call has come before the restart";
  const std::uint64_t latest = call(0);
  for (const std::uint64_t run : {terminated, first, std::uint64_t{0}})
    EXPECT_TRUE(send(kReplyMethod, kReply, "b", run));
  EXPECT_EQ(handled, "");
  send(kReplyMethod, kReply, "b", latest);
  EXPECT_EQ(handled, "#reply ");
}

TEST_F(WorkflowRuns, AChildIsCancelledOnlyByItsParentsRunAndRepliesToThat) {
  wait_at(kReceive);
  const Message start{{Event::Cause::Send, {"Box", "c"}, "act", "[]", {{{"Box", "p"}, "[0]"}}},
                      {"Box", "p"},
                      1,
                      1,
                      1,
                      77};
  const auto deliver = [&](const Message& message) {
    const std::string sent = cluster::encode(Outgoing{message});
    ASSERT_EQ(shard.request(Deliver{partition_of("c"), {sent}}), "ok 1");
  };
  shard.application->on_act(
      [this](Outcome& outcome) { outcome = {.state = state, .awaited = "x"}; });
  deliver(start);
  on_event = [](const Event&, Outcome& outcome) {
    outcome.sends = {{{"Box", "p"}, kReplyMethod, kReply}};
  };
  deliver({{Event::Cause::Send, {"Box", "c"}, kCancelMethod, "[]"}, {"Box", "p"}, 2, 2, 1, 78});
  EXPECT_EQ(handled, "");
  deliver({{Event::Cause::Send, {"Box", "c"}, kCancelMethod, "[]"}, {"Box", "p"}, 3, 3, 1, 77});
  EXPECT_EQ(outbox().at(0).run, 77U);
}

TEST_F(WorkflowRuns, OneWithoutANameKeepsItsKeyUntilItIsForgottenByThatKey) {
  shard.log_level = 5;
  EXPECT_EQ(call(), 0U);
  shard.log_level = 6;
  terminate();
  EXPECT_EQ(forget().kept, 1U);
  EXPECT_EQ(forget("a").items.size(), 1U);
  EXPECT_TRUE(shard.visit(Visit::Subject::Entities).empty());
}

TEST_F(WorkflowRuns, OnlyAFinishedOneWithoutParkedSendsIsForgotten) {
  call();
  EXPECT_TRUE(forget().items.empty());
  bugs["take"] = {Outcome::End::Failed, "boom"};
  send("take");
  terminate();
  EXPECT_EQ(forget("a").kept, 1U);
}

TEST_F(WorkflowRuns, TheStartsOfATerminatedOneCanBeDroppedButNoOtherSend) {
  wait_at("", [](Outcome& outcome) {
    outcome.sends = {{{"Box", "b"}, "act", "[]", "[0]"}, {{"Box", "b"}, "take", "[]"}};
  });
  const Visit starts{.subject = Visit::Subject::Messages, .action = Visit::Action::Refuse};
  EXPECT_EQ(visit(starts).kept, 1U);
  terminate();
  EXPECT_EQ(visit(starts).items.size(), 1U);
  EXPECT_EQ(outbox().at(0).event.method, "take");
}

TEST_F(WorkflowRuns, ASalvageGivesUpOnlyTheOutcomesThatCannotCome) {
  std::string arguments;
  on_event = [&](const Event& event, Outcome&) { arguments = event.arguments; };
  call();
  EXPECT_TRUE(salvage().empty());
  shard.stored.put(outbox_key(partition_of("a"), outbox().back().sequence), std::nullopt);
  EXPECT_EQ(salvage().back(), "the workflow Box/a has lost 1 outcome, and gets GaveUp instead");
  EXPECT_EQ(arguments, R"([{"gave_up":"its outcome was lost in a restore"},0,"Box/b/take"])");
}

TEST_F(WorkflowRuns, ASalvageAlsoGivesUpALostTask) {
  wait_for_task();
  EXPECT_TRUE(salvage().empty());
  shard.stored.put(outbox_key(partition_of("a"), task().sequence), std::nullopt);
  EXPECT_EQ(salvage().size(), 1U);
  EXPECT_EQ(handled, "#reply ");
}

TEST_F(WorkflowRuns, WhatASalvageGivesUpReachesNoLaterRun) {
  wait_at(
      R"({"kind":"child","name":"Box.act","key":"b"},{"kind":"child","name":"Box.act","key":"c"})");
  on_event = [](const Event&, Outcome& outcome) {
    outcome.sends_before_restart = 0;
    outcome.awaited = "again";
  };
  salvage();
  EXPECT_EQ(handled, "#reply ");
}

TEST_F(WorkflowRuns, ACancellationByPositionSparesTheTasksOfAnEarlierRunOfTheKey) {
  wait_for_task();
  const std::string earlier = task().task_id;
  terminate();
  forget();
  wait_for_task();
  on_event = [](const Event&, Outcome& outcome) { outcome.cancellations = {{"work", "[]", 0}}; };
  send("take");
  EXPECT_EQ(shard.visit(Visit::Subject::Tasks).size(), 1U);
  EXPECT_EQ(task().task_id, earlier);
}

TEST_F(WorkflowRuns, TheListOfWaitsHasOnlyTheOpenMembersOfAGather) {
  wait_at("", [](Outcome& outcome) {
    outcome.state = R"({"#workflow":{"arguments":[],"gather":[0,2],"journal":[)"
                    R"({"kind":"task","name":"work"},{"kind":"task","outcome":{"result":1}},)"
                    R"({"kind":"call","name":"Box.take","key":"b"}]}})";
    outcome.awaited = "all three (flow.py:7)";
  });
  EXPECT_EQ(visit({.only_open = true}).items.at(0).wait.value().text,
            "the task work and Box/b/take (flow.py:7)");
}

}  // namespace
}  // namespace ovid::entities
