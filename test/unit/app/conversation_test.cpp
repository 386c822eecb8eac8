#include "app/commands/chat/conversation.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::app {
namespace {

constexpr base::NodeId kSelf{0};
constexpr base::NodeId kAnna{1};
constexpr base::NodeId kBen{2};

/// Node 0 of 3, with what it has told.
class ConversationTest : public testing::Test {
 protected:
  void SetUp() override { conversation_.hear(agent::Start{.self = kSelf, .nodes = 3}); }

  void come(base::NodeId who) { conversation_.hear(agent::PeerUp{who}); }
  void leave(base::NodeId who) {
    conversation_.hear(agent::PeerDown{who, base::EndCause::Refused});
  }
  void hear(base::NodeId from, std::string_view text) {
    conversation_.hear(agent::Message{from, text});
  }
  void ask(std::string_view line) { conversation_.hear(agent::Line{{1}, line}); }
  void say(const std::string& text) { ask("broadcast " + text); }
  void acknowledge(base::NodeId who, std::uint64_t messages) {
    conversation_.read(observe::RecordsAcknowledged{who, messages, messages});
  }
  std::vector<News> told() { return std::exchange(told_, {}); }

 private:
  std::vector<News> told_;

 protected:
  Conversation conversation_{[this](News news) { told_.push_back(std::move(news)); }};
};

TEST_F(ConversationTest, TellsWhoCameAndLeftAndWhoSaidWhat) {
  come(kAnna);
  hear(kAnna, "hello");
  leave(kAnna);
  EXPECT_EQ(told(), (std::vector<News>{Came{kAnna}, Said{kAnna, "hello"},
                                       Left{kAnna, base::EndCause::Refused}}));
}

TEST_F(ConversationTest, ATextIsSettledOnceEverybodyHasConfirmedIt) {
  come(kAnna);
  come(kBen);
  told();
  say("one");
  say("two");
  acknowledge(kAnna, 2);
  acknowledge(kBen, 0);  // a greeting
  EXPECT_EQ(told(), (std::vector<News>{Said{kSelf, "one"}, Said{kSelf, "two"}}));
  acknowledge(kBen, 1);
  EXPECT_EQ(told(), (std::vector<News>{Settled{"one"}}));
  acknowledge(kBen, 2);
  EXPECT_EQ(told(), (std::vector<News>{Settled{"two"}}));
}

TEST_F(ConversationTest, NamesThoseWhoWereAbsentAndThoseWhoLeftBeforeTheyConfirmed) {
  say("alone");
  EXPECT_EQ(told(), (std::vector<News>{Said{kSelf, "alone"}, Settled{"alone", {kAnna, kBen}}}));
  come(kAnna);
  say("to Anna");
  told();
  leave(kAnna);
  EXPECT_EQ(told(), (std::vector<News>{Left{kAnna, base::EndCause::Refused},
                                       Settled{"to Anna", {kBen}, {kAnna}}}));
}

TEST_F(ConversationTest, CountsMessagesAnewInEachSession) {
  come(kAnna);
  say("first");
  acknowledge(kAnna, 1);
  leave(kAnna);
  come(kAnna);
  told();
  say("second");
  EXPECT_EQ(told(), (std::vector<News>{Said{kSelf, "second"}}));
  acknowledge(kAnna, 1);
  EXPECT_EQ(told(), (std::vector<News>{Settled{"second", {kBen}}}));
}

TEST_F(ConversationTest, ReportsEachReasonForAMissingPeerOnce) {
  for (int i = 0; i < 2; ++i) {
    conversation_.read(observe::ConnectionRefused{kAnna});
    conversation_.read(observe::SecondProcess{kBen, {}, {}, 1});
    conversation_.read(observe::OptionRemark{"peer 1 requires a key"});
    conversation_.read(observe::Dropped{kBen, observe::DropReason::Stranger, "a late message", 1});
  }
  conversation_.read(observe::NotReached{});
  EXPECT_EQ(told(), (std::vector<News>{Dialed{kAnna, Dialed::Outcome::Refused},
                                       Warned{"a second process uses the id 2"},
                                       Warned{"peer 1 requires a key"}, Missed{}}));
}

TEST_F(ConversationTest, OtherLinesOfClientsSayNothing) {
  for (const char* line : {"get", "alive", "broadcast", "nonsense"}) ask(line);
  EXPECT_TRUE(told().empty());
}

}  // namespace
}  // namespace ovid::app
