#include "verify/explore/application/settling.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/workload.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "verify/explore/leads_to.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kWalkedBacklogMax = 1000;
/// A trace shows so many steps of a loop.
constexpr std::size_t kShownStepsMax = 12;
/// The steps before a failure become part of its schedule, unless there are more than these.
constexpr std::size_t kListedStepsMax = 200;
constexpr std::size_t kLoopNameBytesMax = 200;
/// A check takes time in proportion to the state, which a recurring timer may enlarge at each step.
/// So after the listed steps, the invariants see about this many entities for each step.
constexpr std::size_t kCheckedEntitiesPerStep = 16;

class LiveApplication final : public entities::Settleable {
 public:
  LiveApplication(Execution& execution, Index agent, FinalChecks checks)
      : execution_(execution), agent_(agent), checks_(checks), process_(execution.process(agent)) {}

  std::vector<Pending> pending() override {
    std::vector<Pending> found;
    positions_.clear();
    for (std::uint32_t i = 0; i < process_.timers().size(); ++i) {
      const Timer& each = process_.timers()[i];
      if (each.action == Action::LateAttempt || !each.may_fire) continue;
      found.push_back({each.action == Action::Timer, each.id.value, each.due});
      positions_.push_back(i);
    }
    return found;
  }

  std::optional<Taken> take(std::size_t index) override {
    if (steps_ == steps_max) return std::nullopt;
    if (execution_.model().is_overdue) give_up();
    const Timer& next = process_.timers()[positions_[index]];
    if (is_work(next.action)) last_work = base::truncated(next.name, kLoopNameBytesMax);
    if (++steps_ <= kShownStepsMax + 1) shown_events = execution_.events().size();
    // The later steps of a long chain are not worth a second run.
    Handlers& code = *execution_.model().agents[agent_].handlers;
    code.runs_twice = steps_ <= kListedStepsMax;
    const bool skipped =
        std::exchange(execution_.skips_checks, execution_.skips_checks || !is_checked());
    const bool is_made = execution_.make({next.action, agent_, positions_[index]});
    execution_.skips_checks = skipped;
    code.runs_twice = true;
    if (!is_made || execution_.violation()) return std::nullopt;
    Taken taken = process_.application()->taken();
    taken.has_chosen |= !execution_.choices().options().empty();
    return taken;
  }

  std::optional<base::Duration> wait(std::chrono::seconds time) override {
    if (!execution_.make({Action::Wait, 0, static_cast<std::uint32_t>(time.count())}))
      return std::nullopt;
    return execution_.state().now;
  }

  std::size_t backlog() override { return process_.application()->state().backlog(); }
  std::uint64_t digest() override { return process_.application()->state().digest(); }
  bool passes_final_checks() override {
    const auto before =
        std::exchange(failing_check, execution_.failing_final_check(agent_, checks_));
    return !failing_check || (failing_check != before && never_passes(*failing_check));
  }

  Demand demand() override {
    const Model& model = execution_.model();
    const entities::Schema& schema = model.agents[agent_].handlers->schema();
    Demand found{.causes = 0};
    for (const Step& step : execution_.schedule().steps) {
      found.causes += step.action == Action::Call || step.action == Action::Timer ? 1 : 0;
      if (step.action != Action::Call) continue;
      const double number = entities::largest_number_in(step.text, schema);
      if (model.has_default_workload(step.subject) ||
          model.has_default_workload(step.subject, true) ||
          (model.is_second_caller(step.subject) &&
           number > 2 * largest_number_of_story(step.subject)))
        found.largest_invented = std::max(found.largest_invented, number);
    }
    return found;
  }

  std::string still_failing() const {
    return failing_check ? ", while " + *failing_check + " still failed" : "";
  }

  /// Settling does not wait for a final check of which this is true.
  std::function<bool(const std::string& check)> never_passes;
  std::size_t steps_max = std::numeric_limits<std::size_t>::max();
  std::string last_work;
  std::size_t shown_events = 0;
  std::optional<std::string> failing_check;

 private:
  /// The numbers of a story are its author's, and so ask for no more fuel when it is varied.
  double largest_number_of_story(Index second_caller) const {
    const Actor& actor = execution_.model().agents[execution_.model().callers[second_caller]];
    const entities::Story& story = *execution_.model().story_of(actor.callers.front());
    double largest = 0;
    for (const std::string& request : story.calls)
      if (!story.has_placeholder(request))
        largest = std::max(largest, entities::largest_number_in(request, actor.handlers->schema()));
    return largest;
  }

  [[noreturn]] void give_up() const {
    execution_.model().coverage.stopped_run = fmt::format(
        "a run was stopped after {} of settling{}", base::counted(steps_, "step"), still_failing());
    throw Stop();
  }

  /// The sample is random, because a regular one could keep missing one phase of a loop.
  bool is_checked() {
    const std::size_t entities =
        process_.application()->state().items(entities::ApplicationState::Kind::Entity).size();
    return steps_ <= kListedStepsMax || entities <= kCheckedEntitiesPerStep ||
           sample_.below(entities) < kCheckedEntitiesPerStep || execution_.have_checks_memory();
  }

  Execution& execution_;
  const Index agent_;
  const FinalChecks checks_;
  const Process& process_;
  sim::SeededRandom sample_{1};
  std::vector<std::uint32_t> positions_;  // of pending(), in Process::timers()
  std::size_t steps_ = 0;
};

/// Lets one application settle, and acts on the verdict. A livelock takes all the fuel to
/// establish, so Coverage::livelocks keeps it for the runs that repeat, shrink and trace the
/// schedule.
class Settling {
 public:
  Settling(Execution& execution, Index agent, entities::Timers timers, FinalChecks checks,
           std::uint64_t fuel)
      : execution_(execution), agent_(agent), timers_(timers), checks_(checks), fuel_(fuel) {}

  void run() && {
    application_.never_passes = [this](const std::string& check) {
      return known(check) != nullptr;
    };
    const Livelock* const loop = known(selection());
    if (loop) application_.steps_max = kShownStepsMax + 1;
    const entities::Settled settled = entities::settle(application_, timers_, fuel_);
    if (loop)
      execution_.abandon(loop->violation, application_.shown_events);
    else
      judge(settled);
  }

 private:
  std::string selection() const { return fmt::format("#{}", static_cast<int>(checks_)); }

  /// Hashes all that a verdict depends on. `checks` is the name of the final check that keeps
  /// failing, or else selection(). No message between agents reaches an application.
  std::uint64_t key(const std::string& checks) const {
    std::uint64_t hash =
        base::text_hash(fmt::format("{} {} {} {} {}", execution_.schedule().seed, agent_,
                                    static_cast<int>(timers_), fuel_, checks));
    for (const Step& step : std::span(execution_.schedule().steps).first(earlier_steps_))
      if (!is_message(step.action)) hash = base::text_hash(text_of(model_, step), hash);
    return hash;
  }

  const Livelock* known(const std::string& checks) const {
    const auto& all = model_.coverage.livelocks;
    const auto found = all.empty() ? all.end() : all.find(key(checks));
    return found == all.end() ? nullptr : &found->second;
  }

  void judge(const entities::Settled& settled) {
    using End = entities::Settled::End;
    // The sample may have left out the last state.
    if (settled.steps > kListedStepsMax && !execution_.skips_checks)
      execution_.run_skipped_checks();
    if (settled.end == End::Endless && !execution_.violation()) {
      fail_in_loop(model_.agents[agent_].name + ": " +
                   settled.endless_text(application_.last_work));
    } else if (settled.end == End::Unjudged && !execution_.violation()) {
      model_.coverage.warnings.insert(base::warning(
          kUnjudgedWarning, fmt::format("some runs skipped the final checks, because {}{}",
                                        entities::kUnjudgedWork, application_.still_failing())));
      execution_.abandon({}, 0);
    } else if (execution_.violation() && settled.steps > kListedStepsMax) {
      fail_late(base::counted(settled.steps, "step"));
    } else if (settled.end == End::Recurring && application_.failing_check) {
      const Livelock* const earlier = known(*application_.failing_check);
      execution_.recurrence = earlier ? earlier->recurrence : settled.recurring_text();
      // With other agents, the check may yet pass, in a state that one lap does not reach.
      if (model_.agents.size() == 1 && !execution_.takes_first_options)
        model_.coverage.livelocks[key(*application_.failing_check)] = {.recurrence =
                                                                           execution_.recurrence};
    }
  }

  void fail_in_loop(const std::string& violation) {
    if (!execution_.takes_first_options) model_.coverage.livelocks[key(selection())] = {violation};
    execution_.abandon(violation, application_.shown_events);
  }

  void fail_late(const std::string& steps) {
    const auto& check = application_.failing_check;
    const std::string violation =
        (check ? fmt::format("{} still fails after {}, and then ", *check, steps)
               : fmt::format("after {}, ", steps)) +
        execution_.violation().value();
    // The loop of a workflow ends so when its journal is full. The violation names that last step.
    if (const auto& last = execution_.process(agent_).application()->taken();
        last.is_of_workflow && last.has_failed)
      return fail_in_loop(violation);
    const auto& events = execution_.events();
    const auto replaced =
        std::ranges::find(events, observe::AgentEvent::Kind::Violation, &observe::AgentEvent::kind);
    execution_.abandon(violation, static_cast<std::size_t>(replaced - events.begin()));
  }

  Execution& execution_;
  const Index agent_;
  const entities::Timers timers_;
  const FinalChecks checks_;
  const std::uint64_t fuel_;
  const Model& model_ = execution_.model();
  const std::size_t earlier_steps_ = execution_.schedule().steps.size();
  LiveApplication application_{execution_, agent_, checks_};
};

}  // namespace

bool is_overloaded(const Execution& execution) {
  for (Index agent = 0; agent < execution.model().agents.size(); ++agent)
    if (const ApplicationProcess* const application = execution.process(agent).application();
        application != nullptr && application->state().backlog() > kWalkedBacklogMax)
      return true;
  return false;
}

bool settle_application(Execution& execution, Index agent, entities::Timers timers,
                        FinalChecks checks, std::uint64_t fuel) {
  if (execution.violation() || execution.is_abandoned()) return false;
  const std::size_t steps = execution.schedule().steps.size();
  Settling(execution, agent, timers, checks, fuel).run();
  return execution.schedule().steps.size() > steps;
}

}  // namespace ovid::explore
