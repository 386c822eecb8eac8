#include "runtime/server/options/box_options.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/legacy_json/interface.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"
#include "platform/os/environment.hpp"
#include "platform/os/files.hpp"
#include "platform/os/journal.hpp"
#include "platform/zeromq/now.hpp"
#include "platform/zeromq/resolver.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "replication/config/registry.hpp"
#include "runtime/server/node/box_directory.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {
namespace {

constexpr int kBoxPortMax = 65535;
constexpr int kDelayMsMax = 60'000;
/// For all lookups that match another spelling of an address to its box, and for each later one.
constexpr std::chrono::seconds kAliasLookupMax{6};
constexpr std::chrono::milliseconds kAliasLookupMin{100};

/// "5..50" in ms, or "5"; nullopt if it is neither.
std::optional<std::pair<base::Duration, base::Duration>> read_delay(std::string_view text) {
  const std::size_t dots = text.find("..");
  const auto min = base::read_integer(text.substr(0, dots), 0, kDelayMsMax);
  const auto max = dots == std::string_view::npos
                       ? min
                       : base::read_integer(text.substr(dots + 2), 0, kDelayMsMax);
  if (!min || !max || *min > *max) return std::nullopt;
  return std::pair(std::chrono::milliseconds(*min), std::chrono::milliseconds(*max));
}

bool is_loopback(const std::string& host) {
  return host.starts_with("127.") || host == "::1";
}

/// Where the nodes of the grid are.
void place(NodeOptions& options, const config::Configuration& grid) {
  bool within_this_machine = true;
  for (std::size_t i = 0; i < grid.boxes.size(); ++i) {
    const config::Box& box = grid.boxes[i];
    options.mesh.elsewhere[{static_cast<std::uint16_t>(i)}] = {box.host, box.port};
    within_this_machine = within_this_machine && is_loopback(box.host);
  }
  if (!within_this_machine && options.links.silence_max == base::Duration{})
    options.links.silence_max = link::kSilenceMax;
  options.links.long_bodies = options.links.silence_max == base::Duration{};
}

/// Where programs can listen to the events of the box: in a socket file, unless a port is chosen.
FeedOptions feed_of_box(const CLI::App& run, RawNode raw, const std::string& grid,
                        const Surroundings& surroundings) {
  const bool chosen = !is_open(run, "--feed") || raw.feed.port > 0;
  if (!chosen) raw.feed.in_file = true;
  const int base_port = raw.base_port - raw.id;
  FeedOptions feed = feed_of(raw.feed, {grid, base_port}, raw.id, surroundings.variable);
  feed.chosen = chosen;
  return feed;
}

/// The interactive agents that this box may host.
std::vector<config::PhysicalId> interactive_agents(const BoxOptions& here) {
  std::vector<config::PhysicalId> found;
  for (const auto& [id, plan] : here.grid.agents)
    if ((plan.box == here.box || std::ranges::count(plan.boxes, here.box) > 0) &&
        kind_of(here.kinds, plan).talks_to_person)
      found.push_back(id);
  return found;
}

/// Takes the applied file of a neighboring box if the given one cannot lead to the grid: it lacks
/// this box, which was added later, or it lists no peer and the box has lost its data.
void replace_outdated_file(config::Configuration& service, const RawBox& raw,
                           const AgentKinds& kinds) {
  const std::string directory = raw.data + "/" + service.name;
  if (find_box(service, raw.box) &&
      (service.boxes.size() > 1 ||
       is_service_store(disk::peek_identity(directory + "/" + service.boxes[0].name))))
    return;
  std::string text;
  if (!read_file(newest_applied_file(directory), text).empty()) return;
  ParsedFile file = parse_service(text, kinds);
  if (const auto* loader = workers::worker_loader(kinds); loader && loader->transient_failure())
    throw base::CannotStart(*loader->transient_failure());
  auto* applied = std::get_if<config::Configuration>(&file);
  if (!applied || applied->name != service.name || !find_box(*applied, raw.box)) return;
  // The process already has the variables of the given file.
  applied->environment = std::move(service.environment);
  applied->secrets = std::move(service.secrets);
  service = std::move(*applied);
}

std::string missing_secrets_error(const config::Configuration& service) {
  std::vector<std::string> missing;
  std::ranges::copy_if(service.secrets, std::back_inserter(missing), is_set_by_service);
  if (missing.empty()) return {};
  return fmt::format(
      "the environment lacks {}, which the service file lists in `secrets`; export each secret, "
      "or add it to secrets.env beside the installed service file (systemd) or to the Secret "
      "{}-secrets (Kubernetes)",
      fmt::join(missing, ", "), service.name);
}

using BoxOrError = std::variant<NodeOptions, Answer, std::string>;

bool has_default_log(const CLI::App& run, const RawBox& raw) {
  return raw.log_folder.empty() && !raw.debug && is_open(run, "--log-level");
}

/// What both kinds of box have in common, or an error if the grid has no such box.
BoxOrError common_options(const CLI::App& run, RawBox& raw, const Surroundings& surroundings,
                          const config::Configuration& grid) {
  const auto box = find_box(grid, raw.box);
  if (!box)
    return fmt::format("{} has no box {}; there are {}", raw.file, raw.box, names_of_boxes(grid));
  const config::Box& own = grid.boxes[*box];
  raw.node.id = static_cast<int>(*box);
  raw.node.nodes = static_cast<int>(grid.boxes.size());
  raw.node.nodes_here = std::min(raw.node.nodes_here, raw.node.nodes);
  if (raw.node.nodes_here == 0)
    raw.node.nodes_here =
        static_cast<int>(std::ranges::count(grid.boxes, own.host, &config::Box::host));
  complete_node(run, surroundings.variable, raw.node);
  NodeOptions options = options_of(raw.node);
  place(options, grid);
  raw.node.base_port = own.port;
  options.feed = feed_of_box(run, raw.node, compat::grid_name(grid), surroundings);
  if (raw.debug) options.log.severity = base::Severity::Debug;
  if (!raw.log_folder.empty())
    options.log_file = fmt::format("{}/{}.log", raw.log_folder, own.name);
  options.box = {.grid = grid,
                 .box = *box,
                 .kinds = surroundings.kinds,
                 .file = raw.file,
                 .key = raw.node.key};
  return options;
}

BoxOrError json_box(const CLI::App& run, RawBox& raw, const Surroundings& surroundings,
                    const config::Configuration& grid, const compat::Disturbance& disturbance) {
  if (!raw.probe_socket.empty()) return "--probe-socket requires a service file";
  BoxOrError made = common_options(run, raw, surroundings, grid);
  auto* const options = std::get_if<NodeOptions>(&made);
  if (!options) return made;
  BoxOptions& box = options->box;
  options->links.grid = compat::grid_name(grid);
  options->data = raw.data;
  // A box keeps what it has when other boxes get more agents.
  options->store = {.grid = box.name(), .nodes = 1, .node = 0, .agents = {}};
  box.matches_store = !grid.agents.empty() && !raw.data.empty();
  box.disturbance = disturbance;
  if (raw.seed >= 0) box.seed = static_cast<std::uint64_t>(raw.seed);
  if (has_default_log(run, raw)) options->log = log_beside_chat(options->log);
  const auto readers = interactive_agents(box);
  if (readers.empty() || raw.input_for_none) return made;
  box.reader = compat::address_of(grid, readers.front()).agent;
  if (readers.size() > 1)
    options->remarks.push_back(
        fmt::format("{} agents are interactive; only agent {} reads the terminal", readers.size(),
                    readers.front().value));
  return made;
}

/// Its identity is its name, and its node id and peers are only known once it runs.
BoxOrError service_box(const CLI::App& run, RawBox& raw, const Surroundings& surroundings,
                       config::Configuration service) {
  if (!is_open(run, "--loss") || !raw.delay_ms.empty())
    return "--loss and --delay-ms require a JSON configuration; use `ovid sim` to inject faults";
  if (const std::string error = missing_secrets_error(service); !error.empty()) {
    print_diagnostic(base::Severity::Error, fmt::format("ovid: {}\n", error));
    return Answer{"", 1};
  }
  replace_outdated_file(service, raw, surroundings.kinds);
  BoxOrError made = common_options(run, raw, surroundings, service);
  auto* const options = std::get_if<NodeOptions>(&made);
  if (!options) return made;
  BoxOptions& box = options->box;
  if (const auto& bind = service.boxes[box.box].bind; bind && !options->mesh.bind)
    options->mesh.bind = net::Address{bind->host, bind->port};
  options->mesh.nodes = options->links.nodes = cluster::kBoxesMax;
  options->mesh.dynamic = options->links.dynamic = true;
  options->links.grid = service.name;
  options->links.first_window_records = link::kServiceWindowRecords;
  options->data = raw.data.empty() ? "" : raw.data + "/" + service.name;
  options->store = {.grid = service.name + "/" + box.name(), .nodes = 1, .node = 0, .agents = {}};
  // Subscribers use the mesh port.
  if (!options->feed.chosen && !raw.node.feed.none) options->feed.endpoint = "inproc://feed";
  box.trust_local_keys = raw.trust_local_keys;
  box.probe_socket = raw.probe_socket;
  for (const auto& [name, value] : service.environment)
    if (const char* own = std::getenv(name.c_str()); own && own != value)
      options->remarks.push_back(
          fmt::format("the inherited variable {} overrides the value in [environment]", name));
  if (interactive_agents(box).empty()) return made;
  if (has_default_log(run, raw)) options->log = log_beside_chat(options->log);
  // The supervisor forwards lines, wherever the agent is placed.
  if (!raw.input_for_none) box.reader = agent::AgentId{1};
  return made;
}

}  // namespace

std::optional<std::size_t> find_box(const config::Configuration& grid, const std::string& text) {
  const auto place_of = [&grid](const auto& is_it) -> std::optional<std::size_t> {
    const auto found = std::find_if(grid.boxes.begin(), grid.boxes.end(), is_it);
    if (found == grid.boxes.end()) return std::nullopt;
    return static_cast<std::size_t>(found - grid.boxes.begin());
  };
  const auto named = place_of([&](const config::Box& each) { return each.name == text; });
  const std::size_t colon = text.rfind(':');
  if (named || colon == std::string::npos) return named;
  const auto port = base::read_integer(text.substr(colon + 1), 1, kBoxPortMax);
  if (!place_of([&](const config::Box& each) { return each.port == port; })) return std::nullopt;
  const bool in_brackets = text.starts_with('[') && text[colon - 1] == ']';
  const auto host = canonical_host(in_brackets ? text.substr(1, colon - 2) : text.substr(0, colon));
  if (!host) return std::nullopt;
  if (const auto same = place_of(
          [&](const config::Box& each) { return each.host == *host && each.port == port; }))
    return same;
  const base::Time deadline = net::now() + kAliasLookupMax;
  const auto resolved = [deadline](const std::string& name) {
    if (net::is_numeric_host(name)) return name;
    const auto addresses =
        net::resolve(name, std::max<base::Duration>(deadline - net::now(), kAliasLookupMin))
            .addresses;
    return addresses.empty() ? name : addresses.front();
  };
  const std::string address = resolved(*host);
  return place_of(
      [&](const config::Box& each) { return each.port == port && resolved(each.host) == address; });
}

std::string usual_spelling(std::string argument) {
  if (argument == "-log") return "--log=.";  // a switch there
  for (const std::string_view name : {"-master", "-loss", "-debug", "-log"})
    if (argument.starts_with(name) &&
        (argument.size() == name.size() || argument[name.size()] == '='))
      return "-" + argument;
  return argument;
}

void declare_run(CLI::App& run, RawBox& raw) {
  add_text(run, "file", "FILE", raw.file, "service file or JSON configuration").required();
  add_text(run, "box", "BOX", raw.box,
           "name of the box to run; in a JSON configuration, its address")
      .required();
  add_integer(run, "--master", raw.node.master_port, 0, kBoxPortMax,
              "TCP port for a lab master; 0: none");
  add_text(run, "--data", "DIR", raw.data, "data directory, created on demand")
      .shown_default(raw.data);
  add_real(run, "--loss", raw.loss, 0, 1,
           "with a JSON configuration: fraction of messages between agents to drop");
  add_text(run, "--delay-ms", "A..B", raw.delay_ms,
           "with a JSON configuration: delay of messages between agents, in ms");
  add_integer(run, "--seed", raw.seed, -1, 2'000'000'000,
              "seed for --loss and --delay-ms; -1: random");
  add_flag(run, "--no-input", raw.input_for_none, "do not read standard input");
  add_text(run, "--log", "DIR", raw.log_folder, "log to DIR/BOX.log instead of standard error");
  add_flag(run, "--debug", raw.debug, "same as --log-level debug");
  add_flag(run, "--trust-local-keys", raw.trust_local_keys,
           "also accept the keys in FILE that were not applied, to recover from a lost key");
  add_text(run, "--probe-socket", "PATH", raw.probe_socket,
           "answer `ovid probe` on this Unix socket; needs a service file");
  declare_running(run, raw.node);
  option_of(run, "--feed").shown_default("ipc");
}

std::variant<NodeOptions, Answer, std::string> box_options_of(const CLI::App& run, RawBox& raw,
                                                              const Surroundings& surroundings) {
  const auto delay = read_delay(raw.delay_ms.empty() ? "0" : raw.delay_ms);
  if (!delay) return fmt::format("--delay-ms {} is not A..B, 0..{}", raw.delay_ms, kDelayMsMax);
  std::vector<int> masters;
  if (raw.node.master_port > 0) masters.push_back(raw.node.master_port);
  auto file = read_configuration(raw.file, surroundings.kinds, masters);
  if (const auto* unusable = std::get_if<Unusable>(&file)) return Answer{"", unusable->exit_status};
  auto& grid = std::get<config::Configuration>(file);
  if (grid.is_service()) return service_box(run, raw, surroundings, std::move(grid));
  return json_box(run, raw, surroundings, grid, {raw.loss, delay->first, delay->second});
}

}  // namespace ovid::app
