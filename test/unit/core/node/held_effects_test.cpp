// What an agent does after it has appended a value waits until the value is durable, in order, and
// nothing else waits for it.

#include "core/node/held_effects.hpp"

#include <cstdint>
#include <string>
#include <vector>

#include "harness.hpp"

namespace ovid::test {
namespace {

class HeldEffectsTest : public NodeTest {
 protected:
  /// Two agents. Each does at a line what it says, one act after the other: `append x`, `send x`
  /// (to all peers), `fill` (1 MiB to all peers), `say x` (to the client), `tell x` (to the other
  /// agent). A message `pass` of the peer makes it send 1 MiB to the other agent.
  void host_two() {
    host(2);
    for (std::uint16_t agent = 0; agent < 2; ++agent)
      acts_[agent] = [agent](const std::string& event, agent::Effects& effects) {
        constexpr std::string_view kLine = "line 7: ";
        const agent::Address other(id(0), {static_cast<std::uint16_t>(1 - agent)});
        if (event == "message 1: pass") effects.send(other, std::string(1 << 20, 'x'));
        if (!event.starts_with(kLine)) return;
        const std::string act = event.substr(kLine.size());
        const std::string text = act.substr(act.find(' ') + 1);
        if (act.starts_with("append")) effects.append(text);
        if (act.starts_with("send")) effects.broadcast(text);
        if (act == "fill") effects.broadcast(std::string(1 << 20, 'x'));
        if (act.starts_with("say")) effects.reply({7}, {base::Bytes::of(text)});
        if (act.starts_with("tell")) effects.send(other, text);
      };
    start_with_peer();
  }
  /// One turn in which the agent gets these lines. Returns what left the node and what was stored.
  Lines does(std::uint16_t agent, const std::vector<std::string>& lines) {
    for (const std::string& text : lines)
      lines_.push_back([text, agent](node::Node& to) { to.take(node::Said{{7}, text, {agent}}); });
    return seen_in([this] { turn(); });
  }
  Lines seen_when_stored() {
    return seen_in([this] { turn_when_stored(); });
  }
  /// The peer leaves and comes back as a new process.
  void peer_comes_back() {
    reports_.emplace_back(id(1), link::Report::Refused);
    turn();
    now_ += 100ms;
    turn();
    reports_.emplace_back(id(1), link::Report::Connected);
    turn();
    frames_.push_back(greeting({.from_incarnation = {0xbad2},
                                .from_epoch = {0xbad2},
                                .to_incarnation = said_.from_incarnation,
                                .to_epoch = said_.from_epoch}));
    turn();
    ASSERT_TRUE(node_->peer(id(1)).session);
  }

 private:
  template <typename F>
  Lines seen_in(F&& act) {
    trace_.clear();
    act();
    std::erase_if(
        trace_, [](const std::string& each) { return each.find("line 7: ") != std::string::npos; });
    return trace_;
  }
};

TEST_F(HeldEffectsTest, LeaveInTheOrderOfTheAgentsCalls) {
  host_two();
  EXPECT_EQ(does(0, {"send a", "append b", "send c", "say d", "append e", "send f"}),
            (Lines{"append 0 b", "append 0 e", "sync", "sent 1 0 0 a"}));
  EXPECT_EQ(does(0, {"say g", "send h"}), Lines{});
  EXPECT_EQ(seen_when_stored(),
            (Lines{"sent 1 0 0 c", "sent 1 0 0 f", "sent 1 0 0 h", "said 7 d", "said 7 g"}));
  EXPECT_EQ(does(0, {"send i"}), Lines{"sent 1 0 0 i"});
}

TEST_F(HeldEffectsTest, OfOneAgentAreOvertakenByThoseOfOthers) {
  host_two();
  does(0, {"append a", "send b", "say c"});
  EXPECT_EQ(does(1, {"send d", "say e"}), (Lines{"sent 1 1 1 d", "said 7 e"}));
  EXPECT_EQ(seen_when_stored(), (Lines{"sent 1 0 0 b", "said 7 c"}));
}

TEST_F(HeldEffectsTest, WaitForTheSyncOfTheLastValueBeforeThem) {
  host_two();
  does(0, {"append a", "send b"});
  const std::uint64_t first = asked_;
  does(0, {"append c", "send d"});
  stored_ = first;
  EXPECT_EQ(does(0, {"send e"}), Lines{"sent 1 0 0 b"});
  EXPECT_EQ(seen_when_stored(), (Lines{"sent 1 0 0 d", "sent 1 0 0 e"}));
}

TEST_F(HeldEffectsTest, ToAnotherAgentOfTheNodeArriveInTheTurnAfterTheValueIsDurable) {
  host_two();
  does(0, {"append a", "tell b"});
  EXPECT_EQ(does(0, {"tell c"}), Lines{});
  EXPECT_EQ(seen_when_stored(), Lines{});
  EXPECT_EQ(does(0, {}), (Lines{"1: message 0: b", "1: message 0: c"}));
}

TEST_F(HeldEffectsTest, ToTheirNodeMayBeMoreThanFitsThereIfTheDiskIsSlow) {
  constexpr int kMebibytes = 100;
  host_two();
  does(0, {"append a"});
  for (std::uint64_t record = 1; record <= kMebibytes; ++record) {
    say(record, {"0 0 pass"});
    turn();
  }
  seen_when_stored();
  std::size_t arrived = 0;
  for (int i = 0; i < 2; ++i)
    for (const std::string& each : does(0, {"send b"})) {
      EXPECT_FALSE(each.starts_with("fails")) << each;
      arrived += each.starts_with("1: message 0") ? 1 : 0;
    }
  EXPECT_EQ(arrived, kMebibytes);
}

TEST_F(HeldEffectsTest, AreNeverSentIntoTheNextSessionAndCountAsLostWithTheirs) {
  host_two();
  does(0, {"append a", "send b", "send c"});
  link::Ledger ledger = node_->peer(id(1)).ledger;
  EXPECT_EQ(ledger, (link::Ledger{.offered = 2, .unacknowledged = 2}));
  peer_comes_back();
  does(0, {"send d"});
  ledger = node_->peer(id(1)).ledger;
  EXPECT_EQ(ledger, (link::Ledger{.offered = 3, .unacknowledged = 1, .fate_unknown = 2}));
  EXPECT_EQ(seen_when_stored(), Lines{"sent 1 0 0 d"});
  EXPECT_EQ(node_->peer(id(1)).ledger, ledger);
}

TEST_F(HeldEffectsTest, OfOneClientComeBeforeTheLedgerThatItAsksForLater) {
  host_two();
  does(0, {"append a", "say b"});
  EXPECT_EQ(does(0, {"ledger"}), Lines{});
  const Lines seen = seen_when_stored();
  ASSERT_EQ(seen.size(), 2u);
  EXPECT_EQ(seen[0], "said 7 b");
  EXPECT_TRUE(seen[1].starts_with("said 7 ledger 1:offered=0")) << seen[1];
}

TEST_F(HeldEffectsTest, AreLostInACrashAtOnce) {
  host_two();
  does(0, {"append a", "send b", "say c"});
  acts_[1] = [](const std::string&, agent::Effects& effects) {
    effects.crash(agent::Crash::AtOnce);
  };
  EXPECT_EQ(does(1, {"crash"}), Lines{"killed"});
  EXPECT_EQ(seen_when_stored(), Lines{});
}

TEST_F(HeldEffectsTest, NeverLeaveIfTheStoreFails) {
  host_two();
  does(0, {"append a", "send b", "say c"});
  lines_.push_back([](node::Node& to) { to.take(node::StoreFailed{"7.log: no space left"}); });
  EXPECT_EQ(does(1, {"send d"}), Lines{"fails: 7.log: no space left"});
  EXPECT_EQ(seen_when_stored(), Lines{});
}

TEST_F(HeldEffectsTest, OverTheirBoundStopClientsAndAcknowledgementsButNoMessages) {
  host_two();
  does(0, {"append a"});
  for (int i = 0; i < 31; ++i) does(0, {"fill"});
  EXPECT_TRUE(node_->accepts_lines());
  does(0, {"fill"});
  EXPECT_FALSE(node_->accepts_lines());
  say(1, {"0 0 read"});
  EXPECT_EQ(does(0, {}), Lines{"0: message 1: read"});
  now_ += 300ms;
  turn();
  EXPECT_EQ(said_.ack, 0u) << "in a ping";
  seen_when_stored();
  EXPECT_EQ(said_.ack, 1u);
}

}  // namespace
}  // namespace ovid::test
