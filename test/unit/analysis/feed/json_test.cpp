#include "analysis/feed/json.hpp"

#include <cmath>
#include <initializer_list>
#include <limits>
#include <string>
#include <utility>
#include <variant>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace ovid::feed {
namespace {

using nlohmann::json;
using namespace std::chrono_literals;

const observe::Stamp kStamp{12, base::Time(1234567890ns), observe::WallTime(1766035351123456789ns)};

std::string object_of(const observe::Event& event,
                      std::size_t text_max = std::numeric_limits<std::size_t>::max()) {
  std::string object;
  append_object(object, {3}, kStamp, event, text_max);
  return object;
}

TEST(Json, EscapesAnyBytesAsAJsonLibraryDoes) {
  const std::string followers = "a\"\x80\x90\xa0\xbf\xc2";
  for (int first = 0; first < 256; ++first)
    for (const char second : followers)
      for (const char* rest : {"", "\x80", "\x80z", "\xbf\xbf"}) {
        const std::string text = std::string{static_cast<char>(first), second} + rest;
        ASSERT_PRED_FORMAT2(testing::IsSubstring,
                            json(text).dump(-1, ' ', false, json::error_handler_t::replace),
                            object_of(observe::OptionRemark{text}));
      }
}

TEST(Json, HasTheStampAndTheFields) {
  EXPECT_EQ(
      object_of(observe::ConnectionLost{{5}, true}),
      R"({"node":3,"kind":"connection_lost","seq":12,"at":1766035351.123456,"clock":1.234567,)"
      R"("severity":"info","peer":5,"in_session":true})");
}

TEST(Json, LeavesOutWhatIsNotKnown) {
  const json object = json::parse(object_of(observe::SocketEvent{}));
  EXPECT_FALSE(object.contains("peer"));
  EXPECT_FALSE(object.contains("descriptor"));
  EXPECT_EQ(object["peer_known_by"], "none");
}

TEST(Json, ShortensLongTexts) {
  const json object = json::parse(object_of(observe::NodeFailed{std::string(100, 'x')}, 10));
  EXPECT_EQ(object["why"], "xxxxxxxxxx...");
}

/// The same text as nlohmann's library has for the value.
TEST(Json, WritesTextsWithAnyBytesAsTheLibraryDoes) {
  for (const std::string text :
       {"", "plain", "quote \" and \\", "end\r\n", "\x01\x1b\x7f", "gr\xc3\xbc\xc3\x9f", "cut \xc3",
        "\xff\xfe", "\xed\xa0\x80", "\xf0\x9f\x98\x80", "\xf0\x9f\x98 x"}) {
    const std::string written = json(text).dump(-1, ' ', false, json::error_handler_t::replace);
    EXPECT_TRUE(object_of(observe::NodeFailed{text}).ends_with(",\"why\":" + written + "}"));
  }
}

TEST(Json, WritesTimesAsTheLibraryDoes) {
  for (const base::Duration time : std::initializer_list<base::Duration>{
           0ns, 1us, 10us, 999us, 1ms, 600ms, 600213us, 1234567ns, 100h, -1us, -1500us}) {
    const double ms = std::round(base::in_ms(time) * 1000) / 1000;
    EXPECT_NE(object_of(observe::Late{time, {}}).find(",\"by_ms\":" + json(ms).dump() + ","),
              std::string::npos)
        << ms << " " << object_of(observe::Late{time, {}});
  }
}

TEST(Json, NoFieldHidesTheStamp) {
  const auto check = [](const observe::Event& event) {
    const json head = json::parse(object_of(event));
    EXPECT_EQ(head["kind"], observe::name_of(event));
    EXPECT_EQ(head["node"], 3);
    EXPECT_EQ(head["seq"], 12);
    std::string members;
    append_members(members, event);
    for (const std::string name : {"node", "kind", "seq", "at", "clock", "severity"})
      EXPECT_EQ(members.find(",\"" + name + "\":"), std::string::npos) << members;
  };
  [&]<std::size_t... Index>(std::index_sequence<Index...>) {
    (check(observe::Event(std::in_place_index<Index>)), ...);
  }
  (std::make_index_sequence<std::variant_size_v<observe::Event>>());
}

}  // namespace
}  // namespace ovid::feed
