// What a step says about itself when it has failed.

#include "core/store/steps.hpp"

#include <gtest/gtest.h>

namespace ovid::store {
namespace {

TEST(AStep, SaysWhatItDoes) {
  EXPECT_EQ(text_of(CreateFile{"a.new"}), "create a.new");
  EXPECT_EQ(text_of(WriteBytes{"a.log", 4096, "value", 3}), "write 8 bytes at 4096 of a.log");
  EXPECT_EQ(text_of(SyncFile{"a.log"}), "sync a.log");
  EXPECT_EQ(text_of(SyncFolder{}), "sync the directory");
  EXPECT_EQ(text_of(RenameFile{"a.new", "a.log"}), "rename a.new to a.log");
  EXPECT_EQ(text_of(RemoveFile{"a.log"}), "remove a.log");
}

}  // namespace
}  // namespace ovid::store
