#include "agents/legacy_json/box/wired.hpp"

#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "ovid/agent/recorder.hpp"

namespace ovid::test {
namespace {

using Lines = std::vector<std::string>;
using Act = std::function<void(const agent::Event&, agent::Effects&)>;

/// Writes down its events, and does what a test says.
class Puppet final : public agent::Agent {
 public:
  Puppet(Lines& trace, const Act& act) : trace_(trace), act_(act) {}
  void step(const agent::Event& event, agent::Effects& effects) override {
    trace_.push_back(text_of(event));
    if (act_) act_(event, effects);
  }

 private:
  Lines& trace_;
  const Act& act_;
};

class WiredTest : public testing::Test {
 protected:
  static constexpr base::NodeId kHere{0}, kThere{1}, kElsewhere{2};

  Lines step(const agent::Event& event) {
    trace_.clear();
    wired_.step(event, recorder_);
    return trace_;
  }
  /// The effects of sending to these on a line of a client.
  Lines send(std::vector<agent::Destination> to) {
    recorder_.take();
    act_ = [to = std::move(to)](const agent::Event& event, agent::Effects& effects) {
      if (!std::holds_alternative<agent::Line>(event)) return;
      for (const agent::Destination& each : to) effects.send(each, "hello");
    };
    step(agent::Line{agent::kTerminal, "go"});
    return recorder_.take_texts();
  }

  Lines trace_;
  Act act_;
  agent::Recorder recorder_;
  box::Wired wired_{std::make_unique<Puppet>(trace_, act_),
                    {{{10}, {{{kHere, {1}}, {4}}}},
                     {{20}, {{{kThere, {2}}, {100}}, {{kElsewhere, {1}}, {101}}}},
                     {{30}, {}}}};
};

TEST_F(WiredTest, AnAgentLearnsHowManyItsRoutesReachAndNotWhere) {
  EXPECT_EQ(step(agent::Start{{kHere, {1}}, 3, {}}), (Lines{"start 0 of 1", "reach 10: 1"}));
  EXPECT_EQ(step(agent::PeerUp{kThere}), Lines{"reach 20: 1"});
  EXPECT_EQ(step(agent::PeerUp{kElsewhere}), Lines{"reach 20: 2"});
  EXPECT_EQ(step(agent::PeerDown{kThere, base::EndCause::Silent}), Lines{"reach 20: 1"});
}

TEST_F(WiredTest, ARouteLeadsToAllItsAgentsAtTheirPorts) {
  step(agent::Start{{kHere, {1}}, 3, {}});
  EXPECT_EQ(send({agent::Route{{10}}, agent::Route{{20}}, agent::Route{{30}}}),
            (Lines{"send 0/1: 4 hello", "send 1/2: 100 hello", "send 2/1: 101 hello"}));
}

TEST_F(WiredTest, OneOfARouteIsOneThatCanBeReachedIfThereIsOne) {
  step(agent::Start{{kHere, {1}}, 3, {}});
  const std::vector<agent::Destination> turns{agent::OneOf{{20}, 0}, agent::OneOf{{20}, 1},
                                              agent::OneOf{{20}, 2}};
  // The node counts what it drops.
  EXPECT_EQ(send(turns),
            (Lines{"send 1/2: 100 hello", "send 2/1: 101 hello", "send 1/2: 100 hello"}));
  step(agent::PeerUp{kElsewhere});
  EXPECT_EQ(send(turns), Lines(3, "send 2/1: 101 hello"));
  step(agent::PeerUp{kThere});
  EXPECT_EQ(send(turns),
            (Lines{"send 1/2: 100 hello", "send 2/1: 101 hello", "send 1/2: 100 hello"}));
}

TEST_F(WiredTest, AMessageArrivesAtItsPort) {
  EXPECT_EQ(step(agent::Message{kThere, "100 hello world"}),
            Lines{"delivery at port 100: hello world"});
  EXPECT_EQ(step(agent::Message{kThere, "0 "}), Lines{"delivery at port 0: "});
}

TEST_F(WiredTest, WhatHasNoPortIsDropped) {
  for (const std::string_view text : {"", "100", "x y", "70000 x", "-1 x", " x"}) {
    EXPECT_EQ(step(agent::Message{kThere, text}), Lines{});
    EXPECT_EQ(recorder_.take_texts(), Lines{"note warning: dropped a message without a port"});
  }
}

TEST_F(WiredTest, ARouteThatIsMissingIsNotedOnce) {
  const Lines once{"note warning: drops what it sends to 7: there is no such route"};
  EXPECT_EQ(send({agent::Route{{7}}, agent::OneOf{{7}, 1}}), once);
  EXPECT_EQ(send({agent::Route{{7}}}), Lines{});
}

TEST_F(WiredTest, AnAgentOfAConfigurationCannotNameNodes) {
  EXPECT_THROW(send({agent::Everybody{}}), std::logic_error);
  EXPECT_THROW(send({agent::Address(kThere)}), std::logic_error);
}

}  // namespace
}  // namespace ovid::test
