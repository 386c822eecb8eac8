#include "platform/os/files.hpp"

#include <string_view>

#include <gtest/gtest.h>

namespace ovid::app {
namespace {

using namespace std::string_view_literals;

TEST(TextFile, WithCrLineEndsGetsLineFeedsInAnyEncoding) {
  for (const std::string_view bytes :
       {"a\rb\r"sv, "\xef\xbb\xbf\x61\rb\r"sv, "\xff\xfe\x61\0\r\0b\0\r\0"sv, "\0a\0\r\0b\0\r"sv})
    EXPECT_EQ(as_utf8(bytes), "a\nb\n");
  EXPECT_EQ(as_utf8("a\rb\rappended\r\n"), "a\nb\nappended\r\n");
}

TEST(TextFile, WithLineFeedsKeepsEveryCr) {
  for (const std::string_view text : {"", "a\r\nb\r\n", "a\rb\n", "a\r\r\nb\r\r\n"})
    EXPECT_EQ(as_utf8(text), text);
}

}  // namespace
}  // namespace ovid::app
