#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "runtime/server/options/configuration_file.hpp"
#include "verify/explore/fairness.hpp"
#include "verify/explore/search.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::explore {
namespace {

FairGraph random_graph(std::uint64_t seed) {
  sim::SeededRandom random(seed);
  const auto below = [&](Index bound) { return static_cast<Index>(random.below(bound)); };
  FairGraph graph;
  for (int node = 0; node < 4; ++node) graph.enabled.push_back({below(3), below(3)});
  for (int count = 0; count < 7; ++count) {
    FairGraph::Edge edge{below(4), below(4)};
    if (below(3) > 0)
      edge.action = graph.enabled[edge.from][below(2)];
    else
      edge.delivered = below(2);
    if (below(3) == 0) edge.sent = {below(2)};
    graph.edges.push_back(edge);
  }
  return graph;
}

bool is_strongly_connected(const FairGraph& graph, const FairGraph::Cycle& cycle) {
  unsigned forward = 1U << cycle.entry;
  unsigned backward = forward;
  unsigned all = 0;
  for (std::size_t round = 0; round < graph.enabled.size(); ++round)
    for (const Index each : cycle.edges) {
      const FairGraph::Edge& edge = graph.edges[each];
      forward |= (forward >> edge.from & 1) << edge.to;
      backward |= (backward >> edge.to & 1) << edge.from;
      all |= 1U << edge.from | 1U << edge.to;
    }
  return forward == all && backward == all;
}

bool has_fair_subset(const FairGraph& graph) {
  for (unsigned subset = 1; subset < 1U << graph.edges.size(); ++subset) {
    FairGraph::Cycle cycle;
    for (Index edge = 0; edge < graph.edges.size(); ++edge)
      if ((subset >> edge & 1) != 0) cycle.edges.push_back(edge);
    cycle.entry = graph.edges[cycle.edges.front()].from;
    if (is_strongly_connected(graph, cycle) && graph.unfairness(cycle).empty()) return true;
  }
  return false;
}

TEST(FairGraph, HasAFairCycleExactlyIfSomeSubsetOfItsEdgesIsOne) {
  std::map<bool, int> verdicts;
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    const FairGraph graph = random_graph(seed);
    const auto cycle = graph.fair_cycle();
    ASSERT_EQ(cycle.has_value(), has_fair_subset(graph)) << "seed " << seed;
    ++verdicts[cycle.has_value()];
    if (!cycle) continue;
    EXPECT_TRUE(graph.unfairness(*cycle).empty());
    Index at = cycle->entry;
    for (const Index edge : cycle->edges)
      EXPECT_EQ(std::exchange(at, graph.edges[edge].to), graph.edges[edge].from);
    EXPECT_EQ(at, cycle->entry);
  }
  EXPECT_GT(std::min(verdicts[true], verdicts[false]), 100);
}

TEST(FairGraph, ReportsItsWorkSoThatItCanBeStopped) {
  FairGraph graph = random_graph(1);
  graph.on_visit = [] { throw Stop(); };
  EXPECT_THROW(graph.fair_cycle(), Stop);
}

/// Timer 1 repeats for ever, and timer 2 sends one message.
class Ticker final : public agent::Agent, public agent::Comparable {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override {
    constexpr std::chrono::seconds kDelay{1};
    effects.timer({1}, kDelay, kDelay);
    if (std::holds_alternative<agent::Start>(event)) effects.timer({2}, kDelay, kDelay);
    if (const auto* timer = std::get_if<agent::Timer>(&event); timer && timer->id.value == 2)
      effects.send(agent::Route{{1}}, "hello");
  }
  std::string comparable_state() const override { return {}; }
};

class Arrival final : public agent::Promises,
                      public agent::Comparable,
                      public agent::SearchConditions {
 public:
  void event(const agent::Event& event) override {
    has_arrived_ |= std::holds_alternative<agent::Delivery>(event);
  }
  void effect(const agent::Effect& /*effect*/) override {}
  void stepped() override {}
  std::string comparable_state() const override { return has_arrived_ ? "arrived" : ""; }
  Properties leads_to() const override { return {{"arrival", {true, has_arrived_}}}; }

 private:
  bool has_arrived_ = false;
};

Model ticker_model(sim::Delivery network) {
  const app::AgentKinds kinds{
      {.type = {.name = "ticker"},
       .make = [](const config::Attributes&) { return std::make_unique<Ticker>(); },
       .promises = [](const config::Configuration&) { return std::make_unique<Arrival>(); }}};
  const auto service = std::get<config::Configuration>(app::parse_service(R"(name = "ticks"
boxes = { x = "127.0.0.1:5401" }
agents.a = { type = "ticker", routes = { 1 = "b:1" } }
agents.b = { type = "ticker", routes = { 1 = "a:1" } })",
                                                                          kinds));
  return {service, kinds, network, 1};
}

TEST(LeadsTo, NeedsRetransmissionOnlyOnAnUnreliableNetwork) {
  const SearchOptions options{{.restarts = 0, .disconnects = 0}};
  EXPECT_EQ(search(ticker_model(sim::Delivery::Ordered), options).leads_to.at("arrival (ticker)"),
            "checked: arrival (ticker)");
  const Model lossy = ticker_model(sim::Delivery::Unreliable);
  Schedule lasso = search(lossy, options).counterexample.value();
  EXPECT_TRUE(text_of(lossy, lasso).ends_with("timer b 2\ncycle\ntimer a 1\ntimer b 1\n"));
  EXPECT_TRUE(verify_lasso(lossy, lasso).is_violation);
  lasso.steps.pop_back();
  EXPECT_EQ(verify_lasso(lossy, lasso).text,
            "it is not fair: `timer b 1` is always possible, but never taken");
}

TEST(LeadsTo, IsCheckedWhenALimitStopsAnEndlessSearch) {
  const Model lossy = ticker_model(sim::Delivery::Unreliable);
  const auto poll = [](const SearchResult& so_far, std::size_t) {
    return so_far.examined || so_far.states < 300 ? "" : "enough";
  };
  const SearchResult result = search(lossy, {.bounds = {.disconnects = 0}, .poll = poll});
  EXPECT_EQ(result.omissions, (Reasons{{"enough", {}}}));
  EXPECT_TRUE(verify_lasso(lossy, result.counterexample.value()).is_violation);
}

}  // namespace
}  // namespace ovid::explore
