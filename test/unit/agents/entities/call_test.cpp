#include "agents/entities/call.hpp"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

TEST(EntityCall, KeysKeepEveryPrintableCharacter) {
  const Call call{{"Order", "@a b/c?d%e\xc3\xa9"}, "place", R"({"a": "b c"})", "x y?"};
  EXPECT_EQ(std::get<Call>(parse_call(text_of(call))), call);
  EXPECT_EQ(text_of(Call{{"Order", "17"}, "result"}), "Order/17/result");
}

TEST(EntityCall, LogLinesSpellAnEntitySoThatACallAcceptsIt) {
  const std::string padding(200, 'k');
  const EntityId entity{"Order", "a/b%c d\u061c" + padding};
  const std::string path = "Order/a%2Fb%25c%20d%D8%9C" + padding;
  EXPECT_EQ(log_fields(Schema(), entity, {}).entity, path);
  EXPECT_EQ(shown_handler(Schema(), Event{.entity = entity, .method = "place"}), path + "/place");
  EXPECT_EQ(std::get<Call>(parse_call(path + "/place")).entity, entity);
}

TEST(EntityCall, MalformedTextIsRejectedWithItsCause) {
  const auto error = [](const std::string& text) {
    return std::get<std::string>(parse_call(text));
  };
  EXPECT_EQ(error("Order/17"), "\"Order/17\" is not of the form TYPE/KEY/METHOD");
  EXPECT_EQ(error("Order//place"), "the key is empty");
  EXPECT_EQ(error("Order/a%00/place"), "the key has a control character, or is not UTF-8");
  EXPECT_EQ(error("Order/%ff/place"), "the key has a control character, or is not UTF-8");
  EXPECT_EQ(error("Order/" + std::string(1025, 'k') + "/place"),
            "the key has 1025 bytes; the limit is 1024");
  EXPECT_EQ(error("Order/1/place?idempotency_key="), "an idempotency key must have 1 to 255 bytes");
  for (const char* text : {"Order/1%/place", "Order/1%4/place", "Order/%-1/place"})
    EXPECT_TRUE(error(text).starts_with("a percent sign")) << text;
}

TEST(EntityCall, MalformedArgumentsAreRejectedWithTheirCauseAndPlace) {
  const std::string lengthy(100'000, 'x');
  const std::vector<std::pair<std::string, std::string>> cases{
      {R"({"a":1,})", R"(at byte 8 (`{"a":1,}`): unexpected '}'; expected string literal)"},
      {R"({"a":True})", "true, false and null"},
      {"{'a':1}", "double quotes"},
      {"{\"a\":\"x\ny\"}", "must be escaped"},
      {R"({"a":")" + lengthy, "missing closing quote"},
      {"{\"a\":\"caf\xe9\"}", R"(invalid UTF-8 at byte 10 (`{"a":"caf\xe9`))"},
      {"{\"a\":\"\xc2\x85\xe2\x80\xa8\",}", "unexpected '}'"},
      {R"({"a":"hi \ud83d"})", R"(a lone surrogate at byte 15 (`{"a":"hi \ud83d`))"},
      {R"({"a":"\ud83d\ude00\ude00"})", "a lone surrogate at byte 24"},
      {R"({"a":"\\ud83d\ud83d\ude00",})", "unexpected '}'"},
      {std::string("\xff\xfe{\0}\0", 6), "byte order mark of UTF-16"},
      {std::string("{\0}\0", 4), "a null byte at byte 2; expected UTF-8"},
      {"{\"a\":\xef\xbb\xbf[]}", "a byte order mark at byte 6"},
      {R"({"a":1e999})", "a number is out of range"},
      {"a=1&b=" + lengthy, "form-encoded: a=1&b="},
      {"1=2", "form-encoded"},
      {"null", "but null"},
      {R"("{}")", R"(but the string "{}")"}};
  for (auto [arguments, cause] : cases) {
    const std::string why = normalize_arguments(arguments);
    EXPECT_NE(why.find(cause), std::string::npos) << why;
    EXPECT_LT(why.size(), 300U) << why;
  }
  std::string marked = "\xef\xbb\xbf{}";
  EXPECT_EQ(normalize_arguments(marked), "");
}

TEST(EntityCall, ClientsReachPublicMethodsByTheirCurrentOrStoredNames) {
  const Schema schema{
      {{"Purchase", "Order", {{"buy", "place", Schema::Access::Public}, {"expire", "expire"}}}}};
  const Event event = std::get<Event>(event_of({{"Purchase", "17"}, "buy"}, schema));
  EXPECT_EQ(event, (Event{Event::Cause::Call, {"Order", "17"}, "place", "{}"}));
  EXPECT_EQ(text_of(std::get<Reply>(event_of({{"Purchase", "17"}, "expire"}, schema))),
            "not-found Purchase has no public method \"expire\"; it has buy");
  EXPECT_EQ(std::get<Event>(event_of({{"Order", "17"}, "place"}, schema)), event);
  EXPECT_EQ(text_of(std::get<Reply>(event_of({{"Cart", "17"}, "buy"}, schema))),
            "not-found unknown type \"Cart\"; the application has Purchase");
}

}  // namespace
}  // namespace ovid::entities
