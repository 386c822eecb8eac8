// What members say to each other is read as it was written, and nothing else is read.

#include "replication/paxos/message.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::paxos {
namespace {

TEST(Messages, AreReadAsTheyWereWritten) {
  const Ballot low{1, {2}};
  const Ballot high{18'446'744'073'709'551'615U, {65'535}};
  const Command odd = std::string("p1a 1.2 3:\n") + '\0' + "x";
  const std::vector<Message> all{P1a{low, 7},
                                 P1b{low, high},
                                 P1b{low, low, 9, {{low, 1, odd}, {high, 2, kNoOp}}},
                                 P2a{{high, 3, odd}},
                                 P2b{low, high, 4},
                                 Decision{5, odd},
                                 Ask{6, 1},
                                 Told{1, 7, {{5, odd}, {6, kNoOp}}},
                                 Told{},
                                 Request{odd},
                                 Heartbeat{high, 8, 7},
                                 Kept{9},
                                 LeaveOut{10}};
  for (const Message& each : all) {
    const Letter letter{{3}, each};
    const std::string text = encode(letter);
    EXPECT_EQ(decode(text), letter) << text;
    EXPECT_FALSE(decode(text + " ?")) << text;
    for (std::size_t end = 0; end < text.size(); ++end) {
      EXPECT_NE(decode(std::string_view(text).substr(0, end)), letter) << text;
    }
  }
}

TEST(Messages, AreNothingElse) {
  for (const char* text :
       {"", " ", "3", "3 p1a", "3 p1a 1 7", "3 p1a 1.2 -7", "x p1a 1.2 7", "65536 p1a 1.2 7",
        "3 hello 1", "3 decision 5 9:short", "3 decision 5 99999999999999999999:x"})
    EXPECT_FALSE(decode(text)) << text;
}

}  // namespace
}  // namespace ovid::paxos
