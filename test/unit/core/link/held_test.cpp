// Messages that the node holds back for some time are for the sessions that existed when they were
// held.

#include <string>

#include "grid.hpp"
#include <gtest/gtest.h>

#include "core/link/addressees.hpp"

namespace ovid::test {
namespace {

constexpr std::size_t kHeldMax = 100000;

class HeldMessages : public ::testing::Test {
 protected:
  HeldMessages() : grid_(3, [](link::Config& config) { config.unacked_bytes_max = kHeldMax; }) {
    grid_.start_all();
    grid_.run(10ms);
    for (int node = 0; node < 3; ++node) grid_[node].told.clear();
  }
  link::LinkManager& source() { return grid_.links(0); }
  link::Ledger ledger(int peer) { return source().state(id(peer)).ledger; }

  Grid grid_;
};

TEST_F(HeldMessages, GoToAllWhoWereUpWhenNothingHasChanged) {
  const link::Moment moment = source().hold(std::nullopt);
  source().broadcast("overtakes");
  grid_.run(5ms);
  source().release(std::nullopt, moment, "held");
  grid_.run(5ms);
  for (const int peer : {1, 2})
    EXPECT_EQ(grid_[peer].told, (std::vector<std::string>{"0: overtakes", "0: held"}));
}

TEST_F(HeldMessages, DoNotGoToASessionThatBeganLater) {
  const link::Moment moment = source().hold(std::nullopt);
  grid_.kill(1);
  grid_.run(5ms);
  grid_.start(1);
  ASSERT_TRUE(grid_.run_until([&] { return grid_.all_up(); }));
  source().release(std::nullopt, moment, "held");
  source().broadcast("new");
  grid_.run(5ms);
  EXPECT_EQ(grid_[1].heard_from(0), std::vector<std::string>{"new"});
  EXPECT_EQ(grid_[2].heard_from(0), (std::vector<std::string>{"held", "new"}));
}

TEST_F(HeldMessages, AreUnacknowledgedUntilTheyAreSentOrTheirSessionEnds) {
  const link::Moment to_all = source().hold(std::nullopt);
  const link::Moment to_one = source().hold(id(2));
  EXPECT_EQ(ledger(1), (link::Ledger{.offered = 1, .unacknowledged = 1}));
  EXPECT_EQ(ledger(2), (link::Ledger{.offered = 2, .unacknowledged = 2}));
  EXPECT_EQ(source().owed(), 3u);
  grid_.kill(1);
  grid_.run(5ms);
  EXPECT_EQ(ledger(1), (link::Ledger{.offered = 1, .fate_unknown = 1}));
  source().release(std::nullopt, to_all, "a");
  source().release(id(2), to_one, "b");
  EXPECT_TRUE(grid_.run_until([&] { return source().owed() == 0; }));
  EXPECT_EQ(ledger(2), (link::Ledger{.offered = 2, .acknowledged = 2}));
}

TEST_F(HeldMessages, ForAPeerThatIsNotUpAreForNobody) {
  grid_.kill(1);
  grid_.run(5ms);
  const link::Moment moment = source().hold(id(1));
  grid_.start(1);
  ASSERT_TRUE(grid_.run_until([&] { return grid_.all_up(); }));
  source().release(id(1), moment, "held");
  grid_.run(5ms);
  EXPECT_TRUE(grid_[1].heard_from(0).empty());
  EXPECT_EQ(ledger(1), link::Ledger{});
}

TEST_F(HeldMessages, ThatComeAllAtOnceAreNotThePeersFault) {
  const std::string text(kHeldMax / 10, 'x');
  for (int i = 0; i < 40; ++i) source().release(id(1), source().hold(id(1)), text);
  EXPECT_TRUE(source().congested());
  ASSERT_TRUE(grid_.run_until([&] { return source().owed() == 0; }));
  EXPECT_EQ(grid_[1].heard_from(0).size(), 40u);
  EXPECT_FALSE(source().congested());
}

TEST_F(HeldMessages, AcknowledgementsThatAreWithheldStopThePeerAndEndNoSession) {
  source().withhold_acknowledgements(true);
  for (int i = 0; i < 10; ++i) grid_.links(1).send(id(0), "text");
  grid_.run(2s);
  EXPECT_EQ(grid_[0].heard_from(1).size(), 10u);
  EXPECT_EQ(grid_.links(1).owed(), 10u);
  source().withhold_acknowledgements(false);
  grid_.run(5ms);
  EXPECT_EQ(grid_.links(1).owed(), 0u);
  EXPECT_TRUE(grid_.all_up());
}

}  // namespace
}  // namespace ovid::test
