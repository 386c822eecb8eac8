#include "app/commands/sim/box_simulation.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "app/runtime/box_agents.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "labs/chatroom/chatroom_promises.hpp"
#include "sim/network/seeded_random.hpp"
#include "wiring/box/judged.hpp"
#include "wiring/box/placement.hpp"
#include "wiring/box/scripted.hpp"

namespace ovid::app {
namespace {

using namespace std::chrono_literals;
using config::Configuration;
using config::PhysicalId;

constexpr const char* kScript = "script";
constexpr base::Duration kPauseMax = 300ms;

/// Somebody at the terminal of an agent, in one process. Nobody else types the same texts.
class Typist {
 public:
  /// The plan is borrowed.
  Typist(const config::AgentPlan& plan, PhysicalId agent, int life, std::uint64_t seed)
      : plan_(plan),
        name_(fmt::format("{}.{}", agent.value, life)),
        random_(seed ^ (std::uint64_t{agent.value} << 32) ^ static_cast<std::uint64_t>(life)) {}

  std::optional<std::string> next() {
    if (plan_.attributes.has(kScript)) {
      const auto& lines = plan_.attributes.texts(kScript);
      return count_ < lines.size() ? std::optional(lines[count_++]) : std::nullopt;
    }
    if (plan_.type == "paxos_controller") return order();
    if (plan_.type == "mutex") return ++count_ % 2 == 1 ? "lock" : "unlock";
    return plan_.type == "kvs_tty" ? request() : text();
  }

 private:
  std::string text() { return fmt::format("{}.{}", name_, ++count_); }

  std::string order() {
    const auto& clients = plan_.attributes.numbers("clients");
    if (clients.empty() || random_.chance(1, 4)) return "dump";
    return fmt::format("req {} {}", clients[random_.below(clients.size())], text());
  }

  std::string request() {
    const std::string key(1, static_cast<char>('a' + random_.below(3)));
    const std::uint64_t choice = random_.below(10);
    if (choice < 4) return "get " + key;
    if (choice == 4) return "delete " + key;
    std::string& last = last_[key];
    const std::string before = std::exchange(last, text());
    if (choice < 7 && !before.empty()) return fmt::format("cas {} {} {}", key, before, last);
    return fmt::format("put {} {}", key, last);
  }

  const config::AgentPlan& plan_;
  const std::string name_;
  sim::SeededRandom random_;
  std::map<std::string, std::string> last_;  // by key: what was typed as its value
  std::size_t count_ = 0;
};

/// What all agents of a run are judged by, by type.
using Judges = std::map<std::string, std::shared_ptr<agent::Promises>>;

std::vector<node::Hosted> make_box(const Configuration& grid, const AgentKinds& kinds,
                                   const sim::Birth& birth, std::uint64_t seed,
                                   const Judges& judges) {
  const auto around = [&](PhysicalId id, std::unique_ptr<agent::Agent> agent) {
    const config::AgentPlan& plan = grid.agents.at(id);
    if (const auto all = judges.find(plan.type); all != judges.end())
      agent = std::make_unique<box::Judged>(std::move(agent), id, all->second);
    if (!kind_of(kinds, plan).talks_to_person) return agent;
    const auto typist = std::make_shared<Typist>(plan, id, birth.life, seed);
    return std::unique_ptr<agent::Agent>(std::make_unique<box::Scripted>(
        std::move(agent), [typist] { return typist->next(); }, kPauseMax));
  };
  auto agents = agents_of_box(kinds, grid, birth.node.value,
                              {"chatroom", std::make_unique<agents::Chatroom>(),
                               std::make_unique<agents::ChatroomPromises>()},
                              around);
  for (const PhysicalId id : box::agents_of(grid, birth.node.value))
    if (const auto all = judges.find(grid.agents.at(id).type); all != judges.end())
      agents[box::address_of(grid, id).agent.value].promises =
          std::make_unique<box::Judgement>(all->second);
  return agents;
}

std::optional<std::string> judge(const Judges& judges) {
  for (const auto& [type, promises] : judges) {
    promises->finish();
    if (const auto& what = promises->violation()) return what;
  }
  return std::nullopt;
}

}  // namespace

sim::Cast cast_of(std::shared_ptr<const Configuration> grid,
                  std::shared_ptr<const AgentKinds> kinds, std::uint64_t seed) {
  Judges judges;
  for (const AgentKind& each : *kinds)
    if (each.promises) judges.emplace(each.type.name, each.promises(*grid));
  const bool restless =
      std::any_of(grid->agents.begin(), grid->agents.end(),
                  [&](const auto& each) { return kind_of(*kinds, each.second).restless; });
  return {[grid = std::move(grid), kinds = std::move(kinds), seed, judges](
              const sim::Birth& birth) { return make_box(*grid, *kinds, birth, seed, judges); },
          [judges] { return judge(judges); }, restless,
          [judges] {
            for (const auto& [type, promises] : judges) promises->calm();
          }};
}

}  // namespace ovid::app
