#include "agents/kvs/store_request.hpp"

#include <gtest/gtest.h>

namespace ovid::agents {
namespace {

std::string on_the_wire(std::string_view typed) {
  return text_of(read_typed_request(typed));
}

TEST(StoreRequest, CaseAndExtraBlanksDoNotReachTheWire) {
  EXPECT_EQ(on_the_wire(" PUT  Key Value"), "put Key Value");
  EXPECT_EQ(on_the_wire("get\ta  "), "get a");
  EXPECT_EQ(on_the_wire("get a\n"), "get a");
  EXPECT_EQ(on_the_wire("Cas a  b c"), "cas a b c");
}

TEST(StoreRequest, ValuesStayAsTyped) {
  for (const char* typed :
       {"put a  x  y ", R"(put a "x y")", R"(put a c:\new)", R"(cas a "x" "y")"})
    EXPECT_EQ(on_the_wire(typed), typed);
}

TEST(StoreRequest, NewlinesAndSpacesSurviveInASingleLine) {
  const std::string line = on_the_wire(R"(cas k "a \"b\" \\" x\n y)"
                                       "\nz");
  EXPECT_EQ(line, R"(v2 cas k a\s"b"\s\\ x\\n y\nz)");
  EXPECT_EQ(read_store_request(line).old, R"(a "b" \)");
  EXPECT_EQ(read_store_request(line).value, "x\\n y\nz");
}

TEST(StoreRequest, Version1KeepsItsMeaning) {
  EXPECT_EQ(read_store_request("PUT a 1").verb, Verb::Invalid);
  EXPECT_EQ(read_store_request("put  a 1").verb, Verb::Invalid);
  EXPECT_EQ(read_store_request(R"(cas a "b c" d)").old, "\"b");
}

}  // namespace
}  // namespace ovid::agents
