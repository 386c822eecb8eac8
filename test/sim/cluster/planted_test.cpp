// Each bug of planted.txt must be found by its scenario: a campaign of campaigns.ini, or a scripted
// run of scenarios.hpp. Run it from the top of the repository.
//
// With --scripted as the first argument, only the bugs with a scripted run are tried, and the
// correct code must pass those runs.

#include "../../support/planted/planted.hpp"

#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string_view>

#include "../../support/planted/bugs.hpp"
#include "../../unit/replication/cluster/scenarios.hpp"
#include "../../unit/replication/cluster/version_kinds.hpp"
#include "auction_kinds.hpp"
#include "bank_kinds.hpp"
#include "stream_kinds.hpp"
#include <fmt/format.h>

#include "app/commands/sim/sim_command.hpp"

namespace {

ovid::sim::CampaignOptions campaign_of(const std::string& arguments) {
  ovid::app::RawSim raw;
  raw.kinds = ovid::app::kinds_of_ovid();
  for (const auto& kind : ovid::test::stream::kinds()) raw.kinds.push_back(kind);
  ovid::test::versions::add_kinds(raw.kinds);
  ovid::test::bank::add_kinds(raw.kinds);
  ovid::test::auction::add_kinds(raw.kinds);
  const std::map<std::string, std::string*> options{{"--apply", &raw.apply},
                                                    {"--faults", &raw.faults}};
  std::istringstream words(arguments);
  words >> raw.file;
  for (std::string option; words >> option;) {
    if (option == "--progress")
      raw.progress = true;
    else if (option == "--mix" && words >> option)
      raw.mix = option == "releases" ? ovid::sim::Mix::Releases : ovid::sim::Mix::Features;
    else if (option == "--seconds")
      words >> raw.seconds;
    else if (option == "--fault-count")
      words >> raw.fault_count;
    else
      words >> *options.at(option);
  }
  return std::get<ovid::app::SimOptions>(sim_options_of(raw)).campaign;
}

/// Reads only the campaigns that bugs name, because others may need agents that this program lacks.
std::map<std::string, ovid::sim::CampaignOptions> read_campaigns() {
  std::map<std::string, std::string> arguments;
  std::ifstream file("test/sim/cluster/campaigns.ini");
  std::string name;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('[')) name = line.substr(1, line.size() - 2);
    if (line.starts_with("run = ")) arguments[name] = line.substr(6);
  }
  arguments[""] = arguments.at("store");
  arguments["changes"] = arguments.at("store changes");
  std::map<std::string, ovid::sim::CampaignOptions> campaigns;
  for (const ovid::test::PlantedBug& bug : ovid::test::kPlanted)
    if (arguments.contains(bug.scenario) && !campaigns.contains(bug.scenario))
      campaigns[bug.scenario] = campaign_of(arguments.at(bug.scenario));
  return campaigns;
}

bool is_scripted(const ovid::test::PlantedBug& bug) {
  return ovid::test::scenarios::all().contains(bug.scenario);
}

/// The scripted runs that this build lacks a feature for. The run of the correct code finds them.
std::set<std::string> skipped_runs;

/// A scripted run does not depend on the seed. The correct code gets those of all bugs.
std::optional<std::string> run_scripted(std::uint64_t seed) {
  using namespace ovid::test;
  if (seed != 1) return std::nullopt;
  std::set<std::string> names;
  for (const PlantedBug& bug : kPlanted)
    if (is_scripted(bug) && (planted == 0 || &bug == &active_bug())) names.insert(bug.scenario);
  for (const std::string& name : names) {
    try {
      scenarios::all().at(name)();
    } catch (const scenarios::Skipped& skipped) {
      fmt::print("skipped: {}: {}\n", name, skipped.reason);
      skipped_runs.insert(name);
    }
  }
  return std::nullopt;
}

}  // namespace

int main(int argc, char** argv) {
  using namespace ovid;
  const auto campaigns = read_campaigns();
  for (const test::PlantedBug& bug : test::kPlanted)
    if (!campaigns.contains(bug.scenario) && !is_scripted(bug))
      throw std::runtime_error(bug.name + ": unknown scenario " + bug.scenario);
  const auto simulated = [&](std::uint64_t) { return campaigns.at(test::active_bug().scenario); };
  if (argc > 1 && std::string_view(argv[1]) == "--scripted") {
    argv[1] = argv[0];
    const auto selects = [](const test::PlantedBug& bug) {
      return is_scripted(bug) && !skipped_runs.contains(bug.scenario);
    };
    return test::search_planted(
        argc - 1, argv + 1,
        {.seeds = 1, .run = run_scripted, .simulated = simulated, .selects = selects});
  }
  const auto run = [&](std::uint64_t seed) {
    return is_scripted(test::active_bug()) ? run_scripted(seed)
                                           : sim::run_seed(simulated(seed), seed).violation;
  };
  return test::search_planted(argc, argv, {.seeds = 500, .run = run, .simulated = simulated});
}
