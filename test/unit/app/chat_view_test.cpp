#include "app/commands/chat/chat_view.hpp"

#include <gtest/gtest.h>

namespace ovid::app {
namespace {

constexpr base::NodeId kMe{1};

std::vector<std::string> chat_addresses(int nodes) {
  std::vector<std::string> addresses;
  for (int id = 0; id < nodes; ++id) addresses.push_back("host:" + std::to_string(3000 + id));
  return addresses;
}

/// Without the time, which depends on the time zone.
std::string shown(ChatView& view, const News& news) {
  const std::string text = view.show({std::chrono::system_clock::time_point{}, news});
  return text.empty() ? text : text.substr(std::string("00:00:00 ").size());
}

TEST(ChatView, ShowsWhoSaidWhat) {
  ChatView view(kMe, chat_addresses(3));
  EXPECT_EQ(view.answer("/log"), "no messages yet\n");
  EXPECT_EQ(shown(view, Said{base::NodeId{2}, "hello"}), "2: hello\n");
  EXPECT_EQ(shown(view, Said{kMe, "hi"}), "1 (you): hi\n");
  const std::string log = view.answer("/log");
  EXPECT_NE(log.find(" 2: hello\n"), std::string::npos) << log;
  EXPECT_TRUE(log.ends_with(" 1 (you): hi\n")) << log;
}

TEST(ChatView, WhatOthersSayCannotControlTheTerminal) {
  ChatView view(kMe, chat_addresses(3));
  EXPECT_EQ(shown(view, Said{base::NodeId{2}, "a\x1b[2Jb\n12:00:00 0: forged\xff"}),
            "2: a\\x1b[2Jb\\n12:00:00 0: forged\\xff\n");
}

TEST(ChatView, SaysWhoHasNotGotAText) {
  ChatView view(kMe, chat_addresses(4));
  const base::NodeId a{0}, b{2}, c{3};
  EXPECT_EQ(shown(view, Settled{"hi"}), "");
  EXPECT_EQ(shown(view, Settled{"hi", {a, b}, {}}), "not delivered to 0, 2: hi\n");
  EXPECT_EQ(shown(view, Settled{"hi", {a}, {c}}),
            "not delivered to 0, possibly not delivered to 3: hi\n");
}

TEST(ChatView, ShortensLongListsOfNodes) {
  ChatView view(kMe, chat_addresses(9));
  Settled text{"hi"};
  for (const int id : {0, 2, 3, 5, 6, 7, 8})
    text.absent.push_back(base::NodeId{static_cast<std::uint16_t>(id)});
  EXPECT_EQ(shown(view, text), "not delivered to 0, 2, 3, 5..8: hi\n");
}

TEST(ChatView, SaysWhomItMissesAndWhatExplainsIt) {
  ChatView view(kMe, chat_addresses(3));
  EXPECT_EQ(shown(view, Missed{}), "not here yet: 0, 2 (host:3000, ...): still connecting\n");
  EXPECT_EQ(shown(view, Missed{}), "") << "no reason is new";
  EXPECT_EQ(shown(view, Dialed{base::NodeId{2}, Dialed::Outcome::Unreachable}), "");
  EXPECT_TRUE(shown(view, Missed{}).starts_with("not here yet: 2 (host:3002): unreachable"));
  shown(view, Came{base::NodeId{2}});
  shown(view, Left{base::NodeId{2}, base::EndCause::Refused});
  EXPECT_EQ(shown(view, Missed{}), "") << "that it left has been said";
}

TEST(ChatView, KnowsWhoIsHere) {
  ChatView view(kMe, chat_addresses(3));
  EXPECT_EQ(view.answer("/alive"), "alive 1\n");
  EXPECT_EQ(view.answer("/who"),
            "0 has not joined yet (host:3000): still connecting\n1 (you)\n"
            "2 has not joined yet (host:3002): still connecting\n");
  EXPECT_EQ(shown(view, Came{base::NodeId{0}}), "node 0 joined\n");
  EXPECT_FALSE(view.everybody_is_here());
  shown(view, Came{base::NodeId{2}});
  EXPECT_TRUE(view.everybody_is_here());
  EXPECT_EQ(shown(view, Left{base::NodeId{2}, base::EndCause::Refused}),
            "node 2 left: process exited\n");
  EXPECT_EQ(view.answer("/alive"), "alive 0,1\n");
  EXPECT_NE(view.answer("/who").find("\n2 left at "), std::string::npos) << view.answer("/who");
}

TEST(ChatView, AnUnknownCommandIsAnsweredWithThoseThatThereAre) {
  const std::string text = ChatView(kMe, chat_addresses(3)).answer("/wh\x1bo");
  EXPECT_TRUE(text.starts_with("unknown command: /wh o\n")) << text;
  for (const char* command : {"/who", "/alive", "/log", "/quit"})
    EXPECT_NE(text.find(command), std::string::npos) << command;
}

}  // namespace
}  // namespace ovid::app
