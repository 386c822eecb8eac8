#include "core/observe/chronicle.hpp"

#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "core/observe/budget.hpp"

namespace ovid::observe {
namespace {

using namespace std::chrono_literals;
using base::NodeId;

struct Notebook final : Sink {
  void take(const Stamp& stamp, const Event& event) override { pages.emplace_back(stamp, event); }
  std::vector<std::pair<Stamp, Event>> pages;
};

struct ChronicleTest : testing::Test {
  Moment now{base::Time(7s), WallTime(1000s)};
  Stream stream;
  Chronicle chronicle{stream, [this] { return now; }};
  Notebook notebook;
};

TEST_F(ChronicleTest, CountsEventsPerKind) {
  chronicle.give(notebook, Kinds::of<Late, ConnectionRefused>());
  stream.tell(Late{});
  stream.tell(ConnectionRefused{NodeId{1}});
  now = {base::Time(8s), WallTime(999s)};
  stream.tell(Late{});
  using Page = std::pair<Stamp, Event>;
  EXPECT_EQ(notebook.pages,
            (std::vector<Page>{{{1, base::Time(7s), WallTime(1000s)}, Late{}},
                               {{1, base::Time(7s), WallTime(1000s)}, ConnectionRefused{NodeId{1}}},
                               {{2, base::Time(8s), WallTime(999s)}, Late{}}}));
}

TEST_F(ChronicleTest, GivesAllSinksTheSameNumbers) {
  Notebook later;
  chronicle.give(notebook, Kinds::of<Late>());
  stream.tell(Late{});
  chronicle.give(later, Kinds::all());
  stream.tell(Late{});
  ASSERT_EQ(later.pages.size(), 1u);
  EXPECT_EQ(later.pages[0], notebook.pages[1]);
  EXPECT_EQ(later.pages[0].first.seq, 2u);
}

TEST_F(ChronicleTest, LetsASinkChangeItsKindsWhileItTakesAnEvent) {
  struct Fickle final : Sink {
    explicit Fickle(Chronicle& from) : chronicle(from) {}
    void take(const Stamp&, const Event&) override {
      ++taken;
      chronicle.give(*this, Kinds::of<ConnectionRefused>());
    }
    Chronicle& chronicle;
    int taken = 0;
  } fickle(chronicle);
  chronicle.give(fickle, Kinds::of<Late>());
  chronicle.give(notebook, Kinds::of<Late>());
  stream.tell(Late{});
  stream.tell(Late{});
  stream.tell(ConnectionRefused{NodeId{1}});
  EXPECT_EQ(fickle.taken, 2);
  EXPECT_EQ(notebook.pages.size(), 2u);
}

TEST_F(ChronicleTest, NumbersWhatASinkHasNoTimeFor) {
  chronicle.give(notebook, Kinds::of<Late>());
  stream.tell(Late{});
  chronicle.give(notebook, Kinds::of<ConnectionRefused>(), Kinds::of<Late>());
  for (int i = 0; i < 3; ++i) stream.tell(Late{});
  EXPECT_EQ(notebook.pages.size(), 1u);
  chronicle.give(notebook, Kinds::of<Late>());
  stream.tell(Late{});
  ASSERT_EQ(notebook.pages.size(), 2u);
  EXPECT_EQ(notebook.pages[1].first.seq, 5u);
}

TEST_F(ChronicleTest, OneNumberStandsForAllThatWereNotMade) {
  chronicle.give(notebook, Kinds::of<LineRead, Late>());
  stream.tell(LineRead{{1}, "a"});
  chronicle.give(notebook, Kinds::of<Late>());
  EXPECT_FALSE(stream.wants<LineRead>());
  for (int i = 0; i < 3; ++i) stream.tell(LineRead{{1}, "b"});
  chronicle.give(notebook, Kinds::of<LineRead, Late>());
  stream.tell(LineRead{{1}, "c"});
  stream.tell(Late{});
  ASSERT_EQ(notebook.pages.size(), 3u);
  EXPECT_EQ(notebook.pages[1].first.seq, 3u);
  EXPECT_EQ(notebook.pages[2].first.seq, 1u) << "nothing is missing";
}

TEST_F(ChronicleTest, WantsNothingWithoutASink) {
  chronicle.give(notebook, Kinds::all());
  EXPECT_TRUE(stream.wants<Late>());
  chronicle.give(notebook, {});
  EXPECT_FALSE(stream.wants<Late>());
}

TEST(Budget, AllowsATwentiethOfTheTime) {
  Budget budget;
  base::Time now(1s);
  base::Duration told{};
  for (int i = 0; i < 10000; ++i, now += 100us) {
    if (!budget.allows(now)) continue;
    budget.spend(20us);
    told += 20us;
  }
  EXPECT_GE(told, 50ms);
  EXPECT_LE(told, 50ms + Budget::kSavedMax + 20us);
}

}  // namespace
}  // namespace ovid::observe
