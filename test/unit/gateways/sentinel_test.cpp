// Which gateway a sentinel names as the master, and when it announces a switch.

#include "gateways/protocol/sentinel.hpp"

#include <gtest/gtest.h>

namespace ovid::gateways {
namespace {

class SentinelTest : public testing::Test {
 protected:
  std::optional<std::string> see(const std::string& up, const std::string& leader) {
    Sentinel::View view{.is_connected = up.size() > 1};
    for (const std::string box : {"a", "b", "c"})
      view.members.push_back({box, box, "1", up.find(box) != std::string::npos, box == leader});
    return sentinel.update(view);
  }
  std::string master() const {
    return sentinel.answer({"sentinel", "get-master-addr-by-name", "kv"}, false);
  }

  Sentinel sentinel{"a", "kv"};
};

TEST_F(SentinelTest, FollowsTheLeaderAndKeepsALiveMasterDuringAnElection) {
  EXPECT_FALSE(see("abc", "b"));
  EXPECT_FALSE(see("abc", ""));
  EXPECT_EQ(master(), resp::command({"b", "1"}));
  EXPECT_EQ(see("abc", "c"), "kv b 1 c 1");
  EXPECT_EQ(see("ab", ""), "kv c 1 a 1");
}

TEST_F(SentinelTest, NamesNoMasterWithoutAMajority) {
  see("abc", "b");
  EXPECT_FALSE(see("a", ""));
  EXPECT_EQ(master(), "*-1\r\n");
  EXPECT_EQ(see("ac", "c"), "kv b 1 c 1");
}

}  // namespace
}  // namespace ovid::gateways
