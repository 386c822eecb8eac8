#include "analysis/transactions/transaction.hpp"

#include <array>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "analysis/history/parse_error.hpp"

namespace ovid::transactions {
namespace {

/// Lists the transactions of a history with their outcomes, or returns its error.
std::string listing_of(std::string_view text) try {
  constexpr std::array kOutcomes{"committed", "aborted", "unknown"};
  std::string listing;
  for (const Transaction& each : read_history(text))
    listing +=
        fmt::format("{} {}; ", text_of(each), kOutcomes.at(static_cast<std::size_t>(each.outcome)));
  return listing;
} catch (const history::ParseError& error) {
  return fmt::format("{}: {}", error.line(), error.what());
}

TEST(ATransactionHistory, MeansTheSameInEveryFormat) {
  for (const char* text : {
           R"({:process 0, :type :invoke, :f :txn, :value [[:append 1 2] [:r 1 nil]]}
              {:process 1, :type :invoke, :f :txn, :value [[:append 1 3]]}
              {:process :nemesis, :type :info, :f :start}
              {:process 1, :type :fail, :f :txn}
              {:process 0, :type :ok, :f :txn, :value [[:append 1 2] [:r 1 [2]]]})",
           R"([{"process": 0, "type": "invoke", "value": [["append", 1, 2], ["r", 1, null]]},
               {"process": 1, "type": "invoke", "value": [["append", 1, 3]]},
               {"process": "nemesis", "type": "info", "f": "start"},
               {"process": 1, "type": "fail"},
               {"process": 0, "type": "ok", "value": [["append", 1, 2], ["r", 1, [2]]]}])",
           R"({"process": "a", "type": ":invoke", "value": [[":append", 1, 2], [":r", 1, null]]}
              {"process": "b", "type": ":invoke", "value": [[":append", 1, 3]]}
              {"process": "b", "type": ":fail"}
              {"process": "a", "type": ":ok", "value": [[":append", 1, 2], [":r", 1, [2]]]})",
           "0\t:invoke\t:txn\t[[:append 1 2] [:r 1 nil]]\r1\t:invoke\t:txn\t[[:append 1 3]]\r"
           "1\t:fail\t:txn\t[[:append 1 3]]\r0\t:ok\t:txn\t[[:append 1 2] [:r 1 [2]]]\r",
           "[main] INFO jepsen.core - Running test\n"
           "INFO jepsen.util - 0\t:invoke\t:txn\t[[:append 1 2] [:r 1 nil]]\n"
           "INFO jepsen.util - 1\t:invoke\t:txn\t[[:append 1 3]]\n"
           "INFO jepsen.util - 1\t:fail\t:txn\t[[:append 1 3]]\tconflict\n"
           "INFO jepsen.util - 0\t:ok\t:txn\t[[:append 1 2] [:r 1 [2]]]\n"})
    EXPECT_EQ(listing_of(text), "[append 1 2] [r 1 [2]] committed; [append 1 3] aborted; ") << text;
}

TEST(ATransactionHistory, KeepsTheRealTimeOrderOfEventsOnOneLine) {
  const auto all = read_history(R"([{"process": 0, "type": "invoke", "value": []},)"
                                R"( {"process": 0, "type": "ok", "value": []},)"
                                R"( {"process": 1, "type": "invoke", "value": []}])");
  ASSERT_EQ(all.size(), 2U);
  EXPECT_LT(all[0].invoked, all[0].completed);
  EXPECT_LT(all[0].completed, all[1].invoked);
}

TEST(ATransactionHistory, LetsANamedProcessContinueAfterAnUnknownOutcome) {
  EXPECT_EQ(listing_of("{:process :a :type :invoke :value [[:w 1 1]]} {:process :a :type :info}"
                       "{:process :a :type :invoke :value [[:w 1 2]]} {:process :b :type :info}"),
            "[w 1 1] unknown; [w 1 2] unknown; ");
}

TEST(ATransactionHistory, WithoutProcessesMustBeSequential) {
  const std::string invoke = "{:type :invoke :value [[:r 1 nil]]}\n";
  const std::string ok = "{:type :ok :value [[:r 1 nil]]}\n";
  EXPECT_EQ(listing_of(invoke + ok + invoke), "[r 1 nil] committed; [r 1 ?] unknown; ");
  EXPECT_EQ(listing_of(R"({"type": "invoke", "value": [["w", "k", 1]]} {"type": "fail"})"),
            "[w \"k\" 1] aborted; ");
  EXPECT_EQ(
      listing_of(invoke + invoke),
      "2: a history without :process invokes an operation while the one on line 1 is pending");
  EXPECT_EQ(listing_of(invoke + "{:process 0 :type :fail}"),
            "2: event has a :process, but the first event has none");
  EXPECT_EQ(listing_of("{:process 0 :type :invoke :value []}\n" + ok), "2: event has no :process");
}

TEST(ATransactionHistory, IsRefusedWithTheLineOfItsFirstError) {
  EXPECT_EQ(listing_of("[]"), "1: the history has no transactions");
  EXPECT_EQ(listing_of("\n{:process 3 :type :ok :value []}"),
            "2: process 3 completes an operation that it did not invoke");
  EXPECT_EQ(listing_of("[{\"process\": 0, \"type\": \"invoke\", \"value\": []},\n{\"process\""),
            "2: expected a valid JSON object in UTF-8");
  EXPECT_EQ(listing_of(R"({"client": 1, "operation": "get", "invoke": 0})"),
            "1: event has no :type");
}

}  // namespace
}  // namespace ovid::transactions
