#include "app/commands/sim/sim_command.hpp"

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iterator>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "app/commands/sim/report.hpp"
#include "app/commands/sim/sim_recording.hpp"
#include "app/commands/sim/sim_setting.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "platform/os/resources.hpp"
#include "platform/os/temporary.hpp"
#include "verify/sim/shrinker.hpp"

namespace ovid::app {
namespace {

/// A longer `--case` goes into a file.
constexpr std::size_t kCaseBytesMax = 72;
/// The shrinker's own budget counts neither the start of processes, nor the time of users'
/// handlers.
constexpr double kProgramShrinkSeconds = 20;

/// If the seed decides the size of the grid, a grid of one node may have no faults.
bool faults_expected(const sim::CampaignOptions& campaign) {
  return faults_wanted(campaign) &&
         ((campaign.nodes != 0 && !sim::has_message_faults(campaign.mode)) || campaign.only_faults);
}

/// Reports that a run which was to have faults has none.
int no_fault(const SimOptions& options) {
  if (!options.campaign.only_faults) {
    print_error("ovid: --faults: network faults need at least two boxes\n");
    return 2;
  }
  const SeedRange& seeds = options.seeds;
  print_error(fmt::format(
      "ovid: --only-faults {}: {} no such fault; they are numbered from 0\n", options.only_faults,
      seeds.first == seeds.last ? fmt::format("seed {} has", seeds.first)
                                : fmt::format("seeds {}..{} have", seeds.first, seeds.last)));
  return 2;
}

/// Whether the run differs from the one that its seed and --only-faults give.
bool has_case(const sim::CampaignOptions& campaign) {
  return campaign.reduction != sim::Reduction() ||
         (sim::has_message_faults(campaign.mode) && campaign.only_faults);
}

/// For a run of this seed, with these faults.
SimRecording recording_of(const SimOptions& options, const sim::CampaignOptions& campaign,
                          std::uint64_t seed) {
  const std::string command =
      options.command + (has_case(campaign) ? " --case " + text_of(campaign.reduction) : "");
  return {options.record, seed, {sim::repeated(command, campaign, seed), ""}};
}

/// Lines for the summary on the checks that these runs had to leave out.
std::string skipped_in(const sim::Coverage& coverage, std::uint64_t runs) {
  std::string lines;
  for (const auto& [what, count] : coverage.skipped)
    lines += fmt::format("not checked in {} of {}, {}\n", count, base::counted(runs, "run"), what);
  return lines;
}

void print_warnings(const sim::Coverage& coverage, std::uint64_t runs, RunReport& report) {
  for (const auto& [warning, count] : coverage.warnings)
    report.warn(base::warning(warning.kind, fmt::format("{} (in {} of {})", warning.text, count,
                                                        base::counted(runs, "run"))));
}

/// After the trace of one run.
void print_checks(const SimOptions& options, const sim::Coverage& coverage, bool held,
                  RunReport& report) {
  if (held) print_error(options.checks + skipped_in(coverage, 1));
  print_warnings(coverage, 1, report);
}

/// The argument of --case: the text itself or, if that is long, a temporary file that has it.
std::string short_case(const std::string& text, std::uint64_t seed) try {
  if (text.size() <= kCaseBytesMax) return text;
  auto [path, file] = create_unique_file(std::filesystem::temp_directory_path() /
                                         fmt::format("ovid-case-{}-", seed));
  return file && disk::write_all(file, text) && ::close(file.release()) == 0 ? shell_word(path)
                                                                             : text;
} catch (const std::filesystem::filesystem_error&) {
  return text;
}

int report_failure(const SimOptions& options, std::uint64_t seed, RunReport& report) {
  sim::CampaignOptions campaign = options.campaign;
  const Stopwatch clock;
  const auto go_on = [&] {
    return (!options.has_programs && options.applications.empty()) ||
           clock.seconds() < kProgramShrinkSeconds;
  };
  if (options.shrink && std::holds_alternative<sim::ServiceMode>(campaign.mode))
    campaign = sim::shrink_service(std::move(campaign), seed, go_on);
  else if (options.shrink)
    campaign.only_faults = sim::shrink(campaign, seed);
  SimRecording recording = recording_of(options, campaign, seed);
  campaign.record = recording.output();
  const std::string command = has_case(campaign) ? options.command + " --case " +
                                                       short_case(text_of(campaign.reduction), seed)
                                                 : options.command;
  const std::string text = sim::report(campaign, seed, pasteable(command));
  print_result(base::printable_lines(text) + recording.tell(report));
  campaign.record = nullptr;
  if (options.json) {
    const sim::Verdict verdict = sim::run_seed(campaign, seed, [](const std::string&) {});
    report.add(base::violation(verdict.violation.value_or("")));
    for (const auto& [warning, count] : verdict.coverage.warnings) report.add(warning);
  }
  report.fields["replay"] = sim::repeated(command, campaign, seed) + " --trace";
  return 1;
}

SeedRuns run_with_progress(const SimOptions& options) {
  Interpreter* const interpreter = interpreter_of(options.kinds);
  ProgressLine progress(interpreter != nullptr);
  const auto tell = [&](std::uint64_t done) {
    progress.show(
        fmt::format("{} of {} seeds", done, options.seeds.last - options.seeds.first + 1));
  };
  return run_seeds(
      options.seeds, options.jobs,
      [&](std::uint64_t seed) { return sim::run_seed(options.campaign, seed); }, tell, interpreter);
}

entities::HandlerCount count_handlers(const SimOptions& options, const SeedRuns& runs) {
  entities::HandlerCount count;
  for (const auto& [type, application] : options.applications)
    if (const auto covered = runs.handlers.find(type); covered != runs.handlers.end())
      covered->second.count_handlers(application->schema(), count);
  return count;
}

/// Prints what no seed has covered in the applications, and returns the lines for --strict.
std::vector<std::string> print_gaps(const SimOptions& options, const SeedRuns& runs,
                                    RunReport& report) {
  std::vector<std::string> gaps;
  for (const auto& [type, application] : options.applications) {
    if (!runs.handlers.contains(type)) continue;
    entities::HandlerCoverage covered = runs.handlers.at(type);
    const std::string place = options.applications.size() > 1 ? " (in " + type + ")" : "";
    if (const auto names = covered.excuse_long_timers(application->schema()); !names.empty())
      print_result(base::printable_lines(fmt::format(
          "not checked: code that may need a long timer, which `ovid explore` fires ({}){}\n",
          fmt::join(names, ", "), place)));
    for (const auto& [position, call] : covered.story.calls)
      if (!call.has_succeeded)
        print_result(base::printable_lines(call.text("the story") + place + "\n"));
    for (const std::string& line : covered.gaps(application->schema()))
      gaps.push_back(line + place);
  }
  for (const std::string& line : gaps) print_result(base::printable_lines(line + "\n"));
  if (!options.applications.empty()) report.fields["not_covered"] = gaps;
  return gaps;
}

/// The seeds draw few calls, so this fails only if an application has rejected them all.
bool reports_rejected_workload(const SimOptions& options, const SeedRuns& runs, RunReport& report) {
  for (const auto& [type, application] : options.applications) {
    const auto covered = runs.handlers.find(type);
    if (covered == runs.handlers.end() || covered->second.has_run_a_call(application->schema()))
      continue;
    const std::string text = covered->second.rejection_text(application->schema());
    if (text.empty()) continue;
    report.add({"not-covered", base::Finding::Severity::Error, text});
    print_result(base::printable_lines(text + "\n"));
    return true;
  }
  return false;
}

int run_range(const SimOptions& options, RunReport& report) {
  keep_freed_memory();
  const SeedRuns runs = run_with_progress(options);
  if (runs.failed) report.fields["seed"] = *runs.failed;
  if (!runs.problem.empty()) return report.fail(fmt::format("seed {}", *runs.failed), runs.problem);
  if (runs.failed && options.has_programs &&
      sim::run_seed(options.campaign, *runs.failed).trace_hash != runs.failure.trace_hash)
    return report.fail(fmt::format("seed {}", *runs.failed),
                       *runs.failure.violation +
                           "\nA second run of this seed differed. Does a program use files outside "
                           "its directory?");
  if (runs.failed && options.has_workers &&
      !sim::run_seed(options.campaign, *runs.failed).violation)
    return report.fail(fmt::format("seed {}", *runs.failed),
                       "a failure does not repeat: " + *runs.failure.violation +
                           "\n  Handlers, checks, fakes and workloads must be deterministic.");
  if (runs.failed) return report_failure(options, *runs.failed, report);
  report.fields.update({{"seeds", runs.seeds},
                        {"delivered", runs.delivered},
                        {"trace_hash", fmt::format("{:016x}", runs.hash)}});
  if (runs.faults == 0 && faults_expected(options.campaign)) return no_fault(options);
  if (reports_rejected_workload(options, runs, report)) return 1;
  const std::string verdict =
      fmt::format("{}, {}, {:g} s each: all invariants held; {} records delivered",
                  base::counted(runs.seeds, "seed"), nodes_text(options.campaign.nodes),
                  std::chrono::duration<double>(options.campaign.length).count(), runs.delivered);
  print_result(count_handlers(options, runs).added_to(verdict) + "\n");
  const bool has_workload = sim::has_workload(options.campaign.mode);
  if (has_workload)
    print_result(fmt::format("{} completed\n{}{}",
                             base::counted(runs.coverage.operations, "operation"), options.checks,
                             skipped_in(runs.coverage, runs.seeds)));
  const std::vector<std::string> gaps = print_gaps(options, runs, report);
  if (has_workload) report.fields["operations"] = runs.coverage.operations;
  print_warnings(runs.coverage, runs.seeds, report);
  if (has_workload && runs.coverage.operations == 0) report.warn(no_replies_warning());
  if (options.coverage) {
    print_result(runs.coverage.states.empty() ? "rare states: none declared\n" : "rare states:\n");
    for (const auto& [name, count] : runs.coverage.states)
      print_result(fmt::format("{:>10}  {}\n", count, name));
    print_result("liveness checks, and reasons to postpone or skip them:\n");
    for (const auto& [name, count] : runs.coverage.liveness)
      print_result(fmt::format("  {:<68}{:>10}\n", name, count));
  }
  print_result(fmt::format("trace hash {:016x}\n", runs.hash));
  std::fflush(stdout);
  print_error(options.note);
  if (!options.record.empty()) {
    sim::CampaignOptions campaign = options.campaign;
    SimRecording recording = recording_of(options, campaign, options.seeds.first);
    campaign.record = recording.output();
    sim::run_seed(campaign, options.seeds.first);
    print_result(recording.tell(report));
  }
  if (!options.strict || gaps.empty()) return 0;
  report.add(
      {"not-covered", base::Finding::Severity::Error, fmt::format("{}", fmt::join(gaps, "; "))});
  print_result("--strict: the seeds have not covered every handler and task\n");
  return 1;
}

void print_line(const std::string& line) {
  print_result(base::printable_lines(line) + "\n");
}

/// The trace goes to standard output alone, so that it can be compared.
void tell_recording(const SimOptions& options, const std::optional<std::string>& broken,
                    SimRecording& recording, RunReport& report) {
  if (broken) report.add(base::violation(*broken));
  if (broken || !options.record.empty()) print_error(recording.tell(report));
}

/// Prints the trace of one seed.
int run_traced(const SimOptions& options, RunReport& report) {
  if (faults_expected(options.campaign) &&
      sim::chosen_faults(options.campaign, options.seeds.first).empty())
    return no_fault(options);
  sim::CampaignOptions campaign = options.campaign;
  SimRecording recording = recording_of(options, campaign, options.seeds.first);
  campaign.record = recording.output();
  const sim::Verdict verdict = sim::run_seed(campaign, options.seeds.first, print_line);
  if (verdict.violation) print_line("broken: " + *verdict.violation);
  print_line(fmt::format("trace hash {:016x}", verdict.trace_hash));
  print_checks(options, verdict.coverage, !verdict.violation, report);
  tell_recording(options, verdict.violation, recording, report);
  return verdict.violation ? 1 : 0;
}

int run_script(const SimOptions& options, RunReport& report) {
  std::string text;
  if (!read_file(options.script, text, kScriptBytesMax).empty()) {
    print_error(fmt::format("ovid: --script {} cannot be read, or has more than {} MiB\n",
                            options.script, kScriptBytesMax >> 20));
    return 2;
  }
  text = as_utf8(text);
  auto setting = setting_of(options, text);
  if (const auto* what = std::get_if<std::string>(&setting)) {
    print_error(fmt::format("ovid: --script {}: {}\n", options.script, *what));
    return 2;
  }
  auto& [world_options, actions, coverage] = std::get<sim::Setting>(setting);
  const std::uint64_t seed = options.seeds.first;
  SimRecording recording(options.record, seed,
                         {sim::repeated(options.command, options.campaign, seed), text});
  world_options.record = recording.output();
  sim::World world(world_options, std::move(actions), print_line);
  world.run(options.campaign.length);
  if (!world.left()) world.check_convergence();
  world.finish_recording();
  if (world.violation()) {
    print_line("broken: " + *world.violation());
  } else if (const sim::Action* left = world.left()) {
    print_line("the run ended before this action: " + text_of(*left));
  }
  if (coverage) print_checks(options, *coverage, !world.violation() && !world.left(), report);
  tell_recording(options, world.violation(), recording, report);
  return world.violation() || world.left() ? 1 : 0;
}

}  // namespace

int run_sim(const SimOptions& options) {
  // A wrong path is an error now, and not after many seeds.
  if (!options.record.empty()) disk::make_recording(options.record);
  RunReport report(options.json, interpreter_of(options.kinds));
  report.warn_of_programs(options.kinds);
  if (options.script.empty() && !options.trace) return report.finish(run_range(options, report));
  report.fields["seed"] = options.seeds.first;
  return report.finish(options.script.empty() ? run_traced(options, report)
                                              : run_script(options, report));
}

}  // namespace ovid::app
