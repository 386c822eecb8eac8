#include "agents/entities/trace.hpp"

#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "agents/entities/table_messages.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

TEST(TraceOfFakes, EachCallShowsOnlyTheFieldsThatItHasChanged) {
  const std::vector<OutsideCall> calls{{"Bank", "move(2)", "true", R"({"keys":1,"moved":2})"},
                                       {"Bank", "balance()", "2", R"({"keys":1,"moved":2})"}};
  std::string text;
  for (const std::string& line : observe::trace_of(
           trace_outside_calls("Customer/a", calls, {{"Bank", R"({"keys":1,"moved":0})"}})))
    text += line.substr(line.find_first_not_of(' ')) + "\n";
  EXPECT_EQ(text,
            "Customer/a -> Bank move(2)\nmoved = 2\nBank -> Customer/a true\n"
            "Customer/a -> Bank balance()\nBank -> Customer/a 2\n");
}

/// Returns the lines of a send's step that follow its cause.
std::string traced_effects(const Outcome& outcome, std::string_view before) {
  const Observation handled{.message = {{Event::Cause::Send, {"Box", "a"}, "take", "[]"}},
                            .outcome = outcome};
  auto events = trace_handler({}, handled, before, "");
  events.erase(events.begin());
  std::string text;
  for (const observe::AgentEvent& each : events) text += each.peer + ": " + each.text + "\n";
  return text;
}

TEST(TraceOfTables, AStepShowsItsFirstChangesAndNoMarker) {
  Outcome outcome{.state = R"({"count":1,"t":"<table>"})",
                  .table_changes = {{"t"}, {"t", stored_key("a")}}};
  for (int key = 0; key < 5; ++key) outcome.table_changes.push_back({"t", stored_key(key), "7"});
  EXPECT_EQ(traced_effects(outcome, ""),
            "count: 1\nclears: t\nt[\"a\"]: (removed)\nt[0]: 7\nt[1]: 7\nt[2]: 7\n"
            "makes: 2 more changes to its tables\n");
}

TEST(TraceOfWorkflows, AStepThatKeepsItsStateChangesNoField) {
  EXPECT_EQ(traced_effects({.keeps_state = true}, R"({"count":1})"), "");
  EXPECT_EQ(traced_effects({.text = R"("no")", .keeps_state = true}, R"({"count":1})"),
            "refuses:: \"no\"\n");
}

TEST(TraceOfWorkflows, AStepShowsItsWaitOrItsEndAndNeitherItsRecordNorItsTimer) {
  Outcome outcome{.state = R"({"count":1,"#workflow":{"arguments":[]}})",
                  .timers = {{kTimeoutMethod, R"([0,"sleep"])", std::chrono::seconds(60)}},
                  .awaited = "60 s (trip.py:4)"};
  EXPECT_EQ(traced_effects(outcome, ""), "count: 1\nwaits for: 60 s (trip.py:4)\n");
  const std::string open = outcome.state;
  outcome.state = R"({"count":1,"#workflow":{"end":{"result":[7]}}})";
  outcome.awaited = "";
  EXPECT_EQ(traced_effects(outcome, open), "ends with: the result [7]\n");
  EXPECT_TRUE(is_open_workflow(open));
  EXPECT_FALSE(is_open_workflow(outcome.state));
  EXPECT_EQ(without_record(open), R"({"count":1})");
}

TEST(TraceOfWorkflows, AHiddenHandlerIsWordedWhateverItsArguments) {
  EXPECT_EQ(invocation_text(kReplyMethod, R"([{"result":null},0,"Seats/\u00e9/reserve"])"),
            "the result of Seats/\u00e9/reserve: null");
  EXPECT_EQ(invocation_text(kReplyMethod, R"([{"refusal":"no"},0,"charge"])"),
            R"(the refusal of charge: "no")");
  EXPECT_EQ(invocation_text(kReplyMethod, R"([{"gave_up":"down"},0,"charge"])"),
            R"(no result of charge: "down")");
  EXPECT_EQ(invocation_text(kTimeoutMethod, R"([2,"sleep"])"), "the sleep ends");
  EXPECT_EQ(invocation_text(kCancelMethod, R"(["Trip","a",3])"), "a cancellation by Trip/a");
  EXPECT_EQ(step_text({}, {Event::Cause::Timer, {"Trip", "a"}, kTimeoutMethod, R"([2,"approve"])"}),
            "Trip/a, when the wait for approve times out,");
  for (const char* method : {kReplyMethod, kTimeoutMethod, kCancelMethod, kForgetMethod})
    for (const char* arguments : {"", "[]", R"([1,",3])", "[1,2,3]"})
      EXPECT_EQ(invocation_text(method, arguments).find(kHiddenMark), std::string::npos);
}

}  // namespace
}  // namespace ovid::entities
