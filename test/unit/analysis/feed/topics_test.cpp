#include "analysis/feed/topics.hpp"

#include <algorithm>

#include <gtest/gtest.h>

namespace ovid::feed {
namespace {

using observe::Kinds;

TEST(Topics, ASubscriptionIsForTheKindsThatBeginWithIt) {
  EXPECT_EQ(kinds_of("late"), Kinds::of<observe::Late>());
  EXPECT_EQ(kinds_of("session_"), (Kinds::of<observe::SessionBegan, observe::SessionEnded>()));
  EXPECT_EQ(kinds_of(""), Kinds::all());
  EXPECT_EQ(kinds_of("late "), Kinds());
  EXPECT_EQ(kinds_of("nonsense"), Kinds());
}

TEST(Topics, NoneIsTheBeginningOfAnother) {
  const auto names = topics();
  const auto begins = [](std::string_view a, std::string_view b) { return b.starts_with(a); };
  EXPECT_EQ(std::adjacent_find(names.begin(), names.end(), begins), names.end());
}

}  // namespace
}  // namespace ovid::feed
