#include "runtime/workers/supervision/gathered_reply.hpp"

#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace ovid::workers {
namespace {

/// Returns the state after a reply, or "library" if a worker has to run the step.
std::string gathered_state(const std::string& record, int position, std::uint32_t version = 1,
                           const std::string& result = "7") {
  const entities::HandlerInput input{
      {entities::Event::Cause::Result,
       {"Flow", "k"},
       entities::kReplyMethod,
       fmt::format(R"([{{"result":{}}},{},"work"])", result, position)},
      entities::StoredState{1, R"({"gather":[0,1],"#workflow":)" + record + "}"},
      {}};
  const auto outcome = gathered_reply(input, version);
  return outcome ? outcome->state.substr(outcome->state.find(":{") + 1) : "library";
}

TEST(GatheredReply, RecordsTheOutcomeInEitherOrderOfTheMembers) {
  EXPECT_EQ(gathered_state(R"({"gather":[0,1],"journal":[{"a":0},{"a":1}]})", 0),
            R"({"gather":[1],"journal":[{"a":0,"outcome":{"result":7}},{"a":1}]}})");
  EXPECT_EQ(gathered_state(R"({"journal":[{"a":0},{"a":1}],"gather":[0, 1]})", 1),
            R"({"journal":[{"a":0},{"a":1,"outcome":{"result":7}}],"gather":[0]}})");
}

TEST(GatheredReply, LeavesEverythingElseToTheLibrary) {
  const std::string record = R"({"gather":[0,2],"journal":[{"a":0},{"a":1},{"a":2}]})";
  EXPECT_EQ(gathered_state(record, 1), "library");
  EXPECT_EQ(gathered_state(record, 0, 2), "library");
  EXPECT_EQ(gathered_state(record, 0, 1, std::string(600'000, '1')), "library");
  EXPECT_EQ(gathered_state(R"({"gather":[0],"journal":[{"a":0}]})", 0), "library");
  EXPECT_EQ(gathered_state(R"({"journal":[{"a":0},{"a":1}]})", 0), "library");
}

}  // namespace
}  // namespace ovid::workers
