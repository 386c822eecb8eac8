// Crashes at every moment: while a transaction is written, while a segment begins, while a store is
// opened. A transaction is there entirely or not at all.

#include <string>

#include "machine.hpp"
#include <gtest/gtest.h>

namespace ovid::store_test {
namespace {

TEST(ATornTransaction, IsThereEntirelyOrNotAtAllWhateverSectorsAreLost) {
  constexpr std::size_t kSector = 512;
  for (const std::size_t ahead : {0, 8192}) {
    Machine machine({.segment_bytes = 1 << 20, .ahead_bytes = ahead});
    machine.start();
    machine.append("a");
    machine.sync();
    for (int i = 0; i < 10; ++i) machine.append(std::to_string(i) + std::string(450, 'x'));
    const std::string before(machine.folder.files()[0].bytes);
    machine.sync();
    const std::string after(machine.folder.files()[0].bytes);
    const std::string whole = machine.kept();
    const std::size_t sectors = 10;
    for (unsigned lost = 0; lost < 1u << sectors; ++lost) {
      std::string bytes = after;
      for (std::size_t i = 0; i < sectors; ++i) {
        const std::size_t end = std::min((i + 1) * kSector, after.size());
        for (std::size_t at = i * kSector; (lost >> i & 1) != 0 && at < end; ++at)
          bytes[at] = at < before.size() ? before[at] : '\0';
      }
      std::vector<store::File> files = machine.folder.files();
      files[0].bytes = bytes;
      const auto read = store::read(files);
      const auto* const contents = std::get_if<store::Contents>(&read);
      ASSERT_NE(contents, nullptr) << std::get<store::Refusal>(read).why;
      ASSERT_EQ(text_of(contents->agents.at(kFirst)), lost == 0 ? whole : "a") << lost;
      ASSERT_EQ(contents->torn.has_value(), lost != 0 && lost != (1u << sectors) - 1) << lost;
    }
  }
}

/// Two long values that were synced, and a third one whose plan begins a segment.
store::Plan third_value(Machine& machine) {
  machine.start();
  for (const char value : {'a', 'b'}) {
    machine.append(std::string(400, value));
    machine.sync();
  }
  machine.append(std::string(400, 'c'));
  return machine.log->seal();
}

TEST(ACrashWhileASegmentBegins, LosesNothingThatWasSynced) {
  const std::string synced = std::string(400, 'a') + "," + std::string(400, 'b');
  const std::string whole = synced + "," + std::string(400, 'c');
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    for (std::size_t steps = 0; steps <= 8; ++steps) {
      Machine machine({.segment_bytes = 1024, .ahead_bytes = 100}, seed);
      const store::Plan plan = third_value(machine);
      ASSERT_EQ(plan.size(), 8u);
      machine.carry_out(plan, steps);
      machine.folder.crash(machine.random);
      const auto refusal = machine.start();
      ASSERT_EQ(refusal, std::nullopt) << refusal->why;
      const std::string& kept = machine.values[kFirst];
      ASSERT_TRUE(kept == whole || (steps < 6 && kept == synced)) << steps << " " << kept;
      machine.append("d");
      ASSERT_TRUE(machine.sync());
      ASSERT_EQ(machine.kept(), kept + ",d");
    }
  }
}

TEST(ACrashWhileAStoreIsOpened, LosesNothing) {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    for (std::size_t steps = 0; steps <= 12; ++steps) {
      Machine machine({.segment_bytes = 1024, .ahead_bytes = 100}, seed);
      const store::Plan plan = third_value(machine);
      machine.carry_out(plan, 6);  // the mark that closes the former segment is missing
      const std::string whole = machine.kept();
      auto opened = store::open(kIdentity, machine.folder.files(), machine.settings, 1);
      machine.carry_out(std::get<store::Opened>(opened).plan, steps);
      machine.folder.crash(machine.random);
      ASSERT_EQ(machine.kept(), whole);
      ASSERT_EQ(machine.start(), std::nullopt);
      ASSERT_EQ(machine.kept(), whole);
    }
  }
}

TEST(ACrashWhileAStoreIsMade, LeavesNoneOrAnEmptyOne) {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    for (std::size_t steps = 0; steps <= 11; ++steps) {
      Machine machine({}, seed);
      auto opened = store::open(kIdentity, {}, machine.settings, 1);
      machine.carry_out(std::get<store::Opened>(opened).plan, steps);
      machine.folder.crash(machine.random);
      ASSERT_EQ(machine.start(), std::nullopt);
      ASSERT_TRUE(machine.values.empty());
    }
  }
}

TEST(AFailedSync, LeavesATransactionThatIsThenDurableOrGone) {
  int there = 0;
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    Machine machine({.segment_bytes = 4096, .ahead_bytes = 256}, seed);
    machine.start();
    machine.append("a");
    machine.sync();
    machine.append("b" + std::string(700, 'x'));
    machine.append("c");
    machine.folder.set_fault(sim::DiskFault::Error);
    ASSERT_FALSE(machine.sync());
    machine.folder.set_fault(sim::DiskFault::None);
    ASSERT_EQ(machine.start(), std::nullopt);
    const std::string kept = machine.values[kFirst];
    ASSERT_TRUE(kept == "a" || kept == "a,b" + std::string(700, 'x') + ",c") << kept;
    there += kept == "a" ? 0 : 1;
    machine.folder.crash(machine.random);
    ASSERT_EQ(machine.kept(), kept);
  }
  EXPECT_GT(there, 10);
  EXPECT_LT(there, 290);
}

}  // namespace
}  // namespace ovid::store_test
