#include "runtime/workers/worker_messages.hpp"

#include <chrono>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "agents/entities/outcome_checks.hpp"
#include "runtime/workers/reply_line.hpp"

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

TEST(WorkerMessages, UnixTimeHasWholeMicroseconds) {
  std::string line;
  write_handle_request(line, {{}, {}, {base::Duration(1'800'000'000'123'456'789), {}}});
  EXPECT_EQ(nlohmann::json::parse(line)["unix_time"], 1'800'000'000.123456);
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
    const auto reply = reply_in(line);
    EXPECT_EQ(reply["id"], 7);
    EXPECT_TRUE(has_used_time(reply));
    EXPECT_TRUE(outcome_in(reply, event.cause).text.starts_with("the sum of the sends"));
  }
}

TEST(WorkerMessages, ADescriptionHasUsesAndConstants) {
  const entities::Schema schema = schema_in(nlohmann::json::parse(R"({
    "types": [{"name": "Box"}], "constants": [50, "x", 0.5, 50, -3],
    "tasks": [{"name": "a", "timeout": 1}, {"name": "b", "timeout": 1, "uses": []}]})"));
  EXPECT_FALSE(schema.tasks.at(0).uses_fakes);
  EXPECT_TRUE(schema.tasks.at(1).uses_fakes);
  EXPECT_EQ(schema.constants, (std::vector<double>{-3, 0.5, 50}));
}

TEST(WorkerMessages, AFailedAttemptKeepsItsCallsAndAMalformedCallIsAMistake) {
  const auto run_with = [](const std::string& call) {
    return attempt_run_in(nlohmann::json::parse(R"({"error":"down","calls":[)" + call + "]}"));
  };
  const entities::AttemptRun run =
      run_with(R"({"fake":"Bank","request":"pay","reply":"true","state":"{}"})");
  EXPECT_EQ(run.result.end, entities::TaskResult::End::Failed);
  EXPECT_EQ(run.calls, (std::vector<entities::OutsideCall>{{"Bank", "pay", "true", "{}"}}));
  EXPECT_EQ(run.mistake, "");
  for (const char* call : {"1", R"({"fake":"Bank"})", R"({"fake":"Bank","state":"{"})"})
    EXPECT_NE(run_with(call).mistake, "") << call;
}

TEST(WorkerMessages, CancellationsAreReadAndCountTowardsTheLimits) {
  const auto outcome_with = [](int count) {
    const std::string cancellation = R"({"name":"mail","arguments":"[1]"})";
    std::string line = R"({"id":1,"result":"null","state":"{}","cancellations":[)" + cancellation;
    while (--count > 0) (line += ',') += cancellation;
    return outcome_in(reply_in(line + "]}"), entities::Event::Cause::Call);
  };
  EXPECT_EQ(outcome_with(1).cancellations,
            (std::vector<entities::TaskCancellation>{{"mail", "[1]"}}));
  EXPECT_TRUE(outcome_with(70'000).text.starts_with("the sum of the sends"));
}

TEST(WorkerMessages, TheLimitsOfATaskAreValidated) {
  const auto task_with = [](const std::string& fields) {
    const std::string hello = R"({"types":[{"name":"A"}],"tasks":[{"name":"t","timeout":1,)";
    return schema_in(nlohmann::json::parse(hello + fields + "}]}")).tasks.at(0);
  };
  EXPECT_FALSE(task_with(R"("attempts":null)").may_give_up());
  EXPECT_EQ(task_with(R"("attempts":3)").attempts, 3U);
  EXPECT_EQ(task_with(R"("give_up_after":1.5)").give_up_after, std::chrono::milliseconds(1500));
  EXPECT_EQ(task_with(R"("give_up_after":3153600000)").give_up_after, entities::kDelayMax);
  for (const std::string value : {"0", "-1", "1.5", "4294967296", "true", "\"3\""})
    EXPECT_THROW(task_with("\"attempts\":" + value), std::runtime_error) << value;
  for (const std::string value : {"0", "-1", "3153600001", "1e300", "true", "\"3\""})
    EXPECT_THROW(task_with("\"give_up_after\":" + value), std::runtime_error) << value;
}

entities::TaskResult end_after_reply(const std::string& fields, bool is_checked = false) {
  const nlohmann::json reply = reply_in("{" + fields + R"(,"id":7})");
  EXPECT_EQ(reply.at("id"), 7);
  return task_result_in(reply, is_checked);
}

TEST(WorkerMessages, EveryReplyWithAnIdEndsItsAttempt) {
  using End = entities::TaskResult::End;
  const std::tuple<const char*, End, const char*> cases[] = {
      {R"("result":"[1]")", End::Returned, "[1]"},
      {R"("result":"1","traceback":"\ud83d")", End::Returned, "1"},
      {R"("refusal":"")", End::Refused, R"("")"},
      {R"("refusal":"a\udc00")", End::Refused, "\"a\ufffd\""},
      {R"("unstorable":"not a str")", End::Unstorable, "not a str"},
      {R"("result":"NaN")", End::Unstorable, "the result is not JSON"},
      {R"("result":"")", End::Unstorable, "the result is not JSON"},
      {R"("result":"\"\\ud83d\"")", End::Unstorable, "the result is not JSON"},
      {R"("result":"\"\ud83d\"")", End::Unstorable, "the worker's reply is malformed"},
      {"\"result\":\"\\\"\xff\\\"\"", End::Unstorable, "the worker's reply is malformed"},
      {R"("result":5)", End::Unstorable, "the worker's reply is malformed"},
      {R"("result":NaN)", End::Unstorable, "the worker's reply is malformed"},
      {R"("postponed":"other code")", End::Interrupted, "other code"},
      {R"("error":"\ud83d\ud83d\ude00\\ud83d\ude00")", End::Failed, "\ufffd😀\\ud83d\ufffd"},
      {"\"error\":\"a\xff\xc3\"", End::Failed, "a\ufffd\ufffd"},
      {R"("error":5)", End::Failed, "the worker's reply is malformed"},
      {R"("error":"x","retry_after":"soon")", End::Failed, "the worker's reply is malformed"},
      {R"("result":null)", End::Failed, "the worker's reply has no outcome"}};
  for (const auto& [fields, end, text] : cases) {
    const entities::TaskResult result = end_after_reply(fields);
    EXPECT_EQ(result.end, end) << fields;
    EXPECT_TRUE(result.text.starts_with(text)) << fields << ": " << result.text;
  }
  EXPECT_EQ(end_after_reply(R"("result":"\"\\ud83d\"")", true).end, End::Returned);
  for (const char* line : {"", "nonsense", "[1]", R"(x{"id":7})", R"({"id":7,"result":"1)"})
    EXPECT_TRUE(reply_in(line).is_null()) << line;
}

TEST(WorkerMessages, ARequestedDelayStaysWithinItsRange) {
  const auto delay = [](const std::string& seconds) {
    return end_after_reply(R"("error":"busy","retry_after":)" + seconds).retry_after;
  };
  EXPECT_EQ(delay("null"), std::nullopt);
  EXPECT_EQ(delay("0.25"), std::chrono::milliseconds(250));
  EXPECT_EQ(delay("-5"), base::Duration());
  EXPECT_EQ(delay("1e300"), entities::kDelayMax);
  EXPECT_EQ(end_after_reply(R"("postponed":"")").retry_after, kPostponement);
}

TEST(WorkerMessages, AHugeResultIsUnstorableAndAHugeTextIsShortened) {
  using End = entities::TaskResult::End;
  const auto result_of = [](std::size_t bytes) {
    return end_after_reply(R"("result":"\")" + std::string(bytes - 2, 'x') + R"(\"")").end;
  };
  EXPECT_EQ(result_of(entities::kJsonBytesMax), End::Returned);
  EXPECT_EQ(result_of(entities::kJsonBytesMax + 1), End::Unstorable);
  EXPECT_EQ(result_of(entities::kEffectsBytesMax + 1), End::Unstorable);
  std::string text = R"(\ud83d\ude00ü\\)";
  while (text.size() <= entities::kEffectsBytesMax) text += text;
  const std::string error = reply_in(R"({"id":7,"error":"xyz)" + text + "\"}").at("error");
  EXPECT_TRUE(error.starts_with("xyz😀ü\\😀") && error.ends_with("..."));
  EXPECT_LT(error.size(), 20'000U);
}

}  // namespace
}  // namespace ovid::workers
