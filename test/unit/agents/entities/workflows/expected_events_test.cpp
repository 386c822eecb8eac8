#include "agents/entities/workflows/expected_events.hpp"

#include <chrono>
#include <memory>
#include <string>

#include "../scripted_runner.hpp"
#include "../test_workflow.hpp"

#include "agents/entities/images.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

/// The first event that takes effect ends the workflow. Only `take` and a reply make it grow.
class TurnedAway : public WorkflowShard {
 protected:
  TurnedAway() {
    on_event = [this](const Event& event, Outcome& outcome) {
      if (!winner().empty()) {
        outcome.keeps_state = true;
        return;
      }
      const bool grows = event.method == "take" || event.method == kReplyMethod;
      outcome.state = "by " + event.method + std::string(grows ? 2000 : 1, ' ');
      outcome.awaited = "";
    };
  }
  std::string winner() const {
    const std::string json =
        read_record<StoredState>(shard.stored, prefix_of(Space::Entity, EntityId{"Box", "a"}))
            ->json;
    return json.starts_with("by ") ? json.substr(3, json.find(' ', 3) - 3) : "";
  }
  void expect_timeout_after_a_minute() {
    shard.advance(60s);
    EXPECT_EQ(winner(), "");
    shard.advance(8s);
    EXPECT_EQ(winner(), kTimeoutMethod);
    EXPECT_TRUE(shard.visit(Visit::Subject::Timers).empty());
  }
};

TEST_F(TurnedAway, ASignalOrAResultBeatsTheTimeoutOnceThereIsRoom) {
  const std::vector<std::function<bool()>> events{
      [&] { return finish_task().starts_with("ok"); }, [&] { return send("take"); },
      [&] { return shard.request("Box/a/take").starts_with("ok"); }};
  for (const auto& event : events) {
    const bool is_result = &event == events.data();
    is_result ? wait_for_task() : wait_at(kReceive);
    shard.use_up_margin();
    shard.notices.clear();
    EXPECT_FALSE(event());
    EXPECT_TRUE(shard.notices.empty());
    shard.advance(10min);
    shard.apply({});
    shard.advance(59s);
    EXPECT_TRUE(event());
    EXPECT_EQ(winner(), is_result ? kReplyMethod : "take");
  }
}

TEST_F(TurnedAway, ACallThatIsNotRepeatedHoldsTheTimeoutForAMinuteAfterThereIsRoom) {
  wait_at(kReceive);
  shard.use_up_margin();
  shard.request("Box/a/take");
  shard.advance(10min);
  shard.apply({});
  expect_timeout_after_a_minute();
}

TEST_F(TurnedAway, ACallOfASuspendedMethodHoldsItForAMinuteAfterTheSuspension) {
  const auto runner = std::make_shared<ScriptedRunner>(shard.application);
  shard.host->use(runner);
  wait_at(kReceive);
  runner->suspended_method = "take";
  runner->suspension = [this] { return 10min - shard.elapsed; };
  shard.request("Box/a/take");
  shard.advance(10min);
  expect_timeout_after_a_minute();
}

TEST_F(TurnedAway, ACallBehindAParkedEventHoldsItForAMinuteAfterTheDrop) {
  wait_at(kReceive);
  bugs["take"] = {Outcome::End::Failed, "boom"};
  send("take");
  shard.request("Box/a/take");
  shard.advance(10min);
  shard.visit(Visit::Subject::Parked, Visit::Action::Drop);
  expect_timeout_after_a_minute();
}

TEST_F(TurnedAway, AnEventThatCannotEndTheWaitHoldsNothingBack) {
  wait_at(R"({"kind":"sleep"})");
  shard.use_up_margin();
  EXPECT_FALSE(send("take"));
  shard.advance(61s);
  EXPECT_EQ(winner(), kTimeoutMethod);
}

TEST_F(TurnedAway, ASendHoldsNothingBackOnceTheWorkflowHasRefusedIt) {
  wait_at(kReceive);
  shard.advance(50s);
  shard.request(Freeze{0, 20s});
  EXPECT_FALSE(send("take"));
  shard.advance(20s);
  EXPECT_EQ(winner(), "");
  bugs["take"] = {Outcome::End::Refused, "no"};
  EXPECT_TRUE(send("take"));
  shard.advance(2s);
  EXPECT_EQ(winner(), kTimeoutMethod);
}

TEST_F(TurnedAway, ASendKeepsItsPlaceBeforeACancellationEvenIfABugThenParksIt) {
  wait_at(kReceive);
  bugs["note"] = {.end = Outcome::End::Refused, .obstacle = Outcome::Obstacle::FullQueue};
  send("note", "[]", "bystander");
  shard.use_up_margin();
  EXPECT_FALSE(send("take"));
  EXPECT_TRUE(shard.request("Box/a/cancel").starts_with("unavailable"));
  shard.apply({});
  EXPECT_TRUE(send("cancel", "[]", "another"));
  bugs["take"] = {Outcome::End::Failed, "boom"};
  EXPECT_TRUE(send("take"));
  shard.advance(10min);
  EXPECT_EQ(winner(), "");
  bugs["cancel"] = {.text = "null", .keeps_state = true};
  bugs.erase("take");
  shard.start(2);
  shard.advance(1s);
  EXPECT_EQ(winner(), "take");
  EXPECT_TRUE(shard.visit(Visit::Subject::Parked).empty());
}

TEST_F(TurnedAway, ACallBehindAParkedTimeoutHoldsTheNextOne) {
  wait_at(R"({"kind":"sleep"})");
  bugs[kTimeoutMethod] = {Outcome::End::Failed, "boom"};
  shard.advance(61s);
  shard.request("Box/a/take");
  bugs.clear();
  wait_at(kReceive, [](Outcome& outcome) { outcome.timers.at(0).delay = 1s; });
  expect_timeout_after_a_minute();
}

TEST_F(TurnedAway, RegularRetriesByAnOperatorHoldNoTimeoutForEver) {
  wait_at(kReceive);
  shard.use_up_margin();
  shard.request("Box/a/take");
  shard.apply({});
  for (int left = 4; left > 0; --left) {
    shard.visit(Visit::Subject::Parked, Visit::Action::Retry);
    shard.advance(20s);
  }
  EXPECT_EQ(winner(), kTimeoutMethod);
}

TEST_F(TurnedAway, ARefusedStepThatWouldHaveSentTheSignalHoldsTheTimeoutToo) {
  for (const char* limit : {Limits::kCapacity, Limits::kReplies}) {
    shard.apply({});
    wait_at(kReceive);
    shard.application->on_act([](Outcome& outcome) {
      outcome.sends = {{{"Box", "a"}, "take", "[]"}};
    });
    const auto call_hook = [&](const std::string& key) {
      return shard.request(std::string_view(text_of(Call{{"Box", "hook"}, "act", "{}", key})));
    };
    call_hook("first");
    shard.apply({{limit, 1}});
    shard.advance(50s);
    EXPECT_TRUE(call_hook("second").ends_with(limit));
    expect_timeout_after_a_minute();
  }
}

TEST_F(TurnedAway, ASendHoldsTheTimeoutAfterASalvageHasRenumberedItsLane) {
  wait_at(kReceive);
  shard.use_up_margin();
  EXPECT_FALSE(send("take"));
  shard.advance(10min);
  shard.stored.put(lane_key(Space::Sent, partition_of("p"), partition_of("a")), cluster::encode(2));
  shard.stored.put(prefix_of(Space::Header, partition_of("a")), std::nullopt);
  std::vector<cluster::Image> images{
      {.slots = shard.served, .values = shard.stored.pages(), .time = shard.peek_time()}};
  repair_images(images);
  shard.stored = table::Table(images[0].values);
  shard.apply({});
  expect_timeout_after_a_minute();
}

TEST_F(TurnedAway, BelowLevel7NothingIsRecorded) {
  shard.log_level = 6;
  wait_at(kReceive);
  shard.use_up_margin();
  EXPECT_FALSE(send("take"));
  EXPECT_EQ(shard.visit(Visit::Subject::Timers).size(), 1U);
}

}  // namespace
}  // namespace ovid::entities
