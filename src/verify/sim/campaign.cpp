#include "verify/sim/campaign.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <numeric>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "verify/sim/checkers/limits.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/overload.hpp"
#include "verify/sim/zoo.hpp"

namespace ovid::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLastAgentEvents = 60;
constexpr std::size_t kLastEvents = 40;
/// Answers may contain the texts of a whole run; the recording has more of them.
constexpr std::size_t kLineBytesMax = 200;
/// The maximum time between two actions of a creature is drawn from kPaceMin..kPaceMax. In large
/// grids it is multiplied by nodes / kPaceNodes.
constexpr int kPaceNodes = 5;
constexpr base::Duration kPaceMin = 500ms;
constexpr base::Duration kPaceMax = 4s;
/// On poor paths the silent end of a run is longer: by the time for so many bytes (bursts of lines)
/// and long texts, by so many delays, and by the timeouts if a packet is lost four times.
constexpr std::int64_t kLastBytes = std::int64_t{128} << 10;
constexpr std::int64_t kLastLongTexts = 5;
constexpr int kLastDelays = 20;
constexpr base::Duration kLastTimeouts = 5s;

constexpr int kNodesDrawnMax = 9;
/// What agents say waits for the disk. Those that never rest would have much to say in the end, and
/// proposers that hinder each other need more ballots than there is time for.
constexpr base::Duration kRestlessSyncMax = 50ms;

template <typename Value, std::size_t kCount>
Value one_of(SeededRandom& random, const std::array<Value, kCount>& values) {
  return values[random.below(kCount)];
}

/// Multiplies a timeout by times / over.
struct Factor {
  int times = 1;
  int over = 1;
};
constexpr std::array<Factor, 4> kSilenceFactors{{{2, 3}, {1, 1}, {1, 1}, {5, 3}}};
constexpr std::array<Factor, 4> kHelloFactors{{{1, 2}, {1, 1}, {1, 1}, {3, 2}}};

base::Duration operator*(base::Duration wait, const Factor& factor) {
  return wait * factor.times / factor.over;
}

/// From machines next to each other to offices, phones and other continents.
PathQuality drawn_path(std::uint64_t seed) {
  constexpr std::array<std::int64_t, 5> kRatesKbit{0, 256, 1000, 10'000, 1'000'000};
  constexpr std::array<base::Duration, 4> kDelays{0ms, 500us, 50ms, 150ms};
  constexpr std::array<double, 4> kLosses{0, 0, 1, 5};
  constexpr std::array<std::int64_t, 3> kQueuesKib{16, 64, 256};
  SeededRandom random(seed ^ 0x70617468);
  PathQuality path;
  path.rate_bits_per_s = one_of(random, kRatesKbit) * 1000;
  path.delay = one_of(random, kDelays);
  path.loss_percent = one_of(random, kLosses);
  path.queue_bytes = one_of(random, kQueuesKib) << 10;
  // Sessions may end, rarely, where the round trip takes 300 ms and 5 % are lost.
  if (path.delay == kDelays.back()) path.loss_percent = std::min(path.loss_percent, 1.0);
  return path;
}

/// Until when clients send.
base::Duration broadcasts_until(const CampaignOptions& options, const PathQuality& path) {
  const std::int64_t bytes =
      kLastBytes + kLastLongTexts * static_cast<std::int64_t>(options.long_text_bytes);
  const base::Duration end = options.silent_end + path.time_of(bytes) + kLastDelays * path.delay +
                             (path.loss_percent > 0 ? kLastTimeouts : 0s);
  return std::max(base::Duration{}, length_of(options) - end);
}

}  // namespace

bool has_workload(const Mode& mode) {
  return std::holds_alternative<JsonMode>(mode) || std::holds_alternative<ServiceMode>(mode);
}

bool has_message_faults(const Mode& mode) {
  const auto* service = std::get_if<ServiceMode>(&mode);
  return service && service->message_faults;
}

observe::Names names_of(const Mode& mode) {
  const auto* service = std::get_if<ServiceMode>(&mode);
  return service ? service->names : observe::Names();
}

base::Duration length_of(const CampaignOptions& options) {
  return length_of(options.length, options.reduction);
}

base::Duration length_of(base::Duration planned, const Reduction& reduction) {
  return std::min(planned, reduction.actual(quiet_from(planned)) + kRecovery);
}

bool may_crash(const Faults& faults) {
  return std::any_of(faults.begin(), faults.end(),
                     [](Verb verb) { return kills(verb) || is_of_disks(verb); });
}

Drawn drawn_by(const CampaignOptions& options, std::uint64_t seed) {
  SeededRandom random(seed ^ 0x64726177);
  Drawn drawn{options.nodes, options.links, options.network};
  const int nodes = 1 + static_cast<int>(random.below(kNodesDrawnMax));
  if (options.nodes == 0) drawn.nodes = nodes;
  drawn.links.unacked_bytes_max = unacked_bytes_max(options);
  if (options.draw_path) drawn.network.path = drawn_path(seed);
  if (options.may_last) drawn.permanent = random.chance(1, 6);
  if (!options.draw) return drawn;
  drawn.links.silence = drawn.links.silence * one_of(random, kSilenceFactors);
  drawn.links.ping = drawn.links.silence / 2;
  drawn.links.hello = drawn.links.hello * one_of(random, kHelloFactors);
  const std::size_t unacked_kib = one_of(random, std::array<std::size_t, 4>{64, 64, 256, 1024});
  if (options.unacked_bytes_max == 0)
    drawn.links.unacked_bytes_max = std::max(drawn.links.unacked_bytes_max, unacked_kib << 10);
  drawn.network.in_flight_max =
      one_of<std::size_t>(random, std::array<std::size_t, 4>{8, 64, 64, 256});
  if (const auto* service = std::get_if<ServiceMode>(&options.mode); service && service->progress)
    drawn.network.in_flight_max = std::max(drawn.network.in_flight_max, kMessagesInFlightMin);
  const std::array<std::pair<base::Duration, base::Duration>, 4> latencies{
      {{10us, 30us}, {50us, 150us}, {300us, 2ms}, {2ms, 8ms}}};
  std::tie(drawn.network.latency_min, drawn.network.latency_max) = one_of(random, latencies);
  // In a very large grid, the run might end before the nodes notice a fault that never ends.
  const bool noticed = Limits(drawn.links, drawn.network).unseen_after <= kRecovery;
  drawn.permanent = random.chance(1, 6) && noticed;
  return drawn;
}

namespace {

/// Boxes that are down or slow leave a protocol little time to go wrong, so some seeds have only
/// message faults.
bool spares_boxes(const CampaignOptions& options, std::uint64_t seed) {
  const auto* service = std::get_if<ServiceMode>(&options.mode);
  return service && service->message_faults && options.draw && options.fault_count == 0 &&
         SeededRandom(seed ^ 0x7370617265)
             .chance(service->delivery == Delivery::Ordered ? 1 : 2, 3);
}

std::vector<Action> schedule_of(const CampaignOptions& options, std::uint64_t seed) {
  if (spares_boxes(options, seed)) return {};
  const Drawn drawn = drawn_by(options, seed);
  return make_schedule({.nodes = drawn.nodes,
                        .length = options.length,
                        .faults = options.faults,
                        .count = options.fault_count,
                        .permanent = drawn.permanent,
                        .swarm = has_workload(options.mode) && options.draw,
                        .service = has_workload(options.mode)},
                       seed);
}

Host::MakeAgents creatures_of(int nodes, std::uint64_t seed) {
  SeededRandom random(seed ^ 0x7a6f6f);
  ZooOptions zoo;
  zoo.seed = random.next();
  zoo.agents = random.chance(1, 3) ? 2 : 1;
  zoo.pace_max = random.between(kPaceMin, kPaceMax) * std::max(1, nodes / kPaceNodes);
  return [zoo](base::NodeId node) { return make_creatures(zoo, node); };
}

/// Of good disks, usual ones, and one that is slow now and then. A creature may learn two syncs
/// late that it is to rest, and what it has done until then leaves two syncs later: four fit into
/// the silent end.
SyncTime sync_time_of(std::uint64_t seed) {
  SeededRandom random(seed ^ 0x6469736b);
  return one_of(random,
                std::array<SyncTime, 4>{{{0us, 0us}, {100us, 2ms}, {1ms, 50ms}, {0ms, 400ms}}});
}

bool has_creatures(const PlainMode& plain, std::uint64_t seed) {
  switch (plain.creatures) {
    case Creatures::Never:
      return false;
    case Creatures::Always:
      return true;
    case Creatures::BySeed:
      break;
  }
  return SeededRandom(seed ^ 0x68616c66).chance(1, 2);
}

/// Creatures crash only if the options contain faults that end processes, and early enough for the
/// nodes to be back at the end of the run.
base::Duration crashes_until(const CampaignOptions& options) {
  return may_crash(options.faults) ? quiet_from(length_of(options)) : base::Duration{};
}

}  // namespace

std::vector<std::size_t> chosen_faults(const CampaignOptions& options, std::uint64_t seed) {
  const std::vector<Action> schedule = schedule_of(options, seed);
  std::vector<std::size_t> chosen(schedule.size());
  std::iota(chosen.begin(), chosen.end(), std::size_t{0});
  if (options.only_faults) chosen = *options.only_faults;
  std::erase_if(chosen, [&](std::size_t index) {
    if (index >= schedule.size()) return true;
    const Action& fault = schedule[index];
    return fault.lasting > 0s && options.reduction.omits(fault.at, fault.at + fault.lasting);
  });
  return chosen;
}

std::vector<Action> actions_of(const CampaignOptions& options, std::uint64_t seed) {
  const std::vector<Action> schedule = schedule_of(options, seed);
  std::vector<Action> actions;
  for (const std::size_t index : chosen_faults(options, seed)) {
    Action& fault = actions.emplace_back(schedule[index]);
    const base::Duration end = options.reduction.actual(fault.at + fault.lasting);
    fault.at = options.reduction.actual(fault.at);
    if (fault.lasting > 0s) fault.lasting = std::max<base::Duration>(end - fault.at, 1us);
  }
  return actions;
}

std::shared_ptr<const Coverage> set_cast(WorldOptions& world, Cast cast) {
  world.make_agents = std::move(cast.make_agents);
  world.judge = std::move(cast.judge);
  world.restless = cast.restless;
  world.calm = std::move(cast.calm);
  world.permit_wipe = std::move(cast.permit_wipe);
  world.unanswered = std::move(cast.unanswered);
  return std::move(cast.coverage);
}

Setting setting_of(const CampaignOptions& options, std::uint64_t seed) {
  const Drawn drawn = drawn_by(options, seed);
  WorldOptions world{.nodes = drawn.nodes,
                     .seed = seed ^ (options.reduction.variant << 40),
                     .make_agents = options.make_agents,
                     .links = drawn.links,
                     .promised = options.promised,
                     .network = drawn.network,
                     .broadcasts_per_s = options.broadcasts_per_s,
                     .broadcasts_until = broadcasts_until(options, drawn.network.path),
                     .long_text_bytes = options.long_text_bytes,
                     .healthy = options.healthy,
                     .record = options.record,
                     .broadcasts = options.broadcasts,
                     .names = names_of(options.mode)};
  if (const auto* service = std::get_if<ServiceMode>(&options.mode))
    world.traces_links = service->traces_links;
  if (has_workload(options.mode) && options.draw)
    world.kills_inside_turns = SeededRandom(seed ^ 0x6b696c6c).chance(1, 2);
  std::shared_ptr<const Coverage> coverage;
  const auto* plain = std::get_if<PlainMode>(&options.mode);
  if (!plain) {
    coverage = set_cast(world, options.cast(seed, options));
    if (options.wipes_any_disk) world.permit_wipe = nullptr;
    world.calm_at = quiet_from(length_of(options));
  } else if (has_creatures(*plain, seed)) {
    world.make_agents = creatures_of(drawn.nodes, seed);
    world.creatures = true;
  } else {
    world.questions = plain->questions;
  }
  if (!plain || world.creatures) {
    if (options.draw) world.sync = sync_time_of(seed);
    if (world.restless) world.sync.max = std::min(world.sync.max, kRestlessSyncMax);
    world.crashes_until = crashes_until(options);
  }
  if (options.reduction.plain || spares_boxes(options, seed)) {
    world.kills_inside_turns = false;
    world.sync = {};
    world.network.latency_min = options.network.latency_min;
    world.network.latency_max = options.network.latency_max;
  }
  std::vector<Action> actions = actions_of(options, seed);
  const auto is_permanent = [](const Action& fault) {
    return (fault.verb == Verb::Crash || fault.verb == Verb::Partition) && fault.lasting == 0s;
  };
  if (std::any_of(actions.begin(), actions.end(), is_permanent)) world.unanswered = nullptr;
  return {std::move(world), std::move(actions), std::move(coverage)};
}

Verdict run_seed(const CampaignOptions& options, std::uint64_t seed, Trace trace) {
  Setting setting = setting_of(options, seed);
  const std::size_t faults = setting.actions.size();
  World world(setting.world, std::move(setting.actions), std::move(trace));
  const base::CheckTrap trap;
  try {
    const base::Duration length = length_of(options);
    world.run(std::min(length, options.stop_at.value_or(length)));
    if (options.stop_at.value_or(length) >= length) world.check_convergence();
  } catch (const base::CheckFailed&) {
    // The trap has its text.
  }
  world.finish_recording();
  Coverage coverage = setting.coverage ? *setting.coverage : Coverage();
  coverage.liveness = world.liveness_counts();
  return {trap.failure() ? trap.failure() : world.violation(),
          world.trace_hash(),
          world.delivered(),
          faults,
          world.killed(),
          std::move(coverage),
          world.elapsed()};
}

std::vector<std::size_t> shrink(CampaignOptions options, std::uint64_t seed) {
  std::vector<std::size_t> needed = chosen_faults(options, seed);
  for (bool shrunk = true; shrunk;) {
    shrunk = false;
    for (std::size_t i = 0; i < needed.size();) {
      std::vector<std::size_t> fewer = needed;
      fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(i));
      options.only_faults = fewer;
      if (run_seed(options, seed).violation) {
        needed = std::move(fewer);
        shrunk = true;
      } else {
        ++i;
      }
    }
  }
  return needed;
}

std::string repeated(const std::string& command, const CampaignOptions& options,
                     std::uint64_t seed) {
  std::string again = fmt::format("{} --seeds {}", command, seed);
  if (const auto& only = options.only_faults)
    again += only->empty() ? " --only-faults none"
                           : fmt::format(" --only-faults {}", fmt::join(*only, ","));
  return again;
}

namespace {

/// The message faults and calls of a run, as far as they fit on a screen.
std::string text_of(const Usage& usage) {
  static constexpr std::size_t kListedMax = 20;
  const auto list = [](std::string_view title, const auto& items, const auto& detail) {
    std::string text = fmt::format("  {} needed, {}:\n", title, items.size());
    for (std::size_t i = 0; i < std::min(items.size(), kListedMax); ++i)
      text += fmt::format("    t={:.3f} {}{}\n", base::in_ms(items[i].at) / 1000, items[i].text,
                          detail(items[i]));
    return items.empty() ? "" : text + (items.size() > kListedMax ? "    ...\n" : "");
  };
  std::vector<Usage::Fault> faults = usage.message_faults;
  std::ranges::stable_sort(faults, {}, &Usage::Fault::at);
  const auto until = [](const Usage::Fault& fault) {
    return fault.end > fault.at ? fmt::format(", until t={:.3f}", base::in_ms(fault.end) / 1000)
                                : "";
  };
  return list("agent faults", faults, until) +
         list("calls", usage.calls, [](const Usage::Call&) { return ""; });
}

}  // namespace

std::string report(const CampaignOptions& options, std::uint64_t seed, const std::string& command) {
  const std::vector<Action> actions = actions_of(options, seed);
  const std::vector<std::size_t> faults = chosen_faults(options, seed);
  const std::vector<Action> schedule = schedule_of(options, seed);
  const observe::Names names = names_of(options.mode);
  std::deque<std::string> last;
  std::string action;               // the last one that has begun
  std::set<std::string> not_wiped;  // actions
  const Verdict verdict = run_seed(options, seed, [&](const std::string& line) {
    if (line.ends_with(kNotWiped)) not_wiped.insert(action);
    if (line.starts_with("t=")) action = line;
    last.push_back(line);
    if (last.size() > (names.empty() ? kLastEvents : kLastAgentEvents)) last.pop_front();
  });
  std::string text =
      fmt::format("seed {} violates an invariant: {}\n", seed, verdict.violation.value_or("?"));
  if (!schedule.empty())
    text += fmt::format("  faults needed, {} of {}{}\n", faults.size(), schedule.size(),
                        faults.empty() ? "" : ":");
  for (std::size_t i = 0; i < faults.size(); ++i) {
    const std::string fault = text_of(actions[i], names);
    text += fmt::format("    {}: {}{}\n", faults[i], fault,
                        not_wiped.contains(fault) ? " (not wiped: a power cut)" : "");
  }
  text += text_of(verdict.coverage.usage);
  for (const auto& [warning, runs] : verdict.coverage.warnings)
    text += "  warning: " + warning.text + "\n";
  if (const PathQuality path = drawn_by(options, seed).network.path; !path.perfect())
    text += fmt::format("  all paths: {}\n", text_of(path));
  text += "  last events:\n";
  for (const std::string& line : last)
    text += fmt::format("    {:.{}}{}\n", line, kLineBytesMax,
                        line.size() > kLineBytesMax ? "..." : "");
  return text + fmt::format("  replay: {} --trace\n", repeated(command, options, seed));
}

}  // namespace ovid::sim
