#include "analysis/history/drawing.hpp"

#include <string>

#include <gtest/gtest.h>

namespace ovid::history {
namespace {

Operation operation(std::int64_t client, Kind kind, const char* value, std::int64_t invoked,
                    std::optional<std::int64_t> returned) {
  Operation operation;
  operation.client = client;
  operation.kind = kind;
  operation.value = value;
  operation.invoked = invoked;
  operation.returned = returned;
  return operation;
}

TEST(Drawing, HasARowForEachClient) {
  Conflict conflict;
  conflict.operations = {operation(5, Kind::Put, "1", 70, 71),
                         operation(7, Kind::Get, "4", 73, 74)};
  conflict.bystanders = {operation(12, Kind::Put, "3", 60, {})};
  const std::string drawing = text_drawing_of(conflict);
  EXPECT_EQ(drawing.substr(0, drawing.find("\n\n")),
            "client  5  [put \"1\"]\n"
            "client  7            [get: \"4\"]\n"
            "client 12  <-put \"3\": unknown->");
}

TEST(Drawing, LongRowsHaveLetters) {
  Conflict conflict;
  for (int i = 0; i < 30; ++i)
    conflict.operations.push_back(operation(1, Kind::Put, "value", 10 * i, 10 * i + 5));
  const std::string drawing = text_drawing_of(conflict);
  EXPECT_NE(drawing.find("client 1  [a] [b] [c]"), std::string::npos) << drawing;
  EXPECT_NE(drawing.find("a: put \"value\""), std::string::npos) << drawing;
}

TEST(Drawing, AsSvgHasNoMarkupFromValues) {
  Conflict conflict;
  conflict.operations = {operation(1, Kind::Put, "<script>", 0, 1)};
  EXPECT_EQ(svg_drawing_of(conflict).find("<script"), std::string::npos);
}

}  // namespace
}  // namespace ovid::history
