#include "entities/trace.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace ovid::entities
