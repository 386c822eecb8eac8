// The campaign of `ovid sim $OVID_CONFIGURATION`, with its default options, must find each bug of
// planted_replication.txt within 3,000 seeds.

#include <cstdlib>

#include "../../support/planted/planted.hpp"

#include "app/commands/sim/sim_command.hpp"

int main(int argc, char** argv) {
  using namespace ovid;
  const char* const file = std::getenv("OVID_CONFIGURATION");
  app::RawSim raw;
  raw.file = file != nullptr ? file : "examples/kvs_paxos.json";
  raw.kinds = app::kinds_of_ovid();
  const auto parsed = app::sim_options_of(raw);
  const auto* options = std::get_if<app::SimOptions>(&parsed);
  if (options == nullptr) return 2;
  return test::search_planted(
      argc, argv,
      {.seeds = 3000,
       .run = [&](std::uint64_t seed) { return sim::run_seed(options->campaign, seed).violation; },
       .simulated = [&](std::uint64_t) { return options->campaign; },
       .clean_seeds = 300});
}
