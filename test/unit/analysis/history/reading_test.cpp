#include "analysis/history/reading.hpp"

#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "analysis/history/json_lines.hpp"

namespace ovid::history {
namespace {

/// As lines: what it is, and when.
std::vector<std::string> operations(const std::string& text) {
  const auto result = read(text);
  if (const auto* damage = std::get_if<Damage>(&result))
    return {std::to_string(damage->line) + ": " + damage->what};
  std::vector<std::string> lines;
  for (const Operation& each : std::get<History>(result).operations)
    lines.push_back(std::to_string(each.client) + " " + text_of(each) + " " +
                    std::to_string(each.invoked) + ".." +
                    (each.returned ? std::to_string(*each.returned) : ""));
  return lines;
}

using Lines = std::vector<std::string>;

TEST(Reading, JsonLinesHaveOneOperationEach) {
  EXPECT_EQ(operations(R"({"client":1,"operation":"put","key":"x","value":"a","invoke":5,"return":7}

{"client":2,"operation":"get","key":"x","value":null,"invoke":6,"return":9}
{"client":3,"operation":"cas","key":"x","old":"a","new":2,"result":false,"invoke":8,"return":9}
{"client":4,"operation":"append","key":"x","value":"b","invoke":8,"return":null}
)"),
            (Lines{"1 put x \"a\" 5..7", "2 get x: nothing 6..9", "3 cas x \"a\" to \"2\": no 8..9",
                   "4 append x \"b\": unknown 8.."}));
}

TEST(Reading, WhatIsWrittenIsReadAgain) {
  Operation operation{7, Kind::Cas, "a \"key\"\n", "new", {}, true, 12, 34, 1};
  EXPECT_EQ(std::get<History>(read(write_line(operation))).operations, std::vector{operation});
}

TEST(Reading, ALogOfJepsenHasEvents) {
  EXPECT_EQ(operations("INFO  jepsen.util - 0\t:invoke\t:write\t4\n"
                       "INFO  jepsen.util - 1\t:invoke\t:cas\t[4 2]\n"
                       "INFO  jepsen.util - 2\t:invoke\t:read\tnil\n"
                       "INFO  jepsen.util - 0\t:info\t:write\t:timed-out\n"
                       "INFO  jepsen.util - 1\t:fail\t:cas\t[4 2]\n"
                       "INFO  jepsen.util - 3\t:invoke\t:read\tnil\n"
                       "INFO  jepsen.util - 3\t:fail\t:read\t:timed-out\n"
                       "INFO  jepsen.util - 2\t:ok\t:read\t4\n"),
            (Lines{"0 put \"4\": unknown 1..", "2 get: \"4\" 3..8"}));
}

TEST(Reading, MapsOfJepsenHaveKeys) {
  EXPECT_EQ(operations(R"({:process 1, :type :invoke, :f :append, :key "0", :value "x"}
{:process 2, :type :invoke, :f :get, :key "0", :value nil}
{:process 2, :type :ok, :f :get, :key "0", :value "x"}
)"),
            (Lines{"1 append 0 \"x\": unknown 1..", "2 get 0: \"x\" 2..3"}));
}

TEST(Reading, TheFirstWrongLineIsNamed) {
  const std::string good = R"({"client":1,"operation":"get","value":"a","invoke":5,"return":7})"
                           "\n";
  EXPECT_EQ(operations(good + "\n{\"client\":"), Lines{"3: expected a valid JSON object in UTF-8"});
  EXPECT_EQ(
      operations(good + R"({"client":1,"operation":"get","value":"a","invoke":5,"return":4})"),
      Lines{"2: \"return\" is earlier than \"invoke\""});
  EXPECT_EQ(operations(R"({"client":"x","operation":"get"})"),
            Lines{"1: \"client\" must be an integer"});
  EXPECT_EQ(operations("\n\n"), Lines{"1: the file is empty"});
  EXPECT_EQ(operations("{:process 1, :type :ok, :f :get, :value 1}"),
            Lines{"1: process 1 completes an operation that it did not invoke"});
  EXPECT_EQ(operations("{:process 1, :type"), Lines{"1: unclosed '{'"});
  EXPECT_EQ(operations(std::string(1000, '[')).size(), 1U);
}

TEST(Reading, AModelRefusesOtherOperations) {
  const std::string append = "{:process 1, :type :invoke, :f :append, :key \"0\", :value \"x\"}";
  EXPECT_TRUE(std::holds_alternative<History>(read(append, Model::AppendKv)));
  EXPECT_EQ(std::get<Damage>(read(append, Model::Kv)).what, "append is not supported by model kv");
  const std::string get = R"({"client":1,"operation":"get","key":"k","invoke":5})";
  EXPECT_EQ(std::get<Damage>(read(get, Model::Register)).what,
            "keys are not supported by model register");
}

}  // namespace
}  // namespace ovid::history
