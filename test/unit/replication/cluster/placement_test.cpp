// These tests check the planner on random files, against a search of all choices.

#include "replication/cluster/layout/placement.hpp"

#include <algorithm>
#include <bit>
#include <random>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "ovid/agent/peers.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/slot_shares.hpp"

namespace ovid::cluster::placement_test {
namespace {

using Boxes = std::vector<BoxNumber>;
using Labels = std::map<std::string, std::string>;

constexpr unsigned kSeeds = 400;

/// Each letter of `hosts` and `zones` belongs to one box.
Spec store_on(const std::string& hosts, const std::string& zones, std::size_t shards,
              std::size_t replicas = 3) {
  Spec spec{"test"};
  AgentSpec& kv = spec.agents["kv"];
  kv = {.type = "kvs",
        .replicas = static_cast<std::uint16_t>(replicas),
        .shards = static_cast<std::uint16_t>(shards)};
  for (std::size_t box = 0; box < hosts.size(); ++box) {
    const std::string& name = kv.boxes.emplace_back(fmt::format("b{:03}", box));
    spec.boxes[name] = static_cast<BoxNumber>(box);
    spec.hosts[name] = hosts.substr(box, 1);
    if (!zones.empty()) spec.zones[name] = zones.substr(box, 1);
  }
  return spec;
}

/// With `splits_hosts`, the boxes of a host may be in different zones.
Spec random_file(unsigned seed, bool splits_hosts = false) {
  std::mt19937 random(seed);
  const std::size_t host_count = 1 + random() % 7;
  const std::size_t zone_count = random() % 5;
  std::string hosts;
  std::string zones;
  for (std::size_t left = 3 + random() % 7; left > 0; --left) {
    const std::size_t host = random() % host_count;
    hosts += static_cast<char>('a' + host);
    if (zone_count > 0)
      zones += static_cast<char>('A' + (splits_hosts ? random() : host) % zone_count);
  }
  Spec spec = store_on(hosts, zones, 1);
  spec.agents["other"] = spec.agents["kv"];
  for (auto& [name, agent] : spec.agents) {
    if (random() % 3 == 0)
      std::erase_if(agent.boxes,
                    [&](const auto& box) { return box != "b000" && random() % 3 == 0; });
    agent.replicas = static_cast<std::uint16_t>(std::min(agent.boxes.size(), 1 + random() % 5));
    agent.shards = static_cast<std::uint16_t>(1 + random() % 8);
    if (zone_count > 0 && random() % 3 == 0) spec.leader_zones[name] = spec.zones["b000"];
  }
  return spec;
}

/// Returns the layout of an earlier release, which knows neither hosts nor zones.
Layout blind_layout(const Spec& spec) {
  return initial_layout({spec.name, spec.boxes, spec.agents});
}

/// Returns the most replicas that one domain has.
std::size_t peak(const Labels& domains, const Boxes& boxes) {
  std::map<std::string, std::size_t> counts;
  std::size_t most = 0;
  for (const BoxNumber box : boxes)
    if (const auto found = domains.find(fmt::format("b{:03}", box)); found != domains.end())
      most = std::max(most, ++counts[found->second]);
  return most;
}

std::pair<bool, bool> majorities(const Spec& spec, const Boxes& boxes) {
  return {2 * peak(spec.hosts, boxes) > boxes.size(), 2 * peak(spec.zones, boxes) > boxes.size()};
}

void expect_best_spread(const Layout& layout) {
  const Spec& spec = layout.spec;
  for (const auto& [name, agent] : with_controller(spec)) {
    const auto may_lead = [&, zone = spec.leader_zones.find(name)](BoxNumber box) {
      return zone == spec.leader_zones.end() || zone->second == spec.zones.at(layout.box_name(box));
    };
    std::pair best(true, true);
    std::size_t lowest_peak = kReplicasMax;
    for (unsigned choice = 0; choice < 1U << agent.boxes.size(); ++choice) {
      if (std::popcount(choice) != agent.replicas) continue;
      Boxes boxes;
      for (std::size_t i = 0; i < agent.boxes.size(); ++i)
        if ((choice >> i & 1) != 0) boxes.push_back(spec.boxes.at(agent.boxes[i]));
      if (std::ranges::any_of(boxes, may_lead)) best = std::min(best, majorities(spec, boxes));
      lowest_peak = std::min(lowest_peak, peak(spec.hosts, boxes));
    }
    for (const auto& [id, plan] : layout.groups) {
      if (plan.agent != name) continue;
      EXPECT_EQ(plan.hosts().size(), agent.replicas);
      EXPECT_TRUE(best.first || majorities(spec, plan.boxes) == best);
      EXPECT_TRUE(!spec.zones.empty() || peak(spec.hosts, plan.boxes) == lowest_peak);
      EXPECT_TRUE(may_lead(plan.boxes.front()));
      for (const BoxNumber box : plan.boxes)
        EXPECT_EQ(std::ranges::count(agent.boxes, layout.box_name(box)), 1);
    }
  }
}

/// Returns the reports of boxes that have done all that the layout asks for.
Reports obedient_reports(const Layout& layout) {
  Reports reports;
  for (const auto& [name, box] : layout.spec.boxes)
    reports[box] = {.box = name, .version = layout.version, .drained = layout.version};
  for (const auto& [id, plan] : layout.groups) {
    ReplicaStatus status{.epoch = 1, .settled = true, .configured = layout.version};
    for (const BoxNumber box : plan.boxes) status.voters[box] = 0;
    for (const BoxNumber box : plan.boxes) reports[box].replicas[id] = status;
  }
  return reports;
}

/// Each step starts from the stored layout, as a new leader of the controller would.
std::vector<Layout> rebalancing_steps(const Layout& layout, const Spec& target) {
  std::vector steps{begin_change(layout, plan_change(layout, target, true), 1)};
  while (const auto next = advance(steps.back(), obedient_reports(steps.back()), 1))
    steps.push_back(decode_stored<Layout>(encode(*next)));
  EXPECT_FALSE(steps.back().change);
  return steps;
}

Layout applied(const Layout& layout, const Spec& target, bool rebalance = false) {
  const Change change = plan_change(layout, target, rebalance);
  return {.spec = change.target,
          .groups = change.goals,
          .last_group = std::max(layout.last_group, change.goals.rbegin()->first)};
}

std::ptrdiff_t newcomers(const GroupPlan& before, const GroupPlan& after) {
  return std::ranges::count_if(
      after.boxes, [&](BoxNumber box) { return std::ranges::count(before.boxes, box) == 0; });
}

void expect_loads(const Layout& layout, int replicas, int leaders) {
  std::map<BoxNumber, std::pair<int, int>> loads;
  for (const auto& [id, plan] : layout.groups) {
    if (plan.agent != "kv") continue;
    for (const BoxNumber box : plan.boxes) ++loads[box].first;
    ++loads[plan.boxes.front()].second;
  }
  for (const auto& [name, box] : layout.spec.boxes)
    EXPECT_EQ(loads[box], std::pair(replicas, leaders)) << name;
}

TEST(Placement, NoDomainHoldsAMajorityIfTheFileAllowsThat) {
  for (unsigned seed = 0; seed < kSeeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const Spec spec = random_file(seed, seed % 2 == 0);
    expect_best_spread(initial_layout(spec));
    expect_best_spread(applied(initial_layout(random_file(seed + kSeeds)), spec, true));
  }
}

TEST(Placement, ApplyingAFileAgainMovesNothing) {
  for (unsigned seed = 0; seed < kSeeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Spec spec = random_file(seed, seed % 2 == 0);
    for (const bool rebalance : {false, true}) {
      const Layout layout = applied(initial_layout(random_file(seed + kSeeds)), spec, rebalance);
      EXPECT_TRUE(applied(layout, spec) == layout);
      EXPECT_TRUE(applied(layout, spec, rebalance) == layout);
    }
    spec.leader_zones.clear();
    const Layout old = blind_layout(spec);
    EXPECT_TRUE(applied(old, spec).groups == old.groups);
    EXPECT_EQ(fingerprint_of(old.spec) == fingerprint_of(spec), spec.zones.empty());
  }
}

TEST(Placement, OtherReplicasAndBoxesCreateNoMajority) {
  for (unsigned seed = 0; seed < kSeeds && !HasFailure(); ++seed) {
    Spec spec = random_file(seed);
    const Layout before = initial_layout(spec);
    AgentSpec& kv = spec.agents["kv"];
    if (kv.boxes.size() > 1) kv.boxes.pop_back();
    kv.replicas = static_cast<std::uint16_t>(1 + seed % kv.boxes.size());
    const Layout fresh = initial_layout(spec);
    for (const auto& [id, plan] : applied(before, spec).groups)
      EXPECT_EQ(majorities(spec, plan.boxes), majorities(spec, fresh.groups.at(id).boxes)) << seed;
  }
}

TEST(Placement, ARebalancingReplacesOneReplicaAtATimeAndCrowdsNoDomain) {
  for (unsigned seed = 0; seed < kSeeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const Spec spec = random_file(seed);
    const std::vector<Layout> steps = rebalancing_steps(blind_layout(spec), spec);
    EXPECT_TRUE(steps.back().groups == steps.front().change->goals);
    for (std::size_t step = 1; step < steps.size(); ++step)
      for (const auto& [id, plan] : steps[step].groups) {
        const GroupPlan& before = steps[step - 1].groups.at(id);
        EXPECT_LE(newcomers(before, plan), 1);
        EXPECT_EQ(std::ssize(plan.leaving), newcomers(before, plan));
        for (const Labels& domains : {spec.hosts, spec.zones})
          EXPECT_LE(peak(domains, plan.boxes),
                    std::max(peak(domains, before.boxes),
                             peak(domains, steps.back().groups.at(id).boxes)));
      }
  }
}

TEST(Placement, ARebalancingChangesTheNumberOfReplicasInOneStep) {
  const Spec three = store_on("abc", "", 6);
  Spec five = store_on("abcabcabc", "", 6, 5);
  const std::vector<Layout> growing = rebalancing_steps(initial_layout(three), five);
  for (const auto& steps : {growing, rebalancing_steps(growing.back(), three)})
    for (const Layout& step : steps)
      for (const auto& [id, plan] : step.groups)
        EXPECT_LT(2 * peak(five.hosts, plan.boxes), plan.boxes.size());
}

TEST(Placement, AnAbortedRebalancingKeepsItsMovesAndCanBeRepeated) {
  Spec spec = store_on("aaabbbccc", "AAABBBCCC", 9);
  spec.leader_zones["kv"] = "C";
  for (const Layout& step : rebalancing_steps(blind_layout(spec), spec)) {
    if (!step.change) continue;
    Layout voting = step;
    ++voting.version;
    const auto ended = advance(abort_change(step), obedient_reports(voting), 1);
    ASSERT_TRUE(ended && !ended->change);
    for (const auto& [id, plan] : ended->groups)
      EXPECT_TRUE(std::ranges::is_permutation(plan.hosts(), step.groups.at(id).boxes));
    expect_best_spread(rebalancing_steps(*ended, spec).back());
  }
}

TEST(Placement, AddedBoxesGetTheirShareWithTheFewestMoves) {
  for (const std::string hosts : {"aaaaaa", "abcdef", "abcabc", "abcabcabcabc"}) {
    SCOPED_TRACE(hosts);
    const Layout before = initial_layout(store_on(hosts.substr(0, 3), "", 12));
    const Spec spec = store_on(hosts, "", 12);
    const int boxes = static_cast<int>(hosts.size());
    const std::string advice = rebalancing_advice(before, plan_change(before, spec));
    EXPECT_NE(advice.find(fmt::format("move {} replicas", (boxes - 3) * 36 / boxes)), advice.npos)
        << advice;
    expect_loads(applied(before, spec, true), 36 / boxes, 12 / boxes);
  }
  expect_loads(initial_layout(store_on("aaabbbccc", "", 9)), 3, 1);
}

TEST(Placement, ARebalancingSpreadsEachAgentAndLeavesThoseWithoutALog) {
  const auto file = [](const std::string& hosts) {
    Spec spec = store_on(hosts, "", 12);
    spec.agents["cache"] = spec.agents["kv"];
    return spec;
  };
  expect_loads(applied(initial_layout(file("abc")), file("abcabc"), true), 6, 2);
  const auto without_logs = [&](const std::string& hosts) {
    Spec spec = file(hosts);
    for (auto& [name, agent] : spec.agents)
      agent = {.type = "echo", .boxes = agent.boxes, .logging = Logging::None};
    return spec;
  };
  EXPECT_TRUE(
      plan_change(initial_layout(without_logs("a")), without_logs("ab"), true).placing.empty());
}

TEST(Placement, TheInstancesOfASetAvoidEachOthersHosts) {
  Spec spec = store_on("aabbcc", "", 1, 1);
  spec.agents["kv"].attributes.set(agent::kSetAttribute, std::string("kv"));
  spec.agents["kv2"] = spec.agents["kv3"] = spec.agents["kv"];
  Boxes boxes;
  for (const auto& [id, plan] : initial_layout(spec).groups)
    if (plan.agent != kController) boxes.push_back(plan.boxes.front());
  EXPECT_EQ(peak(spec.hosts, boxes), 1U);
}

TEST(Placement, WarningsAreBriefAndJudgeTheVoters) {
  for (const Spec& spec :
       {store_on("aaa", "", 4), store_on("ab", "", 4, 1), store_on("aabc", "", 4)})
    EXPECT_TRUE(placement_warnings(initial_layout(spec), {}).empty());
  const auto unavoidable = placement_warnings(initial_layout(store_on("abc", "AAB", 256)), {});
  ASSERT_EQ(unavoidable.size(), 1U);
  EXPECT_NE(unavoidable[0].find("in A and 254 more"), std::string::npos);
  EXPECT_EQ(unavoidable[0].find("--rebalance"), std::string::npos);
  const Spec spec = store_on("aaabbbccc", "", 9);
  const auto avoidable =
      placement_warnings(initial_layout(spec), obedient_reports(blind_layout(spec)));
  ASSERT_EQ(avoidable.size(), 1U);
  EXPECT_NE(avoidable[0].find("--rebalance"), std::string::npos);
}

TEST(Placement, RebalancingAndLeaderZonesNeedTheirLevel) {
  Spec spec = store_on("abc", "ABC", 1);
  spec.leader_zones["kv"] = "B";
  Layout layout = blind_layout(spec);
  const Change change = plan_change(layout, spec, true);
  layout.level = agent::kPlacementLevel - 1;
  EXPECT_EQ(objections(layout, change, obedient_reports(layout), false).size(), 2U);
  ++layout.level;
  EXPECT_TRUE(objections(layout, change, obedient_reports(layout), false).empty());
}

Spec application_of(std::size_t shards) {
  Spec spec = store_on("a", "", shards, 1);
  spec.agents["kv"].logging = Logging::Keyed;
  return spec;
}

void expect_equal_partitions(const Layout& layout) {
  const std::size_t count = layout.spec.agents.at("kv").shards;
  std::vector<SlotSet> shards;
  for (const auto& [id, plan] : layout.groups) {
    if (plan.agent != "kv") continue;
    EXPECT_GE(partitions_in(shards.emplace_back(plan.slots)), 256 / count);
    EXPECT_LE(partitions_in(plan.slots), (256 + count - 1) / count);
  }
  EXPECT_TRUE(objections_to_restore(layout, "kv", shards).empty()) << "each slot has one owner";
}

TEST(Placement, EachShardOfAnApplicationHasItsShareOfThePartitions) {
  for (unsigned seed = 0; seed < kSeeds / 10 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    Layout layout;
    for (int change = 0; change < 5; ++change) {
      const Layout next =
          applied(layout, application_of(1 + random() % (seed % 4 == 0 ? 256 : 40)));
      expect_equal_partitions(next);
      EXPECT_TRUE(applied(next, next.spec, true) == next);
      // Slots move only to added shards, or from removed ones.
      const auto [few, many] = layout.groups.size() < next.groups.size()
                                   ? std::pair(layout.groups, next.groups)
                                   : std::pair(next.groups, layout.groups);
      for (const auto& [id, plan] : few)
        EXPECT_TRUE(without(many.at(id).slots, plan.slots).empty());
      layout = next;
    }
  }
}

TEST(Placement, OnlyARebalancingRepairsPartitionsThatWereDividedAsSlots) {
  Layout old = applied(initial_layout(store_on("a", "", 32, 1)), store_on("a", "", 36, 1));
  old.spec = application_of(36);
  for (auto& [id, plan] : old.groups)
    if (plan.agent == "kv") plan.logging = Logging::Keyed;
  EXPECT_TRUE(applied(old, old.spec) == old);
  EXPECT_TRUE(
      rebalancing_advice(old, plan_change(old, old.spec)).ends_with("28 partitions of entities"));
  expect_equal_partitions(applied(old, old.spec, true));
}

}  // namespace
}  // namespace ovid::cluster::placement_test
