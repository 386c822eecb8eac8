#include "app/commands/doctor/wire_versions.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include "core/wire/envelope.hpp"

namespace ovid::app {
namespace {

TEST(WireVersions, AreFoundInTheProgramOfARunningProcess) {
  WireVersions versions;
  EXPECT_EQ(versions.of(getpid()), wire::kVersion);
}

TEST(WireVersions, AreNotKnownOfOtherProgramsAndOfNoProcess) {
  EXPECT_EQ(wire_version_in(""), 0);
  EXPECT_EQ(wire_version_in("another program"), 0);
  EXPECT_EQ(WireVersions().of(-1), 0);
}

}  // namespace
}  // namespace ovid::app
