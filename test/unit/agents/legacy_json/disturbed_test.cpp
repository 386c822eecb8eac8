#include "agents/legacy_json/box/disturbed.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "ovid/agent/recorder.hpp"

namespace ovid::box {
namespace {

using namespace std::chrono_literals;

/// Sends each line to route 1.
class Sender final : public agent::Agent {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* line = std::get_if<agent::Line>(&event))
      effects.send(agent::Route{{1}}, line->text);
  }
};

class Counting final : public base::RandomSource {
 public:
  /// Eight values, evenly over the range.
  std::uint64_t next() override { return count_++ % 8 * (std::uint64_t{1} << 61); }

 private:
  std::uint64_t count_ = 0;
};

class DisturbedTest : public testing::Test {
 protected:
  std::vector<std::string> after(Disturbed& agent, const agent::Event& event) {
    agent::Recorder done;
    agent.step(event, done);
    return done.take_texts();
  }

  Counting random_;
};

TEST_F(DisturbedTest, LosesItsShareOfMessages) {
  Disturbed agent(std::make_unique<Sender>(), {.loss = 0.25}, random_);
  std::size_t sent = 0;
  for (int i = 0; i < 80; ++i) sent += after(agent, agent::Line{{1}, "x"}).size();
  EXPECT_EQ(sent, 60U);
}

TEST_F(DisturbedTest, DelaysEachMessageByItself) {
  using Lines = std::vector<std::string>;
  Disturbed agent(std::make_unique<Sender>(), {.delay_min = 1ms, .delay_max = 5ms}, random_);
  EXPECT_EQ(after(agent, agent::Line{{1}, "a"}), Lines{"timer 2147483648: 1..5 ms"});
  EXPECT_EQ(after(agent, agent::Line{{1}, "b"}), Lines{"timer 2147483649: 1..5 ms"});
  EXPECT_EQ(after(agent, agent::Timer{{2147483649}}), Lines{"send route 1: b"});
  EXPECT_EQ(after(agent, agent::Timer{{2147483648}}), Lines{"send route 1: a"});
  EXPECT_EQ(after(agent, agent::Timer{{2147483648}}), Lines{});
}

TEST_F(DisturbedTest, ADelayedMessageEndsWithItsSession) {
  class ToNode1 final : public agent::Agent {
    void step(const agent::Event& event, agent::Effects& effects) override {
      if (std::holds_alternative<agent::Line>(event))
        effects.send(agent::Address(base::NodeId{1}), "x");
    }
  };
  Disturbed agent(std::make_unique<ToNode1>(), {.delay_min = 1ms, .delay_max = 5ms}, random_);
  after(agent, agent::PeerUp{{1}});
  after(agent, agent::Line{{1}, "a"});
  after(agent, agent::PeerDown{{1}});
  after(agent, agent::PeerUp{{1}});
  after(agent, agent::Line{{1}, "b"});
  EXPECT_EQ(after(agent, agent::Timer{{2147483648}}).size(), 0U);
  EXPECT_EQ(after(agent, agent::Timer{{2147483649}}).size(), 1U);
}

}  // namespace
}  // namespace ovid::box
