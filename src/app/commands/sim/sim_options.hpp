#pragma once
// Turns the command line of `ovid sim` into a campaign.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <variant>

#include "app/commands/sim/lab_simulation.hpp"
#include "app/commands/sim/seed_runs.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "verify/sim/campaign.hpp"

namespace CLI {
class App;
}

namespace ovid::app {

/// The agents of the nodes.
enum class SimAgents : std::uint8_t { Chatroom, Echo, Creatures, Both };

/// The command line as typed.
struct RawSim {
  std::string file;   // a configuration; empty: none
  AgentKinds kinds;   // for it
  std::string apply;  // service files, separated by commas
  std::string program = "ovid";
  int nodes = 0;
  double seconds = 30;
  std::string seed;  // if given, it takes the place of `seeds`
  std::string seeds = "1..100";
  std::string faults = "all";
  std::string only_faults;  // empty: all
  std::string reduction;    // --case
  bool no_shrink = false;
  sim::Delivery delivery = sim::Delivery::Ordered;
  sim::Mix mix = sim::Mix::None;
  bool require_replies = false;
  bool strict = false;
  int fuel = 0;  // 0: the default
  int fault_count = 0;
  SimAgents agents = SimAgents::Both;
  Lab lab = Lab::None;  // The lab whose agents run instead.
  bool draw = true;
  std::string path;              // quality of all paths, or "drawn"; empty: perfect
  bool healthy = false;          // check that the grid is
  int silence_ms_max = 0;        // 0: 3000 on poor paths, else nothing is learned
  double broadcasts_per_s = -1;  // negative: not given
  bool coverage = false;
  bool progress = false;
  int unacked_kib_max = 0;
  int long_text_bytes = sim::kLongTextBytes;
  int jobs = default_jobs();
  std::string script;
  bool trace = false;
  bool json = false;
  bool links = false;
  std::string record;  // empty: only a run that breaks a promise is recorded
};

struct SimOptions {
  sim::CampaignOptions campaign;
  AgentKinds kinds;
  SeedRange seeds;
  int jobs = 2;
  std::string script;  ///< a file's path; empty: seeds
  std::string record;  ///< the file for the recording of one run; may be empty
  bool trace = false;
  bool coverage = false;
  bool json = false;
  bool shrink = true;
  bool strict = false;
  /// The applications of all files, by type.
  std::map<std::string, std::shared_ptr<entities::Application>> applications;
  bool has_programs = false;  ///< some agents are processes
  bool has_workers = false;   ///< the handlers of some applications run in processes
  std::string checks;         ///< lines for the summary of a configuration
  std::string note;           ///< for standard error, after all seeds have passed
  std::string only_faults;    ///< as typed
  std::string command;        ///< to be typed to repeat the run, without seeds
};

/// Longer than any scenario; a file without an end must not fill the memory.
inline constexpr std::size_t kScriptBytesMax = std::size_t{64} << 20;

/// Whether the options ask for faults: then a run without any is an error.
bool faults_wanted(const sim::CampaignOptions& campaign);
std::string nodes_text(int nodes);

void declare_sim(CLI::App& sim, RawSim& raw);
/// The options, or an error that names the wrong value.
std::variant<SimOptions, std::string> sim_options_of(const RawSim& raw);

/// Reads the argument of --case. Returns the usage error, if any.
std::optional<std::string> read_case(const std::string& argument, sim::Reduction& into);

}  // namespace ovid::app
