// What a shard does for a workflow at the limits of its queue, its state and the shard itself.

#include <chrono>
#include <string>

#include "../test_workflow.hpp"

#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/relay/census.hpp"

namespace ovid::entities {
namespace {

using namespace std::chrono_literals;

/// The queue has room for `room` notes, and for any signal that is awaited.
class FullQueue : public WorkflowShard {
 protected:
  FullQueue() {
    on_event = [this](const Event& event, Outcome& outcome) {
      if (!is_signal(shard.application->schema(), event) || OpenWait(state).may_end_with(event) ||
          OpenWait(state).has_ended() || room-- > 0)
        return;
      room = 0;
      outcome = {.end = Outcome::End::Refused, .obstacle = Outcome::Obstacle::FullQueue};
    };
  }
  std::size_t waiting() const { return usage_of(shard.stored, Space::WaitingSignal).entries; }

  int room = 0;
};

TEST_F(FullQueue, SendsWaitOutsideTheirLaneAndArriveInOrderOnceThereIsRoom) {
  wait_at(kWithin);
  for (const char* each : {"[1]", "[2]", "[3]"}) EXPECT_TRUE(send("note", each));
  room = 2;
  EXPECT_TRUE(send("take", "[4]"));
  EXPECT_TRUE(shard.request("Box/a/note").starts_with("refused"));
  EXPECT_TRUE(shard.visit(Visit::Subject::Parked).empty());
  EXPECT_TRUE(send("cancel"));
  shard.start();  // A new leader goes on with the admission.
  shard.advance(1s);
  EXPECT_EQ(handled, "cancel note[1] note[2] ");
  room = 9;
  shard.request("Box/a/cancel");
  shard.advance(1s);
  EXPECT_EQ(handled, "cancel note[1] note[2] cancel note[3] take[4] ");
  EXPECT_TRUE(shard.visit(Visit::Subject::Timers).empty());
}

TEST_F(FullQueue, TheAwaitedSignalPassesOthersAndBeatsItsTimeout) {
  wait_at(kWithin);
  send("note");
  send("take", "[1]");
  send("take", "[2]");
  wait_at(kReceive);
  shard.elapsed += 61s;
  send("take", "[3]");
  shard.advance(1s);
  EXPECT_EQ(handled, "take[1] take[2] take[3] ");
  EXPECT_EQ(waiting(), 1U);
}

TEST_F(FullQueue, ASignalThatFailsWhenItIsAdmittedStaysBeforeTheLaterOnes) {
  wait_at(kWithin);
  send("note", "[1]");
  send("take", "[2]");
  bugs["note"] = {Outcome::End::Failed, "boom"};
  room = 9;
  shard.request("Box/a/cancel");
  shard.advance(1s);
  EXPECT_EQ(shard.visit(Visit::Subject::Parked).size(), 2U);
  send("note", "[3]");
  room = 1;
  correct_the_code();
  EXPECT_EQ(waiting(), 2U);
  room = 9;
  shard.request("Box/a/cancel");
  shard.advance(1s);
  EXPECT_EQ(handled, "cancel note[1] cancel take[2] note[3] ");
}

TEST_F(FullQueue, AHandlerLearnsWhichSignalsWaitFromLevel7On) {
  wait_at(kWithin);
  send("note");
  send("cancel");
  EXPECT_EQ(shard.application->last_pending, std::vector<std::string>{"@note"});
  shard.log_level = 6;
  send("cancel");
  EXPECT_TRUE(shard.application->last_pending.empty());
}

TEST_F(FullQueue, TheLeftmostWaitingSignalEndsARaceBeforeALaterEventDoes) {
  wait_at(kWithin);
  send("note");
  send("take");
  wait_at(R"({"kind":"first","name":"@cancel,@take,@note"})");
  shard.request("Box/a/cancel");
  EXPECT_EQ(handled, "take cancel ");
}

TEST_F(FullQueue, ARaceThatWaitsForAParkedSignalTakesNoMoreOfOneThatIsReady) {
  wait_at(kWithin);
  send("note");
  bugs["take"] = {Outcome::End::Failed, "boom"};
  send("take", "[]", "another");
  wait_at(R"({"kind":"first","name":"@take,@note"}],"signals":[{"name":"note"})");
  shard.advance(5min);
  EXPECT_EQ(handled, "");
  shard.visit(Visit::Subject::Parked, Visit::Action::Drop);
  shard.advance(10s);
  EXPECT_EQ(handled, "#timeout ");
}

TEST_F(FullQueue, ASentCancellationFollowsTheSignalsThatALoopReceives) {
  wait_at(kWithin);
  for (const char* each : {"[1]", "[2]", "[3]"}) send("take", each);
  wait_at(kReceive);
  send("cancel");
  shard.advance(11s);
  EXPECT_EQ(handled, "take[1] take[2] take[3] cancel ");
}

TEST_F(FullQueue, WaitingSignalsLeaveRoomForTheResultThatLetsTheirWorkflowGoOn) {
  wait_for_task();
  shard.apply({{Limits::kCapacity, 1}, {Limits::kMargin, 10'000}});
  for (int left = 1000; left > 0 && send("note");) --left;
  EXPECT_NEAR(static_cast<double>(shard.usage().data), 10'000, 500);
  state += std::string(1000, ' ');
  EXPECT_EQ(finish_task(), "ok ");
}

TEST_F(FullQueue, ATerminationReleasesTheWaitingSignals) {
  wait_at(kWithin);
  send("note");
  state = R"({"#workflow":{"format":1,"end":{"refusal":""}}})";
  shard.request(Visit{.action = Visit::Action::Refuse, .only_open = true});
  shard.advance(1s);
  EXPECT_EQ(waiting(), 0U);
}

TEST_F(FullQueue, BelowLevel6TheSendIsParked) {
  shard.log_level = 5;
  wait_at(kWithin);
  send("note");
  EXPECT_EQ(waiting(), 0U);
  EXPECT_EQ(shard.visit(Visit::Subject::Parked).size(), 1U);
}

class LargeWorkflow : public WorkflowShard {
 protected:
  bool stores(std::size_t bytes, const char* record = R"("arguments":[])") {
    state = fmt::format(R"({{"text":"{}","#workflow":{{{}}}}})", std::string(bytes, 'x'), record);
    return shard.request("Box/a/note").starts_with("ok");
  }
};

TEST_F(LargeWorkflow, HasAReserveAndCanStillBeShown) {
  wait_at(kWithin);
  EXPECT_FALSE(stores(kJsonBytesMax + kWorkflowReserveBytes));
  EXPECT_TRUE(stores(2 * kJsonBytesMax));
  EXPECT_LT(shard.request(Visit{.partition = partition_of("a"), .type = "Box", .key = "a"}).size(),
            kJsonBytesMax);
  shard.log_level = 5;
  EXPECT_FALSE(stores(kJsonBytesMax));
}

TEST_F(LargeWorkflow, KeepsTheFieldsInItsReserveAtItsEndButNoLargerResult) {
  wait_at(kReceive);
  const std::string large = R"("end":{"result":")" + std::string(kJsonBytesMax, 'x') + R"("})";
  EXPECT_FALSE(stores(0, large.c_str()));
  EXPECT_TRUE(stores(kJsonBytesMax, R"("end":{"result":1})"));
}

TEST_F(LargeWorkflow, AResultThatIsTooLargeForItsReplyIsGivenUp) {
  const Event call{Event::Cause::Send, {"Box", "b"}, "take", "[]", {{{"Box", "a"}, R"([0,"x"])"}}};
  const Outcome outcome = checked_outcome({.text = '"' + std::string(kJsonBytesMax - 2, 'x') + '"'},
                                          call, shard.application->schema());
  EXPECT_TRUE(outcome.sends.at(0).arguments.starts_with(R"([{"gave_up":"the result has)"));
  EXPECT_TRUE(outcome.sends.at(0).arguments.ends_with(R"("},0,"x"])"));
}

class FullShard : public WorkflowShard {
 protected:
  FullShard() : WorkflowShard(attribute("capacity", 100)) {}
};

TEST_F(FullShard, RefusesAStartButLetsAnOpenWorkflowGrow) {
  wait_at(kReceive);
  EXPECT_TRUE(shard.request("Box/b/act").starts_with("unavailable"));
  on_event = [this](const Event&, Outcome& outcome) {
    outcome.state = state += std::string(999, ' ');
  };
  EXPECT_TRUE(shard.request("Box/a/note").starts_with("ok"));
  EXPECT_TRUE(send("note"));
  shard.advance(61s);
  EXPECT_EQ(handled, "note note #timeout ");
  EXPECT_GT(shard.state("a").size(), 3 * 999U);
}

TEST_F(FullShard, TakesEverySendWithinItsMargin) {
  wait_at(kReceive);
  const std::string start = cluster::encode(
      Outgoing{Message{{Event::Cause::Send, {"Box", "b"}, "act", "[]"}, {"Box", "p"}, 1, 1, 1}});
  EXPECT_EQ(shard.request(Deliver{partition_of("b"), {start}}), "ok 1");
}

TEST_F(FullShard, EachLimitRefusesAStartByItsNameButNoSignalOrCancellation) {
  wait_for_task();
  on_event = [this](const Event& event, Outcome& outcome) {
    if (event.entity.key == "a") outcome.state = state += "  ";
  };
  int keys = 0;
  const auto call = [&](const char* key, const char* method) {
    const Call keyed{{"Box", key}, method, "{}", std::to_string(++keys)};
    return shard.request(std::string_view(text_of(keyed)));
  };
  for (const char* limit : {Limits::kCapacity, Limits::kBacklog, Limits::kReplies}) {
    shard.apply({{limit, 1}});
    EXPECT_EQ(call("a", "note"), "ok null");
    EXPECT_EQ(call("a", "cancel"), "ok null");
    EXPECT_TRUE(call("b", "act").ends_with(std::string(" ") + limit)) << limit;
    EXPECT_TRUE(call("b", "note").starts_with("unavailable")) << limit;
  }
  on_event = nullptr;
  shard.apply({{Limits::kReplies, 1}, {Limits::kCapacity, 1}, {Limits::kMargin, 1}});
  EXPECT_EQ(shard.request("Box/a/note"), "ok null");
  EXPECT_TRUE(call("a", "note").starts_with("unavailable")) << "its key alone is growth";
}

TEST_F(FullShard, ItsCensusTellsFinishedWorkflowsFromOpenOnes) {
  wait_at(kReceive);
  shard.stored.put(prefix_of(Space::Entity, EntityId{"Box", "b"}),
                   cluster::encode(StoredState{1, R"({"#workflow":{"end":{"result":")" +
                                                      std::string(999, 'x') + R"("}}})"}));
  Census census(shard.application->schema(), Census::Subject::Data);
  census.set_wanted(true, {});
  census.work(shard.stored, {});
  EXPECT_EQ(census.shares().at(0).name, "finished workflows of Box");
  EXPECT_EQ(census.shares().at(1).name, "open workflows of Box");
}

}  // namespace
}  // namespace ovid::entities
