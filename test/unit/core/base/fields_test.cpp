#include "core/base/fields.hpp"

#include <limits>

#include <gtest/gtest.h>

namespace ovid::base {
namespace {

TEST(Fields, WhatIsWrittenIsReadBack) {
  constexpr auto kLargest = std::numeric_limits<std::uint64_t>::max();
  const std::string text =
      FieldWriter().number(10).word('{').number(9).string("").string("a b").number(kLargest).take();
  EXPECT_EQ(text, "10 { 9 0: 3:a b 18446744073709551615");
  FieldReader from(text);
  EXPECT_EQ(from.number(), 10U);
  EXPECT_FALSE(from.skip('}'));
  EXPECT_TRUE(from.skip('{'));
  EXPECT_EQ(from.number(), 9U);
  EXPECT_EQ(from.string(), "");
  EXPECT_EQ(from.string(), "a b");
  EXPECT_EQ(from.number(), kLargest);
  EXPECT_TRUE(from.complete());
}

TEST(Fields, AMalformedNumberFailsTheReader) {
  for (const char* text : {"", " 1", "-1", "+1", "1x", "1:a", "18446744073709551616"}) {
    FieldReader from(text);
    EXPECT_EQ(from.number(), 0U) << text;
    EXPECT_FALSE(from.ok()) << text;
  }
}

TEST(Fields, AMalformedStringFailsTheReader) {
  for (const char* text :
       {"", ":", "0", "1", "1:", "1 a", "2:a", "1:ab", "18446744073709551615:a"}) {
    FieldReader from(text);
    EXPECT_EQ(from.string(), "") << text;
    EXPECT_FALSE(from.ok()) << text;
  }
}

TEST(Fields, OnlyAWholeWordIsSkipped) {
  FieldReader from("{a");
  EXPECT_FALSE(from.skip('{'));
  EXPECT_EQ(from.word(), "{a");
}

}  // namespace
}  // namespace ovid::base
