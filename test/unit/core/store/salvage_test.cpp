// Salvage finds every intact value of a damaged store, and never hides a gap.

#include "core/store/salvage.hpp"

#include <string>
#include <vector>

#include "machine.hpp"
#include <gtest/gtest.h>

namespace ovid::store_test {
namespace {

class Salvaging : public testing::Test {
 protected:
  Salvaging() { machine_.start(); }
  void write(std::string_view letters) {
    for (const char letter : letters) {
      machine_.append(std::string(200, letter));
      machine_.sync();
    }
  }
  /// Changes the byte at this distance from the value.
  void flip(char letter, int distance) {
    for (const store::File& file : machine_.segments()) {
      const std::size_t at = file.bytes.find(std::string(200, letter));
      if (at == std::string::npos) continue;
      const std::size_t offset = at + static_cast<std::size_t>(distance);
      machine_.carry_out(
          {store::WriteBytes{file.name, offset, {static_cast<char>(file.bytes[offset] ^ 1)}}});
    }
  }
  /// The first letter of each value, and "?" for what is lost.
  std::string found() const {
    std::string letters;
    auto salvage = store::salvage(machine_.folder.files());
    for (const store::Salvaged& each : salvage.agents[kFirst])
      letters += each.bytes ? each.bytes->front() : '?';
    return letters;
  }

  Machine machine_;
};

TEST_F(Salvaging, ResumesAfterDamagedValuesAndHeaders) {
  write("abcdefgh");
  EXPECT_EQ(found(), "abcdefgh");
  flip('b', 7);
  flip('e', -7);
  EXPECT_EQ(found(), "a?cd?fgh");
}

TEST_F(Salvaging, ReportsAMissingSegmentAsAGap) {
  write("abcdefgh");
  machine_.carry_out({store::RemoveFile{"0000000002.log"}});
  EXPECT_EQ(found(), "abc?gh");
}

TEST_F(Salvaging, IgnoresASegmentOfAnotherStore) {
  write("abcdefgh");
  Machine other({.segment_bytes = 1024, .ahead_bytes = 256}, 2);
  other.start({"lab", 3, 2, "paxos,log"});
  for (int i = 0; i < 6; ++i) {
    other.append(std::string(200, 'X'));
    other.sync();
  }
  const store::File foreign = other.segments()[1];
  machine_.carry_out({store::CreateFile{foreign.name},
                      store::WriteBytes{foreign.name, 0, std::string(foreign.bytes)}});
  EXPECT_EQ(found(), "abc?gh");
}

TEST_F(Salvaging, NeedsNoSegmentHeader) {
  write("abc");
  machine_.carry_out({store::WriteBytes{"0000000001.log", 0, std::string(120, '\0')}});
  EXPECT_EQ(found(), "?bc");
}

TEST_F(Salvaging, TellsALostMovedValueFromObsoleteOnes) {
  for (const char* const letter : {"a", "b", "c"}) {
    machine_.checkpoint("obsolete", kSecond);
    write(letter);
  }
  machine_.checkpoint("live", kSecond);
  machine_.sync();
  while (machine_.log->wanted(store::Gain::Any)) {
    ASSERT_EQ(machine_.log->move(machine_.segments().front()), std::nullopt);
    machine_.sync();
  }
  EXPECT_EQ(found(), "abc");
  flip('b', -7);
  EXPECT_NE(found().find("a?c"), std::string::npos) << found();
}

}  // namespace
}  // namespace ovid::store_test
