#include <array>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "runtime/gateways/http/query_string.hpp"

namespace ovid::gateways::http {
namespace {

std::string array_schema(const std::string& items, const std::string& more = {}) {
  return R"({"type":"array","items":)" + items + more + "}";
}

std::string union_schema(const std::string& first, const std::string& second) {
  return R"({"anyOf":[)" + first + "," + second + "]}";
}

/// Returns the arguments with the advice, or else the error. The only parameter is `a`.
std::string url_arguments(const std::string& schema, const std::string& text) {
  const auto parsed = parse_query_string(
      text, {"q", "q", entities::Schema::Access::Query, R"({"properties":{"a":)" + schema + "}}"});
  const auto* query = std::get_if<QueryString>(&parsed);
  return query ? query->arguments + query->advice : std::get<std::string>(parsed);
}

class HttpQueryString : public testing::Test {
 protected:
  const std::string text_ = R"({"type":"string"})";
  const std::string integer_ = R"({"type":"integer"})";
  const std::string texts_ = array_schema(text_);
  const std::string integers_ = array_schema(integer_);
  const std::string optional_ = union_schema(texts_, R"({"type":"null"})");
  const std::string pair_ =
      R"({"type":"array","minItems":2,"prefixItems":[)" + integer_ + "," + text_ + "]}";
};

TEST_F(HttpQueryString, AListIsRepeatedOrJson) {
  const std::vector<std::array<std::string, 3>> cases{
      {integers_, "a=2&wait=1&a=1", "[2,1]"},
      {integers_, "a=1", "[1]"},
      {integers_, "a=[1,2]", "[1,2]"},
      {integers_, "a=%20[]", " []"},
      {integers_, "a=123456789012345678901234567890", "[123456789012345678901234567890]"},
      {integers_, "", "[]"},
      {integers_, "a=x", R"(["x"])"},
      {integers_, R"(a=[1,"x"])", R"([1,"x"])"},
      {texts_, "a=1&a=true&a=null&a=[]&a=", R"(["1","true","null","[]",""])"},
      {texts_, "a=007", R"(["007"])"},
      {texts_, "a=null", R"(["null"])"},
      {texts_, "a=x,y+z", R"(["x,y z"])"},
      {texts_, "a=[1]", R"(["[1]"])"},
      {texts_, R"(a=["x"])", R"(["x"])"},
      {optional_, "a=null", "null"},
      {optional_, "a=1", R"(["1"])"},
      {optional_, "", "[]"},
      {pair_, "a=1&a=2", R"([1,"2"])"},
      {array_schema(R"({"enum":["1",2]})"), "a=1&a=2", R"(["1",2])"},
      {array_schema(R"({"type":"boolean"})"), "a=true", "[true]"},
      {array_schema(integers_), "a=[1]&a=[]", "[[1],[]]"},
      {array_schema(integers_), "a=[1,2]", "[[1,2]]"},
      {array_schema(integers_), "a=[[1]]", "[[1]]"},
      {array_schema(R"({"type":"object"})"), "a={}", "[{}]"},
      {union_schema(integer_, integers_), "a=1", "1"},
      {union_schema(integer_, integers_), "a=1&a=2", "[1,2]"},
      {union_schema(integers_, texts_), "a=1&a=x", R"(["1","x"])"},
      {"{}", "a=1", "1"},
      {"{}", "a=1&a=x", R"([1,"x"])"}};
  for (const auto& [schema, text, value] : cases)
    EXPECT_EQ(url_arguments(schema, text), R"({"a":)" + value + "}") << schema << ' ' << text;
}

TEST_F(HttpQueryString, OnlyARequiredListIsEmptyIfItIsAbsent) {
  for (const std::string& schema : {array_schema(text_, R"(,"default":["x"])"), pair_, text_,
                                    union_schema(text_, texts_), std::string("{}")})
    EXPECT_EQ(url_arguments(schema, ""), "{}") << schema;
}

TEST_F(HttpQueryString, WhatAUrlMayHaveDistortedIsNamed) {
  const std::vector<std::array<std::string, 3>> cases{
      {text_, "a=1&a=2", "a occurs 2 times in the URL; expected one value"},
      {integers_, "a=1,2", "repeat the parameter"},
      {integers_, "a=[1,2", "a is not JSON: syntax error at byte 5"},
      {integer_, "a=%EF%BB%BF1", "byte order mark"},
      {R"({"type":"number"})", "a=1e+5", "%2B"},
      {R"({"type":"string","enum":["A+"]})", "a=A+", "%2B"},
      {array_schema(R"({"type":"string","contentEncoding":"base64"})"), R"(a=["+A=="])", "%2B"}};
  for (const auto& [schema, text, advice] : cases)
    EXPECT_NE(url_arguments(schema, text).find(advice), std::string::npos) << text;
}

}  // namespace
}  // namespace ovid::gateways::http
