#include "machine.hpp"
#include <gtest/gtest.h>

namespace ovid::store_test {
namespace {

TEST(AReplacedStore, IsTheOldOrTheNewOneAfterAPowerCutAtAnyStep) {
  const store::Identity reordered{"lab", 3, 1, "added,paxos,log"};
  bool finished = false;
  for (std::size_t steps = 0; !finished; ++steps) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      Machine machine({.segment_bytes = 1024, .ahead_bytes = 256}, seed);
      machine.start();
      machine.checkpoint("state");
      for (char letter = 'a'; letter < 'g'; ++letter) {
        machine.append(std::string(300, letter));
        ASSERT_TRUE(machine.sync());
      }
      const std::string values = machine.kept();
      const auto files = machine.folder.files();
      const auto contents = std::get<store::Contents>(store::read(files));
      finished = machine.carry_out(
          store::replace(files, reordered, {{kSecond, contents.values_of(kFirst)}}, seed), steps);
      machine.folder.crash(machine.random);

      const bool replaced = !machine.start(reordered).has_value();
      ASSERT_TRUE(replaced || (!finished && !machine.start().has_value()));
      const store::AgentNumber owner = replaced ? kSecond : kFirst;
      EXPECT_EQ(machine.values.size(), 1U);
      machine.append("next", owner);
      ASSERT_TRUE(machine.sync());
      EXPECT_EQ(machine.kept(owner), values + ",next");
    }
  }
}

}  // namespace
}  // namespace ovid::store_test
