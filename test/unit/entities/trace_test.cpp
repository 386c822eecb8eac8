#include "entities/trace.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "entities/table_messages.hpp"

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
}

}  // namespace
}  // namespace ovid::entities
