#include "app/commands/maelstrom/maelstrom_options.hpp"

#include <algorithm>
#include <random>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/sim/sim_options.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "platform/cli/suggestion.hpp"
#include "platform/os/executables.hpp"
#include "verify/maelstrom/services.hpp"
#include "verify/maelstrom/workload.hpp"

namespace ovid::app {
namespace {

constexpr int kMaelstromNodesMax = 100;
constexpr std::size_t kMaelstromWorkersMax = 10'000;
constexpr double kMaelstromOperationsMax = 2e6;

std::vector<std::string> comma_separated(std::string_view text) {
  std::vector<std::string> words;
  for (; !text.empty(); text = base::halves_of(text, ',').second)
    words.emplace_back(base::halves_of(text, ',').first);
  return words;
}

Take take_word(std::string& value, const std::vector<std::string>& words) {
  Choices<std::string> choices;
  for (const std::string& each : words) choices.emplace_back(each, each);
  return take_choice(value, choices);
}

/// Passes all that were listed to `use`.
template <typename Value>
Take take_list(Choices<Value> choices, std::function<void(const std::set<Value>&)> use) {
  return [choices = std::move(choices), use = std::move(use)](
             const std::string& called, const std::vector<std::string>& texts) {
    std::set<Value> all;
    for (const std::string& word : comma_separated(fmt::format("{},", fmt::join(texts, ",")))) {
      Value value{};
      take_choice(value, choices)(called, {word});
      all.insert(value);
    }
    use(all);
  };
}

void declare_test(CLI::App& command, RawMaelstrom& raw) {
  using maelstrom::Nemesis;
  using Distribution = sim::DatagramNetwork::Distribution;
  maelstrom::TestOptions& test = raw.options.test;
  add_text(command, "--bin", "FILE", test.program.path, "the program of a node");
  add(command, "-w,--workload", "NAME", take_word(test.workload, maelstrom::workload_names()),
      fmt::format("{}", fmt::join(maelstrom::workload_names(), ", ")))
      .shown_default(test.workload);
  add_integer(command, "--node-count", raw.node_count, 1, kMaelstromNodesMax,
              "number of nodes, named from n0")
      .shown_default("n1 to n5");
  add_text(command, "--nodes", "NAMES", raw.nodes, "names of the nodes, separated by commas");
  add_text(command, "--concurrency", "NUMBER", raw.concurrency,
           "number of clients; 2n: two for each node");
  add_real(command, "--time-limit", test.seconds, 0, 100'000, "seconds in which operations begin");
  add_real(command, "--rate", test.rate, 0, 1e6, "operations per second");
  add_real(command, "--latency", test.latency.mean_ms, 0, 1e6,
           "mean latency between servers, in ms");
  add(command, "--latency-dist", "NAME",
      take_choice<Distribution>(test.latency.distribution,
                                {{"constant", Distribution::Constant},
                                 {"uniform", Distribution::Uniform},
                                 {"exponential", Distribution::Exponential}}),
      "constant, uniform or exponential")
      .shown_default("constant");
  add(command, "--nemesis", "LIST",
      take_list<std::optional<Nemesis>>({{"partition", Nemesis::Partition},
                                         {"one-way", Nemesis::OneWayPartition},
                                         {"kill", Nemesis::Kill},
                                         {"pause", Nemesis::Pause},
                                         {"none", std::nullopt}},
                                        [&test](const auto& all) {
                                          for (const auto& each : all)
                                            if (each) test.nemeses.insert(*each);
                                        }),
      "faults: partition, one-way, kill, pause")
      .shown_default("none");
  add_real(command, "--nemesis-interval", test.nemesis_seconds, 0.01, 100'000,
           "mean seconds of a fault, and between two");
  add(command, "--topology", "NAME",
      take_word(test.topology, {"grid", "line", "total", "tree", "tree2", "tree3", "tree4"}),
      "offered by broadcast: grid, line, total, tree, tree2, tree3 or tree4")
      .shown_default(test.topology);
  add_text(command, "--availability", "FRACTION", raw.availability,
           "least fraction of the operations that must succeed, or total");
  add(command, "--consistency-models", "LIST",
      take_list<transactions::Model>(transactions::model_names(),
                                     [&test](const auto& all) { test.model = *all.rbegin(); }),
      "read-uncommitted, read-committed, snapshot-isolation, serializable or strict-serializable")
      .shown_default("strict-serializable");
  add_integer(command, "--key-count", test.key_count, 1, 100'000, "keys in use at a time");
  add_integer(command, "--max-txn-length", test.transaction_length_max, 1, 1000,
              "most reads and writes in a transaction");
  add_integer(command, "--max-writes-per-key", test.writes_per_key_max, 1, 1'000'000,
              "writes after which a key is replaced");
}

/// These return what is wrong.
std::optional<std::string> choose_nodes(const RawMaelstrom& raw, maelstrom::TestOptions& test) {
  if (!raw.nodes.empty()) test.nodes = comma_separated(raw.nodes);
  if (raw.node_count > 0) test.nodes.clear();
  for (int i = 0; i < raw.node_count; ++i) test.nodes.push_back(fmt::format("n{}", i));
  if (std::ssize(test.nodes) > kMaelstromNodesMax)
    return fmt::format("--nodes has more than {} names", kMaelstromNodesMax);
  std::set<std::string> taken(maelstrom::kServiceNames.begin(), maelstrom::kServiceNames.end());
  for (const std::string& name : test.nodes)
    if (name.empty() || name.find('/') != std::string::npos || !taken.insert(name).second ||
        (name[0] == 'c' && base::numbers::whole<std::uint64_t>(name.substr(1))))
      return fmt::format(
          "--nodes: \"{}\" is empty, has a slash, or names another node, a client or a service",
          name);
  const bool is_factor = raw.concurrency.ends_with('n');
  const std::size_t unit = is_factor ? test.nodes.size() : 1;
  test.workers = unit * base::read_integer<std::size_t>(
                            raw.concurrency.substr(0, raw.concurrency.size() - is_factor), 1,
                            kMaelstromWorkersMax / unit)
                            .value_or(0);
  if (test.workers == 0)
    return fmt::format("--concurrency {} is not a number such as 10 or 2n, up to {}",
                       raw.concurrency, kMaelstromWorkersMax);
  if (test.workload == "lin-kv" && test.workers % (2 * test.nodes.size()) != 0)
    return "the workload lin-kv needs --concurrency 2n, or a multiple of that";
  return std::nullopt;
}

std::optional<std::string> choose_seeds(const RawMaelstrom& raw, MaelstromOptions& options) {
  if (!raw.seeds.empty() && (!raw.seed.empty() || raw.test_count > 1))
    return "--seeds excludes --seed and --test-count";
  const std::string given = raw.seeds + raw.seed;
  const auto seeds =
      read_seeds(given.empty() ? std::to_string(std::random_device()() % 1'000'000) : given);
  if (!seeds) return given + " is not a seed, or a range such as 1..100";
  options.seeds = {
      seeds->first,
      std::max(seeds->last, seeds->first + static_cast<std::uint64_t>(raw.test_count - 1))};
  options.note = single_seed_note(raw.seeds);
  if (raw.reduction.empty()) return std::nullopt;
  if (given.empty()) return "--case needs the --seed of its report";
  return read_case(raw.reduction, options.reduction);
}

}  // namespace

void declare_maelstrom(CLI::App& command, RawMaelstrom& raw) {
  MaelstromOptions& options = raw.options;
  add_texts(command, "words", "WORDS", raw.words, "test, and then arguments for the program");
  declare_test(command, raw);
  add_text(command, "--seed", "NUMBER", raw.seed, "repeats a run").shown_default("random");
  add_text(command, "--seeds", "FIRST..LAST", raw.seeds,
           "run these on all cores, up to the first failure");
  add_integer(command, "--test-count", raw.test_count, 1, 1'000'000,
              "run this many consecutive seeds");
  add_integer(command, "--jobs", options.jobs, 1, 256, "number of parallel runs")
      .shown_default("one for each core");
  add_flag(command, "--strict", options.test.is_strict, "fail on what Maelstrom wrongly accepts");
  add_flag(command, "--real-time", options.test.is_real_time, "run without ptrace, for debuggers");
  add_real(command, "--shrink-seconds", options.shrink_seconds, 0, 1e6,
           "time limit for shrinking a failure");
  add_text(command, "--case", "CASE", raw.reduction,
           "run only the operations and faults that a report has kept");
  add_flag(command, "--json", options.as_json, "print the result as one JSON object");
  add_flag(command, "--log-stderr", options.logs_errors, "print the nodes' standard error");
  add_flag(command, "--log-net-send", options.logs_sends, "print each message when it is sent");
  add_flag(command, "--log-net-recv", options.logs_receipts,
           "print each message when it is received");
}

std::variant<MaelstromOptions, std::string> maelstrom_options_of(const RawMaelstrom& raw) {
  MaelstromOptions options = raw.options;
  maelstrom::TestOptions& test = options.test;
  if (!raw.words.empty() && raw.words[0] == "serve")
    return "there is nothing to serve; open store/latest/report.html";
  if (raw.words.empty() || raw.words[0] != "test") return "expected the command test";
  if (test.program.path.empty()) return "--bin is required";
  test.program = {resolve_program(test.program.path), {raw.words.begin() + 1, raw.words.end()}};
  for (const std::string& word : raw.words)
    if (const std::string mistake = dash_mistake(word); !mistake.empty())
      options.warnings.push_back(base::warning(
          "typographic-dash", mistake + ", so it is no option, and goes to the program"));
  if (const auto wrong = choose_nodes(raw, test)) return *wrong;
  if (const auto wrong = choose_seeds(raw, options)) return *wrong;
  if (test.rate * test.seconds > kMaelstromOperationsMax)
    return fmt::format("--rate times --time-limit exceeds {} operations", kMaelstromOperationsMax);
  if (test.rate > 0) test.rate = std::max(test.rate, 1e-6);
  if (!raw.availability.empty())
    test.availability = raw.availability == "total"
                            ? 1
                            : base::numbers::whole<double>(raw.availability).value_or(-1);
  if (!(test.availability >= 0 && test.availability <= 1))
    return "--availability " + raw.availability + " is not total, or a fraction from 0 to 1";
  return options;
}

}  // namespace ovid::app
