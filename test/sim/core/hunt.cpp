// The simulator detects every planted bug of the core. Usage: see test/support/planted/planted.hpp.
//
// Scenarios: by default, every fault that a campaign can draw. `disk`: agents that store values,
// and failing machines and disks too. `quiet`: one path becomes poor for a while, in a run long
// enough for a quiet minute to follow. A path quality such as rate_kbit=256: all paths have it,
// there are no faults, and the grid must stay healthy under long lines.

#include <set>
#include <string>

#include "../../support/planted/planted.hpp"

#include "labs/chatroom/chatroom.hpp"
#include "labs/chatroom/chatroom_promises.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::test {
namespace {

constexpr std::uint64_t kCleanSeedsPerScenario = 20;
constexpr int kLongTextBytes = 30'000;

std::vector<node::Hosted> make_chatroom(base::NodeId) {
  return node::alone("chatroom", std::make_unique<agents::Chatroom>(),
                     std::make_unique<agents::ChatroomPromises>());
}

sim::CampaignOptions everything(sim::Creatures creatures = sim::Creatures::BySeed) {
  sim::CampaignOptions options;
  options.faults = std::get<sim::Faults>(sim::parse_faults("all"));
  options.draw = true;
  options.nodes = 0;
  options.make_agents = make_chatroom;
  options.mode = sim::PlainMode{{"get", "alive", "count"}, creatures};
  return options;
}

sim::CampaignOptions bad_disks() {
  sim::CampaignOptions options = everything(sim::Creatures::Always);
  options.faults = std::get<sim::Faults>(sim::parse_faults("all,disk"));
  return options;
}

sim::CampaignOptions quiet() {
  sim::CampaignOptions options = everything(sim::Creatures::Never);
  options.faults = std::get<sim::Faults>(sim::parse_faults("poor"));
  options.fault_count = 1;
  options.nodes = 2;
  options.length = std::chrono::seconds(110);
  options.links.silence_max = link::kSilenceMax;
  return options;
}

sim::CampaignOptions healthy_on(const sim::PathQuality& path) {
  sim::CampaignOptions options = everything(sim::Creatures::Never);
  options.faults = {};
  options.draw = false;
  options.nodes = 3;
  options.long_text_bytes = kLongTextBytes;
  options.network.path = path;
  options.links.silence_max = link::kSilenceMax;
  options.healthy = true;
  return options;
}

sim::CampaignOptions options_of(const std::string& scenario) {
  if (scenario.empty()) return everything();
  if (scenario == "disk") return bad_disks();
  if (scenario == "quiet") return quiet();
  return healthy_on(std::get<sim::PathQuality>(sim::parse_quality(scenario)));
}

/// The correct code must pass in the scenario of every bug.
std::optional<std::string> hunt(std::uint64_t seed) {
  std::set<std::string> scenarios{active_bug().scenario};
  if (planted == 0 && seed <= kCleanSeedsPerScenario)
    for (const PlantedBug& bug : kPlanted) scenarios.insert(bug.scenario);
  for (const std::string& scenario : scenarios)
    if (auto violation = sim::run_seed(options_of(scenario), seed).violation) return violation;
  return std::nullopt;
}

}  // namespace
}  // namespace ovid::test

int main(int argc, char** argv) {
  using namespace ovid::test;
  const auto simulated = [](std::uint64_t) { return options_of(active_bug().scenario); };
  return search_planted(argc, argv,
                        {.seeds = 5000, .run = hunt, .simulated = simulated, .clean_seeds = 100});
}
