#include "analysis/feed/told.hpp"

#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "analysis/feed/json.hpp"

namespace ovid::feed {
namespace {

using namespace std::chrono_literals;

const observe::Stamp kToldStamp{12, base::Time(1234567us), observe::WallTime(1766035351123456us)};

void expect_same(const observe::Event& event) {
  std::string object;
  append_object(object, {3}, kToldStamp, event);
  const auto told = told_of(object);
  ASSERT_TRUE(told) << object;
  EXPECT_EQ(*told, (Told{{3}, kToldStamp, event})) << object;
}

TEST(Told, IsWhatWasPublishedForEveryKind) {
  [&]<std::size_t... Index>(std::index_sequence<Index...>) {
    (expect_same(observe::Event(std::in_place_index<Index>)), ...);
  }
  (std::make_index_sequence<std::variant_size_v<observe::Event>>());
}

TEST(Told, HasTheValuesOfAllFields) {
  expect_same(observe::SessionEnded{{2},
                                    {0xab},
                                    {1},
                                    {~std::uint64_t{0}},
                                    base::EndCause::QueueFull,
                                    1234567us,
                                    1400ms,
                                    200ms,
                                    4ms,
                                    9,
                                    7,
                                    2,
                                    4});
  expect_same(observe::AgentNote{"chat", base::Severity::Debug, "quote \" and \n end"});
  expect_same(observe::NotReached{3s, {{{4}, "127.0.0.1:3004", "refused"}}, 8});
  observe::SocketEvent event;
  event.descriptor = 7;
  event.peer = base::NodeId{1};
  event.peer_known_by = observe::PeerKnownBy::Message;
  expect_same(event);
}

TEST(Told, IsNothingForOtherTexts) {
  for (const char* text : {"", "{}", "[1]", "17", R"({"node":1,"kind":"late"})",
                           R"({"node":1,"kind":"news","seq":1,"at":1,"clock":1})",
                           R"({"node":"x","kind":"late","seq":1,"at":1,"clock":1})"})
    EXPECT_FALSE(told_of(text)) << text;
}

}  // namespace
}  // namespace ovid::feed
