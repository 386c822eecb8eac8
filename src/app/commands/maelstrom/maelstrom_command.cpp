#include "app/commands/maelstrom/maelstrom_command.hpp"

#include <cstdio>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/resource.h>

#include "app/commands/maelstrom/store.hpp"
#include "app/commands/sim/report.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/executables.hpp"
#include "platform/os/resources.hpp"
#include "verify/maelstrom/results.hpp"

namespace ovid::app {
namespace {

using maelstrom::TestResult;

constexpr int kUnfinishedStatus = 255;
constexpr std::size_t kListedLinesMax = 30;
constexpr std::size_t kInlineCaseBytesMax = 100;

/// Indented, and without the middle if there are many.
std::string listed_lines(const std::vector<std::string>& lines) {
  std::string text;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (i < kListedLinesMax / 2 || i + kListedLinesMax / 2 >= lines.size())
      text += "  " + lines[i] + "\n";
    else if (i == kListedLinesMax / 2)
      text += "  ...\n";
  }
  return text;
}

bool is_over_limit(const TestResult& result) {
  return result.failure && result.failure->is_over_limit;
}

/// One seed, with its files and its report.
class ReportedTest {
 public:
  ReportedTest(const MaelstromOptions& options, std::uint64_t seed, RunReport& report)
      : options_(options), seed_(seed), report_(report) {}

  /// `has_failed` says that a worker has run it before.
  int run(bool has_failed) {
    const TestResult result = run_whole();
    const int status = maelstrom::exit_status(test_, result);
    store_.write("history.edn", history_edn(test_, result));
    store_.write("results.edn", results_edn(test_, result, seed_));
    say(fmt::format("{}, {}, seed {}: {}\n", test_.workload,
                    base::counted(test_.nodes.size(), "node"), seed_,
                    status == 0   ? "valid"
                    : status == 1 ? "INVALID"
                    : status == 2 ? "unknown"
                                  : "a node has failed"));
    if (const auto& arguments = test_.program.arguments; !arguments.empty())
      say(fmt::format("arguments of the program: {}\n", fmt::join(arguments, " ")));
    for (const base::Finding& each : options_.warnings) {
      say("warning: " + each.text + "\n");
      report_.add(each);
    }
    say_findings(result);
    add_to_report(result);
    if (has_failed && status == 0) say("This seed failed a moment ago, so it does not repeat.\n");
    if (status != 0 && !test_.is_real_time) investigate(result);
    if (const std::string note = maelstrom::stale_reply_note(excerpt_.events());
        status != 0 && !note.empty())
      print_result("note: " + note + "\n");
    store_.write("report.html", report_html(text_, result, diagram_title_, excerpt_.events()));
    print_result("Report with latencies and a diagram: store/latest/report.html\n");
    return has_failed ? std::max(status, 1) : status;
  }

 private:
  void say(const std::string& lines) {
    text_ += lines;
    print_result(base::printable_lines(lines));
    std::fflush(stdout);
  }

  TestResult run_whole() {
    for (const std::string& node : test_.nodes) store_.log(node, {});
    ProgressLine progress(false);
    maelstrom::Listeners listeners;
    listeners.log = [this](const std::string& node, std::string_view text) {
      store_.log(node, text);
      for (; options_.logs_errors && !text.empty(); text = base::halves_of(text, '\n').second)
        print_error(fmt::format("{}: {}\n", node, base::halves_of(text, '\n').first));
    };
    listeners.message = [this](const maelstrom::Message& message, bool is_received) {
      if (is_received ? options_.logs_receipts : options_.logs_sends)
        print_error(fmt::format("{} {} -> {} {}\n", is_received ? "recv" : "send", message.source,
                                message.destination, maelstrom::json_text(message.body)));
    };
    listeners.event = [&](observe::AgentEvent event) {
      if (event.begins_step())
        progress.show(fmt::format("seed {}: t={:.1f}", seed_, base::in_ms(*event.at) / 1000));
      excerpt_.add(std::move(event));
    };
    return run_test(test_, seed_, options_.reduction, listeners);
  }

  void say_findings(const TestResult& result) {
    using Severity = base::Finding::Severity;
    if (const auto& failure = result.failure)
      return say(fmt::format("{} {}\n{}\n", failure->node, failure->what, failure->diagnosis));
    say(summary_of(result));
    if (result.faults.empty() && !test_.nemeses.empty() && !result.verdict.violation)
      say("note: no fault occurred; try more seeds, or a shorter --nemesis-interval\n");
    for (const base::Finding& each : result.findings.problems)
      say((each.severity == Severity::Warning && !test_.is_strict ? "warning: " : "") +
          each.full_text() + "\n");
    if (!result.verdict.violation && result.findings.has(Severity::Warning))
      say("Maelstrom accepts what these warnings show; --strict does not.\n");
    if (result.verdict.violation && !result.hint.empty()) say("note: " + result.hint + "\n");
  }

  void add_to_report(const TestResult& result) {
    for (const base::Finding& each : result.findings.problems) report_.add(each);
    report_.fields["seed"] = seed_;
    report_.fields["operations"] = result.verdict.coverage.operations;
    if (result.verdict.violation)
      report_.fields["violation"] = result.findings.problems.front().full_text();
  }

  /// Repeats the failure, and shrinks it.
  void investigate(const TestResult& result) {
    if (!repeats(result))
      return say(
          "A second run of this seed differed, so it may not repeat the failure. Does the program "
          "use files outside its directory, or the processor's random numbers?\n");
    if (options_.reduction != sim::Reduction())
      return say(listed_lines(observe::trace_of(excerpt_.events())));
    say(fmt::format("To repeat it, run the test with --seed {}\n", seed_));
    // Each attempt to reach a limit would take long.
    if (is_over_limit(result) || options_.shrink_seconds == 0) return;
    const Stopwatch clock;
    std::optional<ProgressLine> progress(false);
    const auto reduction = shrink_test(test_, seed_, result, [&] {
      progress->show(fmt::format("shrinking: {:.0f} s", clock.seconds()));
      return clock.seconds() < options_.shrink_seconds;
    });
    progress.reset();
    if (reduction)
      show_shrunk(*reduction, result.findings.problems.front().kind,
                  clock.seconds() >= options_.shrink_seconds);
  }

  bool repeats(const TestResult& result) const {
    const TestResult again = run_test(test_, seed_, options_.reduction);
    if (is_over_limit(result)) return is_over_limit(again);  // CPU time and memory are sampled
    return again.verdict.trace_hash == result.verdict.trace_hash &&
           again.verdict.violation == result.verdict.violation;
  }

  void show_shrunk(const sim::Reduction& reduction, const std::string& kind, bool is_out_of_time) {
    excerpt_ = {};
    diagram_title_ = "Messages of the shrunk run";
    const TestResult shrunk =
        run_test(test_, seed_, reduction,
                 {.event = [this](observe::AgentEvent event) { excerpt_.add(std::move(event)); }});
    std::vector<std::string> needed;
    for (const maelstrom::Fault& each : shrunk.faults)
      needed.push_back(fmt::format("t={:.3f} {}, until t={:.3f}", base::in_ms(each.at) / 1000,
                                   each.text, base::in_ms(each.end) / 1000));
    for (const maelstrom::Operation& each : shrunk.history)
      if (each.role == maelstrom::Operation::Role::Planned) needed.push_back(text_of(each));
    say(fmt::format("\nShrunk to {} and {}{}:\n{}",
                    base::counted(needed.size() - shrunk.faults.size(), "operation"),
                    base::counted(shrunk.faults.size(), "fault"),
                    is_out_of_time ? " (--shrink-seconds has run out)" : "", listed_lines(needed)));
    for (const base::Finding& each : shrunk.findings.problems)
      if (each.kind == kind && !shrunk.failure) say(each.full_text() + "\n");
    print_result("Its messages:\n" + listed_lines(observe::trace_of(excerpt_.events())));
    const std::string word = text_of(reduction);
    say(fmt::format("To repeat this run, use --seed {} --case {}\n", seed_,
                    word.size() <= kInlineCaseBytesMax ? word : store_.write("case", word + "\n")));
  }

  const MaelstromOptions& options_;
  const maelstrom::TestOptions& test_ = options_.test;
  const std::uint64_t seed_;
  RunReport& report_;
  TestStore store_{test_.workload};
  EventExcerpt excerpt_;
  std::string diagram_title_ = "Messages";
  std::string text_;
};

void choose_time(maelstrom::TestOptions& test) {
  const std::string obstacle = test.is_real_time ? "" : exec::virtual_time_obstacle();
  test.is_real_time |= !obstacle.empty();
  if (test.is_real_time)
    print_error(
        fmt::format("warning: {}the test runs in real time, so its seed will not repeat it\n",
                    obstacle.empty() ? "" : obstacle + "; "));
  else if (exec::randomizes_addresses())
    print_error(
        "warning: address randomization cannot be turned off, so a seed may not repeat a program "
        "that depends on addresses\n");
}

int run_seed_range(const MaelstromOptions& options, RunReport& report) {
  const auto [first, last] = options.seeds;
  if (options.test.is_real_time || first == last)  // each is reported, since it may not repeat
    for (std::uint64_t seed = first;; ++seed)
      if (const int status = ReportedTest(options, seed, report).run(false);
          status != 0 || seed == last)
        return status;
  std::optional<ProgressLine> progress(true);
  const SeedRuns runs = run_seeds(
      options.seeds, options.jobs,
      [&](std::uint64_t seed) { return run_test(options.test, seed, options.reduction).verdict; },
      [&](std::uint64_t done) {
        progress->show(
            fmt::format("{} of {} seeds", done, options.seeds.last - options.seeds.first + 1));
      });
  progress.reset();
  if (!runs.problem.empty())
    throw std::runtime_error(fmt::format("seed {}: {}", *runs.failed, runs.problem));
  const int status =
      ReportedTest(options, runs.failed.value_or(last), report).run(runs.failed.has_value());
  if (status != 0) return status;
  for (const auto& [warning, count] : runs.coverage.warnings) {
    const std::string text = fmt::format("{}, in {}", warning.text, base::counted(count, "seed"));
    report.add(base::warning(warning.kind, text));
    print_result(fmt::format("warning: {}; --strict shows the first\n", text));
  }
  report.fields.update({{"seeds", runs.seeds}, {"operations", runs.coverage.operations}});
  print_result(fmt::format("{}, {}: all valid\n", base::counted(runs.seeds, "seed"),
                           base::counted(runs.coverage.operations, "operation")));
  return 0;
}

int run_tests(MaelstromOptions& options, RunReport& report) try {
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {  // each node takes ten
    files.rlim_cur = std::min<rlim_t>(files.rlim_max, 4096);
    setrlimit(RLIMIT_NOFILE, &files);
  }
  const std::string& path = options.test.program.path;
  if (const std::string why = obstacle_to_running(path); !why.empty())
    throw std::runtime_error(fmt::format("seed {}: {} cannot start: {} {}", options.seeds.first,
                                         options.test.nodes[0], path, why));
  const exec::ScratchRoot scratch;
  choose_time(options.test);
  print_error(options.note);
  return run_seed_range(options, report);
} catch (const std::runtime_error& error) {
  print_error(fmt::format("ovid: {}\n", error.what()));
  report.add({"run-failure", base::Finding::Severity::Error, error.what()});
  return kUnfinishedStatus;
}

}  // namespace

int run_maelstrom(MaelstromOptions options) {
  open_standard_streams();
  RunReport report(options.as_json, nullptr);
  const int status = run_tests(options, report);
  report.finish_as(status == 0 ? "passed" : status == 2 ? "unknown" : "failed");
  return status;
}

}  // namespace ovid::app
