#include "agents/entities/traceparent.hpp"

#include "test_workflow.hpp"
#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

const std::string kTraceIds = "-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-";
const TraceParent kOrderTrace{"00" + kTraceIds + "01"};
const TraceParent kOtherTrace{"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"};

std::string traced_call(const std::string& method, const TraceParent& trace,
                        const std::string& idempotency_key = {}) {
  return text_of(Call{{"Box", "a"}, method, "{}", idempotency_key, false, trace});
}

std::vector<TraceParent> outgoing_traces(const TestShard& shard) {
  std::vector<TraceParent> all;
  shard.stored.scan(prefix_of(Space::Outbox), {}, [&](table::Table::Entry entry) {
    std::visit([&](const auto& each) { all.push_back(each.trace); },
               cluster::decode_stored<Outgoing>(entry.value));
    return true;
  });
  return all;
}

/// Both methods start a task, and schedule `take` for a second later.
void start_work_each_second(TestShard& shard) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.tasks = {{"work", "[]"}};
    outcome.timers = {{"take", "[]", std::chrono::seconds(1)}};
    outcome.log = {{.text = "started"}};
  });
  shard.application->behaviors["take"] = shard.application->behaviors["act"];
}

TEST(TraceParents, AnInvalidHeaderIsIgnored) {
  const std::string& valid = kOrderTrace.value;
  EXPECT_EQ(TraceParent::parse(valid).trace_id(), "4bf92f3577b34da6a3ce929d0e0e4736");
  std::vector<std::string> invalid{valid + "-",
                                   valid + "0",
                                   valid + "," + valid,
                                   "ff" + kTraceIds + "01",
                                   "01" + kTraceIds + "01.x",
                                   std::string(valid).replace(3, 32, 32, '0'),
                                   std::string(valid).replace(36, 16, 16, '0')};
  for (std::size_t at = 0; at < valid.size(); ++at) {
    invalid.push_back(valid.substr(0, at));
    for (const char wrong : {'A', 'g', ' ', '\0'})
      invalid.push_back(std::string(valid).replace(at, 1, 1, wrong));
  }
  for (const std::string& each : invalid) EXPECT_TRUE(TraceParent::parse(each).empty()) << each;
}

TEST(TraceParents, ALaterVersionLosesItsUnknownParts) {
  for (const char* end : {"01", "f9", "01-what-comes-later"})
    EXPECT_EQ(TraceParent::parse("cc" + kTraceIds + end), kOrderTrace) << end;
}

TEST(TraceParents, ACallKeepsItsOtherOptionsAndItsSizeLimit) {
  Call call{{"Box", "a"}, "act", "[1]", "k&traceparent=?", false, kOrderTrace};
  EXPECT_EQ(std::get<Call>(parse_call(text_of(call))), call);
  call.idempotency_key.clear();
  call.is_query = true;
  EXPECT_EQ(std::get<Call>(parse_call(text_of(call))), call);
  call.arguments.resize(agent::kContentsBytesMax - std::string_view("Box/a/act?query ").size());
  EXPECT_EQ(text_of(call).size(), agent::kContentsBytesMax);
}

TEST(TraceParents, UntracedRecordsDoNotGrow) {
  EXPECT_EQ(cluster::encode(StoredTimer{}), "{ 0 0 }");
  EXPECT_EQ(cluster::encode(Wait{}), "{ 0: 0 0 0 }");
}

TEST(TraceParents, ARetryFromAnotherTraceIsTheSameRequest) {
  TestShard shard;
  start_work_each_second(shard);
  for (const TraceParent& trace : {kOrderTrace, kOtherTrace, TraceParent()})
    EXPECT_EQ(shard.request(traced_call("act", trace, "key")), "ok null");
  EXPECT_EQ(outgoing_traces(shard), std::vector{kOrderTrace});
  EXPECT_EQ(shard.state("a"), "act;");
}

TEST(TraceParents, BelowLevel7NothingIsStored) {
  TestShard shard;
  shard.log_level = agent::kTracingLevel - 1;
  start_work_each_second(shard);
  EXPECT_EQ(shard.request(traced_call("act", kOrderTrace)), "ok null");
  EXPECT_EQ(outgoing_traces(shard), std::vector{TraceParent()});
  EXPECT_TRUE(shard.logged_fields.empty());
}

TEST(TraceParents, APeriodicTimerLeavesTheTraceAfterItsFirstStep) {
  TestShard shard;
  start_work_each_second(shard);
  shard.request(traced_call("act", kOrderTrace));
  shard.advance(std::chrono::milliseconds(2500));
  EXPECT_EQ(outgoing_traces(shard), (std::vector{kOrderTrace, kOrderTrace, TraceParent()}));
}

TEST(TraceParents, ATimerKeepsItsTraceWhileItsShardIsFull) {
  TestShard shard;
  start_work_each_second(shard);
  shard.request(traced_call("act", kOrderTrace));
  shard.use_up_margin();
  shard.advance(std::chrono::seconds(3));
  ASSERT_EQ(outgoing_traces(shard).size(), 1);
  shard.apply({});
  shard.advance(std::chrono::seconds(3));
  EXPECT_EQ(outgoing_traces(shard).at(1), kOrderTrace);
}

TEST(TraceParents, AParkedEventKeepsItsTraceWhenItMoves) {
  TestShard source;
  start_work_each_second(source);
  source.application->throws_in("take");
  source.request(traced_call("act", kOrderTrace));
  source.advance(std::chrono::seconds(2));
  ASSERT_EQ(source.visit(Visit::Subject::Parked).size(), 1);
  EXPECT_EQ(source.logged_fields.at(1), (base::LogFields{kOrderTrace.trace_id(), "Box/a"}));
  TestShard target;
  start_work_each_second(target);
  target.import(source);
  target.start(2);
  target.advance(std::chrono::seconds(10));
  EXPECT_EQ(outgoing_traces(target).at(1), kOrderTrace);
}

class TracedWorkflow : public WorkflowShard {
 protected:
  void start(const TraceParent& trace) {
    state = R"({"#workflow":{"format":1,"arguments":[],"journal":[]}})";
    shard.application->on_act([this](Outcome& outcome) {
      outcome.state = state;
      outcome.awaited = "a signal";
    });
    on_event = [](const Event&, Outcome& outcome) {
      outcome.tasks = {{"work", "[]"}};
      outcome.awaited = "a further signal";
    };
    ASSERT_EQ(shard.request(traced_call("act", trace)), "ok null");
  }
};

TEST_F(TracedWorkflow, WithoutATraceOfItsOwnItFollowsEachSignal) {
  start({});
  const std::vector traces{kOrderTrace, kOtherTrace, TraceParent()};
  for (const TraceParent& trace : traces) shard.request(traced_call("take", trace));
  EXPECT_EQ(outgoing_traces(shard), traces);
}

TEST_F(TracedWorkflow, OnlyItsReplyToACallIsInTheTraceOfTheCaller) {
  start(kOrderTrace);
  const EntityId caller{"Box", "p"};
  const std::string call = cluster::encode(Outgoing{Message{
      Send{{"Box", "a"}, "take", "[]", "[0]"}.event(caller), caller, 1, 1, 1, 0, kOtherTrace}});
  ASSERT_EQ(shard.request(Deliver{partition_of("a"), {call}}), "ok 1");
  EXPECT_EQ(outgoing_traces(shard), (std::vector{kOtherTrace, kOrderTrace}));
}

}  // namespace
}  // namespace ovid::entities
