#include "app/options.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "app/cli/arguments.hpp"
#include "app/commands/labs/paxos_compare.hpp"
#include "app/commands/labs/paxos_config.hpp"

namespace ovid::app {
namespace {

struct Command {
  std::string name;
  std::string words;  // what follows the name
  std::string about;
  std::function<void(CLI::App&)> declare;
  /// After the parser has read the command line; the text is an error.
  std::function<std::variant<Parsed, std::string>(const CLI::App&)> options;
};

/// `options_of` makes options, or an error, of what has been typed; it may ask the parser what that
/// was.
template <typename Raw, typename OptionsOf>
Command command(const char* name, const char* words, const char* about,
                void (*declare)(CLI::App&, Raw&), OptionsOf options_of) {
  const auto raw = std::make_shared<Raw>();
  const auto options = [raw, options_of](const CLI::App& app) {
    if constexpr (std::is_invocable_v<OptionsOf, const CLI::App&, Raw&>)
      return options_of(app, *raw);
    else
      return options_of(*raw);
  };
  return {name, words, about, [raw, declare](CLI::App& app) { declare(app, *raw); },
          [options](const CLI::App& app) {
            auto made = options(app);
            if (auto* what = std::get_if<std::string>(&made))
              return std::variant<Parsed, std::string>(std::move(*what));
            return std::variant<Parsed, std::string>(Parsed(std::get<0>(std::move(made))));
          }};
}

/// Options that are right as typed.
template <typename Options>
std::variant<Options, std::string> as_typed(const Options& options) {
  return options;
}

/// Options of a command that needs to know which agents there are.
template <typename Options>
auto with_kinds(const Surroundings& surroundings) {
  return [&surroundings](Options& options) {
    options.kinds = surroundings.kinds;
    return as_typed(options);
  };
}

/// Those that start nodes or look at running ones.
std::vector<Command> commands_of_nodes(const Surroundings& surroundings) {
  const auto node_options = [&surroundings](const CLI::App& node, RawNode& raw) {
    complete_node(node, surroundings.variable, raw);
    return node_options_of(raw, surroundings);
  };
  const auto chat_options = [&surroundings](const CLI::App& chat, RawNode& raw) {
    complete_node(chat, surroundings.variable, raw);
    return chat_options_of(raw, surroundings);
  };
  const auto box_options = [&surroundings](const CLI::App& run,
                                           RawBox& raw) -> std::variant<Parsed, std::string> {
    auto made = box_options_of(run, raw, surroundings);
    if (auto* what = std::get_if<std::string>(&made)) return std::move(*what);
    if (const auto* answer = std::get_if<Answer>(&made)) return *answer;
    return std::get<NodeOptions>(std::move(made));
  };
  const auto doctor_options = [&surroundings](const CLI::App& doctor, RawDoctor& raw) {
    complete_node(doctor, surroundings.variable, raw.node);
    raw.kinds = surroundings.kinds;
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
      command("node", "<id> <n> <master-port> [options]",
              "run one node of a grid until SIGTERM or SIGINT", declare_node, node_options),
      command("chat", "<id> <n> [options]", "run a node of a chatroom, and speak at it",
              declare_chat, chat_options),
      command("run", "FILE BOX [options]", "run one box of a configuration", declare_run,
              box_options),
      command("grid", "FILE [options] [-- options of run]",
              "run all boxes of a configuration that belong to this machine", declare_grid_command,
              with_kinds<GridOptions>(surroundings)),
      command("watch", "[id...] [options]", "print what happens in running nodes", declare_watch,
              watch_options),
      command("top", "[id...] [options]", "show a running grid on one screen", declare_top,
              with_feeds),
      command("metrics", "[id...] [options]", "serve figures of running nodes to Prometheus",
              declare_metrics, with_feeds),
      command("doctor", "[options]", "find out why nodes do not see each other", declare_doctor,
              doctor_options),
      command("record", "[id...] [options]", "record what happens in running nodes", declare_record,
              with_feeds),
  };
}

/// Those that simulate nodes, or read and write files.
std::vector<Command> commands_of_files(const Surroundings& surroundings) {
  const auto sim_options = [&surroundings](RawSim& raw) {
    raw.kinds = surroundings.kinds;
    raw.program = surroundings.program;
    return sim_options_of(raw);
  };
  const auto replay_options = [&surroundings](RawReplay& raw) {
    raw.kinds = surroundings.kinds;
    return replay_options_of(raw);
  };
  return {
      command("sim", "[FILE] [options]", "run grids in the deterministic simulator", declare_sim,
              sim_options),
      command("check", "FILE [options]", "find the mistakes in a configuration", declare_check,
              with_kinds<CheckOptions>(surroundings)),
      command("plan", "FILE [options]", "show a configuration as a table and a picture",
              declare_plan, with_kinds<PlanOptions>(surroundings)),
      command("paxos-config", "F CLIENTS manual|script",
              "print a configuration with replicas, clients and a controller", declare_paxos_config,
              [](RawPaxosConfig& raw) { return paxos_config_of(raw); }),
      command("paxos-compare", "FILE...", "find out whether the logs of replicas agree",
              declare_paxos_compare, [](RawPaxosCompare& raw) { return paxos_compare_of(raw); }),
      command("data", "DIR [options]", "look at what nodes have made durable", declare_data,
              data_options_of),
      command("show", "FILE...", "print what recordings tell", declare_show, as_typed<ShowOptions>),
      command("draw", "FILE... [options]", "make a picture of recordings", declare_draw,
              draw_options_of),
      command("replay", "FILE [options]", "repeat a simulated node for a debugger", declare_replay,
              replay_options),
      command("linearizable", "FILE [options]", "decide whether clients saw one consistent store",
              declare_linearizable, with_kinds<LinearizableOptions>(surroundings)),
  };
}

std::vector<Command> commands(const Surroundings& surroundings) {
  std::vector<Command> all = commands_of_nodes(surroundings);
  for (Command& each : commands_of_files(surroundings)) all.push_back(std::move(each));
  return all;
}

/// In the order in which the parser takes them: the last one first.
std::vector<std::string> arguments_of(int argc, const char* const* argv) {
  std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
  if (!arguments.empty() && arguments.front() == "run")
    std::transform(arguments.begin(), arguments.end(), arguments.begin(), usual_spelling);
  std::reverse(arguments.begin(), arguments.end());
  return arguments;
}

std::string usage_of(const Command& command, const std::string& program) {
  return fmt::format("{0} {1} {2} (more: {0} {1} --help)", program, command.name, command.words);
}

/// Of a command line that begins with no command.
Answer unknown(const std::string& word, const std::string& usage) {
  if (word == "bench")
    return usage_error("ovid", "the benchmark is another program, ovid-bench",
                       "ovid-bench [figures] [options] (more: ovid-bench --help)");
  return usage_error("ovid", "unknown command: " + word, usage);
}

}  // namespace

Parsed parse(int argc, const char* const* argv, const Surroundings& surroundings) {
  const std::string word = argc > 1 ? argv[1] : "";
  CLI::App app("Ovid: a messaging layer for distributed systems, and a chatroom",
               surroundings.program);
  app.require_subcommand(1);
  app.set_version_flag("--version", "ovid " OVID_VERSION);
  const std::vector<Command> all = commands(surroundings);
  const Command* chosen = nullptr;
  for (const Command& each : all) {
    CLI::App* parser = app.add_subcommand(each.name, each.about);
    parser->set_version_flag("--version", "ovid " OVID_VERSION);
    each.declare(*parser);
    if (each.name == word) chosen = &each;
  }
  if (!chosen && argc > 1 && !word.starts_with('-'))
    return unknown(word, usage_of(all.front(), surroundings.program));
  const std::string usage = usage_of(chosen ? *chosen : all.front(), surroundings.program);
  try {
    app.parse(arguments_of(argc, argv));
    const CLI::App* parser = app.get_subcommands().front();
    const auto is_parsed = [&](const Command& each) { return each.name == parser->get_name(); };
    auto options = std::find_if(all.begin(), all.end(), is_parsed)->options(*parser);
    if (const auto* what = std::get_if<std::string>(&options))
      return usage_error("ovid", *what, usage);
    return std::get<Parsed>(std::move(options));
  } catch (const CLI::ParseError& stopped) {
    return answer_to(app, stopped, usage);
  }
}

}  // namespace ovid::app
