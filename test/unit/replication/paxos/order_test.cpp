// A node of the lab, step by step: what it does, in which order.

#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "labs/paxos/lab_node.hpp"
#include "ovid/agent/recorder.hpp"

namespace ovid::paxos {
namespace {

using Texts = std::vector<std::string>;

constexpr base::ClientId kMaster{7};

/// Node 0 of three. Steps return what it does, without its timers.
class Node {
 public:
  explicit Node(std::vector<std::string_view> kept = {}) {
    did_ = step(agent::Start{{base::NodeId{0}}, 3, agent::Recovered{{}, kept}});
  }

  Texts step(const agent::Event& event) {
    node_.step(event, done_);
    Texts texts = done_.take_texts();
    std::erase_if(texts, [](const std::string& each) { return each.starts_with("timer"); });
    for (std::string& each : texts)
      if (each.starts_with("reply")) each.pop_back();  // the line's end
    return texts;
  }
  Texts line(std::string_view text) { return step(agent::Line{kMaster, text}); }
  Texts hears(std::uint16_t from, const std::string& message) {
    const std::string contents = std::to_string(from) + " " + message;
    return step(agent::Message{{base::NodeId{from}}, contents});
  }
  Texts rings(Alarm alarm) { return step(agent::Timer{{static_cast<std::uint32_t>(alarm)}}); }
  /// It becomes the active leader of this ballot with `mid` decided for slot 1.
  void lead() {
    line("msg 1 a");
    hears(0, "p1b 1.0 1.0 0");
    hears(1, "p1b 1.0 1.0 0");
    hears(1, "p2b 1.0 1.0 1");
    hears(2, "p2b 1.0 1.0 1");
  }

  const Texts& did() const { return did_; }

 private:
  LabNode node_;
  agent::Recorder done_;
  Texts did_;
};

TEST(Order, BallotIsDurableBeforeAnybodyHearsOfIt) {
  Node node;
  EXPECT_EQ(node.line("msg 1 a"), (Texts{"append: promise 1.0", "send 0: 0 p1a 1.0 1",
                                         "send 1: 0 p1a 1.0 1", "send 2: 0 p1a 1.0 1"}));
}

TEST(Order, PromiseIsDurableBeforeItIsAnswered) {
  Node node;
  EXPECT_EQ(node.hears(2, "p1a 4.2 1"), (Texts{"append: promise 4.2", "send 2: 0 p1b 4.2 4.2 0"}));
  EXPECT_EQ(node.hears(1, "p1a 3.1 1"), (Texts{"send 1: 0 p1b 3.1 4.2 0"}));
}

/// The leader promises nothing about itself, so the others need not wait for its disk.
TEST(Order, LeaderAsksBeforeItsOwnAcceptanceIsDurable) {
  Node node;
  node.lead();
  EXPECT_EQ(node.line("msg 2 b"), (Texts{"send 0: 0 p2a 1.0 2 3:2 b", "send 1: 0 p2a 1.0 2 3:2 b",
                                         "send 2: 0 p2a 1.0 2 3:2 b"}));
  EXPECT_EQ(node.hears(0, "p2a 1.0 2 3:2 b"),
            (Texts{"append: accept 1.0 2 3:2 b", "send 0: 0 p2b 1.0 1.0 2"}));
}

TEST(Order, DecisionIsDurableBeforeItIsAcknowledged) {
  Node node;
  node.lead();
  node.line("msg 2 b");
  EXPECT_EQ(node.hears(1, "p2b 1.0 1.0 2"), Texts());
  EXPECT_EQ(node.hears(2, "p2b 1.0 1.0 2"),
            (Texts{"send 1: 0 decision 2 3:2 b", "send 2: 0 decision 2 3:2 b",
                   "append: decide 2 3:2 b", "reply 7: ack 2 2"}));
}

TEST(Order, AcceptedCommandIsProposedForTheSameSlot) {
  Node node;
  node.line("msg 1 a");
  node.hears(1, "p1b 1.0 1.0 0 0.1 2 3:8 x 0.2 3 3:9 z");
  // Of two ballots the higher one counts. Slot 1 is empty; one's own text comes last.
  const Texts done = node.hears(2, "p1b 1.0 1.0 0 0.2 2 3:9 y");
  EXPECT_EQ(done, (Texts{"send 0: 0 p2a 1.0 1 0:", "send 1: 0 p2a 1.0 1 0:",
                         "send 2: 0 p2a 1.0 1 0:", "send 0: 0 p2a 1.0 2 3:9 y",
                         "send 1: 0 p2a 1.0 2 3:9 y", "send 2: 0 p2a 1.0 2 3:9 y",
                         "send 0: 0 p2a 1.0 3 3:9 z", "send 1: 0 p2a 1.0 3 3:9 z",
                         "send 2: 0 p2a 1.0 3 3:9 z", "send 0: 0 p2a 1.0 4 3:1 a",
                         "send 1: 0 p2a 1.0 4 3:1 a", "send 2: 0 p2a 1.0 4 3:1 a"}));
}

TEST(Order, RefusedLeaderTriesAgainWithAHigherBallot) {
  Node node;
  node.line("msg 1 a");
  EXPECT_EQ(node.hears(1, "p1b 1.0 6.2 0"), Texts());
  EXPECT_EQ(node.rings(Alarm::Retry), (Texts{"append: promise 7.0", "send 0: 0 p1a 7.0 1",
                                             "send 1: 0 p1a 7.0 1", "send 2: 0 p1a 7.0 1"}));
}

TEST(Order, MemorySurvivesACrash) {
  Node node({"promise 3.1", "accept 3.1 1 3:1 a", "chosen 1", "accept 3.1 2 3:2 b"});
  EXPECT_EQ(node.line("get"), (Texts{"reply 7: chatLog a"}));
  EXPECT_EQ(node.hears(2, "p1a 4.2 1"),
            (Texts{"append: promise 4.2", "send 2: 0 p1b 4.2 4.2 0 3.1 1 3:1 a 3.1 2 3:2 b"}));
  EXPECT_EQ(node.line("msg 3 c").front(), "append: promise 5.0");
}

TEST(Order, ForeignStoreIsRefused) {
  EXPECT_THROW(Node({"hello"}), std::runtime_error);
}

TEST(Order, RepeatedMessageHasOneSlot) {
  Node node;
  node.lead();
  node.hears(1, "decision 2 3:1 a");
  node.hears(1, "decision 3 3:5 e");
  EXPECT_EQ(node.line("msg 1 a"), (Texts{"reply 7: ack 1 1"}));
  EXPECT_EQ(node.line("get"), (Texts{"reply 7: chatLog a,e"}));
}

TEST(Order, GapHidesWhatComesAfterIt) {
  Node node;
  node.hears(1, "decision 2 3:5 e");
  EXPECT_EQ(node.line("get"), Texts());  // held until there is a text
  EXPECT_EQ(node.rings(Alarm::Gap), (Texts{"send 1: 0 ask 1 0", "send 2: 0 ask 1 0"}));
  EXPECT_EQ(node.hears(2, "told 0 3 1 3:4 d").back(), "reply 7: chatLog d");
  EXPECT_EQ(node.line("get"), (Texts{"reply 7: chatLog d,e"}));
}

TEST(Order, EmptyLogIsShownInTheEnd) {
  Node node;
  EXPECT_EQ(node.line("get x"), Texts());
  EXPECT_EQ(node.step(agent::Timer{{100}}), (Texts{"reply 7: chatLog "}));
}

TEST(Order, UnknownLineHasNoAnswer) {
  Node node;
  for (const char* line : {"", "msg", "msg x y", "crashP1a 3", "crashP2a -1", "alive"})
    for (const std::string& done : node.line(line)) EXPECT_TRUE(done.starts_with("note")) << done;
}

TEST(Order, UnknownLineHasAnErrorForThoseWhoKnowSettled) {
  Node node;
  node.line("settled");
  EXPECT_EQ(node.line("hello").back(), "reply 7: error unknown line: hello");
}

TEST(Order, ArmedNodeDiesWhenItSendsTheMessage) {
  Node before;
  before.lead();
  EXPECT_EQ(before.line("crashP1a 1"), Texts());
  EXPECT_EQ(before.line("msg 2 b"),
            (Texts{"append: promise 2.0", "send 1: 0 p1a 2.0 2", "crash when sent"}));
  Node after;
  after.line("crashAfterP1b");
  EXPECT_EQ(after.hears(2, "p1a 4.2 1"),
            (Texts{"append: promise 4.2", "send 2: 0 p1b 4.2 4.2 0", "crash when sent"}));
  Node nobody;
  nobody.lead();
  nobody.line("crashP2a");
  EXPECT_EQ(nobody.line("msg 2 b"), (Texts{"crash when sent"}));
  Node itself;
  itself.lead();
  itself.line("crashP2a 0");
  EXPECT_EQ(itself.line("msg 2 b"), (Texts{"append: accept 1.0 2 3:2 b", "crash when sent"}));
  Node decided;
  decided.lead();
  decided.line("crashDecision 2");
  decided.line("msg 2 b");
  decided.hears(1, "p2b 1.0 1.0 2");
  EXPECT_EQ(decided.hears(2, "p2b 1.0 1.0 2"),
            (Texts{"send 2: 0 decision 2 3:2 b", "crash when sent"}));
}

/// Node 0 campaigns for a message of a crashed leader, and meanwhile learns that it was decided.
void acknowledge_during_phase_1(Node& node) {
  node.line("msg 1 a");
  EXPECT_EQ(node.hears(1, "told 0 2 1 3:1 a").back(), "reply 7: ack 1 1");
}

bool crashes(const Texts& effects) {
  return !effects.empty() && effects.back() == "crash when sent";
}

TEST(Order, ArmedProposerOutlivesTheRestOfAnAcknowledgedMessage) {
  for (const char* command : {"crashP1a 2", "crashP2a 2", "crashDecision 2"}) {
    Node node;
    acknowledge_during_phase_1(node);
    node.line(command);
    EXPECT_FALSE(crashes(node.rings(Alarm::Retry))) << command;
    // Slot 2 has a value of the crashed leader that is not known to be decided.
    for (const char* message :
         {"p1b 1.0 1.0 0 0.2 1 3:1 a 0.2 2 3:9 z", "p2b 1.0 1.0 1", "p2b 1.0 1.0 2"}) {
      EXPECT_FALSE(crashes(node.hears(1, message))) << command << ": " << message;
      EXPECT_FALSE(crashes(node.hears(2, message))) << command << ": " << message;
    }
    EXPECT_EQ(node.line("get"), (Texts{"reply 7: chatLog a,z"})) << command;
  }
}

TEST(Order, ArmedProposerCrashesAtTheNewSlotAndNotAtARepeatedOne) {
  const auto repeat_slot_1 = [](Node& node, std::string_view command) {
    acknowledge_during_phase_1(node);
    node.line(command);
    node.line("msg 2 b");
    node.hears(1, "p1b 1.0 1.0 0 0.2 1 3:1 a");
    return node.hears(2, "p1b 1.0 1.0 0");
  };
  Node proposing;
  EXPECT_EQ(repeat_slot_1(proposing, "crashP2a 2"),
            (Texts{"send 0: 0 p2a 1.0 1 3:1 a", "send 1: 0 p2a 1.0 1 3:1 a",
                   "send 2: 0 p2a 1.0 1 3:1 a", "send 2: 0 p2a 1.0 2 3:2 b", "crash when sent"}));
  Node deciding;
  repeat_slot_1(deciding, "crashDecision 2");
  deciding.hears(1, "p2b 1.0 1.0 1");
  EXPECT_FALSE(crashes(deciding.hears(2, "p2b 1.0 1.0 1")));
  deciding.hears(1, "p2b 1.0 1.0 2");
  EXPECT_EQ(deciding.hears(2, "p2b 1.0 1.0 2"),
            (Texts{"send 2: 0 decision 2 3:2 b", "crash when sent"}));
}

TEST(Order, ArmedAcceptorCrashesAtTheNewSlotAndNotAtARepeatedOne) {
  Node node;
  node.hears(1, "decision 1 3:1 a");
  node.line("crashAfterP2b");
  EXPECT_FALSE(crashes(node.hears(2, "p2a 4.2 1 3:1 a")));
  EXPECT_TRUE(crashes(node.hears(2, "p2a 4.2 2 3:2 b")));
}

TEST(Order, SettledWhenItKnowsWhatItsPeersKnow) {
  Node node;
  EXPECT_EQ(node.line("settled"), (Texts{"reply 7: settled 0"}));
  EXPECT_EQ(node.step(agent::PeerUp{base::NodeId{2}}), (Texts{"send 2: 0 ask 1 0"}));
  EXPECT_EQ(node.line("settled"), (Texts{"send 2: 0 ask 1 2"}));
  EXPECT_EQ(node.hears(2, "told 2 2 1 3:4 d"),
            (Texts{"append: decide 1 3:4 d", "reply 7: settled 0,2"}));
}

}  // namespace
}  // namespace ovid::paxos
