// A short history for each verdict on each kind of operation.

#include <string>
#include <variant>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "analysis/history/checker.hpp"
#include "analysis/history/reading.hpp"

namespace ovid::history {
namespace {

struct CompletedCall {
  const char* function;
  const char* value;
  const char* type = "ok";
};

Verdict verdict_of_sequence(const std::vector<CompletedCall>& calls) {
  std::string edn;
  for (int process = 0; const CompletedCall& each : calls) {
    for (const char* type : {"invoke", each.type})
      edn += fmt::format("{{:process {} :type :{} :f :{} :key \"x\" :value {}}}\n", process, type,
                         each.function, each.value);
    ++process;
  }
  return check(std::get<History>(read(edn)), [](std::size_t) { return true; }).verdict;
}

TEST(LinearizabilityVerdicts, DependOnWhatTheLastReadReturns) {
  struct Row {
    const char* name;
    std::vector<CompletedCall> calls;
    const char* valid;
    const char* invalid;
  };
  const std::vector<Row> rows{
      {"invented value", {{"put", "1"}}, "1", "2"},
      {"lost write", {{"put", "1"}}, "1", "nil"},
      {"stale read", {{"put", "1"}, {"put", "2"}}, "2", "1"},
      {"failed write", {{"put", "1"}, {"put", "2", "fail"}}, "1", "2"},
      {"unknown write that was read", {{"put", "1"}, {"put", "2", "info"}, {"get", "2"}}, "2", "1"},
      {"lost compare-and-set", {{"put", "1"}, {"cas", "[1 2]"}}, "2", "1"},
      {"failed compare-and-set", {{"put", "1"}, {"cas", "[1 2]", "fail"}}, "1", "2"},
      {"impossible compare-and-set", {{"put", "1"}, {"cas", "[3 2]", "info"}}, "1", "2"},
      {"reordered appends", {{"append", R"("a")"}, {"append", R"("b")"}}, R"("ab")", R"("ba")"},
      {"repeated append", {{"append", R"("a")", "info"}}, R"("a")", R"("aa")"}};
  for (auto [name, calls, valid, invalid] : rows) {
    calls.push_back({"get", valid});
    EXPECT_EQ(verdict_of_sequence(calls), Verdict::Linearizable) << name;
    calls.back().value = invalid;
    EXPECT_EQ(verdict_of_sequence(calls), Verdict::NotLinearizable) << name;
  }
}

}  // namespace
}  // namespace ovid::history
