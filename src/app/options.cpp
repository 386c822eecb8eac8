#include "app/options.hpp"

#include <algorithm>
#include <any>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "app/commands/entities/entities_options.hpp"
#include "app/commands/labs/paxos_compare.hpp"
#include "app/commands/labs/paxos_config.hpp"
#include "app/commands/monitor/feed_file.hpp"
#include "app/commands/status/status_options.hpp"
#include "app/features_command.hpp"
#include "app/launch/lab_commands.hpp"
#include "platform/cli/commands.hpp"

namespace ovid::app {
namespace {

auto operator_options(const Surroundings& surroundings) {
  return [&surroundings](const CLI::App& command, OperatorOptions& typed) {
    return operator_options_of(command, typed, surroundings.kinds);
  };
}

/// A newcomer needs these, in this order.
std::vector<Command> basic_commands(const Surroundings& surroundings) {
  const auto options = operator_options(surroundings);
  return {
      command("new",
              {"NAME [--go|--js|--ts|--python|--cpp] | --update [DIR]",
               "create a project with a workflow and its tests",
               "--go --js --ts --python --cpp --update", "shop"},
              declare_new, new_options_of),
      command<PythonOptions>(
          "test",
          {"[arguments of pytest]", "run tests in Python with pytest", "", "-q -k transfer"},
          [](CLI::App&, PythonOptions&) {}, as_typed<PythonOptions>),
      command("grid",
              {"FILE [options] [-- options of run]", "run all local boxes of a service file",
               "--watch --build --fresh --terminal --restart", "examples/store.toml"},
              declare_grid_command, as_typed<GridOptions>),
      command("call",
              {"FILE [AGENT] TEXT [JSON] [options]", "call a workflow, an entity or an agent",
               "--idempotency-key --wait --box --timeout --key",
               "shop.toml Order/17/place '{\"cents\": 450}'\n"
               "shop.toml Order/17/result --wait 30\n"
               "examples/store.toml kv 'get colour'"},
              declare_call, options),
      command("status",
              {"FILE [options]", "show the health of a running service",
               "--serve --json --wait --box --probe --key", "examples/store.toml"},
              declare_status, options),
      command("entities",
              {"FILE [AGENT] ACTION [WHAT] [options]",
               "list, inspect and repair workflows and entities",
               "--status --since --all --json --yes --key",
               "shop.toml workflows --status failed\nshop.toml show Order/17"},
              declare_entities, options),
  };
}

std::vector<Command> service_commands(const Surroundings& surroundings) {
  const auto box_options = [&surroundings](const CLI::App& run, RawBox& raw) {
    return box_options_of(run, raw, surroundings);
  };
  return {
      command("examples",
              {"[DIR]", "copy the manual's examples into a new directory", "", "samples"},
              declare_examples, as_typed<ExamplesOptions>),
      command("run",
              {"FILE BOX [options]", "run one box of a service file",
               "--data --log --log-level --record --no-input", "examples/store.toml a"},
              declare_run, box_options),
      command(
          "check",
          {"FILE [options]", "validate a service file", "--master-ports", "examples/store.toml"},
          declare_check, as_typed<CheckOptions>),
      command("plan",
              {"FILE [options]", "show a service file as a table and a diagram", "--output",
               "examples/store.toml -o store.svg"},
              declare_plan, as_typed<PlanOptions>),
      command("deploy",
              {"FILE --to systemd|kubernetes [options]", "write the files that deploy a service",
               "--to --output --image", "examples/store.toml --to systemd"},
              declare_deploy, as_typed<DeployOptions>),
      command("keys",
              {"FILE [options]", "create or rotate the keys of a grid",
               "--rotate --retire --operator --observer --nodes --dir", "store.toml"},
              declare_keys, keys_options_of),
  };
}

std::vector<Command> operator_commands(const Surroundings& surroundings) {
  const auto options = operator_options(surroundings);
  return {
      command("apply",
              {"FILE [options]", "change a running service to match its file",
               "--yes --dry-run --delete-data --rebalance --abort --key",
               "examples/store.toml --dry-run"},
              declare_apply, options),
      command("upgrade",
              {"FILE [options]", "finalize an upgrade: raise the level of a running service",
               "--yes --dry-run --key", "examples/store.toml --dry-run"},
              declare_upgrade, options),
      command("backup",
              {"FILE AGENT -o BACKUP [options]", "save the state of a running agent",
               "--output --key", "examples/store.toml kv -o kv.backup"},
              declare_backup, options),
      command("restore",
              {"FILE {AGENT SOURCE... | AGENT=SOURCE...} [options]",
               "restore agents from backups or data directories",
               "--from-agent --delete-data --salvage --skip-call --dry-run --key",
               "examples/store.toml kv kv.backup"},
              declare_restore, options),
      command("resume",
              {"FILE AGENT [options]", "let a restored application run", "--key", "shop.toml shop"},
              declare_resume, options),
      command("purge",
              {"FILE [options]", "remove deleted data from the disks of a running service",
               "--timeout --key", "shop.toml"},
              declare_purge, options),
  };
}

std::vector<Command> monitoring_commands(const Surroundings& surroundings) {
  const auto doctor_options = [&surroundings](const CLI::App& doctor, RawDoctor& raw) {
    complete_node(doctor, surroundings.variable, raw.node);
    return doctor_options_of(raw);
  };
  const auto with_feeds = [&surroundings](const CLI::App& command, auto& options) {
    complete_feeds(command, surroundings, read_feed_file, options.feeds);
    return as_typed(options);
  };
  return {
      watch_command(surroundings, read_feed_file),
      command("top",
              {"[FILE] [id...] [options]", "show live statistics of a grid",
               "--config --nodes --base-port --once", "examples/store.toml"},
              declare_top, with_feeds),
      command("metrics",
              {"[FILE] [id...] [options]", "export metrics to Prometheus",
               "--config --nodes --base-port --port --listen", "--nodes 3 --port 9600"},
              declare_metrics, with_feeds),
      command("probe",
              {"SOCKET [options]", "check the health of a box in a container", "--live",
               "probe.socket --live"},
              declare_probe, as_typed<ProbeOptions>),
      command("doctor",
              {"[FILE] [options]", "diagnose why nodes do not connect",
               "--config --nodes --base-port --key --json", "--nodes 3"},
              declare_doctor, doctor_options),
      command("record",
              {"[FILE] [id...] [options]", "record the events of running nodes",
               "--config --nodes --base-port --output --seconds", "--seconds 10 -o run.ovr"},
              declare_record, with_feeds),
  };
}

std::vector<Command> testing_commands(const Surroundings& surroundings) {
  const auto sim_options = [&surroundings](RawSim& raw) {
    raw.program = surroundings.program;
    return sim_options_of(raw);
  };
  const auto explore_options = [&surroundings](ExploreOptions& options) {
    options.program = surroundings.program;
    return as_typed(options);
  };
  return {
      command("sim",
              {"[FILE] [options]", "run grids in the deterministic simulator",
               "--network --apply --require-replies --seed --seeds --seconds --faults --record "
               "--trace",
               "examples/store.toml --seeds 1..20"},
              declare_sim, sim_options),
      command("explore",
              {"FILE [options]", "search workflows, entities or agents for bugs",
               "--network --seconds --exhaustive --restarts --vary --strict --replay --record "
               "--serve",
               "shop.toml --strict\nexamples/python/raft.toml --network unreliable"},
              declare_explore, explore_options),
      command<PythonOptions>(
          "python", {"[arguments of Python]", "run the Python that can import ovid", "", "load.py"},
          [](CLI::App&, PythonOptions&) {}, as_typed<PythonOptions>),
      command(
          "maelstrom",
          {"test --bin FILE [options]", "run Maelstrom's tests on a program in any language",
           "--bin --workload --node-count --time-limit --rate --nemesis --seed --seeds --strict",
           "test -w echo --bin ./solution --node-count 1"},
          declare_maelstrom, maelstrom_options_of),
      command("replay",
              {"FILE [options]", "replay one node of a recording, for debugging", "--node --at",
               "run.ovr --node 2"},
              declare_replay, as_typed<ReplayOptions>),
      command("linearizable",
              {"FILE [options]", "check a history for linearizability",
               "--model --config --seconds --output", "history.edn -o violation.svg"},
              declare_linearizable, as_typed<LinearizableOptions>),
      command("transactions",
              {"FILE [options]", "check a history of transactions for isolation anomalies",
               "--model", "history.edn --model serializable"},
              declare_transactions, as_typed<TransactionsOptions>),
      command<BenchOptions>(
          "bench", {"[figures] [options]", "run the benchmarks (ovid-bench)", "", "latency"},
          [](CLI::App&, BenchOptions&) {}, as_typed<BenchOptions>),
  };
}

std::vector<Command> inspection_commands(const Surroundings& surroundings) {
  return {
      command("show", {"FILE...", "print recordings as text", "", "run.ovr"}, declare_show,
              as_typed<ShowOptions>),
      command("draw",
              {"FILE... [options]", "draw recordings as a sequence or space-time diagram",
               "--output --window --svg", "run.ovr -o run.html"},
              declare_draw, draw_options_of),
      command("data",
              {"DIR [options]", "inspect, verify or compact a data directory",
               "--verify --dump --compact", "ovid-data --verify"},
              declare_data, data_options_of),
      command<std::monostate>(
          "features", {"[options]", "list the optional features of this build", "", "| grep curve"},
          [](CLI::App&, std::monostate&) {},
          [&surroundings](std::monostate) {
            return as_typed(Answer{feature_table(surroundings.kinds)});
          }),
  };
}

std::vector<Command> lab_commands(const Surroundings& surroundings) {
  return {
      node_command(surroundings),
      chat_command(surroundings),
      command("paxos-config",
              {"F CLIENTS manual|script", "generate a JSON configuration for the Paxos lab", "",
               "1 2 manual"},
              declare_paxos_config, paxos_config_of),
      command("paxos-compare", {"FILE...", "check that replica logs agree", "", "1.log 2.log"},
              declare_paxos_compare, paxos_compare_of),
  };
}

std::vector<CommandGroup> command_groups(const Surroundings& surroundings) {
  return {{"Basic commands", basic_commands(surroundings)},
          {"Service commands", service_commands(surroundings)},
          {"Testing commands", testing_commands(surroundings)},
          {"Operator commands", operator_commands(surroundings)},
          {"Monitoring commands", monitoring_commands(surroundings)},
          {"Inspection commands", inspection_commands(surroundings)},
          {"Chat and lab commands", lab_commands(surroundings)}};
}

std::vector<CommandHint> command_hints(const std::string& program) {
  const auto line = [&](const char* arguments) { return "`" + program + " " + arguments + "`"; };
  return {
      {{"init", "create", "generate", "scaffold", "setup"},
       line("new NAME") + " creates a project"},
      {{"dev", "develop", "reload", "restart"},
       line("grid FILE --watch") + " runs a service file, and restarts it after each edit"},
      {{"start", "up", "serve", "server", "launch"},
       line("grid FILE") + " runs all local boxes of a service file, and " + line("run FILE BOX") +
           " runs one"},
      {{"stop", "down", "kill", "shutdown", "quit"},
       "press Ctrl-C where " + line("grid") + " or " + line("run") +
           " runs, which keeps the data; on a deployed host, run `systemctl stop ovid.target`"},
      {{"ps", "ls", "list", "info", "health"}, line("status FILE") + " shows a running service"},
      {{"workflow", "workflows", "wf"},
       line("entities FILE workflows") + " lists workflows, and " +
           line("call FILE TYPE/KEY/METHOD") + " starts one"},
      {{"entity", "parked", "stuck", "failed", "errors", "task", "tasks", "timers", "sends",
        "retry", "refuse", "drop", "terminate", "forget", "describe", "inspect", "history"},
       line("entities FILE ACTION") + " inspects and repairs workflows and entities; " +
           line("entities --help") + " lists the actions"},
      {{"signal", "cancel", "result", "query", "invoke"},
       line("call FILE TYPE/KEY/METHOD") +
           " calls an entity or a workflow; METHOD may also be a signal, `cancel` or `result`"},
      {{"ui", "web", "dashboard"}, line("status FILE --serve") + " serves the status page"},
      {{"doc", "docs", "man", "manual"}, line("--help") + " says where the manual is"},
      {{"log", "logs"},
       line("grid") + " and " + line("run") +
           " log to standard error; on a deployed host, use `journalctl`"},
      {{"clean", "reset"}, line("grid FILE --fresh") + " deletes the data, and starts empty"},
      {{"validate", "lint"}, line("check FILE") + " validates a service file"},
  };
}

constexpr Help kProgramHelp{
    "COMMAND [options]",
    "Ovid: build, test and run durable workflows and distributed services on ZeroMQ",
    "--help --version", "new shop\ngrid shop/shop.toml --watch\nentities shop/shop.toml workflows",
    "The manual begins at docs/README.md in Ovid's source tree. The Debian package\n"
    "installs it in /usr/share/doc/ovid."};

/// Every command answers these options, even one that passes all others on.
bool is_question(std::string_view option) {
  return option == "--help" || option == "--help-all" || option == "--version";
}

template <std::size_t Index = 0>
Parsed as_parsed(std::any& options) {
  using Options = std::variant_alternative_t<Index, Parsed>;
  if constexpr (Index + 1 < std::variant_size_v<Parsed>)
    if (options.type() != typeid(Options)) return as_parsed<Index + 1>(options);
  return std::any_cast<Options>(std::move(options));
}

Parsed parse_words(const std::vector<std::string>& words, const Surroundings& surroundings) {
  std::any options = read_command(words, kProgramHelp, command_groups(surroundings), surroundings,
                                  command_hints(surroundings.invocation));
  return as_parsed(options);
}

Parsed parse_maelstrom(const std::vector<std::string>& words, const Surroundings& surroundings) {
  // The parser would give what follows "--" to no command, because `test` has filled its list.
  const auto end = std::find(words.begin(), words.end(), "--");
  Parsed parsed = parse_words({words.begin(), end}, surroundings);
  if (auto* answer = std::get_if<Answer>(&parsed); answer != nullptr && answer->exit_code != 0)
    answer->exit_code = kMaelstromUsageStatus;
  if (auto* run = std::get_if<MaelstromOptions>(&parsed); run != nullptr && end != words.end()) {
    std::vector<std::string>& arguments = run->test.program.arguments;
    arguments.insert(arguments.end(), end + 1, words.end());
  }
  return parsed;
}

}  // namespace

Parsed parse(int argc, const char* const* argv, const Surroundings& surroundings) {
  std::vector<std::string> words = command_words(argc, argv);
  const std::string word = words.empty() ? "" : words[0];
  if (word == "bench" && words.back() != "--version")
    return BenchOptions{std::vector<std::string>(words.begin() + 1, words.end())};
  if ((word == "test" || word == "python") && !(words.size() == 2 && is_question(words[1])))
    return PythonOptions{word == "test", std::vector<std::string>(words.begin() + 1, words.end()),
                         surroundings.kinds};
  if (word == "maelstrom") return parse_maelstrom(words, surroundings);
  if (word == "run") std::ranges::transform(words, words.begin(), usual_spelling);
  return parse_words(words, surroundings);
}

}  // namespace ovid::app
