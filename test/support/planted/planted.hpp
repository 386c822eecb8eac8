#pragma once
// Bugs that plant.py has put into the sources of a protocol, and the search for runs that show
// them.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "bugs.hpp"

#include "verify/sim/campaign.hpp"

namespace ovid::test {

/// The run of a seed: which promise it breaks, if any.
using PlantedRun = std::function<std::optional<std::string>(std::uint64_t seed)>;

/// How the bugs of a protocol are found.
struct PlantedSearch {
  std::uint64_t seeds = 200;  ///< each bug is found with one of the first
  PlantedRun run;
  /// The simulated run of a seed, for pictures.
  std::function<sim::CampaignOptions(std::uint64_t seed)> simulated;
  /// Replaces `seeds` for the correct code. Without OVID_LONG=1, at most 20 are run.
  std::optional<std::uint64_t> clean_seeds = {};
  /// The bugs to search for. Empty: all.
  std::function<bool(const PlantedBug&)> selects = {};
};

/// The main function of a program `<name> [SEEDS [TEXT] | FOLDER]`. Without an argument, it prints
/// for each bug a seed that shows it: the one cached in the file `<name>.seeds`, its hint, or else
/// the first one, which is then cached. Bugs whose names end with "(rare)" are left out.
/// SEEDS: it tries so many for each bug, and prints how many show it, and the median number of
/// seeds until one does; 0 stops at the first, as without arguments. With TEXT, it tries only bugs
/// whose names contain it. FOLDER: the shortest
/// simulated run of each bug goes there, as a recording and as a picture. Returns 0 if each bug was
/// found and the protocol without any bug breaks no promise.
int search_planted(int argc, char** argv, const PlantedSearch& search);

}  // namespace ovid::test
