#include "runtime/operator/shutdown.hpp"

#include <chrono>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "runtime/gateways/protocol/delivery_limits.hpp"

namespace ovid::app {
namespace {

/// The box has running tasks and open calls until a test says otherwise. Times are in milliseconds.
class BoxShutdown : public testing::Test, private Shutdown::Host {
 protected:
  using State = Shutdown::State;

  static base::Time at(int ms) { return base::Time(std::chrono::milliseconds(ms)); }

  /// Returns what the machine has asked of its host in this turn.
  std::string turn(int ms) {
    shutdown_.begin_turn(at(ms));
    shutdown_.end_turn(at(ms));
    return std::exchange(calls_, {});
  }

  void hand_over_at(int ms) {
    has_tasks_ = false;
    shutdown_.signal(at(ms));
    turn(ms);
  }

  Shutdown shutdown_{*this};
  bool has_tasks_ = true;
  bool has_calls_ = true;
  bool has_replies_ = false;

 private:
  void begin_drain() override { record("begin_drain"); }
  bool drain() override {
    record("drain");
    return !has_tasks_;
  }
  void begin_handover() override { record("begin_handover"); }
  bool may_exit() const override { return !has_calls_; }
  bool is_delivering(base::Time /*now*/) override {
    record("poll");
    return has_replies_;
  }
  void stop_reading() override { record("stop_reading"); }
  void log(const std::string& text) override { record("'" + text + "'"); }
  void stop() override { record("stop"); }

  void record(const std::string& call) { calls_ += (calls_.empty() ? "" : " ") + call; }

  std::string calls_;
};

TEST_F(BoxShutdown, DoesNothingUntilTheTurnAfterASignal) {
  has_tasks_ = has_calls_ = false;
  EXPECT_EQ(turn(5000), "");
  EXPECT_FALSE(shutdown_.is_signalled());
  shutdown_.signal(at(5001));
  EXPECT_TRUE(shutdown_.is_signalled());
  EXPECT_EQ(shutdown_.state(), State::Serving);
  EXPECT_EQ(shutdown_.deadline(), base::kNever);
}

TEST_F(BoxShutdown, DrainsThenHandsOverThenDeliversThenStops) {
  shutdown_.signal(at(100));
  EXPECT_EQ(turn(100), "begin_drain drain");
  EXPECT_EQ(turn(110), "drain");
  EXPECT_EQ(shutdown_.state(), State::Draining);
  EXPECT_TRUE(shutdown_.accepts_requests());
  EXPECT_EQ(shutdown_.deadline(), base::kNever);
  has_tasks_ = false;
  EXPECT_EQ(turn(120), "drain begin_handover poll");
  EXPECT_EQ(shutdown_.state(), State::HandingOver);
  EXPECT_FALSE(shutdown_.accepts_requests());
  has_calls_ = false;
  EXPECT_EQ(turn(130), "poll");
  EXPECT_EQ(shutdown_.state(), State::Delivering);
  EXPECT_EQ(turn(140), "poll");
  EXPECT_EQ(turn(150), "poll stop_reading stop");
  EXPECT_EQ(shutdown_.state(), State::Stopped);
  EXPECT_FALSE(shutdown_.accepts_requests());
  EXPECT_EQ(shutdown_.deadline(), base::kNever);
  EXPECT_EQ(turn(160), "");
}

TEST_F(BoxShutdown, AnIdleBoxWaitsOnlyForTheExitDelay) {
  has_tasks_ = has_calls_ = false;
  shutdown_.signal(at(100));
  EXPECT_EQ(turn(100), "begin_drain drain begin_handover poll");
  EXPECT_EQ(turn(120), "poll stop_reading stop");
}

TEST_F(BoxShutdown, ASecondSignalCountsOnlyASecondAfterTheFirst) {
  EXPECT_FALSE(shutdown_.signal(at(5000)));
  EXPECT_FALSE(shutdown_.signal(at(5900)));
  EXPECT_FALSE(shutdown_.signal(at(6000)));
  EXPECT_TRUE(shutdown_.signal(at(6001)));
}

TEST_F(BoxShutdown, ALongDrainIsLoggedOnce) {
  shutdown_.signal(at(100));
  EXPECT_EQ(turn(1100), "begin_drain drain");
  EXPECT_EQ(turn(1101),
            "drain 'waiting for running tasks or for the workers of a successor before the box "
            "stops; another signal stops it at once'");
  EXPECT_EQ(turn(60'000), "drain");
}

TEST_F(BoxShutdown, PollsAtIntervalsForAsLongAsTheHandoverTakes) {
  hand_over_at(100);
  EXPECT_EQ(shutdown_.deadline(), at(110));
  EXPECT_EQ(turn(109), "");
  EXPECT_EQ(turn(110), "poll");
  EXPECT_EQ(turn(60'000), "poll");
  EXPECT_EQ(shutdown_.state(), State::HandingOver);
}

TEST_F(BoxShutdown, AHandoverEndsBetweenPollsAndForGood) {
  hand_over_at(100);
  has_calls_ = false;
  EXPECT_EQ(turn(101), "");
  has_calls_ = true;
  EXPECT_EQ(turn(111), "poll");
  EXPECT_EQ(turn(121), "poll stop_reading stop");
}

TEST_F(BoxShutdown, WaitsForAClientThatIsStillReading) {
  has_calls_ = false;
  has_replies_ = true;
  hand_over_at(100);
  EXPECT_EQ(turn(120), "poll stop_reading");
  has_replies_ = false;
  EXPECT_EQ(turn(130), "poll stop_reading stop");
}

TEST_F(BoxShutdown, GivesUpOnASlowClientWithAWarning) {
  has_calls_ = false;
  has_replies_ = true;
  hand_over_at(100);
  EXPECT_EQ(turn(10'110), "poll stop_reading");
  EXPECT_EQ(turn(10'120),
            std::string("poll stop_reading '") + gateways::kUndeliveredWarning + "' stop");
}

}  // namespace
}  // namespace ovid::app
