// Each bug of planted.txt must be found by its scenario: a campaign of `ovid sim`, or a scripted
// run of scenarios.hpp. Run it from the top of the repository.

#include "../planted/planted.hpp"

#include "../planted/bugs.hpp"
#include "scenarios.hpp"

#include "app/commands/sim/sim_command.hpp"

namespace {

ovid::sim::CampaignOptions campaign(const std::string& file, const std::string& apply = "") {
  ovid::app::RawSim raw;
  raw.file = "examples/" + file;
  raw.apply = apply;
  raw.kinds = ovid::app::kinds_of_ovid();
  return std::get<ovid::app::SimOptions>(sim_options_of(raw)).campaign;
}

}  // namespace

int main(int argc, char** argv) {
  using namespace ovid;
  const std::map<std::string, sim::CampaignOptions> campaigns{
      {"", campaign("store.toml")},
      {"lease", campaign("lease.toml")},
      {"shop", campaign("shop.toml")},
      {"shop changes",
       campaign("shop.toml", "examples/shop_sharded.toml,test/cluster/shop_single.toml")},
      {"changes", campaign("store.toml",
                           "test/cluster/store_single.toml,test/cluster/store_five.toml,test/"
                           "cluster/store_sharded.toml,test/cluster/store_moved.toml")}};
  const auto simulated = [&](std::uint64_t) { return campaigns.at(test::active_bug().scenario); };
  const auto run = [&](std::uint64_t seed) -> std::optional<std::string> {
    const auto scripted = test::scenarios::kAll.find(test::active_bug().scenario);
    if (scripted == test::scenarios::kAll.end())
      return sim::run_seed(simulated(seed), seed).violation;
    if (seed == 1) scripted->second();
    return std::nullopt;
  };
  return test::search_planted(argc, argv, {.seeds = 300, .run = run, .simulated = simulated});
}
