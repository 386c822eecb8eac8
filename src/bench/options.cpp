#include "bench/options.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "ovid/base/ids.hpp"
#include "platform/cli/help.hpp"
#include "platform/cli/version.hpp"

namespace ovid::bench {
namespace {

const std::map<std::string, Figure> kFigures{{"one", Figure::One},
                                             {"all", Figure::All},
                                             {"latency", Figure::Latency},
                                             {"mesh", Figure::Mesh},
                                             {"start", Figure::Startup},
                                             {"crash", Figure::Crash},
                                             {"stop", Figure::Stop},
                                             {"idle", Figure::Idle},
                                             {"get", Figure::Get},
                                             {"store", Figure::Store},
                                             {"watch", Figure::Watch},
                                             {"service", Figure::Service},
                                             {"commits", Figure::Commits},
                                             {"failover", Figure::Failover},
                                             {"absent", Figure::Absent},
                                             {"resp", Figure::Resp},
                                             {"pipeline", Figure::Pipeline},
                                             {"size", Figure::Size},
                                             {"values", Figure::Values},
                                             {"curve", Figure::Curve},
                                             {"changes", Figure::Changes},
                                             {"shards", Figure::Shards},
                                             {"slow", Figure::Slow},
                                             {"repair", Figure::Repair},
                                             {"restart", Figure::Restart},
                                             {"redis", Figure::Redis},
                                             {"http", Figure::Http},
                                             {"tables", Figure::Tables},
                                             {"workflows", Figure::Workflows},
                                             {"journals", Figure::Journals},
                                             {"waiting", Figure::Waiting},
                                             {"listeners", Figure::Listeners},
                                             {"overload", Figure::Overload},
                                             {"distance", Figure::Distance},
                                             {"traffic", Figure::Traffic}};

constexpr int kSecondsMax = 600;
constexpr std::int64_t kKeysMin = 1000;
constexpr std::int64_t kKeysMax = 2'000'000;
constexpr int kBytesMax = 64 << 20;
constexpr int kChatBytesMax = 1'000'000;
constexpr std::int64_t kDeliveriesMin = 1000;
constexpr std::int64_t kDeliveriesMax = std::int64_t{1} << 40;

constexpr const char* kUsage = "ovid-bench [figures] [options] (more: ovid-bench --help)";

/// `is`: what there has to be at the path.
app::Take take_path(std::string& path, bool (*is)(const std::filesystem::path&),
                    const char* wrong) {
  return [&path, is, wrong](const std::string& called, const std::vector<std::string>& texts) {
    for (const std::string& text : texts)
      if (!is(text)) app::refuse(called, text, wrong);
    app::take_text(path)(called, texts);
  };
}

/// A repeated option extends the list: `--nodes 3 --nodes 8` means `--nodes 3,8`.
app::Take take_lists(std::vector<int>& values, int max) {
  return [&values, max](const std::string& called, const std::vector<std::string>& texts) {
    values.clear();
    for (const std::string& text : texts) {
      std::vector<int> more;
      app::take_integers(more, 1, max)(called, {text});
      if (more != values) values.insert(values.end(), more.begin(), more.end());
    }
  };
}

void declare(CLI::App& command, Choice& choice) {
  const auto add_list = [&](const char* name, std::vector<int>& values, int max, const char* text) {
    app::add(command, name, fmt::format("1..{},...", max), take_lists(values, max), text)
        .shown_default(fmt::format("{}", fmt::join(values, ",")));
  };
  add_list("--nodes", choice.nodes, base::kNodesMax, "grid sizes");
  add_list("--bytes", choice.bytes, kBytesMax,
           "broadcast payload sizes; above 1000000 only for `mesh`, which by default measures five "
           "sizes up to 64 MiB");
  app::add(command, "--deliveries", fmt::format("{}..{}", kDeliveriesMin, kDeliveriesMax),
           app::take_integer(choice.deliveries, kDeliveriesMin, kDeliveriesMax),
           "deliveries in a round of broadcasts; fewer if a log would exceed 128 MiB")
      .shown_default(fmt::format("{}", choice.deliveries));
  app::add_integer(command, "--rounds", choice.rounds, 1, 10000,
                   "rounds of broadcasts, of `get`, of restarts and of replicated services; "
                   "changes in `listeners`");
  app::add_integer(command, "--pairs", choice.pairs, 1, 10000,
                   "pairs of latency runs, and rounds of `store`");
  app::add_integer(command, "--trials", choice.trials, 1, 10000, "number of crashes and of stops");
  app::add(
      command, "--seconds", fmt::format("1..{}", kSecondsMax),
      [&choice](const std::string& called, const std::vector<std::string>& texts) {
        int seconds = 0;
        app::take_integer(seconds, 1, kSecondsMax)(called, texts);
        choice.seconds = std::chrono::seconds(seconds);
      },
      "length of each run of a replicated service")
      .shown_default("10");
  app::add(command, "--keys", fmt::format("{}..{}", kKeysMin, kKeysMax),
           app::take_integer(choice.keys, kKeysMin, kKeysMax),
           "keys in `changes`, `shards`, `repair` and `tables`; `size`, `absent`, `restart`, "
           "`waiting` and `listeners` scale with it")
      .shown_default(fmt::format("{}", choice.keys));
  app::add_integer(command, "--round-trip-ms", choice.round_trip_ms, 0, 300,
                   "delay between the boxes of `distance`, both ways together");
  app::add_integer(command, "--handler-ms", choice.handler_ms, 1, 100,
                   "time that a costly handler takes in `distance`");
  app::add(command, "--sessions", "own|shared",
           app::take_choice(choice.sessions, app::Choices<Sessions>{{"own", Sessions::Own},
                                                                    {"shared", Sessions::Shared}}),
           "one session per process, as lab masters use, or one for all; Linux shares the CPU "
           "between sessions first")
      .shown_default("own");
  app::add(command, "--data", "DIR",
           take_path(choice.folder, std::filesystem::is_directory, "is not a directory"),
           "directory for temporary stores")
      .shown_default(choice.folder);
  app::add(command, "--against", "FILE",
           take_path(choice.against, std::filesystem::exists, "does not exist"),
           "another ovid executable to compare with in one, all, redis, http, workflows, journals "
           "and distance");
  app::add(command, "--restate", "DIR",
           take_path(choice.restate, std::filesystem::is_directory, "is not a directory"),
           "compare `http` and `workflows` with the Restate server and SDK in DIR/node_modules");
  app::add(
      command, "--counter", "TYPE",
      [&choice](const std::string& called, const std::vector<std::string>& texts) {
        for (const std::string& text : texts)
          if (text.empty()) app::refuse(called, text, "is not an application type");
        choice.counters = texts;
      },
      "another application for `http`, `tables` and `journals` to measure beside Python's; may be "
      "repeated");
  app::add(command, "--counter-dir", "DIR",
           take_path(choice.counter_directory, std::filesystem::is_directory, "is not a directory"),
           "directory with the code of each --counter")
      .shown_default(choice.counter_directory);
  app::add_flag(command, "--rates-only", choice.rates_only,
                "`http` measures only its counters, over 64 connections");
}

/// The other broadcasts are lines of a chatroom.
void apply_bytes(Choice& choice) {
  choice.mesh_bytes = choice.bytes;
  const int longest = std::ranges::max(choice.bytes);
  if (longest > kChatBytesMax && choice.figures != std::set{Figure::Mesh})
    app::refuse("--bytes", std::to_string(longest),
                fmt::format("is above {}, which only `mesh` measures", kChatBytesMax));
}

}  // namespace

std::variant<Options, app::Answer> parse(int argc, const char* const* argv) {
  Options options;
  std::vector<std::string> figures;
  CLI::App command("", "ovid-bench");
  app::add_texts(
      command, "figures", "NAME", figures,
      "benchmarks to run (default: every one). one, all: broadcasts from one node or from all; "
      "mesh: broadcasts and latency through libovid-mesh; "
      "watch: overhead of feeds and recordings; service: key-value requests; commits: replicated "
      "services; failover, absent, resp, pipeline, redis, size, curve, changes, shards, slow, "
      "values, repair, restart: the store of a service file; http: applications over HTTP; "
      "tables: writes to their tables; workflows: that part of http; "
      "journals, waiting: the cost of long workflows, and of those that wait; "
      "listeners: the time for a change to reach many streams, and the cost of idle ones; "
      "overload: an application under twice its capacity, and after a stall; "
      "distance: an application with distant replicas and costly handlers; "
      "traffic: the bytes for a write and for a new shard, on the largest of --nodes; "
      "also latency, start, crash, stop, idle, get, store");
  command.get_option("figures")->check(CLI::IsMember(&kFigures).description(""));
  declare(command, options.choice);
  app::add_flag(command, "--json", options.json, "JSON to standard output, rows to standard error");
  app::add_help(command,
                {"[figures] [options]",
                 "benchmark Ovid against libzmq, NNG, TCP, NATS, etcd, Redis and Restate",
                 "--nodes --bytes --rounds --against --json", "one latency --nodes 3,8"},
                std::string("ovid-bench ") + app::ovid_version());
  try {
    command.parse(argc, argv);
    for (const auto& [name, figure] : kFigures)
      if (figures.empty() || std::find(figures.begin(), figures.end(), name) != figures.end())
        options.choice.figures.insert(figure);
    if (command.count("--bytes") > 0) apply_bytes(options.choice);
  } catch (const CLI::ParseError& stopped) {
    return app::answer_to(command, stopped, kUsage);
  }
  return options;
}

}  // namespace ovid::bench
