// Counts what a wide grid sends for a write, for a step of a change and for an operator's survey.

#include <random>

#include "application_grid.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "replication/cluster/box/delta.hpp"
#include "runtime/operator/operator_server.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::test::traffic {
namespace {

constexpr std::string_view kWide = "abcdefghijklmnop";

/// Agent "x" is a store or an application, with three replicas of each shard.
struct CountedGrid : background::ApplicationGrid {
  CountedGrid(std::string_view boxes, std::uint16_t shards, bool is_store = true,
              std::string_view old_boxes = "") {
    wipe("abc");
    if (is_store) spec.agents["x"] = {.type = kStore, .logging = cluster::Logging::Inputs};
    for (const char box : old_boxes) levels[box] = {2, agent::kDeltaLevel - 1};
    place(boxes, 3, shards);
    start(boxes);
    run(3000);
    edit = [this](char to, const std::string& text) {
      bytes[text.substr(0, text.find(' '))][to] += text.size();
    };
  }

  /// An idle grid sends only clock probes, so those are left out.
  std::size_t total() const {
    std::size_t sum = 0;
    for (const auto& [kind, by_box] : bytes)
      for (const auto& [box, count] : by_box) sum += kind == cluster::ClockProbe::kName ? 0 : count;
    return sum;
  }
  /// Returns the boxes that host the first shard, or all others.
  std::string boxes_where(bool hosts) {
    std::string found;
    for (const auto& [name, number] : spec.boxes)
      if (layout().groups.at(group('a')).is_on(number) == hosts) found += name;
    return found;
  }

  std::map<std::string, std::map<char, std::size_t>> bytes;  // by kind and receiver
};

TEST(WideGrid, AWriteCostsAtMostTwiceAsMuchAsOnThreeBoxes) {
  for (const bool is_store : {true, false}) {
    const auto cost_on = [&](std::string_view boxes) {
      CountedGrid grid(boxes, 8, is_store);
      for (int pass = 0; pass < 2; ++pass) {
        grid.bytes.clear();
        for (int key = 0; key < 30; ++key) {
          contains(grid.call('a', is_store ? fmt::format("put {} v", key)
                                           : fmt::format("Box/{}/act", key)),
                   "ok");
          grid.run(50);
        }
      }
      return grid.total();
    };
    EXPECT_LE(cost_on(kWide), 2 * cost_on("abc")) << is_store;
  }
}

TEST(WideGrid, EveryBoxLearnsOfTheFirstWriteButNotOfLaterOnes) {
  CountedGrid grid("abcdef", 1);
  for (int write = 0; write < 2; ++write) {
    grid.bytes.clear();
    grid.call('a', "put k v");
    grid.run(1000);
  }
  for (const char box : grid.boxes_where(false)) {
    EXPECT_TRUE(holds_data(grid.layout(), grid[box].supervisor->reports(), grid.group('a')));
    EXPECT_EQ(grid.bytes["report"][box], 0U);
  }
}

TEST(WideGrid, AStepOfAChangeCostsAFractionOfWholeLayouts) {
  const auto cost_with = [](std::string_view old_boxes) {
    CountedGrid grid(kWide, 24, true, old_boxes);
    grid.place(kWide, 3, 25);
    grid.apply();
    grid.settle();
    return grid.total();
  };
  EXPECT_LE(4 * cost_with(""), cost_with(kWide));
}

TEST(WideGrid, ALayoutTakesAnyPathAlsoThroughAnOlderProgram) {
  CountedGrid grid("abcde", 1, true, "d");
  for (const char box : {'a', 'b', 'c'}) grid.cut('e', box);
  grid.spec.agents["x"].boxes = {"a", "b", "c"};
  grid.spec.agents["x"].shards = 2;
  grid.apply();
  grid.settle();
  EXPECT_EQ(grid.layout('e'), grid.layout('a'));
  EXPECT_EQ(grid.bytes["delta"]['d'], 0U);
  EXPECT_GT(grid.bytes["delta"]['c'], 0U);
}

TEST(WideGrid, TheHostsOfAGroupWitnessAWriteAtOnceAndAllOtherBoxesInTurn) {
  for (const bool is_host : {true, false}) {
    for (std::size_t i = is_host ? 1 : 0; i < (is_host ? 3U : 5U); ++i) {
      CountedGrid grid("abcdefgh", 1);
      const char subject = grid.boxes_where(true).front();
      const char witness = grid.boxes_where(is_host).at(i);
      grid.run(8000);
      const TestBox::Disk copy = grid[subject].disk;
      grid.call('a', "put k v");
      grid.run(is_host ? 2000 : 8000);
      grid.kill("abcdefgh");
      grid[subject].disk = copy;
      grid.start(std::string{subject, witness});
      contains(error_of([&] { grid.run(100); }), "older copy");
    }
  }
}

TEST(WideGrid, AllBoxesWitnessAWriteAtOnceWhileAHostOfItsGroupIsDown) {
  for (std::size_t i = 0; i < 5; ++i) {
    CountedGrid grid("abcdefgh", 1);
    const std::string hosts = grid.boxes_where(true), others = grid.boxes_where(false);
    grid.kill(hosts.substr(2));
    grid.run(10'000);
    const TestBox::Disk copy = grid[hosts[0]].disk;
    same(grid.call(hosts[0], "put k v"), "ok");
    grid.run(2000);
    grid.kill(hosts.substr(0, 2) + others);
    grid[hosts[0]].disk = copy;
    grid.start(std::string{hosts[0], hosts[2], others.at(i)});
    contains(error_of([&] { grid.run(100); }), "older copy");
  }
}

/// An operator's command that reaches only some of the boxes.
struct Surveyor final : app::Transport {
  Surveyor(CountedGrid& surveyed, std::string boxes) : grid(surveyed), reached(std::move(boxes)) {}

  app::Survey survey() {
    std::optional<app::Survey> result;
    bytes = 0;
    session.survey([&](const app::Survey& found) { result = found; });
    grid.until([&] {
      for (const app::rpc::Delivery& each : std::exchange(replies, {})) session.receive(each);
      session.tick();
      return result.has_value();
    });
    return result.value();
  }
  std::uint64_t send(const std::string& box, app::rpc::Command command, base::Duration) override {
    app::rpc::Delivery& reply = replies.emplace_back(app::rpc::Delivery{next(), box});
    app::OperatorServer server(*grid[box[0]].supervisor,
                               {"s", box, [this] { return now(); },
                                [] { return app::OperatorServer::Condition(); }, nullptr});
    if (reached.find(box) == std::string::npos)
      reply.error = "unreachable";
    else
      server.handle(app::rpc::encode({"s", box, std::move(command)}),
                    {.respond = [&](const std::string& body) { reply.body = body; }});
    bytes += reply.body.size();
    return reply.id;
  }
  std::vector<std::string> box_names() const override { return grid.spec.agents.at("x").boxes; }
  std::vector<std::string> discover(const cluster::Layout&) override { return {}; }
  void show(const std::string&) override {}
  base::Time now() const override { return grid.now(); }
  std::uint64_t next() override { return ++requests; }

  CountedGrid& grid;
  std::string reached;
  app::OperatorSession session{*this};
  std::vector<app::rpc::Delivery> replies;
  std::uint64_t requests = 0;
  std::size_t bytes = 0;
};

TEST(WideGrid, ARepeatedSurveyGetsTheWholeViewOfOnlyOneBox) {
  CountedGrid grid(kWide, 16);
  Surveyor surveyor(grid, std::string(kWide));
  const app::Survey first = surveyor.survey();
  const std::size_t first_bytes = surveyor.bytes;
  EXPECT_EQ(surveyor.survey().reports, first.reports);
  EXPECT_LE(6 * surveyor.bytes, first_bytes);
  surveyor.reached = kWide.substr(1);
  const app::Survey without_informant = surveyor.survey();
  EXPECT_EQ(without_informant.layout, first.layout);
  EXPECT_EQ(without_informant.reports, first.reports);
  EXPECT_EQ(without_informant.replies.at("p").reports.size(), kWide.size());
}

TEST(WideGrid, ASurveyHasTheCountersOfBoxesThatTheOperatorDoesNotReach) {
  CountedGrid grid("abcdef", 1);
  Surveyor surveyor(grid, grid.boxes_where(false));
  for (int write = 0; write < 3; ++write) {
    grid.call('a', fmt::format("put {} v", write));
    grid.run(1000);
    const app::Survey survey = surveyor.survey();
    for (const char box : grid.boxes_where(true))
      EXPECT_EQ(survey.reports.at(grid.spec.boxes.at({box})).replicas.at(grid.group(box)),
                grid.status(box));
  }
}

TEST(Delta, RebuildsAnEditedTextFromLittleMoreThanTheEdit) {
  std::minstd_rand random(1);
  std::string text;
  for (int round = 0; round < 500; ++round) {
    const std::string before = text;
    const std::size_t at = random() % (text.size() + 1);
    const std::size_t erased = random() % 20;
    text.replace(at, erased, fmt::format("{{ 2:kv 0 0 {} }}", random()));
    const std::vector<cluster::Splice> delta = cluster::delta_between(before, text);
    EXPECT_EQ(cluster::apply_delta(before, delta), text);
    EXPECT_LT(cluster::encode(delta).size(), 200U);
  }
  EXPECT_EQ(cluster::apply_delta(text, cluster::delta_between(text, "")), "");
}

TEST(Delta, ARangeOutsideTheEarlierTextIsRefused) {
  EXPECT_EQ(cluster::apply_delta("abc", {{"x", 1, 2}}), "xbc");
  EXPECT_EQ(cluster::apply_delta("abc", {{"x", 1, 3}}), std::nullopt);
  EXPECT_EQ(cluster::apply_delta("abc", {{"x", 4, 0}}), std::nullopt);
  EXPECT_EQ(cluster::apply_delta("abc", {{"x", 2, ~std::uint64_t{0}}}), std::nullopt);
}

}  // namespace
}  // namespace ovid::test::traffic
