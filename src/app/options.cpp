#include "app/options.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "app/commands/labs/paxos_compare.hpp"
#include "app/commands/labs/paxos_config.hpp"
#include "app/features_command.hpp"
#include "cli/arguments.hpp"
#include "cli/help.hpp"
#include "cli/suggestion.hpp"
#include "core/base/shown.hpp"
#include "os/version.hpp"

namespace ovid::app {
namespace {

using ParsedOrError = std::variant<Parsed, std::string>;

struct Command {
  std::string name;
  Help help;
  std::function<void(CLI::App&)> declare;
  /// After the parser has read the command line.
  std::function<ParsedOrError(const CLI::App&, const AgentKinds&)> options;
};

/// Tells a command which agents there are, if it needs to know.
template <typename Raw>
void give_kinds([[maybe_unused]] Raw& raw, [[maybe_unused]] const AgentKinds& kinds) {
  if constexpr (requires { raw.kinds = kinds; }) raw.kinds = kinds;
}

/// `options_of` makes options, or an error, of what has been typed; it may ask the parser what that
/// was.
template <typename Raw, typename OptionsOf>
Command command(const char* name, const Help& help, void (*declare)(CLI::App&, Raw&),
                OptionsOf options_of) {
  const auto raw = std::make_shared<Raw>();
  const auto options = [raw, options_of](const CLI::App& app) {
    if constexpr (std::is_invocable_v<OptionsOf, const CLI::App&, Raw&>)
      return options_of(app, *raw);
    else
      return options_of(*raw);
  };
  return {name, help, [raw, declare](CLI::App& app) { declare(app, *raw); },
          [raw, options](const CLI::App& app, const AgentKinds& kinds) {
            give_kinds(*raw, kinds);
            auto made = options(app);
            return std::visit([](auto& one) { return ParsedOrError(std::move(one)); }, made);
          }};
}

/// Options that are right as typed.
template <typename Options>
std::variant<Options, std::string> as_typed(const Options& options) {
  return options;
}

std::vector<Command> service_commands(const Surroundings& surroundings) {
  const auto box_options = [&surroundings](const CLI::App& run, RawBox& raw) {
    return box_options_of(run, raw, surroundings);
  };
  return {
      command("new",
              {"NAME [--go|--js|--ts|--python|--cpp] | --update [DIR]",
               "create a project with an application and its test",
               "--go --js --ts --python --cpp --update", "shop"},
              declare_new, new_options_of),
      command("examples",
              {"[DIR]", "copy the manual's examples into a new directory", "", "samples"},
              declare_examples, as_typed<ExamplesOptions>),
      command("grid",
              {"FILE [options] [-- options of run]", "run all local boxes of a configuration",
               "--watch --build --fresh --terminal --restart", "examples/store.toml"},
              declare_grid_command, as_typed<GridOptions>),
      command("run",
              {"FILE BOX [options]", "run one box of a configuration",
               "--data --log --log-level --record --no-input", "examples/store.toml a"},
              declare_run, box_options),
      command(
          "check",
          {"FILE [options]", "validate a configuration", "--master-ports", "examples/store.toml"},
          declare_check, as_typed<CheckOptions>),
      command("plan",
              {"FILE [options]", "show a configuration as a table and a diagram", "--output",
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
  const auto options = [&surroundings](OperatorOptions& typed) {
    return operator_options_of(typed, surroundings.kinds);
  };
  return {
      command(
          "call",
          {"FILE AGENT TEXT [JSON] [options]", "send a request to an agent",
           "--idempotency-key --wait --box --timeout --key", "examples/store.toml kv 'get colour'"},
          declare_call, options),
      command("entities",
              {"FILE AGENT ACTION [WHAT] [options]",
               "inspect an application, and resolve its parked work", "--all --json --yes --key",
               "shop.toml shop show Order/17"},
              declare_entities, options),
      command("status",
              {"FILE [options]", "show the health of a running service",
               "--serve --json --wait --box --probe --key", "examples/store.toml"},
              declare_status, options),
      command("apply",
              {"FILE [options]", "change a running service to match its file",
               "--yes --dry-run --delete-data --abort --key", "examples/store.toml --dry-run"},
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
  };
}

std::vector<Command> monitoring_commands(const Surroundings& surroundings) {
  const auto doctor_options = [&surroundings](const CLI::App& doctor, RawDoctor& raw) {
    complete_node(doctor, surroundings.variable, raw.node);
    return doctor_options_of(raw);
  };
  const auto watch_options = [&surroundings](const CLI::App& watch, WatchOptions& options) {
    complete_watch(watch, surroundings, options);
    return as_typed(options);
  };
  const auto with_feeds = [&surroundings](const CLI::App& command, auto& options) {
    complete_feeds(command, surroundings, options.feeds);
    return as_typed(options);
  };
  return {
      command("watch",
              {"[FILE] [id...] [options]", "print the events of running nodes",
               "--messages --heartbeats --sockets --kind --json --for --nodes --base-port",
               "1 --heartbeats --messages"},
              declare_watch, watch_options),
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
              {"FILE [options]", "search the schedules of a service's agents",
               "--network --seconds --exhaustive --restarts --seed --seeds --replay --record "
               "--serve",
               "examples/python/raft.toml --network unreliable"},
              declare_explore, explore_options),
      command<PythonOptions>(
          "test",
          {"[arguments of pytest]", "run tests in Python with pytest", "", "-q -k transfer"},
          [](CLI::App&, PythonOptions&) {}, as_typed<PythonOptions>),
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
  const auto node_options = [&surroundings](const CLI::App& node, RawNode& raw) {
    complete_node(node, surroundings.variable, raw);
    return node_options_of(raw, surroundings);
  };
  const auto chat_options = [&surroundings](const CLI::App& chat, RawNode& raw) {
    complete_node(chat, surroundings.variable, raw);
    return chat_options_of(raw, surroundings);
  };
  return {
      command("node",
              {"<id> <n> <master-port> [options]", "run one node of a grid until SIGTERM or SIGINT",
               "--base-port --host --agent --data --log-level --record", "0 3 10000"},
              declare_node, node_options),
      command("chat",
              {"<id> <n> [options]", "join a chatroom from the terminal",
               "--base-port --host --peer", "0 2"},
              declare_chat, chat_options),
      command("paxos-config",
              {"F CLIENTS manual|script", "generate a configuration for the Paxos lab", "",
               "1 2 manual"},
              declare_paxos_config, paxos_config_of),
      command("paxos-compare", {"FILE...", "check that replica logs agree", "", "1.log 2.log"},
              declare_paxos_compare, paxos_compare_of),
  };
}

/// Every heading ends in "commands", by which completion and manual pages recognize it.
std::vector<std::pair<std::string, std::vector<Command>>> command_groups(
    const Surroundings& surroundings) {
  return {{"Service commands", service_commands(surroundings)},
          {"Testing commands", testing_commands(surroundings)},
          {"Operator commands", operator_commands(surroundings)},
          {"Monitoring commands", monitoring_commands(surroundings)},
          {"Inspection commands", inspection_commands(surroundings)},
          {"Chat and lab commands", lab_commands(surroundings)}};
}

constexpr Help kProgramHelp{"COMMAND [options]",
                            "Ovid: build, simulate and run distributed services on ZeroMQ",
                            "--help --version", "grid examples/store.toml"};

/// In the order in which the parser takes them: the last one first.
std::vector<std::string> arguments_of(int argc, const char* const* argv) {
  std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
  if (!arguments.empty() && arguments.front() == "run")
    std::transform(arguments.begin(), arguments.end(), arguments.begin(), usual_spelling);
  std::reverse(arguments.begin(), arguments.end());
  return arguments;
}

/// Every command answers these options, even one that passes all others on.
bool is_question(std::string_view option) {
  return option == "--help" || option == "--help-all" || option == "--version";
}

/// Names the option that the first unknown one resembles, if there is any.
std::string option_suggestion(const CLI::App& command) {
  std::vector<std::string> names;
  for (const CLI::Option* option : command.get_options())
    for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
  for (const std::string& extra : command.remaining())
    if (extra.starts_with('-')) return suggestion_for(extra.substr(0, extra.find('=')), names);
  return {};
}

}  // namespace

Parsed parse(int argc, const char* const* argv, const Surroundings& surroundings) {
  const std::string word = argc > 1 ? argv[1] : "";
  if (word == "help") {
    const bool has_topic = argc > 2 && argv[2] != word;
    const std::array<const char*, 3> asked{argv[0], has_topic ? argv[2] : "--help", "--help"};
    return parse(has_topic ? 3 : 2, asked.data(), surroundings);
  }
  if (word == "bench" && argv[argc - 1] != std::string_view("--version"))
    return BenchOptions{std::vector<std::string>(argv + 2, argv + argc)};
  if ((word == "test" || word == "python") && !(argc == 3 && is_question(argv[2])))
    return PythonOptions{word == "test", std::vector<std::string>(argv + 2, argv + argc),
                         surroundings.kinds};
  CLI::App app("", surroundings.program);
  app.require_subcommand(1);
  add_help(app, kProgramHelp, std::string("ovid ") + ovid_version());
  const auto groups = command_groups(surroundings);
  std::map<std::string, const Command*> commands;
  std::vector<std::string> names{"help", "--version"};
  for (const auto& [heading, group] : groups)
    for (const Command& each : group) {
      CLI::App& parser = *app.add_subcommand(each.name)->group(heading);
      each.declare(parser);
      add_help(parser, each.help, std::string("ovid ") + ovid_version());
      commands[each.name] = &each;
      names.push_back(each.name);
    }
  const bool is_known = commands.contains(word);
  const std::string usage = fmt::format(
      "{0}{2} {3} (more: {1}{2} --help)", surroundings.program, surroundings.invocation,
      is_known ? " " + word : "", (is_known ? commands.at(word)->help : kProgramHelp).arguments);
  if (!is_known && argc > 1 && !word.starts_with('-'))
    return usage_error("ovid", "unknown command: " + word + suggestion_for(word, names), usage);
  const auto answer = [&](Answer made) {
    for (int i = 1; i < argc && made.exit_code != 0; ++i)
      if (const std::string mistake = dash_mistake(argv[i]); !mistake.empty())
        made.text += "note: " + base::on_one_line(mistake) + "\n";
    if (word == "maelstrom" && made.exit_code != 0) made.exit_code = kMaelstromUsageStatus;
    return made;
  };
  try {
    // The parser would give what follows "--" to no command, because `test` has filled its list.
    const auto* const end =
        word == "maelstrom" ? std::find(argv, argv + argc, std::string_view("--")) : argv + argc;
    app.parse(arguments_of(static_cast<int>(end - argv), argv));
    const CLI::App* parser = app.get_subcommands().front();
    auto options = commands.at(parser->get_name())->options(*parser, surroundings.kinds);
    if (const auto* what = std::get_if<std::string>(&options))
      return answer(usage_error("ovid", *what, usage));
    if (auto* run = std::get_if<MaelstromOptions>(&std::get<Parsed>(options));
        run && end != argv + argc)
      run->test.program.arguments.insert(run->test.program.arguments.end(), end + 1, argv + argc);
    return std::get<Parsed>(std::move(options));
  } catch (const CLI::ExtrasError& extras) {
    const CLI::App& parser = is_known ? *app.get_subcommand(word) : app;
    return answer(usage_error(app.get_name(), extras.what() + option_suggestion(parser), usage));
  } catch (const CLI::ParseError& stopped) {
    return answer(answer_to(app, stopped, usage));
  }
}

}  // namespace ovid::app
