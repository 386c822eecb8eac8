#include "planted.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <thread>

#include <fmt/format.h>

#include "app/commands/inspect/draw_command.hpp"
#include "core/base/check.hpp"
#include "core/base/numbers.hpp"

namespace ovid::test {
namespace {

constexpr int kJobs = 2;
constexpr std::uint64_t kQuickCleanSeeds = 20;

std::optional<std::string> violation_of(std::uint64_t seed, const PlantedRun& run) {
  const base::CheckTrap trap;  // a bug that trips an assertion is found
  try {
    auto violation = run(seed);
    return trap.failure() ? trap.failure() : violation;
  } catch (const std::exception& error) {
    return error.what();
  }
}

/// By seed, what was broken; a seed that breaks nothing is not there. Unless `all`, it ends soon
/// after the first one, and every seed below that was tried.
std::map<std::uint64_t, std::string> broken_in(std::uint64_t last, bool all,
                                               const PlantedRun& run) {
  std::map<std::uint64_t, std::string> broken;
  std::mutex mutex;
  std::atomic<std::uint64_t> next{1};
  std::atomic<bool> found{false};
  const auto work = [&] {
    while (all || !found) {
      const std::uint64_t seed = next++;
      if (seed > last) return;
      auto what = violation_of(seed, run);
      if (!what) continue;
      found = true;
      const std::lock_guard lock(mutex);
      broken.emplace(seed, std::move(*what));
    }
  };
  std::vector<std::thread> others;
  for (int i = 1; i < kJobs; ++i) others.emplace_back(work);
  work();
  for (std::thread& other : others) other.join();
  return broken;
}

/// How many seeds one has to try, beginning anywhere, until one of these shows the bug.
std::uint64_t median_until(const std::map<std::uint64_t, std::string>& broken) {
  std::vector<std::uint64_t> waits;
  std::uint64_t before = 0;
  for (const auto& [seed, what] : broken) {
    waits.push_back(seed - before);
    before = seed;
  }
  const auto middle = waits.begin() + static_cast<std::ptrdiff_t>(waits.size() / 2);
  std::nth_element(waits.begin(), middle, waits.end());
  return *middle;
}

std::uint64_t seed_limit(const PlantedSearch& search) {
  if (planted != 0) return search.seeds;
  const std::uint64_t seeds = search.clean_seeds.value_or(search.seeds);
  const char* full = std::getenv("OVID_LONG");
  return full && std::string_view(full) == "1" ? seeds : std::min(seeds, kQuickCleanSeeds);
}

/// The last seed that `cache` lists for the active bug, or 0. Its lines are "SEED NAME".
std::uint64_t cached_seed(const std::filesystem::path& cache) {
  std::uint64_t seed = 0;
  std::ifstream file(cache);
  for (std::string word, name; std::getline(file, word, ' ') && std::getline(file, name);)
    if (name == active_bug().name) seed = base::numbers::whole<std::uint64_t>(word).value_or(0);
  return seed;
}

/// Tries the cached seed of the active bug and its hint, then searches and caches the result.
std::map<std::uint64_t, std::string> expose(std::uint64_t last, const PlantedRun& run,
                                            const std::filesystem::path& cache) {
  const std::uint64_t cached = cached_seed(cache);
  std::map<std::uint64_t, std::string> broken;
  for (const std::uint64_t known : {cached, active_bug().seed}) {
    if (known == 0 || !broken.empty()) continue;
    if (const auto what = violation_of(known, run))
      broken.emplace(known, *what);
    else
      fmt::print("{}: seed {} is stale\n", active_bug().name, known);
  }
  if (broken.empty()) broken = broken_in(last, false, run);
  // A single append, because two tests may run the same program at once.
  if (planted != 0 && !broken.empty() && !broken.contains(cached))
    std::ofstream(cache, std::ios::app)
        << fmt::format("{} {}\n", broken.begin()->first, active_bug().name);
  return broken;
}

/// Of the bugs whose names contain `part`. Runs all of `seeds`, or with 0 stops at a violation.
bool find_planted(std::uint64_t seeds, const std::string& part, const PlantedSearch& search,
                  const std::filesystem::path& cache) {
  const bool all = seeds != 0;
  bool right = true;
  for (planted = 0; planted < static_cast<int>(kPlanted.size()); ++planted) {
    const std::string& name = active_bug().name;
    if ((!all && name.ends_with("(rare)")) || name.find(part) == name.npos) continue;
    if (planted != 0 && search.selects && !search.selects(active_bug())) continue;
    const std::uint64_t last = all ? seeds : seed_limit(search);
    const auto broken = all ? broken_in(last, true, search.run) : expose(last, search.run, cache);
    right = right && broken.empty() == (planted == 0);
    fmt::print("{}: ", name);
    if (broken.empty())
      fmt::print("all invariants held in {} seeds\n", last);
    else if (all)
      fmt::print("{} of {} seeds, one after {} (median)\n", broken.size(), last,
                 median_until(broken));
    else
      fmt::print("seed {}: {:.300}\n", broken.begin()->first, broken.begin()->second);
    std::fflush(stdout);
  }
  return right;
}

/// Of the seeds that show the bug, that with the fewest bytes before the promise breaks.
bool record_shortest(const std::filesystem::path& folder, const PlantedSearch& search) {
  bool all = true;
  for (planted = 1; planted < static_cast<int>(kPlanted.size()); ++planted) {
    std::string name = active_bug().name;
    std::string shortest;
    const std::uint64_t patience = 10 * search.seeds;
    for (std::uint64_t seed = 1; seed <= (shortest.empty() ? patience : search.seeds); ++seed) {
      sim::CampaignOptions options = search.simulated(seed);
      std::string recording;
      options.record = [&](std::string_view piece) { recording += piece; };
      if (sim::run_seed(options, seed).violation &&
          (shortest.empty() || recording.size() < shortest.size()))
        shortest = std::move(recording);
    }
    fmt::print("{}: {}\n", name, shortest.empty() ? "no simulated run shows it" : "recorded");
    all = all && (!shortest.empty() || name.ends_with("(rare)"));
    if (shortest.empty()) continue;
    std::replace(name.begin(), name.end(), ' ', '_');
    const std::string path = folder / name;
    std::ofstream(path + ".ovr", std::ios::binary) << shortest;
    app::run_draw({.files = {path + ".ovr"}, .output = path + ".html", .window = {}});
  }
  return all;
}

}  // namespace

int search_planted(int argc, char** argv, const PlantedSearch& search) {
  constexpr std::uint64_t kSeedsMax = 1'000'000;
  const std::string cache = std::string(argv[0]) + ".seeds";
  if (argc < 2) return find_planted(0, "", search, cache) ? 0 : 1;
  const auto seeds = base::numbers::whole<std::uint64_t>(argv[1]);
  if (!seeds) return record_shortest(argv[1], search) ? 0 : 1;
  const std::string part = argc > 2 ? argv[2] : "";
  return find_planted(std::min(*seeds, kSeedsMax), part, search, cache) ? 0 : 1;
}

}  // namespace ovid::test
