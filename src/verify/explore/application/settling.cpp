#include "verify/explore/application/settling.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/workload.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kWalkedBacklogMax = 1000;
/// A trace shows so many steps of a loop.
constexpr std::size_t kShownStepsMax = 12;
/// The steps before a failure become part of its schedule, unless there are more than these.
constexpr std::size_t kListedStepsMax = 200;
constexpr std::size_t kLoopNameBytesMax = 200;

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
    const Timer& next = process_.timers()[positions_[index]];
    if (is_work(next.action)) last_work = base::truncated(next.name, kLoopNameBytesMax);
    if (++steps_ <= kShownStepsMax + 1) shown_events = execution_.events().size();
    // The later steps of a long chain are not worth a second run.
    Handlers& code = *execution_.model().agents[agent_].handlers;
    code.runs_twice = steps_ <= kListedStepsMax;
    const bool is_made = execution_.make({next.action, agent_, positions_[index]});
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
    failing_check = execution_.failing_final_check(agent_, checks_);
    return !failing_check;
  }

  Demand demand() override {
    const Model& model = execution_.model();
    Demand found{.causes = 0};
    for (const Step& step : execution_.schedule().steps) {
      found.causes += step.action == Action::Call || step.action == Action::Timer ? 1 : 0;
      if (step.action == Action::Call && (model.has_default_workload(step.subject) ||
                                          model.has_default_workload(step.subject, true)))
        found.largest_invented = std::max(
            found.largest_invented,
            entities::largest_number_in(step.text, model.agents[agent_].handlers->schema()));
    }
    return found;
  }

  std::string last_work;
  std::size_t shown_events = 0;
  std::optional<std::string> failing_check;

 private:
  Execution& execution_;
  const Index agent_;
  const FinalChecks checks_;
  const Process& process_;
  std::vector<std::uint32_t> positions_;  // of pending(), in Process::timers()
  std::size_t steps_ = 0;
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
  using End = entities::Settled::End;
  if (execution.violation() || execution.is_abandoned()) return false;
  LiveApplication application(execution, agent, checks);
  const entities::Settled settled = entities::settle(application, timers, fuel);
  if (settled.end == End::Endless) {
    execution.abandon(
        execution.model().agents[agent].name + ": " + settled.endless_text(application.last_work),
        application.shown_events);
  } else if (settled.end == End::Unjudged) {
    execution.model().coverage.warnings.insert(base::warning(
        kUnjudgedWarning,
        fmt::format("some runs skipped the final checks, because {}", entities::kUnjudgedWork)));
    execution.abandon({}, 0);
  } else if (execution.violation() && settled.steps > kListedStepsMax) {
    const std::string steps = base::counted(settled.steps, "step");
    execution.abandon((application.failing_check ? fmt::format("{} still fails after {}, and then ",
                                                               *application.failing_check, steps)
                                                 : fmt::format("after {}, ", steps)) +
                          execution.violation().value(),
                      application.shown_events);
  } else if (settled.end == End::Recurring && application.failing_check) {
    execution.recurrence = settled.recurring_text();
  }
  return settled.steps > 0;
}

}  // namespace ovid::explore
