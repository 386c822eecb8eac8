#include "verify/explore/application/application_steps.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "verify/explore/application/settling.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kRepeatedCallsMax = 3;
/// After its last call, a rollout takes at most this many messages and tasks.
constexpr int kDrainedStepsMax = 20;
constexpr int kPlainStepsPerCallMax = 100;

class ApplicationSteps : Random {
 public:
  ApplicationSteps(Execution& execution, std::uint64_t seed, CallSources& sources)
      : Random(seed), execution_(execution), model_(execution.model()), sources_(sources) {}

  void run(const std::function<bool()>& should_continue) {
    execution_.seed_choices(next());
    execution_.make({Action::Start});
    for (auto& [code, generator] : sources_.generators) generator.begin();
    for (auto& [caller, variations] : sources_.variations) {
      variations.begin(execution_);
      if (chance(0.5)) variations.vary(execution_);
    }
    // The prefix ends in a rare situation, which may be the only moment for a race.
    sort_moves(chance(0.25) ? 1 : delay_);
    if (chance(0.5)) interrupt(0.4);
    while (!execution_.violation() && should_continue() && !is_overloaded(execution_)) {
      sort_moves(delay_);
      if (!chance(interruption_) && take_any(work_)) continue;
      if (!interrupt(timer_) && !take_any(work_)) return;
    }
    for (int left = kDrainedStepsMax; left > 0 && !is_overloaded(execution_); --left) {
      sort_moves(0);
      if (!take_any(work_) && !take_any(delayed_)) return;
    }
  }

 private:
  /// `delay` is the probability that new work is delayed.
  void sort_moves(double delay) {
    for (auto* each : {&calls_, &work_, &delayed_, &timers_, &late_attempts_}) each->clear();
    for (Index agent = 0; agent < model_.agents.size(); ++agent) {
      if (!model_.agents[agent].handlers) continue;
      const std::vector<Timer>& pending = execution_.process(agent).timers();
      for (std::uint32_t i = 0; i < pending.size(); ++i)
        if (pending[i].may_fire)
          list_for(pending[i], delay).push_back({pending[i].action, agent, i});
      for (const Index caller : model_.agents[agent].callers)
        if (!model_.is_second_caller(caller)) calls_.push_back({Action::Call, caller});
    }
  }

  std::vector<Move>& list_for(const Timer& pending, double delay) {
    if (!is_work(pending.action)) return pending.action == Action::Timer ? timers_ : late_attempts_;
    return is_delayed_.try_emplace(pending.id.value, chance(delay)).first->second ? delayed_
                                                                                  : work_;
  }

  /// Takes a step other than prompt work. Returns false if there is none.
  bool interrupt(double timer) {
    if (model_.coverage.has_read_clock && chance(wait_))
      execution_.make({Action::Wait, 0, model_.walked_jumps[below(jump_choices_)]});
    if (execution_.state().is_old && chance(upgrade_)) return execution_.make({Action::Upgrade});
    const std::array lists{&calls_, &timers_, &delayed_, &late_attempts_};
    std::array weights{1.0, timer, release_, late_attempt_};
    for (std::size_t kind = 0; (kind = weighted(weights)) < lists.size(); weights.at(kind) = 0)
      if (take_any(*lists.at(kind))) return true;
    return false;
  }

  bool take_any(const std::vector<Move>& moves) {
    const std::size_t first = moves.empty() ? 0 : below(moves.size());
    for (std::size_t i = 0; i < moves.size(); ++i)
      if (make(moves[(first + i) % moves.size()])) return true;
    return false;
  }

  bool make(const Move& move) {
    const State& state = execution_.state();
    if (move.action != Action::Call) {
      const Options first;
      return execution_.make(move, chance(first_options_) ? &first : nullptr);
    }
    if (!model_.has_default_workload(move.subject, state.is_old))
      return sources_.variations.contains(move.subject)
                 ? sources_.variations.at(move.subject).call(execution_)
                 : execution_.make(move);
    if (state.left.calls == 0) return false;
    const Index agent = model_.callers[move.subject];
    const auto request = sources_.generators.at(model_.agents[agent].code(state.is_old))
                             .draw(*execution_.process(agent).application(), state.now);
    if (!request) return false;
    const entities::ApplicationState& application =
        execution_.process(agent).application()->state();
    const std::size_t backlog = application.backlog();
    if (!execution_.call(move.subject, *request)) return false;
    if (application.backlog() > backlog && chance(repetition_)) repeat_calls(move.subject);
    return true;
  }

  /// A client that repeats its last calls at once makes their work race with itself.
  void repeat_calls(Index caller) {
    std::vector<std::string> requests;
    for (const Step& step : execution_.schedule().steps) {
      if (step.action == Action::Upgrade) requests.clear();
      if (step.action == Action::Call && step.subject == caller) requests.push_back(step.text);
    }
    const std::size_t count = 1 + below(std::min(requests.size(), kRepeatedCallsMax));
    for (const std::string& each : std::span(requests).last(count)) execution_.call(caller, each);
  }

  Execution& execution_;
  const Model& model_;
  CallSources& sources_;

  // Probabilities.
  const double interruption_ = log_uniform(0.03, 0.6);
  const double delay_ = fault_rate(0.05, 0.4);
  const double repetition_ = fault_rate(0.15, 0.7);
  // Most faults and failures of a task end a scenario, and the first option of a choice has none.
  const double first_options_ = chance(0.6) ? 1 - log_uniform(0.1, 0.6) : 0;
  const double wait_ = fault_rate(0.02, 0.4);
  const double upgrade_ = log_uniform(0.05, 0.5);
  // These weights choose the kind of an interruption; a call has weight 1.
  const double timer_ = log_uniform(0.005, 1);
  const double release_ = log_uniform(0.03, 0.5);
  const double late_attempt_ = log_uniform(0.02, 0.5);
  const std::size_t jump_choices_ = 1 + below(model_.walked_jumps.size());

  std::unordered_map<std::uint32_t, bool> is_delayed_;  // by the id of a message or a task
  std::vector<Move> calls_, work_, delayed_, timers_, late_attempts_;
};

}  // namespace

void take_application_steps(Execution& execution, std::uint64_t seed, CallSources& sources,
                            const std::function<bool()>& should_continue) {
  ApplicationSteps(execution, seed, sources).run(should_continue);
}

void follow_stories(Execution& execution) {
  const Model& model = execution.model();
  const Options first;
  execution.make({Action::Start});
  execution.make({Action::Upgrade});
  for (Index caller = 0; caller < model.callers.size(); ++caller)
    while (model.story_of(caller) && execution.make({Action::Call, caller}, &first))
      for (int left = kPlainStepsPerCallMax; left > 0; --left) {
        const std::vector<Timer>& pending = execution.process(model.callers[caller]).timers();
        const auto oldest = std::ranges::min_element(pending, {}, [](const Timer& each) {
          return std::pair(!is_work(each.action), each.id.value);
        });
        if (oldest == pending.end() || !is_work(oldest->action)) break;
        execution.make({oldest->action, model.callers[caller],
                        static_cast<std::uint32_t>(oldest - pending.begin())},
                       &first);
      }
}

}  // namespace ovid::explore
