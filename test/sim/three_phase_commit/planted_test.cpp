// Each planted bug (planted.txt) must break a promise within 200 simulated runs, and without
// bugs none breaks one.

#include "../../support/planted/planted.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "app/commands/sim/lab_simulation.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::test {
namespace {

/// Few nodes. In short runs only masters order crashes; in longer ones nodes are away for some
/// time, often all of them.
sim::CampaignOptions options_of(std::uint64_t seed) {
  const bool is_short = seed % 2 == 0;
  sim::CampaignOptions options;
  options.nodes = 2 + static_cast<int>(seed / 2 % (is_short ? 3 : 2));
  options.length = std::chrono::seconds(is_short ? 5 : 12);
  options.faults = {sim::Verb::Crash};
  options.fault_count = 20;
  options.links = link::Config::for_grid({}, options.nodes, options.nodes);
  options.mode = sim::LabMode();
  app::choose_lab(app::Lab::ThreePhase, options);
  return options;
}

std::optional<std::string> broken(std::uint64_t seed) {
  return sim::run_seed(options_of(seed), seed).violation;
}

}  // namespace
}  // namespace ovid::test

int main(int argc, char** argv) {
  using namespace ovid;
  return test::search_planted(argc, argv, {.run = test::broken, .simulated = test::options_of});
}
