#pragma once
// Runs of a simulated grid, one for each seed, with one verdict each. The faults of a failed run
// are reduced to those that the failure needs.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/finding.hpp"
#include "verify/sim/faults/schedule.hpp"
#include "verify/sim/reduction.hpp"
#include "verify/sim/world.hpp"

namespace ovid::sim {

/// Which runs have creatures (zoo.hpp) instead of the agents that make_agents makes.
enum class Creatures : std::uint8_t { Never, BySeed, Always };

/// What the agents of one or more runs have exercised.
struct Coverage {
  std::uint64_t operations = 0;  ///< lines of the workload that got a reply
  std::map<std::string, std::uint64_t, std::less<>> states{};  ///< visits to rare states, by name
  std::map<base::Finding, std::uint64_t> warnings{};           ///< in how many runs each came up
  std::map<std::string, std::uint64_t> skipped{};  ///< how many runs lacked each of these checks
  Usage usage{};                                   ///< of a single run
  LivenessCounts liveness{};
  /// A single run has an encoded entities::HandlerCoverage here for each type of application.
  std::map<std::string, std::string> handlers{};
};

/// The agents of one run.
struct Cast {
  Host::MakeAgents make_agents;
  /// What they have done wrong all together; asked at the end of the run. May be empty.
  std::function<std::optional<std::string>()> judge{};
  bool restless = false;  ///< they send all the time, also when nobody asks for anything
  /// Called when no fault begins or ends any more. May be empty.
  std::function<void()> calm{};
  /// As in WorldOptions.
  std::function<bool(base::NodeId)> permit_wipe{};
  std::function<std::optional<std::string>()> unanswered{};
  std::shared_ptr<const Coverage> coverage{};  ///< filled during the run; may be null
};

/// Returns the coverage of the cast.
std::shared_ptr<const Coverage> set_cast(WorldOptions& world, Cast cast);

/// What may happen to the messages between the agents of a service.
enum class Delivery : std::uint8_t {
  Ordered,     ///< the contract of routes: in order and once, after any delay
  Unreliable,  ///< they are also lost, repeated and reordered
};

/// How the programs of a service's boxes differ.
enum class Mix : std::uint8_t {
  None,
  Releases,  ///< some lack the highest levels
  Features,  ///< some lack Lua
};

/// Nodes with the agents of CampaignOptions::make_agents, or with creatures.
struct PlainMode {
  std::vector<std::string> questions{};  ///< lines for those agents, sent to get answers
  Creatures creatures = Creatures::Never;
};

/// The nodes of a lab, with their masters.
struct LabMode {};

/// The boxes of a JSON configuration.
struct JsonMode {};

/// The boxes of a service.
struct ServiceMode {
  Delivery delivery = Delivery::Ordered;
  Mix mix = Mix::None;
  bool progress = false;          ///< also check that no minority stalls the service
  bool requires_replies = false;  ///< a call that goes unanswered without any fault is a failure
  bool traces_links = false;      ///< trace the events of boxes, besides those of agents
  std::uint64_t fuel = 0;         ///< with which applications settle; 0 stands for the default
  bool delays = false;            ///< the fault `delay`, which the cast injects
  // Set together with the cast:
  observe::Names names{};       ///< of the boxes
  bool message_faults = false;  ///< the cast has routes, and disturbs the messages on them
};

/// What a campaign runs, with the options that only this mode obeys.
using Mode = std::variant<PlainMode, LabMode, JsonMode, ServiceMode>;

/// Whether the agents have clients of their own. Then `draw` chooses the faults by swarm.
bool has_workload(const Mode& mode);
bool has_message_faults(const Mode& mode);
/// Empty if nodes go by their ids.
observe::Names names_of(const Mode& mode);

struct CampaignOptions {
  Mode mode{};
  int nodes = 5;  ///< 0: the seed decides, 1 to 9
  base::Duration length = std::chrono::seconds(30);
  Faults faults;
  int fault_count = 0;           ///< 0: each seed decides
  double broadcasts_per_s = 20;  ///< by all nodes together
  /// `self` and `nodes` are filled in for each node. The caller sets the timeouts to those of a
  /// grid of this size (link::Config::for_grid).
  link::Config links;
  std::optional<link::Config> promised{};  ///< for the checked promises, if not `links`
  Traits network{};
  /// Some seeds have a fault that never ends, whatever `draw` is.
  bool may_last = false;
  /// The seed also draws timeouts (as factors of those in `links`), latency, capacities, and
  /// whether some fault never ends.
  bool draw = false;
  /// Replaces that of `links`. 0: 64 KiB or two long texts, or, if `draw`, drawn from there on.
  std::size_t unacked_bytes_max = 0;
  Host::MakeAgents make_agents;
  /// Instead of make_agents in every mode but PlainMode: the agents depend on the seed, or are
  /// judged together.
  std::function<Cast(std::uint64_t seed, const CampaignOptions& options)> cast{};
  /// Clients send nothing in this last part of a run, so that all they have sent can arrive. On
  /// poor paths that part is longer.
  base::Duration silent_end = std::chrono::seconds(2);
  bool draw_path = false;  ///< the seed also draws the quality of all paths, poor ones as well
  std::size_t long_text_bytes = kLongTextBytes;
  bool healthy = false;  ///< check that the grid is (WorldOptions); the faults are Verb::Poor
  std::optional<std::vector<std::size_t>> only_faults;  ///< indices in the schedule; nullopt: all
  record::Writer::Output record{};  ///< gets a recording of the run (WorldOptions); may be empty
  bool broadcasts = true;           ///< see OutsiderOptions
  bool wipes_any_disk = false;      ///< ignore Cast::permit_wipe
  Reduction reduction{};
  std::optional<base::Duration> stop_at{};  ///< ends the run there, without its final checks
};

/// Of a run, after the cuts of its reduction.
base::Duration length_of(const CampaignOptions& options);
base::Duration length_of(base::Duration planned, const Reduction& reduction);

/// The limit of unacknowledged bytes in a run whose seed does not draw it.
inline std::size_t unacked_bytes_max(const CampaignOptions& options) {
  // Backpressure does not slow the agents of a service, so they need the limit of a real node.
  if (has_workload(options.mode) && options.unacked_bytes_max == 0)
    return link::Config().unacked_bytes_max;
  return options.unacked_bytes_max > 0
             ? options.unacked_bytes_max
             : std::max(std::size_t{64} << 10, 2 * options.long_text_bytes);
}

/// Whether a run with these faults ends processes. Only then, agents that crash are started again.
bool may_crash(const Faults& faults);

struct Verdict {
  std::optional<std::string> violation;
  std::uint64_t trace_hash = 0;
  std::uint64_t delivered = 0;
  std::uint64_t faults = 0;      ///< number of faults in the run
  std::vector<Killed> killed{};  ///< inside a turn, in the order in which it happened
  Coverage coverage{};
  base::Duration ended{};
};

/// The parameters of one run: those that the seed has drawn, and the others as in the options.
struct Drawn {
  int nodes = 0;
  link::Config links;
  Traits network;
  bool permanent = false;  ///< some fault never ends
};
Drawn drawn_by(const CampaignOptions& options, std::uint64_t seed);

/// Indices of a seed's faults in its schedule: all, or those of only_faults that exist.
std::vector<std::size_t> chosen_faults(const CampaignOptions& options, std::uint64_t seed);

/// Those faults, at their actual times.
std::vector<Action> actions_of(const CampaignOptions& options, std::uint64_t seed);

/// What a World needs to do a seed's run.
struct Setting {
  WorldOptions world;
  std::vector<Action> actions;
  std::shared_ptr<const Coverage> coverage{};  ///< of the cast
};
Setting setting_of(const CampaignOptions& options, std::uint64_t seed);

/// Does one run and checks it. Thread-safe: runs share nothing.
Verdict run_seed(const CampaignOptions& options, std::uint64_t seed, Trace trace = nullptr);

/// Reduces the seed's faults to a set that still breaks a promise, but no longer does if any single
/// one of them is left out. Precondition: the seed breaks a promise with these options.
std::vector<std::size_t> shrink(CampaignOptions options, std::uint64_t seed);

/// The command, and which seed and which of its faults: it does this run again, if it has the
/// reduction already.
std::string repeated(const std::string& command, const CampaignOptions& options,
                     std::uint64_t seed);

/// What a person needs to find the cause: the promise, the faults, the last events before it broke,
/// and the command that shows it again. The faults should be those that the failure needs.
std::string report(const CampaignOptions& options, std::uint64_t seed, const std::string& command);

}  // namespace ovid::sim
