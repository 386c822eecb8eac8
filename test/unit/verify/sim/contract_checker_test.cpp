// What several agents of a node recover after a kill fits together: the log that they share was cut
// at one place. And the checker knows which replies may leave.

#include "verify/sim/checkers/contract_checker.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "small_world.hpp"
#include <gtest/gtest.h>

namespace ovid::sim {
namespace {

using Values = std::vector<std::string_view>;

constexpr agent::AgentId kFirstAgent{0};
constexpr agent::AgentId kSecondAgent{1};

/// A node with two agents, whose process never runs: the test tells the checker what they do.
class SharedLog : public ::testing::Test, protected SmallWorld {
 protected:
  SharedLog() : SmallWorld(1), host_(add({.self = {0}, .nodes = 1}, {})) {}

  /// Forgets everything.
  void begin() {
    findings_ = {};
    commits_ = Commits(1);
    checker_.emplace(1, commits_, findings_);
  }
  void append(agent::AgentId agent, const std::string& value) {
    checker_->effect(host_, {}, agent, agent::Append{value});
  }
  void crash(agent::Crash how) { checker_->effect(host_, {}, kFirstAgent, agent::CrashNode{how}); }
  void starts(agent::AgentId agent, const Values& values) {
    const agent::Recovered recovered{std::nullopt, values};
    checker_->event(host_, {}, agent, agent::Start{{host_.id(), agent}, 1, recovered});
  }
  void sync(std::size_t values) {
    checker_->sync_begins(host_);
    checker_->synced(host_, values, {});
  }
  void end() { checker_->ended(host_.id()); }
  bool holds() const { return !findings_.first(); }

  Host& host_;
  Findings findings_;
  Commits commits_{1};
  std::optional<ContractChecker> checker_;
};

TEST_F(SharedLog, IsCutAtOnePlaceForAllAgents) {
  const std::vector<std::pair<Values, Values>> cuts{{Values{}, Values{}},
                                                    {Values{"a"}, Values{}},
                                                    {Values{"a"}, Values{"b"}},
                                                    {Values{"a", "c"}, Values{"b"}}};
  for (const Values& of_first : {Values{}, Values{"a"}, Values{"a", "c"}, Values{"c"}}) {
    for (const Values& of_second : {Values{}, Values{"b"}}) {
      begin();
      append(kFirstAgent, "a");
      append(kSecondAgent, "b");
      append(kFirstAgent, "c");
      end();
      starts(kFirstAgent, of_first);
      starts(kSecondAgent, of_second);
      const bool right = std::count(cuts.begin(), cuts.end(), std::pair(of_first, of_second)) > 0;
      EXPECT_EQ(holds(), right) << of_first.size() << " and " << of_second.size();
    }
  }
}

TEST_F(SharedLog, ContinuesBehindTheCutWithWhatAnAgentAppendsWhenItStarts) {
  for (const bool keeps : {true, false}) {
    begin();
    append(kFirstAgent, "a");
    append(kSecondAgent, "b");
    end();
    starts(kFirstAgent, {"a"});
    append(kFirstAgent, "new");
    starts(kSecondAgent, {});
    sync(1);
    checker_->turn_begins(host_);
    EXPECT_TRUE(holds());
    end();
    starts(kFirstAgent, {"a", "new"});
    EXPECT_TRUE(holds());
    starts(kSecondAgent, keeps ? Values{} : Values{"b"});
    EXPECT_EQ(holds(), keeps);
  }
}

TEST_F(SharedLog, StaysCutThereIfNotAllAgentsStart) {
  for (const agent::Crash how : {agent::Crash::AtOnce, agent::Crash::WhenSent}) {
    const bool synced = how == agent::Crash::WhenSent;
    for (const Values& of_second : {Values{}, Values{"b"}, Values{"b", "d"}}) {
      begin();
      for (const char* value : {"b", "d"}) append(kSecondAgent, value);
      append(kFirstAgent, "a");
      end();
      starts(kFirstAgent, {});
      append(kFirstAgent, "new");
      crash(how);
      if (synced) sync(1);
      checker_->turn_begins(host_);
      end();
      starts(kFirstAgent, synced ? Values{"new"} : Values{});
      starts(kSecondAgent, of_second);
      EXPECT_TRUE(holds());
      end();
      starts(kFirstAgent, synced ? Values{"new"} : Values{});
      starts(kSecondAgent, {"d"});
      EXPECT_FALSE(holds());
    }
  }
}

class Keeper final : public agent::Agent {
  bool needs_store() const override { return true; }
  void step(const agent::Event&, agent::Effects&) override {}
};

/// A node whose two agents do nothing: the test tells the checker what they do.
class Replies : public ::testing::Test, protected SmallWorld {
 protected:
  Replies()
      : SmallWorld(1), host_(add({.self = {0}, .nodes = 1}, [](base::NodeId) {
          std::vector<node::Hosted> keepers;
          for (const char* name : {"a", "b"}) keepers.push_back({name, std::make_unique<Keeper>()});
          return keepers;
        })) {
    host_.start();
    checker_.turn_begins(host_);
  }
  void does(agent::AgentId agent, const agent::Effect& effect) {
    checker_.effect(host_, {}, agent, effect);
  }
  void becomes_durable() {
    checker_.sync_begins(host_);
    checker_.synced(host_, 1, {});
  }
  void replies(const std::string& text) { checker_.reply(host_, {base::Bytes::of(text)}); }
  std::string violation() const { return findings_.first().value_or("none"); }

  Host& host_;
  Findings findings_;
  Commits commits_{1};
  ContractChecker checker_{1, commits_, findings_};
};

TEST_F(Replies, OfOneAgentMayLeaveWhileThoseOfAnotherWait) {
  does(kFirstAgent, agent::Append{"value"});
  does(kFirstAgent, agent::Reply{{7}, "first"});
  does(kSecondAgent, agent::Reply{{7}, "second"});
  replies("second");
  replies("ledger 1:offered=0");
  becomes_durable();
  replies("first");
  checker_.turn_ends(host_, {});
  EXPECT_EQ(violation(), "none");
}

TEST_F(Replies, MustNotLeaveBeforeWhatWasAppendedIsDurable) {
  does(kFirstAgent, agent::Append{"value"});
  does(kFirstAgent, agent::Reply{{7}, "text"});
  replies("text");
  EXPECT_EQ(violation(), "node 0: a reply leaves before earlier appends are durable");
}

TEST_F(Replies, MustLeaveInOrder) {
  for (const char* text : {"a", "b"}) does(kFirstAgent, agent::Reply{{7}, text});
  replies("b");
  EXPECT_EQ(violation(), "node 0: replies are sent out of order");
}

TEST_F(Replies, MustLeaveWithTheTurnInWhichTheyAreFreeToGo) {
  does(kFirstAgent, agent::Append{"value"});
  does(kFirstAgent, agent::Reply{{7}, "text"});
  becomes_durable();
  checker_.turn_ends(host_, {});
  EXPECT_EQ(violation(), "node 0: a reply does not leave although everything before it is durable");
}

TEST_F(Replies, AndValuesAreWaitedForByANodeThatCrashesWhenSent) {
  does(kFirstAgent, agent::Append{"value"});
  does(kFirstAgent, agent::CrashNode{agent::Crash::WhenSent});
  checker_.ends(host_);
  EXPECT_EQ(violation(), "node 0: exited before everything was durable");
}

}  // namespace
}  // namespace ovid::sim
