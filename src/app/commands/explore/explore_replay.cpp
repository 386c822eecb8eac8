#include "app/commands/explore/explore_replay.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "app/commands/explore/exploration.hpp"
#include "app/commands/explore/explore_report.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "verify/explore/application/settling.hpp"

namespace ovid::app {
namespace {

/// Returns the positions of the calls that each caller repeats. An agent's first one makes them
/// all.
std::vector<std::vector<std::size_t>> saved_calls(const explore::Model& model,
                                                  const explore::Schedule& schedule) {
  std::vector<std::vector<std::size_t>> calls(model.callers.size());
  for (std::size_t at = 0; at < schedule.steps.size(); ++at)
    if (const explore::Step& step = schedule.steps[at]; step.action == explore::Action::Call)
      calls[model.agents[model.callers[step.subject]].callers.front()].push_back(at);
  return calls;
}

/// Limits the exploration of applications to a search of the schedule's calls, with bounds that
/// admit its jumps.
void follow_calls(const explore::Schedule& schedule, ExploreOptions& options,
                  explore::Model& model) {
  const auto positions = saved_calls(model, schedule);
  for (explore::Index caller = 0; caller < positions.size(); ++caller) {
    std::vector<entities::Story::SavedCall> calls;
    for (const std::size_t at : positions[caller])
      calls.push_back({schedule.steps[at].text, schedule.steps[at].reply});
    const entities::Story* const story = model.story_of(caller);
    model.followed.push_back((story ? *story : entities::Story()).excerpt(calls));
  }
  model.searches_final_checks = schedule.settles;
  int jumps = 0;
  for (const explore::Step& step : schedule.steps) {
    if (step.action != explore::Action::Wait) continue;
    ++jumps;
    if (const auto seconds = static_cast<std::uint32_t>(std::stoul(step.text));
        std::ranges::count(model.searched_jumps, seconds) == 0)
      model.searched_jumps.push_back(seconds);
  }
  if (options.jumps < 0 && jumps > 0) options.jumps = jumps;
  if (options.seconds < 0) options.seconds = kExploreSeconds;
  options.exhaustive = true;
}

/// Returns the failure of a search in which saved calls have lost their effect, or nothing.
std::string lost_calls(const explore::Model& model, const explore::Schedule& schedule,
                       const Replayed& replayed, explore::Coverage coverage, RunReport& report) {
  std::string lines;
  const auto positions = saved_calls(model, schedule);
  for (explore::Index caller = 0; caller < model.followed.size(); ++caller) {
    const auto& outcomes = coverage.followed[caller].calls;
    for (std::size_t call = 0; call < positions[caller].size(); ++call) {
      if (!outcomes.contains(call))
        return fmt::format("the search has not reached {} of the schedule; raise its limits",
                           model.followed[caller].name_of(call));
      const std::size_t at = positions[caller][call];
      const auto saved = entities::parse_reply(schedule.steps[at].reply);
      if (outcomes.at(call).has_succeeded || (saved && saved->status != entities::Status::Ok))
        continue;
      const std::string text = outcomes.at(call).text("the schedule");
      // A fix often refuses the last call. An older file does not say which calls were refused.
      if ((at == positions[caller].back() && replayed.unchanged_steps >= at) ||
          replayed.unchanged_steps == schedule.steps.size())
        report.warn(base::warning("refused-calls", text));
      else
        lines += "  " + text + "\n";
    }
  }
  if (lines.empty()) return {};
  return "saved calls no longer take effect, so the bug may remain\n" + lines +
         "Correct their keys and arguments in the schedule. If a refusal is the fix, give that "
         "call the line \"# reply: refused by the fix\".";
}

/// Searches other orders than the schedule's, and returns the exit status.
int search_other_orders(ExploreOptions options, explore::Model& model,
                        const explore::Schedule& schedule, const Replayed& replayed,
                        RunReport& report) {
  options.replay.clear();
  set_replaying(model, false);
  const auto crashes =
      std::ranges::count(schedule.steps, explore::Action::Crash, &explore::Step::action);
  options.crashes = std::max(options.crashes, static_cast<int>(crashes));
  if (model.has_only_applications()) follow_calls(schedule, options, model);
  const Stopwatch clock;
  const Searched searched = search_for_failure(options, model, schedule.seed, report);
  if (searched.status) return *searched.status;
  print_result(base::printable_lines(searched.summary));
  for (const base::Finding& each : searched.coverage.warnings)
    if (each.kind == explore::kUnjudgedWarning) return report.fail("--strict", each.text);
  if (const std::string lost = lost_calls(model, schedule, replayed, searched.coverage, report);
      !lost.empty())
    return report.fail("--strict", lost);
  if (!searched.is_complete)
    report.warn(base::warning("incomplete-search",
                              "the search has not tried every order, so the bug may remain"));
  print_result(fmt::format("other orders, {:.2f} s: all invariants held\n", clock.seconds()));
  return 0;
}

}  // namespace

void set_replaying(explore::Model& model, bool is_replay) {
  model.is_replay = is_replay;
  for (const explore::Actor& each : model.agents)
    if (each.handlers) each.handlers->is_cached = !is_replay;
}

int run_replay(const ExploreOptions& options, explore::Model& model,
               const explore::Schedule& schedule, RunReport& report) {
  if (!Workers::assignment().empty())
    return search_other_orders(options, model, schedule, {}, report);
  const Replayed replayed = replay_schedule(options, model, schedule, report);
  if (replayed.has_violation) return 1;
  if (!options.strict) {
    if (!replayed.is_conclusive && model.has_applications())
      print_result("A regression test needs --strict, which also searches other orders.\n");
    return 0;
  }
  if (model.coverage.has_warning("rejected-calls"))
    return report.fail("--strict", "the application rejects a saved call; update the schedule");
  if (model.has_only_applications() && !model.coverage.has_called && !schedule.settles)
    return report.fail("--strict", "the schedule makes no call, so it tests nothing");
  if (replayed.is_conclusive) {
    print_result("the replay is exact: all invariants held\n");
    return 0;
  }
  print_result("--strict: this replay does not prove a fix, so a search follows\n");
  return search_other_orders(options, model, schedule, replayed, report);
}

}  // namespace ovid::app
