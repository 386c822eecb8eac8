#include "agents/entities/json/parser.hpp"

#include <cstddef>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "agents/entities/json/parts.hpp"

namespace ovid::entities {
namespace {

/// Also compares the kinds of numbers, which `==` does not tell apart.
std::string typed_dump(const nlohmann::json& value) {
  std::string text = value.is_discarded() ? "" : value.dump();
  if (!value.is_discarded())
    for (const nlohmann::json& leaf : value.flatten())
      text += static_cast<char>('a' + static_cast<int>(leaf.type()));
  return text;
}

/// Returns whether the text is JSON.
bool expect_like_nlohmann(std::string_view text) {
  // A sanitizer notices a read beyond this copy.
  const std::vector<char> copy(text.begin(), text.end());
  const std::string_view exact(copy.data(), copy.size());
  const auto expected = nlohmann::json::parse(text, nullptr, false);
  EXPECT_EQ(is_json(exact), !expected.is_discarded()) << text;
  EXPECT_EQ(typed_dump(parsed_json(exact)), typed_dump(expected)) << text;
  return !expected.is_discarded();
}

const std::vector<std::string> kJsonSamples{
    R"({"a":[1,-2,3.5,true,false,null,{},[],""],"b":{"a":"x","a":"y"},"":[[{"c":0}]]})",
    " [ 1 ,\t{ \"a\" :\r\n2 } , [ ] , { } ] ",
    R"(["\"\\\/\b\f\n\r\t","\u0000\u007f\u0080\u07FF\u0800\uffff","\ud83d\ude00\udbff\udfff"])",
    "[\"\x7f\xc2\x80\xe0\xa0\x80\xed\x9f\xbf\xf0\x90\x80\x80\xf4\x8f\xbf\xbf\"]",
    "[0,-0,-0.0,10,1e5,1E+5,1e-5,1.5e308,1e-999]",
    "[9223372036854775807,9223372036854775808,18446744073709551615,18446744073709551616]",
    "[-9223372036854775808,-9223372036854775809]",
    "1" + std::string(308, '0'),
    "\xef\xbb\xbf-1"};

TEST(JsonParser, AgreesWithNlohmannOnEachChangeOfOneByte) {
  for (const std::string& sample : kJsonSamples) {
    ASSERT_TRUE(expect_like_nlohmann(sample)) << sample;
    for (std::size_t at = 0; at < sample.size() && !HasFailure(); ++at) {
      expect_like_nlohmann(sample.substr(0, at));
      expect_like_nlohmann(std::string(sample).erase(at, 1));
      for (int byte = 1; byte < 256; ++byte)
        expect_like_nlohmann(std::string(sample).replace(at, 1, 1, static_cast<char>(byte)));
    }
  }
}

TEST(JsonParser, AgreesWithNlohmannOnRandomTokens) {
  const std::vector<std::string> tokens{"[", "]", "{", "}", ",", ":",  "\"a\"",   "\"a\":", "\"",
                                        "0", "7", "-", ".", "e", "\\", "\\ud800", "null",   " "};
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  int valid = 0;
  for (int round = 0; round < 200'000 && !HasFailure(); ++round) {
    std::string text;
    for (auto left = random() % 9; left > 0; --left) text += tokens[random() % tokens.size()];
    valid += expect_like_nlohmann(text) ? 1 : 0;
  }
  EXPECT_GT(valid, 1000);
}

TEST(JsonParser, RejectsAZeroByte) {
  using namespace std::string_view_literals;
  for (const std::string_view text : {"1\0"sv, "\"\0\""sv, "[\0]"sv, "\"\\\0\""sv})
    EXPECT_FALSE(is_json(text));
}

TEST(JsonParser, AnyDepthFitsOnTheStack) {
  const std::string text = std::string(500'000, '[') + std::string(500'000, ']');
  EXPECT_TRUE(is_json(text));
  EXPECT_TRUE(parsed_json(text).is_array());
  EXPECT_TRUE(parsed_json(text + "]").is_discarded());
}

TEST(JsonParts, APathLeadsToAMemberAtThatDepth) {
  const auto values = [](std::string_view json) {
    std::string all;
    for (const JsonPart& part : json_parts(json, {"a", "b"})) all += fmt::format("{};", part.value);
    return all;
  };
  EXPECT_EQ(values(R"({"x":{"a":{"b":[0]}},"y":"\"a\":", "\u0061" : {"b": [1, [2]],"c":[3]}})"),
            "1;[2];");
  EXPECT_EQ(values(R"({"a":null,"x":{"b":[1]}})"), "");
  EXPECT_EQ(values(R"({"a":{"b":"[1]","c":[2]}})"), "");
  EXPECT_EQ(values(R"({"a":{},"x":{"b":[1]},"b":[2]})"), "");
  EXPECT_EQ(values(R"({"a":{"b":)"), "");
}

}  // namespace
}  // namespace ovid::entities
