#include "analysis/view/diagram.hpp"

#include "story.hpp"
#include <gtest/gtest.h>

namespace ovid::view {
namespace {

using namespace std::chrono_literals;
using test::Story;

Story two_nodes() {
  Story story(2);
  story.start(0, 0ms);
  story.start(1, 0ms);
  story.meet(0, 1, 1ms);
  story.broadcast(0, 100ms, "x", 10ms);
  return story;
}

TEST(Diagram, EveryCauseStandsBeforeItsEffect) {
  Story story = two_nodes();
  story.skew(1, -3s);
  const Diagram diagram(story.run(), {});
  EXPECT_EQ(diagram.rows().size(), 12U);
  for (std::uint32_t row = 0; row < diagram.rows().size(); ++row)
    for (const std::uint32_t cause : diagram.causes(row)) EXPECT_LT(cause, row);
}

TEST(Diagram, AWindowShowsItsEventsAloneAndCallsEarlierCausesLost) {
  const Diagram diagram(two_nodes().run(), {105ms, 1s});
  ASSERT_EQ(diagram.rows().size(), 3U);
  EXPECT_EQ(name_of(*diagram.rows()[0].told), "records_delivered");
  EXPECT_EQ(diagram.rows()[0].at, 110ms);
  EXPECT_TRUE(diagram.rows()[0].cause_lost);
  EXPECT_EQ(name_of(*diagram.rows()[2].told), "records_acknowledged");
  EXPECT_FALSE(diagram.rows()[2].cause_lost);
}

TEST(Diagram, APeerWithoutARecordingHasAColumnToo) {
  view::Run run = two_nodes().run();
  run.processes.pop_back();
  const Diagram diagram(std::move(run), {});
  EXPECT_EQ(diagram.nodes().size(), 2U);
}

TEST(Diagram, SaysWhichClockWasShifted) {
  Story story = two_nodes();
  EXPECT_NE(Diagram(story.run(), {}).remarks().at(0).find("agree"), std::string::npos);
  story.skew(1, -3s);
  EXPECT_NE(Diagram(story.run(), {}).remarks().at(0).find("node 1 is drawn 2999.000 ms later"),
            std::string::npos)
      << Diagram(story.run(), {}).remarks().at(0);
}

TEST(Diagram, ABrokenPromiseHasItsTimeSinceTheFirstEvent) {
  view::Run run = two_nodes().run();
  run.broken = view::Run::Broken{observe::WallTime() + 120ms, "lost"};
  const Diagram diagram(std::move(run), {});
  ASSERT_TRUE(diagram.broken());
  EXPECT_EQ(diagram.broken()->at, 120ms);
}

TEST(Diagram, OfNothingIsEmpty) {
  EXPECT_TRUE(Diagram(view::Run(), {}).rows().empty());
}

}  // namespace
}  // namespace ovid::view
