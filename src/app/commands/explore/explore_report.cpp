#include "app/commands/explore/explore_report.hpp"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <ranges>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/workload.hpp"
#include "app/commands/sim/sim_recording.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "core/record/agent_events.hpp"
#include "ovid/agent/liveness.hpp"
#include "platform/cli/results.hpp"
#include "platform/disk/recordings.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "platform/os/temporary.hpp"
#include "verify/explore/application/settling.hpp"
#include "verify/explore/application/unrolled.hpp"
#include "verify/explore/search.hpp"
#include "verify/explore/shrink.hpp"

namespace ovid::app {
namespace {

/// A report has at most so many lines from the start of a trace, and from its end.
constexpr std::size_t kHeadLines = 100;
constexpr std::size_t kTailLines = 200;
constexpr std::size_t kLoopTailLines = 30;        ///< if the end repeats itself
constexpr std::string_view kUnnumbered = "    ";  ///< in place of a step's number
constexpr std::size_t kReportedLineBytesMax = 300;
constexpr std::size_t kExampleNameBytesMax = 80;

struct Traced {
  std::unique_ptr<explore::Execution> execution;
  explore::Schedule schedule;  // without the steps of settling
  std::string early_timer;
};

/// Settles only as long as it takes to fail in the same way, because the rest shows nothing new.
Traced trace_failure(const explore::Model& model, const explore::Trial& failure) {
  const std::optional<explore::Unrolled> found =
      failure.violation ? explore::unroll_settling(model, failure) : std::nullopt;
  for (int stages = 0;; stages = explore::more_stages(model, stages)) {
    const explore::Unrolled* const unrolled = found && stages == 0 ? &*found : nullptr;
    auto execution = std::make_unique<explore::Execution>(model, failure.schedule.seed, true);
    const bool is_stuck = failure.schedule.cycle == failure.schedule.steps.size();
    execution->take_all(is_stuck ? explore::Schedule{.steps = failure.schedule.steps}
                                 : failure.schedule);
    if (is_stuck) {  // what is in flight never arrives
      for (const explore::MessageId id : std::vector(execution->state().messages))
        execution->make({explore::Action::Lose, id});
      execution->begin_cycle();
    }
    if (failure.schedule.cycle) execution->fail(failure.violation.value_or(""), {});
    Traced traced{nullptr, execution->schedule(), execution->early_timer()};
    traced.schedule.settles = failure.schedule.settles;
    if (unrolled)
      for (const explore::Step& step :
           unrolled->schedule.steps | std::views::drop(traced.schedule.steps.size()))
        execution->take(step);
    else if (failure.schedule.settles)
      explore::settle(*execution, stages, failure.checks, model.fuel);
    if (failure.schedule.settles) execution->finish(failure.checks);
    const bool is_alike = unrolled ? explore::fails_same_check(*execution, failure)
                                   : explore::reproduces(*execution, failure);
    if (failure.schedule.settles && !is_alike && stages < explore::kSettleStages) continue;
    traced.execution = std::move(execution);
    return traced;
  }
}

std::vector<observe::AgentEvent> without_initial_fields(std::vector<observe::AgentEvent> events) {
  using Kind = observe::AgentEvent::Kind;
  const auto end = std::ranges::find_if(events, [](const observe::AgentEvent& each) {
    return each.kind != Kind::Start && each.kind != Kind::Change && each.kind != Kind::Send;
  });
  events.erase(std::remove_if(events.begin(), end,
                              [](const auto& each) { return each.kind == Kind::Change; }),
               end);
  return events;
}

/// Shortens a trace by `excess` lines that are not the first of their step, from the end of its
/// head on. Returns false, and changes nothing, if that would reach the last `kept` lines.
bool omit_effects(std::vector<std::string>& lines, std::size_t excess, std::size_t kept) {
  std::vector<std::string> shorter(lines.begin(), lines.begin() + kHeadLines);
  shorter.emplace_back("... some steps follow without their effects, which the recording has ...");
  for (std::size_t i = kHeadLines; i < lines.size(); ++i) {
    if (excess > 0 && i + kept >= lines.size()) return false;
    if (excess > 0 && lines[i].starts_with(kUnnumbered))
      --excess;
    else
      shorter.push_back(lines[i]);
  }
  lines = std::move(shorter);
  return true;
}

/// Returns the indented lines of a trace. A long one loses the effects of its middle steps, and a
/// very long one those steps too.
std::string abridged_trace(const explore::Execution& execution, std::size_t tail_lines) {
  std::vector<std::string> lines = observe::trace_of(without_initial_fields(execution.events()));
  if (lines.size() > kHeadLines + tail_lines + 1 &&
      !omit_effects(lines, lines.size() - kHeadLines - tail_lines, tail_lines / 4)) {
    lines[kHeadLines] = fmt::format("... {} more lines, which the recording has ...",
                                    lines.size() - kHeadLines - tail_lines);
    lines.erase(lines.begin() + kHeadLines + 1,
                lines.end() - static_cast<std::ptrdiff_t>(tail_lines));
  }
  std::string text;
  for (const std::string& line : lines)
    text += fmt::format("    {}\n", base::truncated(line, kReportedLineBytesMax));
  return text;
}

/// Counts the steps as the trace numbers them, which includes those of settling.
std::string length_text(const Traced& traced, const std::string& origin) {
  const std::size_t scheduled = traced.schedule.steps.size();
  std::size_t all = scheduled;
  for (const observe::AgentEvent& each : traced.execution->events())
    all = std::max<std::size_t>(all, each.step);
  if (all == scheduled) return fmt::format("{} ({})", base::counted(all, "step"), origin);
  return fmt::format("{} steps ({} {}, then {} of settling)", all, scheduled, origin,
                     all - scheduled);
}

std::string replay_command(const ExploreOptions& options, const std::string& schedule) {
  return fmt::format(
      "{} explore {}{}{}{}{} --replay {}", options.program, shell_word(options.file),
      options.default_workload ? " --default-workload" : "",
      options.upgrade_from.empty() ? "" : " --upgrade-from " + shell_word(options.upgrade_from),
      options.callers == ExploreOptions().callers ? ""
                                                  : fmt::format(" --callers {}", options.callers),
      options.fuel < 0 ? "" : fmt::format(" --fuel {}", options.fuel), shell_word(schedule));
}

/// Returns lines that say where the files are. A failure does not hide the violation.
std::string save_files(const ExploreOptions& options, const explore::Execution& execution,
                       const std::string& schedule, RunReport& report) try {
  const disk::Recording recording =
      options.record.empty()
          ? disk::make_next_recording(std::filesystem::temp_directory_path(), "ovid-explore")
          : disk::make_recording(options.record);
  std::string path = options.replay.empty() ? options.save : options.replay;
  if (path.empty()) path = std::filesystem::path(recording.path).replace_extension(".schedule");
  if (options.replay.empty()) write_file(path, schedule);
  const std::string command = replay_command(options, path);
  disk::append(recording, record::recording_of(drawn_events(execution), {command, ""}));
  report.fields.update({{"schedule", path}, {"replay", command}});
  return fmt::format("  schedule: {}\n  replay: {}\n{}", path, pasteable(command),
                     recording_lines(recording.path, report));
} catch (const std::runtime_error& error) {
  return fmt::format("  not saved: {}\n{}", error.what(), schedule);
}

const char* kind_of_check(bool is_leads_to) {
  return is_leads_to ? "a leads-to check" : "an invariant";
}

/// For a schedule that violates a leads-to check.
std::string cycle_note(const explore::Schedule& lasso) {
  if (!lasso.cycle) return {};
  if (lasso.cycle == lasso.steps.size()) return "  Only a call or a fault can follow.\n";
  return fmt::format("  The steps from {} on can repeat for ever: the cycle closes, and is fair.\n",
                     *lasso.cycle + 1);
}

std::string early_timer_note(const std::string& early_timer) {
  if (early_timer.empty()) return {};
  return fmt::format(
      "  note: {}.\n  explore ignores durations; if safety depends on them, use ovid sim.\n"
      "  For the timers of one agent, --ordered-timers is enough.\n",
      early_timer);
}

/// Returns the lines of a replay's summary that name what a single schedule has not checked.
std::string skipped_in_replay(const explore::Model& model, const explore::Schedule& schedule,
                              const explore::Execution& execution) {
  std::vector<std::string> checks, agents;
  for (const auto& [kind, name, status] : execution.statuses()) {
    const bool was_checked = kind == "invariant" ||
                             (kind == "sometimes" && model.coverage.sometimes[name]) ||
                             (kind == "leads-to" && schedule.cycle) ||
                             ((kind == "eventually" || kind == "at end") && schedule.settles);
    if (!was_checked && !name.empty()) checks.push_back(fmt::format("{} {}", kind, name));
  }
  for (const explore::Actor& each : model.agents)
    if (!each.kind->promises) agents.push_back(each.name);
  std::string lines;
  for (const auto& [why, names] :
       {std::pair("in a replay", checks), std::pair("agents without invariants", agents)})
    if (!names.empty()) lines += fmt::format("not checked: {} ({})\n", why, fmt::join(names, ", "));
  return model.language ? lines + model.language->skipped_checks() : lines;
}

entities::HandlerCoverage covered_by(const explore::Handlers& code,
                                     const explore::Coverage& coverage) {
  const auto found = coverage.handlers.find(code.label);
  return found == coverage.handlers.end() ? entities::HandlerCoverage() : found->second;
}

bool has_pending_steps(const explore::Execution& execution) {
  for (explore::Index agent = 0; agent < execution.model().agents.size(); ++agent)
    if (const explore::Process& each = execution.process(agent);
        each.application() && !each.timers().empty())
      return true;
  return false;
}

}  // namespace

void report_violation(const ExploreOptions& options, const explore::Model& model,
                      const explore::Trial& failure, const std::string& subject,
                      const std::string& origin, RunReport& report) {
  const Traced traced = trace_failure(model, failure);
  const std::string& violation = *failure.violation;
  report.add(base::violation(violation));
  std::string text = fmt::format(
      "{} violates {}: {}\n  counterexample, {}:\n{}", subject,
      kind_of_check(failure.schedule.cycle.has_value()), violation, length_text(traced, origin),
      abridged_trace(*traced.execution,
                     explore::has_settled_long(failure) ? kLoopTailLines : kTailLines));
  if (failure.schedule.settles && !failure.is_endless && !failure.recurrence.empty())
    text += fmt::format("  The check still failed {}.\n", failure.recurrence);
  else if (failure.schedule.settles && !failure.is_endless)
    text += fmt::format("  The check still failed after a long run without faults{}.\n",
                        failure.checks == explore::FinalChecks::All ? "" : " or calls");
  if (failure.checks == explore::FinalChecks::UndeclaredWithWorkloads && !failure.is_endless)
    text += "  If a client may repair this with another call, give the check further_calls=True.\n";
  const std::string file = fmt::format("# {}\n{}", base::on_one_line(violation),
                                       explore::text_of(model, traced.schedule));
  print_result(base::printable_lines(text + cycle_note(traced.schedule) +
                                     early_timer_note(traced.early_timer) +
                                     save_files(options, *traced.execution, file, report)));
  if (model.has_applications())
    print_result("  As a regression test, keep the schedule and replay it with --strict.\n");
}

std::unique_ptr<explore::Execution> traced_execution(const explore::Model& model,
                                                     const explore::Trial& trial) {
  return trace_failure(model, trial).execution;
}

std::vector<observe::AgentEvent> drawn_events(const explore::Execution& execution) {
  const explore::Model& model = execution.model();
  std::vector<observe::AgentEvent> events = execution.events();
  std::erase_if(events, [&](const observe::AgentEvent& each) {
    return each.kind == observe::AgentEvent::Kind::Start &&
           model.agents[model.agent_named(each.agent)].handlers;
  });
  const bool has_lifeline = std::ranges::any_of(events, &observe::AgentEvent::begins_step);
  return has_lifeline ? events : execution.events();
}

Replayed replay_schedule(const ExploreOptions& options, const explore::Model& model,
                         const explore::Schedule& schedule, RunReport& report) {
  model.watch_sometimes();
  explore::Execution execution(model, schedule.seed, true);
  std::size_t printed = 0;
  const auto print_trace = [&] {  // after each step, for a debugger
    const std::vector<std::string> lines = observe::trace_of(execution.events());
    for (; printed < lines.size(); ++printed) print_result(lines[printed] + "\n");
  };
  std::size_t skipped = 0, unchanged = 0;
  for (std::size_t i = 0; i < schedule.steps.size() && !execution.violation(); ++i) {
    const explore::Step& step = schedule.steps[i];
    const std::size_t substitutions = execution.substitutions();
    if (!execution.take(step)) {
      print_result(fmt::format("not possible: {}\n", explore::text_of(model, step)));
      ++skipped;
    } else if (execution.substitutions() > substitutions) {
      const bool is_task =
          step.action == explore::Action::EndTask || step.action == explore::Action::LateAttempt;
      const char* const kind = is_task ? "task" : "message";
      print_result(fmt::format("another {} stands in for: {}\n",
                               execution.choices().options() == step.choices ? kind : "choice",
                               explore::text_of(model, step)));
    } else if (unchanged == i &&
               (step.reply.empty() || step.reply == execution.schedule().steps.back().reply)) {
      ++unchanged;
    }
    if (schedule.cycle == i + 1) execution.begin_cycle();
    print_trace();
  }
  for (const auto& [name, held] : model.coverage.sometimes)
    if (held) print_result(base::printable_lines("held: sometimes " + name + "\n"));
  std::string notes = early_timer_note(execution.early_timer());
  const bool is_lasso = schedule.cycle && !execution.violation();
  if (is_lasso) {
    const explore::LassoVerdict verdict = explore::verify_lasso(model, schedule);
    notes.insert(0, cycle_note(execution.schedule()));
    if (verdict.is_violation)
      execution.fail(verdict.text, {});
    else
      print_result(fmt::format("the cycle is no counterexample: {}\n", verdict.text));
  }
  std::optional<std::string> violation = execution.violation();
  if (!violation && schedule.settles) violation = explore::run_schedule(model, schedule).violation;
  report.fields.update({{"skipped", skipped}, {"substituted", execution.substitutions()}});
  if (violation) report.add(base::violation(*violation));
  if (violation)
    print_result(base::printable_lines(fmt::format("the schedule violates {}: {}\n{}",
                                                   kind_of_check(is_lasso), *violation, notes)));
  else
    print_result(fmt::format("{} of {} replayed{}\n", schedule.steps.size() - skipped,
                             base::counted(schedule.steps.size(), "step"),
                             options.strict ? "" : ": all invariants held"));
  if (violation || !options.record.empty())
    print_result(base::printable_lines(save_files(options, execution, {}, report)));
  if (!violation)
    print_result(base::printable_lines(skipped_in_replay(model, schedule, execution)));
  if (skipped + execution.substitutions() > 0)
    print_result(fmt::format("the replay is not exact: {} skipped, {} substituted\n",
                             base::counted(skipped, "step"), execution.substitutions()));
  return {violation.has_value(),
          unchanged == schedule.steps.size() && !has_pending_steps(execution), unchanged};
}

std::string save_examples(const ExploreOptions& options, const explore::Model& model,
                          const explore::Coverage& coverage, RunReport& report) try {
  nlohmann::json& paths = report.fields["examples"] = nlohmann::json::object();
  if (coverage.examples.empty()) return {};
  std::string directory = options.examples;
  if (directory.empty())
    directory = create_unique_directory(std::filesystem::temp_directory_path() / "ovid-examples-");
  std::filesystem::create_directories(directory);
  std::string lines;
  std::set<std::string> stems;
  for (const auto& [name, file] : coverage.examples) {
    const explore::Schedule example = explore::shrink_example(
        model, std::get<explore::Schedule>(explore::parse_schedule(model, file)), name);
    std::string stem = name.substr(0, kExampleNameBytesMax);
    std::ranges::replace_if(
        stem, [](unsigned char each) { return std::isalnum(each) == 0; }, '_');
    while (!stems.insert(stem).second) stem += '_';
    const std::string path = std::filesystem::path(directory) / (stem + ".schedule");
    write_file(path, fmt::format("# sometimes {}\n{}", base::on_one_line(name),
                                 text_of(model, trace_failure(model, {example}).schedule)));
    paths[name] = path;
    lines += fmt::format("  example of {}, {}: {}\n", name,
                         base::counted(example.steps.size(), "step"), path);
  }
  return lines;
} catch (const std::runtime_error& error) {
  return fmt::format("  examples not saved: {}\n", error.what());
}

std::string describe_checks(const explore::Model& model) {
  const explore::Invariants invariants(model);
  std::map<std::string, std::vector<std::string>> agents;  // by what is said of them
  for (explore::Index agent = 0; agent < model.agents.size(); ++agent) {
    const agent::Promises* const own = invariants.of(agent);
    const std::string& name = model.agents[agent].name;
    agents[own ? "checked: " + own->invariant_names() : "not checked: agents without invariants"]
        .push_back(name);
    if (model.agents[agent].handlers) agents["checked: no handler fails"].push_back(name);
    const auto* const liveness = dynamic_cast<const agent::Liveness*>(own);
    if (liveness && !liveness->liveness_names().empty())
      agents["checked: eventually " + liveness->liveness_names()].push_back(name);
  }
  std::string lines;
  for (const auto& [what, names] : agents)
    lines += fmt::format("{} ({})\n", what, fmt::join(names, ", "));
  for (const explore::Actor& each : model.agents) {
    if (each.previous)
      lines += fmt::format("checked: an upgrade at any step, from version {} to {} ({})\n",
                           each.previous->version, each.handlers->version, each.name);
    if (each.previous &&
        std::ranges::any_of(each.previous->schema().tasks, &entities::Schema::Task::uses_fakes))
      lines += "not checked: attempts of the previous code that reach a fake after the upgrade\n";
    if (each.handlers && !each.handlers->schema().resumes_attempts &&
        std::ranges::any_of(each.handlers->schema().tasks, &entities::Schema::Task::uses_fakes))
      lines +=
          "not checked: races between the calls of two attempts, because the project's copy of the "
          "library is too old; `ovid new --update` renews it\n";
    if (each.handlers) lines += entities::unchecked_tasks_line(each.handlers->schema());
  }
  return model.language ? lines + model.language->skipped_checks() : lines;
}

std::string describe_walked_values(const explore::Model& model) {
  std::string lines;
  for (const explore::Actor& each : model.agents)
    if (each.handlers && each.handlers->has_default_workload)
      lines += fmt::format("  default workload: {} ({})\n",
                           entities::varied_values_text(each.handlers->schema()), each.name);
  return lines;
}

std::string rejected_workload(const explore::Model& model, const explore::Coverage& coverage) {
  for (const explore::Actor& each : model.agents)
    if (const auto found = coverage.handlers.find(each.name);
        each.handlers && found != coverage.handlers.end())
      if (const std::string text = found->second.rejection_text(each.handlers->schema());
          !text.empty())
        return fmt::format("{}: {}", each.name, text);
  return {};
}

entities::HandlerCount count_handlers(const explore::Model& model,
                                      const explore::Coverage& coverage) {
  entities::HandlerCount count;
  for (const explore::Actor& each : model.agents)
    if (each.handlers)
      covered_by(*each.handlers, coverage).count_handlers(each.handlers->schema(), count);
  return count;
}

std::string refused_story_calls(const explore::Coverage& coverage) {
  std::string lines;
  for (const auto& [label, covered] : coverage.handlers)
    for (const auto& [position, call] : covered.story.calls)
      if (call.is_made && !call.has_succeeded)
        lines += fmt::format("{} ({})\n", call.text("the story"), label);
  return lines;
}

std::string uncancelled_workflows(const explore::Model& model, const explore::Coverage& coverage) {
  std::string lines;
  for (const explore::Actor& each : model.agents) {
    if (!model.has_story(each)) continue;
    const std::vector<std::string> names =
        covered_by(*each.handlers, coverage).uncancelled_workflows(each.handlers->schema());
    if (!names.empty())
      lines += fmt::format("never cancelled: {}{} ({})\n", fmt::join(names, ", "),
                           model.varies ? "" : "; any client can cancel a workflow, as --vary does",
                           each.name);
  }
  return lines;
}

std::vector<std::string> coverage_gaps(const explore::Model& model,
                                       const explore::Coverage& coverage) {
  std::vector<std::string> lines;
  for (const explore::Actor& each : model.agents)
    for (const auto& code : {each.previous, each.handlers}) {
      if (!code) continue;
      const entities::HandlerCoverage covered = covered_by(*code, coverage);
      for (const std::string& gap : covered.gaps(code->schema()))
        lines.push_back(fmt::format("{} ({})", gap, code->label));
      if (const std::string gap = covered.unreached_awaits(code->schema()); !gap.empty())
        lines.push_back(fmt::format("{} ({})", gap, code->label));
    }
  for (const base::Finding& each : coverage.warnings)
    if (each.kind == explore::kUnjudgedWarning) lines.push_back("never settled: " + each.text);
  for (const auto& [label, covered] : coverage.handlers)
    for (const auto& [position, call] : covered.story.calls)
      if (!call.is_made) lines.push_back(fmt::format("{} ({})", call.text("the story"), label));
  return lines;
}

}  // namespace ovid::app
