#include "labs/three_phase_commit/message.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::three_phase_commit {
namespace {

TEST(Message, IsReadAsItWasWritten) {
  const base::NodeId one{1};
  const Term term{3, one};
  const TransactionId id{7, term};
  const Request request{{one, 2, 5}, {"song", "url"}};
  const Transaction transaction{id, {{0}, one}, request};
  const Decision decision{id, request.id, Outcome::Commit};
  const std::vector<Message> all{Here{Standing::Member, true, term},
                                 Lead{term, true},
                                 Report{term,
                                        Standing::Recovered,
                                        {4, {one}},
                                        decision,
                                        Pending{transaction, Phase::Committable}},
                                 Report{term},
                                 request,
                                 Request{request.id, {"song"}},
                                 VoteRequest{transaction},
                                 Vote{id, true},
                                 Precommit{id},
                                 Acknowledge{id},
                                 decision,
                                 Applied{id},
                                 Finished{request.id},
                                 Fetch{},
                                 State{decision, 2},
                                 Songs{{{"a", "b"}, {"c", "d"}}},
                                 Songs{},
                                 Members{{4, {one, {5}}}},
                                 Blocked{},
                                 Ask{4},
                                 Idle{4, 7}};
  for (const Message& each : all) {
    const std::string text = encode(each);
    EXPECT_EQ(decode(text), each) << text;
    EXPECT_FALSE(decode(text + " ?") && !text.starts_with("songs")) << text;
    EXPECT_NE(decode(text.substr(0, text.size() - 1)), each) << text;
  }
  EXPECT_FALSE(decode(""));
  EXPECT_FALSE(decode("vote 7@3:1000 yes"));
}

}  // namespace
}  // namespace ovid::three_phase_commit
