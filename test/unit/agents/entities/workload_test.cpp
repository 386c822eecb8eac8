#include "agents/entities/workload.hpp"

#include <set>
#include <string>

#include <gtest/gtest.h>

#include "agents/entities/trace.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::entities {
namespace {

using Texts = std::set<std::string>;

Texts calls_drawn_from(const std::string& parameters) {
  const Schema schema{{{"T",
                        "Old",
                        {{"hidden", "hidden"},
                         {"read", "read", Schema::Access::Query},
                         {"m", "old", Schema::Access::Public, parameters}}}}};
  sim::SeededRandom random(1);
  Texts calls;
  for (int i = 0; i < 200; ++i)
    calls.insert(text_of(*draw_call(schema, [&](auto bound) { return random.below(bound); })));
  return calls;
}

Texts values_drawn_from(const std::string& type) {
  Texts values;
  for (const std::string& call :
       calls_drawn_from(R"({"required": ["x"], "properties": {"x": )" + type + "}}"))
    values.insert(call.substr(call.find(':') + 1, call.size() - call.find(':') - 2));
  return values;
}

TEST(DefaultWorkload, CallsOnlyPublicMethodsWithTwoKeys) {
  EXPECT_EQ(calls_drawn_from("{}"), (Texts{"T/a/m", "T/b/m"}));
  EXPECT_EQ(calls_drawn_from(R"({"properties": {"x": {"const": 7}}})"),
            (Texts{"T/a/m", "T/b/m", R"(T/a/m {"x":7})", R"(T/b/m {"x":7})"}));
  EXPECT_FALSE(draw_call({}, nullptr));
}

TEST(DefaultWorkload, DrawsSmallValuesThatFitTheirSchema) {
  EXPECT_EQ(values_drawn_from(R"({"type": "integer"})"), (Texts{"0", "1", "2"}));
  EXPECT_EQ(values_drawn_from(R"({"type": "number", "minimum": 4.5, "maximum": 6})"),
            (Texts{"5", "6"}));
  EXPECT_EQ(values_drawn_from(R"({"anyOf": [{"type": "string"}, {"type": "null"}, {}]})"),
            (Texts{R"("a")", R"("b")", "null"}));
  EXPECT_EQ(values_drawn_from(R"({"type": "array", "items": {"enum": [true]}})"),
            (Texts{"[]", "[true]", "[true,true]"}));
  EXPECT_EQ(values_drawn_from(R"({"type": "array", "items": {"x-ovid-type": {"name": "Node"}}})"),
            (Texts{"[]"}));
  EXPECT_EQ(values_drawn_from(R"({"type": "array", "prefixItems": [{"type": "boolean"}]})"),
            (Texts{"[false]", "[true]"}));
  EXPECT_EQ(values_drawn_from(R"({"type": "object", "additionalProperties": {"const": 1}})"),
            (Texts{"{}", R"({"a":1})", R"({"b":1})", R"({"a":1,"b":1})"}));
}

TEST(DefaultWorkload, AComparedValueGoesToItsParameterOrElseToAll) {
  Schema schema{
      {{"T", "T", {{"m", "m", Schema::Access::Public, R"({"required": ["total_cents", "plan"],
      "properties": {"total_cents": {"type": "integer"}, "plan": {"type": "string"}}})"}}}}};
  schema.comparisons = {{"TotalCents", "501"},
                        {"sum", "901"},
                        {"plan", R"("pro")", true},
                        {"status", R"("paid")", true},
                        {"verdict", R"("yes")"}};
  const auto drawn = [&](Compared compared) {
    sim::SeededRandom random(1);
    std::string calls;
    for (int i = 0; i < 200; ++i)
      calls += text_of(*draw_call(
          schema, [&](auto bound) { return random.below(bound); }, compared));
    Texts values;
    for (const char* each : {"501", "901", "pro", "paid", "yes"})
      if (calls.find(each) != std::string::npos) values.insert(each);
    return values;
  };
  EXPECT_EQ(drawn(Compared::None), Texts());
  EXPECT_EQ(drawn(Compared::Named), (Texts{"501", "pro"}));
  EXPECT_EQ(drawn(Compared::All), (Texts{"501", "901", "pro", "yes"}));
}

TEST(EntityTrace, ShowsArgumentsAsAnInvocationWhateverTheirBytes) {
  EXPECT_EQ(invocation_text("f", "[]"), "f()");
  EXPECT_EQ(invocation_text("f", R"([ [1,2], "a\",:]" ])"), R"(f([1,2], "a\",:]"))");
  EXPECT_EQ(invocation_text("f", R"({"x": {"y":1}, "z":null})"), R"(f(x={"y":1}, z=null))");
  EXPECT_EQ(invocation_text("f", "]]\"\\"), "f()");
  EXPECT_EQ(invocation_text("f", std::string(100'000, '[')), "f()");
}

}  // namespace
}  // namespace ovid::entities
