#include "agents/entities/signature.hpp"

#include <array>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

/// Returns the array, or else the objection.
std::string bound_to(const std::string& properties, std::string arguments) {
  const Schema::Method method{"m", "m", Schema::Access::Public,
                              R"({"type":"object","properties":{)" + properties + "}}"};
  const std::string why = Signature({"T", "T"}, method).bind(arguments);
  return why.empty() ? arguments : why;
}

TEST(EntitySignature, ArgumentsBecomeAnArrayInTheOrderOfTheParameters) {
  const std::string both = R"("z":{"type":"number"},"a":{"default":{"k":["},:"]}})";
  EXPECT_EQ(bound_to(both, R"({"a": "\",]", "z": 123456789012345678901234567890})"),
            R"([123456789012345678901234567890,"\",]"])");
  EXPECT_EQ(bound_to(both, "[0.5]"), R"([0.5,{"k":["},:"]}])");
  EXPECT_EQ(bound_to(both, "[1234.000000000000000001, {\"k\": [1.50, 1E+2]}]"),
            R"([1234.000000000000000001,{"k":[1.50,1E+2]}])");
  EXPECT_EQ(bound_to("", "{}"), "[]");
  EXPECT_EQ(bound_to("", "[]"), "[]");
  EXPECT_EQ(bound_to(both, "[1,2,3]"), "T.m(z, a): too many arguments (3)");
  EXPECT_EQ(bound_to(both, R"({"a":1})"), "T.m(z, a): missing argument z");
  EXPECT_EQ(bound_to(both, R"({"z":1,"b\"":1})"), "T.m(z, a): unknown argument 'b\"'");
  EXPECT_TRUE(
      bound_to(both, "[1").ends_with("byte 3 (`[1`): unexpected end of input; expected ']'"));
}

TEST(EntitySignature, AMismatchIsNamedWithItsPlace) {
  const std::string record =
      R"({"type":"object","properties":{"n":{"type":"integer"}},"required":["n"],)"
      R"("additionalProperties":false})";
  const std::string optional = R"({"anyOf":[)" + record + R"(,{"type":"null"}]})";
  const std::string pair = R"({"prefixItems":[{},{"type":"string"}],"minItems":2,"maxItems":2})";
  const std::vector<std::array<std::string, 4>> cases{
      {R"({"type":"integer"})", "-1", "1.0", "expected integer, not 1.0"},
      {R"({"type":["boolean","null"]})", "null", "0", "expected boolean or null, not 0"},
      {R"({"enum":["a",1]})", "1", R"("b")", R"(expected "a" or 1, not "b")"},
      {R"({"type":"integer"})", "1", "1.00000000000000000001",
       "expected integer, not 1.00000000000000000001"},
      {R"({"enum":[1]})", "10e-1", "1.00000000000000000001",
       "expected 1, not 1.00000000000000000001"},
      {R"({"enum":[0.1]})", "0.10000000000000001", "0.2", "expected 0.1, not 0.2"},
      {R"({"minimum":0})", "-0.0", "-1e-999", "expected at least 0, not -1e-999"},
      {R"({"minimum":-9223372036854775808})", "-9223372036854775808", "-9223372036854775809",
       "expected at least -9223372036854775808, not -9223372036854775809"},
      {R"({"maximum":255})", "0.02550E+4", "255.00000000000000001",
       "expected at most 255, not 255.00000000000000001"},
      {R"({"maximum":0.3})", "0.30", "0.31", "expected at most 0.3, not 0.31"},
      {R"({"minimum":0})", "0", "-1", "expected at least 0, not -1"},
      {R"({"maximum":255})", "255", "256", "expected at most 255, not 256"},
      {R"({"items":{"type":"null"}})", "[]", "[null,1]", "item 1: expected null, not 1"},
      {pair, R"([1,""])", "[1,1]", "item 1: expected string, not 1"},
      {pair, R"([1,""])", "[1]", "expected at least 2 items, not 1"},
      {R"({"additionalProperties":{"type":"null"}})", "{}", R"({"k":1})",
       "field k: expected null, not 1"},
      {record, R"({"n":1})", R"({"m":1,"n":1})", "unknown field 'm'; expected n"},
      {R"({"type":"boolean"})", "true", R"("True")",
       R"(expected boolean, not "True"; write true or false)"},
      {R"({"type":"string","format":"decimal"})", R"("1.5")", "1.5",
       R"(expected string (a decimal such as "1.50"), not 1.5)"},
      {optional, "null", "{}", "missing field n"},
      {optional, R"({"n":1})", "1", "expected object or null, not 1"}};
  for (const auto& [schema, fits, misfits, why] : cases) {
    EXPECT_EQ(bound_to("\"x\":" + schema, "[" + fits + "]"), "[" + fits + "]");
    EXPECT_EQ(bound_to("\"x\":" + schema, "[" + misfits + "]"), "argument x of T.m: " + why);
  }
}

}  // namespace
}  // namespace ovid::entities
