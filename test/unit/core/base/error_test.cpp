#include "core/base/error.hpp"

#include <gtest/gtest.h>

namespace ovid::base {
namespace {

TEST(BaseError, AnEmptyTextIsStillAnError) {
  EXPECT_FALSE(Error());
  EXPECT_TRUE(Error(""));
  EXPECT_EQ(Error("full").text(), "full");
}

TEST(BaseError, ItConvertsFromAndToATextThatIsEmptyOnSuccess) {
  EXPECT_FALSE(Error::unless_empty(""));
  EXPECT_EQ(Error::unless_empty("full").text_or_empty(), "full");
  EXPECT_EQ(Error().text_or_empty(), "");
}

}  // namespace
}  // namespace ovid::base
