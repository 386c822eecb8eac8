#include "entities/call.hpp"

#include <string>

#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

TEST(EntityCall, KeysKeepEveryPrintableCharacter) {
  const Call call{{"Order", "@a b/c?d%e\xc3\xa9"}, "place", R"({"a": "b c"})", "x y?"};
  EXPECT_EQ(std::get<Call>(parse_call(text_of(call))), call);
  EXPECT_EQ(text_of(Call{{"Order", "17"}, "result"}), "Order/17/result");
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
