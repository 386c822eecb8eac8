#include "verify/explore/application/unrolled.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ovid::explore {
namespace {

constexpr std::size_t kShownPeriodStepsMax = 4;
/// A task may need another option than its first to end a loop, so a run without faults gets only
/// this much fuel.
constexpr std::uint64_t kFaultlessFuel = 1000;

/// Follows an execution while it settles.
class SettlingLog {
 public:
  SettlingLog(Execution& execution, const Trial& failure)
      : execution_(execution), failure_(failure) {
    note_state();
    execution.on_move = [this](const Move& move) {
      if (move.action == Action::Timer) unarmed_.insert(moves_.at(move.subject).at(move.timer));
      if (move.action != Action::Wait) note_state();
    };
  }
  SettlingLog(const SettlingLog&) = delete;
  ~SettlingLog() { execution_.on_move = nullptr; }

  std::optional<Unrolled> unrolled() const {
    if (pauses_.empty() || !pauses_.back().fails) return std::nullopt;
    const auto recurs = [&](const TimerKind& each) {
      return rearmed_.contains(each) && !ended_.contains(each);
    };
    std::size_t first = pauses_.size() - 1;
    for (std::size_t i = first; i-- > 0 && pauses_[i].fails;)
      if (std::ranges::all_of(pauses_[i].pending, recurs)) first = i;
    Unrolled found{execution_.schedule(), pauses_[first].steps};
    const std::size_t next = pauses_[std::min(first + 1, pauses_.size() - 1)].steps;
    found.schedule.steps.resize(next - found.length <= kShownPeriodStepsMax ? next : found.length);
    return found;
  }

 private:
  /// An agent, an entity and a method. The arguments may count the periods.
  using TimerKind = std::tuple<Index, entities::EntityId, std::string>;
  /// A state without messages and tasks.
  struct Pause {
    std::size_t steps = 0;
    bool fails = false;  // a final check
    std::vector<TimerKind> pending{};
  };

  void note_state() {
    using Kind = entities::ApplicationState::Kind;
    const auto agents = static_cast<Index>(execution_.model().agents.size());
    Pause pause{execution_.schedule().steps.size()};
    bool has_work = execution_.state().is_old;
    moves_.assign(agents, {});
    for (Index agent = 0; agent < agents; ++agent)
      for (const auto* each : execution_.process(agent).application()->state().moves()) {
        const TimerKind& kind = moves_[agent].emplace_back(agent, each->entity, each->name);
        has_work |= each->kind == Kind::Message || each->kind == Kind::Task;
        if (each->kind != Kind::Timer) continue;
        pause.pending.push_back(kind);
        if (unarmed_.erase(kind) > 0) rearmed_.insert(kind);
      }
    if (has_work) return;
    ended_.merge(std::exchange(unarmed_, {}));
    execution_.run_skipped_checks();
    for (Index agent = 0; agent < agents && !pause.fails; ++agent)
      pause.fails = execution_.failing_final_check(agent, failure_.checks).has_value();
    if (failure_.is_unrolled && !pause.fails && !execution_.violation()) execution_.abandon({}, 0);
    pauses_.push_back(std::move(pause));
  }

  Execution& execution_;
  const Trial& failure_;
  std::vector<Pause> pauses_;
  std::vector<std::vector<TimerKind>> moves_;  // by agent, as in Process::timers()
  // A timer that has fired is unarmed, until it is set again or the next pause ends it.
  std::set<TimerKind> unarmed_, rearmed_, ended_;
};

}  // namespace

std::optional<Unrolled> unroll_settling(const Model& model, const Trial& failure) {
  if (!model.has_only_applications() || !failure.schedule.settles || failure.is_endless)
    return std::nullopt;
  Execution execution(model, failure.schedule.seed);
  execution.skips_checks = true;
  execution.take_all(failure.schedule);
  if (!execution.state().started) return std::nullopt;
  execution.takes_first_options = failure.is_unrolled;
  const SettlingLog log(execution, failure);
  settle(execution, 1, failure.checks, failure.is_unrolled ? kFaultlessFuel : model.fuel,
         entities::Timers::ForOneLap);
  if (execution.is_abandoned() || execution.have_checks_memory()) return std::nullopt;
  if (execution.violation())
    return Unrolled{execution.schedule(), execution.schedule().steps.size()};
  return log.unrolled();
}

}  // namespace ovid::explore
