#include "runtime/workers/code_monitor.hpp"

#include <cstddef>
#include <filesystem>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "platform/os/files.hpp"
#include "platform/os/temporary.hpp"

namespace ovid::workers {
namespace {

class FileComparisonTest : public testing::Test {
 protected:
  static constexpr std::size_t kBlock = FileComparison::kBlockBytes;

  void save(const std::string& contents) const {
    app::write_file(path_, contents);
    while (app::stamp_of_file(path_)->is_recent()) std::this_thread::yield();
  }
  /// Returns how many turns the comparison takes, if each may read one block.
  int turns() {
    for (int count = 1;; ++count)
      if (std::size_t budget = kBlock; comparison_.advance(path_, budget)) return count;
  }

  const app::TemporaryDirectory directory_{testing::TempDir() + "code-"};
  const std::string path_ = directory_.path() + "/program";
  const std::string original_ = std::string(3 * kBlock + 1, 'x');
  FileComparison comparison_{original_};
};

TEST_F(FileComparisonTest, ReadsAFileInPartsAndOnlyOnce) {
  save(original_);
  EXPECT_EQ(turns(), 4);
  std::size_t budget = kBlock;
  EXPECT_TRUE(comparison_.advance(path_, budget));
  EXPECT_EQ(budget, kBlock);
  EXPECT_FALSE(comparison_.differs());
}

TEST_F(FileComparisonTest, FindsAChangeOfTheLastByteAndItsReversal) {
  save(std::string(3 * kBlock, 'x') + "y");
  turns();
  EXPECT_TRUE(comparison_.differs());
  save(original_);
  std::size_t budget = kBlock;
  EXPECT_FALSE(comparison_.advance(path_, budget));
  EXPECT_FALSE(comparison_.differs());
}

TEST_F(FileComparisonTest, NeedsNoReadForAnotherSizeOrAMissingFile) {
  std::size_t budget = 0;
  EXPECT_TRUE(comparison_.advance(path_, budget));
  EXPECT_TRUE(comparison_.differs());
  save(original_ + "x");
  EXPECT_TRUE(comparison_.advance(path_, budget));
  EXPECT_TRUE(comparison_.differs());
}

}  // namespace
}  // namespace ovid::workers
