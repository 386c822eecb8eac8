#include "workers/worker_messages.hpp"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

namespace ovid::workers {
namespace {

TEST(WorkerMessages, ARequestKeepsEveryCharacterOfItsStrings) {
  const std::string text = std::string("\"\\\n\x1f\x7f ü") + '\0';
  std::string line;
  write_handle_request(line, {{entities::Event::Cause::Send, {"Box", "ü\""}, "take", text},
                              entities::StoredState{2, text},
                              {std::chrono::hours(500'000), std::chrono::milliseconds(1500)}});
  const auto request = nlohmann::json::parse(line);
  EXPECT_EQ(request["entity_key"], "ü\"");
  EXPECT_EQ(request["arguments"], text);
  EXPECT_EQ(request["state"], text);
  EXPECT_EQ(request["now"], 1.5);
  EXPECT_EQ(request["unix_time"], 1.8e9);
}

TEST(WorkerMessages, OnlyAnOutcomeThatExceedsTheLimitsIsRejectedUnparsed) {
  const entities::Schema schema{{{"Box", "Box"}}};
  const entities::Event event{entities::Event::Cause::Timer};
  const auto line_with = [](int count, const std::string& argument) {
    const std::string send =
        R"({"entity_type":"Box","entity_key":"a","method":"m","arguments":"[\")" + argument +
        R"(\"]"})";
    std::string line = R"({"result":"null","state":"{}","used_time":true,"sends":[)" + send;
    while (--count > 0) (line += ',') += send;
    return line + R"(],"id":7})";
  };
  std::string escaped;
  for (int i = 0; i < 100'000; ++i) escaped += "\\u003c";
  const std::string large = line_with(20, escaped);
  EXPECT_EQ(error_for_excess(large), "");
  EXPECT_EQ(
      checked_outcome(outcome_in(nlohmann::json::parse(large), event.cause), event, schema).text,
      "null");
  EXPECT_EQ(error_for_excess(line_with(60'000, "")), "");
  for (const std::string& line :
       {line_with(70'000, ""), line_with(10, std::string(900'000, 'x'))}) {
    const auto reply = nlohmann::json::parse(error_for_excess(line));
    EXPECT_EQ(reply["id"], 7);
    EXPECT_TRUE(has_used_time(reply));
    EXPECT_TRUE(outcome_in(reply, event.cause).text.starts_with("the sum of the sends"));
  }
}

}  // namespace
}  // namespace ovid::workers
