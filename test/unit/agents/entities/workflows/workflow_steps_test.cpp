#include "agents/entities/workflows/workflow_steps.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "../test_shard.hpp"
#include <gtest/gtest.h>

#include "agents/entities/images.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// Box/a is a child of Box/p. It has started a task, a call of Box/b and a timeout.
class OpenWorkflow : public testing::Test {
 protected:
  using Subject = Visit::Subject;

  OpenWorkflow() {
    box_type().is_workflow = true;
    shard.application->on_act([](Outcome& outcome) {
      const Continuation reply{kReplyMethod, R"([0,"work"])"};
      outcome.state = R"({"n":12345678901234567890123,"#workflow":{"format":1,"arguments":[],)"
                      R"("parent":{"entity_type":"Box","entity_key":"p","context":"[4,\"a\"]"},)"
                      R"("journal":[{"kind":"task","name":"work"},)"
                      R"({"kind":"call","name":"Box.take","key":"b"}]}})";
      outcome.tasks = {{"work", "[]", reply, reply}};
      outcome.sends = {{{"Box", "b"}, "take", "[]", R"([1,"take"])"}};
      outcome.timers = {{kTimeoutMethod, R"([2,"work"])", std::chrono::seconds(60)}};
      outcome.awaited = "the task work";
    });
    shard.request("Box/a/act");
  }
  Schema::Type& box_type() { return const_cast<Schema&>(shard.application->schema()).types.at(0); }
  /// Lets Box/a end, and parks the timer of its retention.
  void park_forget() {
    shard.application->on_act([](Outcome& outcome) {
      outcome.state = R"({"#workflow":{"format":1,"end":{"result":1}}})";
      outcome.timers = {{kForgetMethod, "[]", std::chrono::seconds(1)}};
      outcome.awaited = "";
    });
    shard.application->throws_in(kForgetMethod);
    shard.request("Box/a/act");
    shard.advance(std::chrono::seconds(2));
  }
  /// Makes Box/a a workflow that was started below level 6.
  void remove_name_of_run() {
    const std::string key = prefix_of(Space::Entity, EntityId{"Box", "a"});
    auto state = cluster::decode_stored<StoredState>(shard.stored.find(key).value());
    state.wait.value().run = 0;
    shard.stored.put(key, cluster::encode(state));
  }
  Page terminate(bool only_open) {
    return page_of({.partition = partition_of("a"),
                    .action = Visit::Action::Refuse,
                    .type = "Box",
                    .key = "a",
                    .reason = "hopeless",
                    .only_open = only_open});
  }
  Page page_of(const Visit& visit) {
    return cluster::decode_stored<Page>(shard.request(visit).substr(3));
  }
  Page drop(Subject subject) {
    return page_of({.subject = subject, .action = Visit::Action::Drop});
  }
  Item look_up() {
    return page_of({.partition = partition_of("a"), .type = "Box", .key = "a"}).items.at(0);
  }
  std::size_t count_open() { return page_of({.only_open = true}).items.size(); }
  void finish_task() {
    const Item task = shard.visit(Subject::Tasks).at(0);
    shard.request(Finish{
        partition_of("a"), task.sequence, {TaskResult::End::Returned, "7"}, task.task_id, 1});
  }
  bool has_sent(const std::string& key, const std::string& words) {
    return std::ranges::any_of(shard.visit(Subject::Messages), [&](const Item& each) {
      return each.peer.key == key && each.method == words;
    });
  }
  std::ptrdiff_t end_notices() const {
    return std::ranges::count(shard.notices, end_notice_of({"Box", "a"}));
  }

  TestShard shard;
};

TEST_F(OpenWorkflow, HasNoResultWithoutAskingItsHandler) {
  int runs = 0;
  shard.application->on_query = [&](Environment&) { ++runs; };
  shard.application->type().is_workflow = true;
  shard.application->type().methods.push_back({"result", "result", Schema::Access::Query});
  EXPECT_EQ(shard.request("Box/a/result"), "not-yet ");
  EXPECT_EQ(runs, 0);
  terminate(true);
  shard.request("Box/a/result");
  EXPECT_EQ(runs, 1);
}

TEST(Queries, OnlyOneThatReadsTheTimeHasANotice) {
  TestShard shard;
  shard.request("Box/a/state?query");
  EXPECT_TRUE(shard.notices.empty());
  shard.application->on_query = [](Environment& environment) { environment.unix_time(); };
  shard.request("Box/a/state?query");
  EXPECT_EQ(shard.notices, std::vector{time_notice_of("Box/a/state?query")});
}

TEST_F(OpenWorkflow, NothingOvertakesItsParkedTimeout) {
  shard.application->throws_in(kTimeoutMethod);
  shard.advance(std::chrono::seconds(61));
  finish_task();
  EXPECT_TRUE(shard.request("Box/a/act").starts_with("failed the workflow's timeout is parked"));
  EXPECT_EQ(shard.visit(Subject::Parked).size(), 2U);
  shard.application->behaviors.erase(kTimeoutMethod);
  shard.start(2);
  shard.advance(std::chrono::seconds(20));
  EXPECT_TRUE(shard.visit(Subject::Parked).empty());
  const std::string state = shard.state("a");
  ASSERT_NE(state.find(kReplyMethod), std::string::npos);
  EXPECT_LT(state.find(kTimeoutMethod), state.find(kReplyMethod));
}

TEST_F(OpenWorkflow, OutlivesAShortRetentionUntilItsKeyIsNeeded) {
  shard.application->type().retention = std::chrono::milliseconds(500);
  shard.application->on_act([](Outcome& outcome) {
    outcome.state = R"({"#workflow":{"format":1,"end":{"result":1}}})";
    outcome.timers = {{kForgetMethod, "[]", std::chrono::milliseconds(500)}};
    outcome.awaited = "";
  });
  shard.request("Box/a/act");
  shard.application->throws_in("act");
  shard.request("Box/a/act");
  shard.advance(std::chrono::seconds(1));
  EXPECT_EQ(shard.visit(Subject::Entities).size(), 1U);
  shard.request("Box/a/act");
  EXPECT_TRUE(shard.visit(Subject::Entities).empty());
}

TEST_F(OpenWorkflow, IsNotForgottenWhileASendToItIsParked) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.state = R"({"#workflow":{"format":1,"end":{"result":1}}})";
    outcome.timers = {{kForgetMethod, "[]", std::chrono::seconds(1)}};
    outcome.awaited = "";
  });
  shard.application->behaviors[kForgetMethod] = [](const Event&, Environment&, Outcome& outcome) {
    outcome.deletes = true;
  };
  shard.application->throws_in("take");
  shard.request("Box/a/act");
  const Message start{{Event::Cause::Send, {"Box", "a"}, "take", "[]"}, {"Box", "p"}, 1, 1, 1};
  const std::string sent = cluster::encode(Outgoing{start});
  ASSERT_EQ(shard.request(Deliver{partition_of("a"), {sent}}), "ok 1");
  shard.advance(std::chrono::seconds(30));
  EXPECT_EQ(shard.visit(Subject::Entities).size(), 1U);
  drop(Subject::Parked);
  shard.advance(std::chrono::minutes(10));
  EXPECT_TRUE(shard.visit(Subject::Entities).empty());
}

TEST_F(OpenWorkflow, IsListedUntilItEndsWhichHasANoticeOfItsOwn) {
  const Item listed = page_of({.only_open = true}).items.at(0);
  EXPECT_EQ(listed.wait.value().text, "the task work");
  EXPECT_EQ(listed.wait.value().unix_time, shard.peek_time().unix_time);
  EXPECT_EQ(page_of({.type = "Other", .only_open = true}).items.size(), 0U);
  EXPECT_EQ(end_notices(), 0);
  shard.application->behaviors[kReplyMethod] = [](const Event&, Environment&, Outcome& outcome) {
    outcome.awaited = "";
  };
  finish_task();
  EXPECT_EQ(end_notices(), 1);
  EXPECT_EQ(usage_of(shard.stored, Space::OpenWorkflow).entries, 0U);
}

TEST_F(OpenWorkflow, IsListedAgainAfterASalvageHasLostItsIndex) {
  shard.stored.put(prefix_of(Space::OpenWorkflow, EntityId{"Box", "a"}), std::nullopt);
  shard.stored.put(prefix_of(Space::OpenWorkflow, EntityId{"Box", "lost"}), "");
  EXPECT_EQ(count_open(), 0U);
  std::vector<cluster::Image> images{{.slots = shard.served, .values = shard.stored.pages()}};
  repair_images(images);
  shard.stored = table::Table(images[0].values);
  EXPECT_EQ(count_open(), 1U);
}

TEST_F(OpenWorkflow, ShowsItsFieldsAndJournalAndNoHiddenHandler) {
  const Item shown = look_up();
  EXPECT_EQ(shown.json, R"({"n":12345678901234567890123})");
  const JournalEntry call = shown.workflow.value().journal.at(1);
  EXPECT_EQ(text_of(call.receiver) + "/" + call.name, "Box/b/take");
  EXPECT_EQ(shard.visit(Subject::Timers).at(0).method, "the wait for work times out");
  const Item task = shard.visit(Subject::Tasks).at(0);
  EXPECT_TRUE(task.is_awaited && task.then.empty() && task.otherwise.empty());
}

TEST_F(OpenWorkflow, LearnsThatItsDroppedTaskHasGivenUp) {
  std::string arguments;
  shard.application->behaviors[kReplyMethod] = [&](const Event& event, Environment&, Outcome&) {
    arguments = event.arguments;
  };
  EXPECT_EQ(drop(Subject::Tasks).items.size(), 1U);
  EXPECT_EQ(drop(Subject::Parked).kept, 1U);
  shard.advance(std::chrono::seconds(1));
  EXPECT_EQ(arguments, R"([{"gave_up":"dropped by an operator"},0,"work"])");
}

TEST_F(OpenWorkflow, KeepsItsCallItsTimeoutAndItsParkedResultThroughDrops) {
  shard.application->throws_in(kReplyMethod);
  finish_task();
  EXPECT_TRUE(page_of({.only_open = true}).items.at(0).is_parked);
  for (const Subject subject : {Subject::Messages, Subject::Timers, Subject::Parked}) {
    EXPECT_EQ(drop(subject).kept, 1U);
    EXPECT_EQ(shard.visit(subject).size(), 1U);
  }
}

TEST_F(OpenWorkflow, GetsARefusalForAParkedCallThatIsDropped) {
  shard.application->throws_in("take");
  const std::uint64_t sequence = shard.visit(Subject::Messages).at(0).sequence;
  const std::string call(shard.stored.find(outbox_key(partition_of("a"), sequence)).value());
  ASSERT_EQ(shard.request(Deliver{partition_of("b"), {call}}), "ok 1");
  EXPECT_EQ(drop(Subject::Parked).items.size(), 1U);
  EXPECT_TRUE(has_sent("a", R"(the refusal of take: "dropped by an operator")"));
  EXPECT_EQ(shard.visit(Subject::Entities).size(), 1U);
  EXPECT_EQ(drop(Subject::Messages).kept, 2U);
}

TEST_F(OpenWorkflow, EndsWithARefusalWhenItIsTerminatedAndTellsItsParent) {
  shard.start(2);
  remove_name_of_run();
  EXPECT_EQ(terminate(false).items.size(), 0U);
  EXPECT_EQ(terminate(true).items.at(0).workflow.value().journal.size(), 2U);
  EXPECT_EQ(terminate(true).items.size(), 0U);
  // Its call may still reply, so it keeps its key until it is terminated again.
  EXPECT_EQ(shard.visit(Subject::Timers).size(), 0U);
  EXPECT_EQ(terminate(false).items.size(), 1U);
  EXPECT_EQ(terminate(false).items.size(), 0U);
  EXPECT_EQ(shard.state("a"), R"({"n":12345678901234567890123,"#workflow":{"format":1,)"
                              R"("end":{"refusal":"hopeless"}}})");
  EXPECT_EQ(look_up().version, 1U);
  EXPECT_EQ(look_up().unix_time, shard.peek_time().unix_time + std::chrono::hours(24));
  EXPECT_EQ(shard.visit(Subject::Timers).size(), 1U);
  EXPECT_FALSE(shard.visit(Subject::Tasks).at(0).is_awaited);
  EXPECT_TRUE(has_sent("p", R"(no result of a: "hopeless")"));
  EXPECT_EQ(count_open(), 0U);
  EXPECT_EQ(end_notices(), 1);
}

TEST_F(OpenWorkflow, IsForgottenAfterItsTerminationIfNoCallIsOpen) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.state = R"({"#workflow":{"format":1,"arguments":[],"journal":[{"kind":"task"},)"
                    R"({"kind":"call","name":"Box.take","key":"b","outcome":{"result":1}}]}})";
  });
  shard.request("Box/a/act");
  remove_name_of_run();
  EXPECT_EQ(terminate(true).items.at(0).unix_time,
            shard.peek_time().unix_time + std::chrono::hours(24));
}

TEST_F(OpenWorkflow, IsDeletedWhenItsParkedForgetIsDropped) {
  park_forget();
  EXPECT_EQ(drop(Subject::Parked).items.size(), 1U);
  EXPECT_EQ(shard.visit(Subject::Entities).size(), 0U);
}

TEST_F(OpenWorkflow, SurvivesTheDropOfItsForgetIfItHasBecomeAnEntity) {
  park_forget();
  box_type().is_workflow = false;
  EXPECT_EQ(drop(Subject::Parked).items.size(), 1U);
  EXPECT_EQ(shard.visit(Subject::Entities).size(), 1U);
}

TEST_F(OpenWorkflow, KeepsItsWaitOnlyWhileItsTypeIsAWorkflow) {
  shard.application->on_act([](Outcome&) {});
  for (const bool is_workflow : {true, false}) {
    box_type().is_workflow = is_workflow;
    shard.request("Box/a/act");
    EXPECT_EQ(shard.visit(Subject::Entities).at(0).wait.has_value(), is_workflow);
    EXPECT_EQ(usage_of(shard.stored, Space::OpenWorkflow).entries, is_workflow ? 1U : 0U);
  }
}

TEST(WorkflowRecords, UseTheCurrentNamesAndAcceptAnyBytes) {
  const Schema schema{{{"Seats", "Old", {{"reserve", "take"}}}}, {{"charge", "pay"}}};
  std::string state = R"({"#workflow":{"signals":[{"name":"take","value":1}],"journal":[)"
                      R"({"kind":"task","name":"pay"},{"kind":"receive","name":"take"},)"
                      R"({"kind":"send","name":"Old.take","key":"k"}]}})";
  WorkflowRecord record = take_workflow_record(state).value();
  record.use_current_names(schema, "Old");
  std::string names = record.signals.at(0).first;
  for (const JournalEntry& entry : record.journal) names += " " + entry.receiver.type + entry.name;
  EXPECT_EQ(state + names, "{}reserve charge reserve Seatsreserve");
  for (std::string bytes : {"", "{\"a\":", "[1]", R"({"a":{"#workflow":{}}})"})
    EXPECT_FALSE(take_workflow_record(bytes).has_value());
}

}  // namespace
}  // namespace ovid::entities
