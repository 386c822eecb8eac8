// Which gateway a sentinel names as the master, and which events it publishes.

#include "runtime/gateways/protocol/sentinel.hpp"

#include <gtest/gtest.h>

namespace ovid::gateways {
namespace {

class SentinelTest : public testing::Test {
 protected:
  /// Returns the events, one on each line, without the ids of sentinels.
  std::string see(const std::string& up, const std::string& leader,
                  const std::string& follower = {}) {
    Sentinel::View view{.is_connected = up.size() > 1};
    for (const std::string box : {"a", "b", "c"})
      view.members.push_back(
          {box, box, "1", up.find(box) != std::string::npos, box == leader, box == follower});
    std::string lines;
    for (auto [channel, message] : sentinel.update(view)) {
      if (message.starts_with("sentinel ")) message.erase(9, 41);
      lines += std::string(channel) + " " + message + "\n";
    }
    return lines;
  }
  std::string master() const {
    return sentinel.answer({"sentinel", "get-master-addr-by-name", "kv"}, false);
  }

  Sentinel sentinel{"a", "kv"};
};

TEST_F(SentinelTest, FollowsTheLeaderAndKeepsALiveMasterDuringAnElection) {
  EXPECT_EQ(see("abc", "b"), "");
  EXPECT_EQ(see("abc", ""), "");
  EXPECT_EQ(master(), resp::command({"b", "1"}));
  EXPECT_EQ(see("abc", "c"), "+switch-master kv b 1 c 1\n");
  EXPECT_EQ(see("ab", ""),
            "+sdown master kv c 1\n+odown master kv c 1 #quorum 2/2\n"
            "+switch-master kv c 1 a 1\n+sdown sentinel c 1 @ kv a 1\n");
  EXPECT_EQ(see("ab", "a"), "");
  EXPECT_EQ(see("abc", "a"), "-sdown sentinel c 1 @ kv a 1\n");
}

TEST_F(SentinelTest, NamesNoLeaderThatIsShuttingDown) {
  see("abc", "b");
  see("ac", "b");
  EXPECT_EQ(master(), resp::command({"a", "1"}));
}

TEST_F(SentinelTest, NamesAFollowerIfTheLeaderHasNoGateway) {
  see("abc", "d", "b");
  EXPECT_EQ(see("abc", "d", "c"), "+switch-master kv b 1 c 1\n");
}

TEST_F(SentinelTest, NamesNoMasterWithoutAMajority) {
  see("abc", "b");
  EXPECT_EQ(see("a", ""),
            "+sdown master kv b 1\n+sdown sentinel b 1 @ kv b 1\n+sdown sentinel c 1 @ kv b 1\n");
  EXPECT_EQ(master(), "*-1\r\n");
  EXPECT_NE(see("ac", "c").find("+switch-master kv b 1 c 1\n"), std::string::npos);
}

}  // namespace
}  // namespace ovid::gateways
