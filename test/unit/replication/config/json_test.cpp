#include "replication/config/json.hpp"

#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::config {
namespace {

Json json_of(const std::string& file) {
  auto result = read_json(file);
  if (const auto* mistake = std::get_if<Mistake>(&result)) ADD_FAILURE() << text_of(*mistake, file);
  auto* json = std::get_if<Json>(&result);
  return json ? std::move(*json) : Json();
}

std::string mistake_in(const std::string& file) {
  const auto result = read_json(file);
  const auto* mistake = std::get_if<Mistake>(&result);
  return mistake ? text_of(*mistake, "f") : "";
}

TEST(Json, MembersHaveTheLinesOfTheirKeysAndItemsTheirOwn) {
  const Json json = json_of("\n{\n\"a\": 1\n,\"b\":\n[2,\n3\n]\n}\n");
  EXPECT_EQ(json.line, 2);
  ASSERT_EQ(json.items.size(), 2u);
  EXPECT_EQ(json.items[0].line, 3);
  EXPECT_EQ(json.items[0].whole, 1);
  EXPECT_EQ(json.items[1].line, 4);
  ASSERT_EQ(json.items[1].items.size(), 2u);
  EXPECT_EQ(json.items[1].items[0].line, 5);
  EXPECT_EQ(json.items[1].items[1].line, 6) << "the parser reads one character beyond a number";
}

TEST(Json, RepeatedKeysAreKept) {
  const Json json = json_of(R"({"a": 1, "a": {"b": true}, "a": "x"})");
  ASSERT_EQ(json.items.size(), 3u);
  for (const Json& each : json.items) EXPECT_EQ(each.key, "a");
  EXPECT_EQ(json.items[1].items.at(0).text, "true");
  EXPECT_EQ(json.items[2].text, "x");
}

TEST(Json, NumbersAreWholeIfTheyFit) {
  const Json json = json_of("[9223372036854775807, 9223372036854775808, -5, 1.0, 1e2]");
  std::vector<bool> whole;
  for (const Json& each : json.items) whole.push_back(each.whole.has_value());
  EXPECT_EQ(whole, (std::vector<bool>{true, false, true, false, false}));
  EXPECT_EQ(json.items[3].text, "1.0");
}

TEST(Json, AByteOrderMarkMayComeFirst) {
  EXPECT_EQ(json_of("\xef\xbb\xbf{\"a\": 1}").items.size(), 1u);
  EXPECT_EQ(mistake_in("\xef\xbb\xbf{a}"),
            "f:1: a in column 2 is not JSON; expected a key in quotes, or }");
}

TEST(Json, TheFirstMistakeIsNamedWithItsPlace) {
  EXPECT_EQ(mistake_in(""), "f:1: the file is empty; expected a configuration");
  EXPECT_EQ(mistake_in("{\"a\": 1,\n}"),
            "f:2: } in column 1 is out of place; expected no comma before it");
  EXPECT_EQ(mistake_in("{\"a\": 1\n \"b\": 2}"),
            "f:2: \"b\" in column 2 is out of place; expected a comma or }");
  EXPECT_EQ(mistake_in("{\"a\" 1}"),
            "f:1: 1 in column 6 is out of place; expected a : after the key");
  EXPECT_EQ(mistake_in("{\n// x\n}"), "f:2: // in column 1 is not JSON; expected no comment");
  EXPECT_EQ(mistake_in("{\"a\": \"x\n}"),
            "f:1: unterminated string in column 7; expected a closing \" on the same line");
  EXPECT_EQ(mistake_in("{\n\"a\": [1,\n2"),
            "f:3: the file ends within the [ of line 2; expected a comma or ]");
  EXPECT_EQ(mistake_in("{} {}"),
            "f:1: { in column 4 is out of place; expected the end of the file");
  EXPECT_EQ(mistake_in(std::string("{\n\0}", 4)), "f:2: NUL byte in column 1; expected UTF-8 text");
  EXPECT_NE(mistake_in("[\"\xff\"]").find("f:1: the string in column 2 has bytes"),
            std::string::npos);
  EXPECT_NE(mistake_in("[1e999]").find("f:1: 1e999 in column 2 is not JSON"), std::string::npos);
}

TEST(Json, DepthAndSizeAreBounded) {
  const auto nested = [](int depth) {
    const auto count = static_cast<std::size_t>(depth);
    return std::string(count, '[') + std::string(count, ']');
  };
  EXPECT_EQ(mistake_in(nested(kJsonDepthMax)), "");
  EXPECT_NE(mistake_in(nested(kJsonDepthMax + 1)).find("32 levels"), std::string::npos);
  EXPECT_NE(mistake_in(nested(1'000'000)), "");
}

}  // namespace
}  // namespace ovid::config
