#include "app/commands/sim/sim_options.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/check/settle.hpp"
#include "agents/kinds/agents/echo.hpp"
#include "agents/kinds/agents/echo_promises.hpp"
#include "core/base/counted.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "labs/chatroom/chatroom_promises.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "replication/config/registry.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "verify/explore/application/application_checks.hpp"
#include "verify/maelstrom/exec_kind.hpp"
#include "verify/sim/service/campaign.hpp"

namespace ovid::app {
namespace {

/// Together with what the simulator writes before it, a text is not longer than a line may be (1
/// MiB).
constexpr int kLongTextBytesMax = 1'000'000;
constexpr double kBroadcastsPerSecond = 20;
constexpr int kFaultsMax = 100000;

std::vector<node::Hosted> make_chatroom(base::NodeId) {
  return node::alone("chatroom", std::make_unique<agents::Chatroom>(),
                     std::make_unique<agents::ChatroomPromises>());
}

std::vector<node::Hosted> make_echo(base::NodeId) {
  return node::alone("echo", std::make_unique<agents::Echo>(),
                     std::make_unique<agents::EchoPromises>());
}

const Choices<SimAgents> kAgents{{"chatroom", SimAgents::Chatroom},
                                 {"echo", SimAgents::Echo},
                                 {"creatures", SimAgents::Creatures},
                                 {"both", SimAgents::Both}};

sim::PlainMode plain_mode_of(SimAgents agents) {
  if (agents == SimAgents::Echo) return {};
  sim::PlainMode plain{.questions = {"get", "alive", "count"}};
  if (agents == SimAgents::Creatures) plain.creatures = sim::Creatures::Always;
  if (agents == SimAgents::Both) plain.creatures = sim::Creatures::BySeed;
  return plain;
}

const Choices<Lab> kLabs{
    {"none", Lab::None}, {"threephase", Lab::ThreePhase}, {"paxos", Lab::Paxos}};
const Choices<bool> kDraw{{"all", true}, {"none", false}};
const Choices<sim::Delivery> kNetworks{{"ordered", sim::Delivery::Ordered},
                                       {"unreliable", sim::Delivery::Unreliable}};
const Choices<sim::Mix> kMixes{
    {"none", sim::Mix::None}, {"releases", sim::Mix::Releases}, {"features", sim::Mix::Features}};
/// The size of a scenario's grid, because a scenario names nodes.
constexpr int kScriptNodes = 5;

/// As it was typed.
template <typename Value>
std::string_view word_of(const Choices<Value>& choices, const Value& value) {
  return std::find_if(choices.begin(), choices.end(),
                      [&](const auto& choice) { return choice.second == value; })
      ->first;
}

/// The numbers of faults, "none" being an empty list; nullopt if the text is neither.
std::optional<std::vector<std::size_t>> read_fault_numbers(const std::string& text) {
  if (text == "none") return std::vector<std::size_t>();
  const auto numbers = base::read_integers(text, 0, kFaultsMax - 1);
  if (!numbers) return std::nullopt;
  return std::vector<std::size_t>(numbers->begin(), numbers->end());
}

/// What `--faults all` stands for in each mode.
struct DefaultFaults {
  const char* operator()(const sim::PlainMode&) const { return "all"; }
  const char* operator()(const sim::LabMode&) const { return "all,disk"; }
  const char* operator()(const sim::JsonMode&) const { return "all,disk,disk_wipe"; }
  const char* operator()(const sim::ServiceMode&) const {
    return "all,disk,disk_wipe,disk_cut,disk_copy";
  }
};

std::string faults_of(const RawSim& raw, const sim::Mode& mode) {
  if (raw.faults != "all") return raw.faults;
  // Three-phase commit takes a silent process for dead, so no fault may silence a living one.
  if (raw.lab == Lab::ThreePhase) return "crash,power_cut,duplicate,drift";
  if (raw.lab == Lab::Paxos) return DefaultFaults()(sim::LabMode());
  return raw.healthy ? "poor" : std::visit(DefaultFaults(), mode);
}

/// Reads the options about faults, paths and whether the grid must be healthy. Returns what is
/// wrong.
std::optional<std::string> choose_faults(const RawSim& raw, sim::CampaignOptions& campaign) {
  const std::string wanted = faults_of(raw, campaign.mode);
  campaign.wipes_any_disk = raw.faults != "all";
  auto* const service = std::get_if<sim::ServiceMode>(&campaign.mode);
  std::vector<std::string_view> of_boxes;
  for (std::size_t at = 0; at <= wanted.size();) {
    const std::string_view word = base::halves_of(std::string_view(wanted).substr(at), ',').first;
    at += word.size() + 1;
    if (service) service->delays |= raw.script.empty() && (word == "all" || word == "delay");
    if (word != "delay") of_boxes.push_back(word);
  }
  auto faults =
      sim::parse_faults(of_boxes.empty() ? "none" : fmt::format("{}", fmt::join(of_boxes, ",")));
  if (const auto* what = std::get_if<std::string>(&faults))
    return fmt::format("--faults: {}", *what);
  campaign.faults = std::get<sim::Faults>(std::move(faults));
  campaign.healthy = raw.healthy;
  if (raw.healthy && std::any_of(campaign.faults.begin(), campaign.faults.end(),
                                 [](sim::Verb each) { return each != sim::Verb::Poor; }))
    return fmt::format("--faults {}: with --healthy, the only fault is poor", raw.faults);
  campaign.draw_path = raw.path == "drawn";
  if (raw.path.empty() || campaign.draw_path) return std::nullopt;
  const auto path = sim::parse_quality(raw.path);
  if (const auto* what = std::get_if<std::string>(&path)) return fmt::format("--path: {}", *what);
  campaign.network.path = std::get<sim::PathQuality>(path);
  return std::nullopt;
}

/// Empty unless an option is given that only a service file can obey.
std::string_view service_option_in(const RawSim& raw) {
  if (raw.progress) return "--progress";
  if (raw.delivery != sim::Delivery::Ordered) return "--network unreliable";
  if (raw.faults == "delay") return "--faults delay";
  if (raw.mix != sim::Mix::None) return "--mix";
  if (raw.require_replies) return "--require-replies";
  if (raw.strict) return "--strict";
  if (raw.fuel > 0) return "--fuel";
  return raw.reduction.empty() ? "" : "--case";
}

/// Reads FILE and the files of --apply. Returns what is wrong.
std::optional<std::string> read_files(const RawSim& raw,
                                      std::vector<config::Configuration>& files) {
  if (raw.file.empty() && !raw.apply.empty())
    return "--apply needs the FILE that the grid starts with";
  if (raw.file.empty()) return std::nullopt;
  std::vector<std::string> paths{raw.file};
  for (std::string_view left = raw.apply; !left.empty(); left = base::halves_of(left, ',').second)
    paths.emplace_back(base::halves_of(left, ',').first);
  for (const std::string& path : paths) {
    auto file = read_offline(path, raw.kinds);
    if (std::holds_alternative<Unusable>(file)) return path + " cannot be used";
    files.push_back(std::get<config::Configuration>(std::move(file)));
  }
  if (const std::string why = service_sim::rehearsal_obstacle(files); !why.empty())
    return "--apply: " + why;
  return std::nullopt;
}

sim::Mode mode_of(const RawSim& raw, const std::vector<config::Configuration>& files) {
  if (files.empty() && raw.lab == Lab::None) return plain_mode_of(raw.agents);
  if (files.empty()) return sim::LabMode();
  if (!files.front().is_service()) return sim::JsonMode();
  return sim::ServiceMode{.delivery = raw.delivery,
                          .mix = raw.mix,
                          .progress = raw.progress,
                          .requires_replies = raw.require_replies,
                          .traces_links = raw.links || !raw.script.empty(),  // it names boxes
                          .fuel = static_cast<std::uint64_t>(raw.fuel)};
}

/// Makes the campaign run the files.
void simulate_files(const RawSim& raw, std::vector<config::Configuration> files,
                    SimOptions& options) {
  if (!raw.script.empty()) options.campaign.faults.clear();  // A script has its own faults.
  for (const config::Configuration& file : files)
    options.has_programs |= maelstrom::has_programs(file);
  for (const config::Configuration& file : files)
    for (const auto& [id, plan] : file.agents)
      if (const auto& application = kind_of(raw.kinds, plan).application)
        options.applications.emplace(plan.type, application);
  std::string skipped;
  for (const auto& [type, application] : options.applications)
    skipped += entities::unchecked_tasks_line(application->schema());
  for (const auto& [id, plan] : files.front().agents) {
    if (!loader_of(raw.kinds, plan.type)) continue;
    const AgentKind& kind = kind_of(raw.kinds, plan);
    options.has_workers |= explore::checks_of(kind) != nullptr;
    skipped += explore::skipped_checks_of(kind, plan.name, false);
  }
  options.checks = service_sim::simulate(std::move(files), raw.kinds, options.campaign) + skipped;
  if (const Interpreter* interpreter = interpreter_of(raw.kinds))
    options.checks += interpreter->skipped_checks();
}

/// How long silence limits may become by themselves in a grid with these paths and faults.
base::Duration silence_max_of(const RawSim& raw, const sim::CampaignOptions& campaign) {
  if (raw.silence_ms_max > 0) return std::chrono::milliseconds(raw.silence_ms_max);
  const auto& faults = campaign.faults;
  const bool poor = campaign.healthy || campaign.draw_path || !campaign.network.path.perfect() ||
                    std::find(faults.begin(), faults.end(), sim::Verb::Poor) != faults.end();
  return poor ? link::kSilenceMax : base::Duration{};
}

/// Reads the options that select a part of a seed's run. Returns what is wrong.
std::optional<std::string> choose_part(const RawSim& raw, sim::CampaignOptions& campaign) {
  if (!raw.only_faults.empty()) {
    campaign.only_faults = read_fault_numbers(raw.only_faults);
    if (!campaign.only_faults)
      return fmt::format("--only-faults {} is not none or a list of numbers in 0..{}",
                         raw.only_faults, kFaultsMax - 1);
    if (sim::has_message_faults(campaign.mode)) campaign.reduction.message_faults.emplace();
  }
  if (raw.reduction.empty()) return std::nullopt;
  if (!raw.script.empty()) return "--case cannot be combined with --script";
  return read_case(raw.reduction, campaign.reduction);
}

/// The options that affect a run and differ from their defaults, without those that select one.
std::string command_of(const RawSim& raw) {
  const RawSim usual;
  std::string command = raw.program + " sim";
  if (!raw.file.empty()) command += " " + shell_word(raw.file);
  const auto append = [&]<typename Value>(std::string_view name, Value RawSim::*field,
                                          const auto& shown) {
    if (raw.*field != usual.*field) command += fmt::format(" {} {}", name, shown);
  };
  append("--nodes", &RawSim::nodes, raw.nodes);
  append("--seconds", &RawSim::seconds, raw.seconds);
  append("--faults", &RawSim::faults, raw.faults);
  append("--network", &RawSim::delivery, word_of(kNetworks, raw.delivery));
  append("--mix", &RawSim::mix, word_of(kMixes, raw.mix));
  append("--fault-count", &RawSim::fault_count, raw.fault_count);
  append("--fuel", &RawSim::fuel, raw.fuel);
  append("--draw", &RawSim::draw, word_of(kDraw, raw.draw));
  append("--agents", &RawSim::agents, word_of(kAgents, raw.agents));
  append("--silence-ms-max", &RawSim::silence_ms_max, raw.silence_ms_max);
  append("--broadcasts-per-s", &RawSim::broadcasts_per_s, raw.broadcasts_per_s);
  append("--unacked-kib-max", &RawSim::unacked_kib_max, raw.unacked_kib_max);
  append("--long-text-bytes", &RawSim::long_text_bytes, raw.long_text_bytes);
  append("--lab", &RawSim::lab, word_of(kLabs, raw.lab));
  append("--path", &RawSim::path, shell_word(raw.path));
  append("--apply", &RawSim::apply, shell_word(raw.apply));
  if (raw.healthy) command += " --healthy";
  if (raw.progress) command += " --progress";
  if (raw.require_replies) command += " --require-replies";
  return command;
}

void declare_service_options(CLI::App& sim, RawSim& raw) {
  add(sim, "--network", "ordered|unreliable", take_choice(raw.delivery, kNetworks),
      "between the agents of a service file; ordered: in order and once, as in production; "
      "unreliable: messages are also lost, repeated and reordered")
      .shown_default("ordered");
  add_text(
      sim, "--apply", "FILES", raw.apply,
      "service file to apply at a random moment; several, separated by commas: a random sequence");
  add(sim, "--mix", "none|releases|features", take_choice(raw.mix, kMixes),
      "releases: boxes also restart as an earlier release of Ovid, until an operator raises the "
      "level; features: boxes without Lua found the stores, and restart with or without it")
      .shown_default("none");
  add_flag(sim, "--progress", raw.progress,
           "check that a store with a healthy majority answers every request within 3 s");
  add_flag(sim, "--require-replies", raw.require_replies,
           "fail, instead of warning, if a call goes unanswered although there was no fault");
  add_flag(sim, "--strict", raw.strict,
           "fail if, in all seeds, a handler or task of an application never ran or never "
           "succeeded");
  add_integer(sim, "--fuel", raw.fuel, 1, std::numeric_limits<int>::max(),
              "about how many steps an application may take to finish its pending work")
      .shown_default(std::to_string(entities::kDefaultFuel));
  add_text(sim, "--case", "CASE", raw.reduction,
           "run only the calls, message faults and time that a failure's report has kept");
  add_flag(sim, "--links", raw.links,
           "with a service file: also trace sessions, elections and the logs of the boxes");
}

}  // namespace

bool faults_wanted(const sim::CampaignOptions& campaign) {
  return campaign.only_faults ? !campaign.only_faults->empty() : !campaign.faults.empty();
}

std::string nodes_text(int nodes) {
  return nodes == 0 ? "1 to 9 nodes" : base::counted(static_cast<std::uint64_t>(nodes), "node");
}

void declare_sim(CLI::App& sim, RawSim& raw) {
  add_text(sim, "file", "FILE", raw.file,
           "service file or JSON configuration to run with simulated clients; without one, plain "
           "nodes run");
  declare_service_options(sim, raw);
  add_integer(sim, "--nodes", raw.nodes, 0, base::kNodesMax, "number of nodes; 0: random, 1 to 9");
  add_real(sim, "--seconds", raw.seconds, 1, 100000,
           "virtual seconds per run; only permanent faults extend into the last 6");
  add_text(sim, "--seed", "NUMBER", raw.seed, "run this one seed");
  add_text(sim, "--seeds", "FIRST..LAST", raw.seeds, "run a range of seeds, such as 1..10000")
      .excludes("--seed");
  add_text(
      sim, "--faults", "LIST", raw.faults,
      "all, none, or some of: crash pause partition block cut refuse slow late drift "
      "duplicate corrupt forge delay poor power_cut disk_slow disk_full disk_error disk_damage "
      "disk_wipe disk_cut disk_copy shutdown, "
      "separated by commas; disk: power_cut to disk_damage; all: crash to forge and, with a "
      "JSON configuration, disk and wipes of redundant disks; with a service file, all but poor");
  add_integer(sim, "--fault-count", raw.fault_count, 0, kFaultsMax,
              "faults per run; 0: random, 1 to 12");
  add_text(sim, "--only-faults", "LIST", raw.only_faults,
           "inject only the faults with these numbers, or none (to reproduce a failure)");
  add(sim, "--draw", "all|none", take_choice(raw.draw, kDraw),
      "all: also randomize failure timeout, latency, capacities and permanent faults; "
      "none: fixed values")
      .shown_default("all");
  add(sim, "--agents", "chatroom|echo|creatures|both", take_choice(raw.agents, kAgents),
      "agents to run; creatures: fuzz agents that use every effect; both: chatroom or creatures, "
      "chosen per seed")
      .shown_default("both");
  add(sim, "--lab", "none|threephase|paxos", take_choice(raw.lab, kLabs),
      "run a lab's protocol instead of --agents, including the master's crash commands")
      .shown_default("none");
  add_text(sim, "--path", "SETTINGS", raw.path,
           "quality of all paths, in both directions, separated by commas: rate_kbit=256 "
           "delay_ms=50 (one way) queue_kib=64 loss_percent=1; drawn: random");
  add_flag(sim, "--healthy", raw.healthy,
           "inject only degraded links; check that all nodes connect, no session ends and every "
           "message arrives");
  add_integer(sim, "--silence-ms-max", raw.silence_ms_max, 0, 60000,
              "upper bound of the adaptive failure timeout; 0: 3000 with degraded links, otherwise "
              "no adaptation");
  add_real(sim, "--broadcasts-per-s", raw.broadcasts_per_s, 0, 1e6,
           "chatroom broadcasts per second, over all nodes")
      .shown_default("20; 0 with FILE");
  add_integer(sim, "--unacked-kib-max", raw.unacked_kib_max, 0, 1 << 20,
              "KiB of unacknowledged records per peer before backpressure applies to clients; 0: "
              "random, or 64 with --draw none");
  add_integer(sim, "--long-text-bytes", raw.long_text_bytes, 1, kLongTextBytesMax,
              "size of large broadcasts (1% of all)");
  add_integer(sim, "--jobs", raw.jobs, 1, 256, "number of parallel runs")
      .shown_default("one for each core");
  add_text(sim, "--script", "FILE", raw.script,
           "run the scenario in this file and print its trace");
  add_text(sim, "--record", "FILE", raw.record,
           "record the scenario, the first seed, or the first failing seed (which is always "
           "recorded); view it with ovid draw");
  add_flag(sim, "--no-shrink", raw.no_shrink, "report a failed run as it is");
  add_flag(sim, "--coverage", raw.coverage, "print how often each rare state was reached");
  add_flag(sim, "--json", raw.json, "print the result as one JSON object");
  add_flag(sim, "--trace", raw.trace, "print every event of the first seed");
}

std::variant<SimOptions, std::string> sim_options_of(const RawSim& raw) {
  SimOptions options;
  if (const auto wrong = choose_seed_range(raw.seed, raw.seeds, options.seeds)) return *wrong;
  if (raw.seed.empty() && raw.only_faults.empty() && raw.reduction.empty() && !raw.json)
    options.note = single_seed_note(raw.seeds);
  options.only_faults = raw.only_faults;
  sim::CampaignOptions& campaign = options.campaign;
  std::vector<config::Configuration> files;
  if (const auto wrong = read_files(raw, files)) return *wrong;
  campaign.mode = mode_of(raw, files);
  if (const std::string_view option = service_option_in(raw);
      !option.empty() && !std::holds_alternative<sim::ServiceMode>(campaign.mode))
    return fmt::format("{} needs a service file", option);
  if (raw.strict && (raw.trace || !raw.script.empty()))
    return "--strict cannot be combined with --trace or --script";
  if (const auto wrong = choose_faults(raw, campaign)) return *wrong;
  campaign.nodes = raw.nodes == 0 && !raw.script.empty() ? kScriptNodes : raw.nodes;
  campaign.length = std::chrono::microseconds(static_cast<std::int64_t>(raw.seconds * 1e6));
  campaign.draw = raw.draw;
  campaign.fault_count = raw.fault_count;
  const bool grid = !files.empty();
  if (grid) simulate_files(raw, std::move(files), options);
  if (const auto wrong = choose_part(raw, campaign)) return *wrong;
  const double broadcasts = raw.broadcasts_per_s >= 0 ? raw.broadcasts_per_s
                            : grid                    ? 0
                                                      : kBroadcastsPerSecond;
  campaign.broadcasts = broadcasts > 0;
  campaign.broadcasts_per_s = grid && broadcasts == 0 ? kBroadcastsPerSecond : broadcasts;
  campaign.links = link::Config::for_grid({}, campaign.nodes, campaign.nodes);
  if (std::holds_alternative<sim::ServiceMode>(campaign.mode))
    campaign.links.first_window_records = link::kServiceWindowRecords;
  campaign.links.silence_max = silence_max_of(raw, campaign);
  campaign.unacked_bytes_max = static_cast<std::size_t>(raw.unacked_kib_max) << 10;
  campaign.long_text_bytes = static_cast<std::size_t>(raw.long_text_bytes);
  campaign.make_agents = raw.agents == SimAgents::Echo ? make_echo : make_chatroom;
  choose_lab(raw.lab, campaign);
  if (raw.script.empty() && faults_wanted(campaign) &&
      !sim::room_for_faults(campaign.nodes == 0 ? base::kNodesMax : campaign.nodes, campaign.length,
                            sim::has_workload(campaign.mode)))
    return fmt::format("--faults {}: no fault fits into {} s of {}; use --faults none", raw.faults,
                       raw.seconds, nodes_text(campaign.nodes));
  options.kinds = raw.kinds;
  options.jobs = raw.jobs;
  options.script = raw.script;
  options.trace = raw.trace;
  options.json = raw.json;
  options.strict = raw.strict;
  options.coverage = raw.coverage;
  options.record = raw.record;
  options.shrink = !raw.no_shrink;
  options.command = command_of(raw);
  return options;
}

std::optional<std::string> read_case(const std::string& argument, sim::Reduction& into) {
  auto reduction = sim::parse_reduction(argument);
  if (std::string text; !reduction && read_file(argument, text, kScriptBytesMax).empty())
    reduction = sim::parse_reduction(base::halves_of(text, '\n').first);
  if (!reduction)
    return fmt::format("--case {} is neither a case from a report nor a file that has one",
                       argument);
  into = *std::move(reduction);
  return std::nullopt;
}

}  // namespace ovid::app
