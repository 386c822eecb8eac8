#include "verify/explore/walk.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <string>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "verify/explore/application/settling.hpp"
#include "verify/explore/random.hpp"
#include "verify/sim/shrinker.hpp"

namespace ovid::explore {
namespace {

struct Stage {
  int calls = 0;  // Each caller makes this many before the timers fire.
  int timers = 0;
  std::chrono::seconds time{};  // more timers fire until this has passed
};
constexpr int kStageCallsMax = 16;  ///< In that stage, a story goes on to its end.
constexpr std::array<Stage, kSettleStages> kStages{{{0, 0},
                                                    {0, 8},
                                                    {0, 32},
                                                    {0, 256},
                                                    {1, 256},
                                                    {4, 256},
                                                    {kStageCallsMax, 256},
                                                    {0, 1792, std::chrono::seconds(30)}}};
/// Limits the deliveries between two timers, in case the agents never stop sending.
constexpr int kDeliveriesMax = 500;
constexpr std::size_t kStageStepsMax = 200'000;
constexpr std::uint64_t kShortFuelDivisor = 20;
constexpr int kStepsPerStoryCall = 20;
/// Each walk draws from this range how often a timer of an application may recur.
constexpr double kPeriodsMin = 6, kPeriodsMax = 25;

/// Returns 0 unless the caller has a story.
int story_length(const Model& model, Index caller) {
  const auto* const story = model.story_of(caller);
  return story ? static_cast<int>(story->calls.size()) : 0;
}

/// Repairs one link, or delivers the oldest message. Returns false if neither is possible.
bool make_progress(Execution& execution) {
  const State& state = execution.state();
  for (Index channel = 0; channel < state.links.size(); ++channel)
    if (const Link link = state.links[channel];
        link != Link::Up &&
        execution.make({link == Link::Stale ? Action::Disconnect : Action::Connect, channel}))
      return true;
  MessageId oldest = kNone;
  for (const MessageId id : state.messages)  // A message for a crashed agent may never arrive.
    if (state.links[execution.model().channels[execution.channel_of(id)].reverse] == Link::Up)
      oldest = std::min(oldest, id);
  return execution.make({Action::Deliver, oldest});
}

/// Swarm testing (A. Groce et al., ISSTA 2012): each walk has its own rates, and omits some faults.
class Walker : Random {
 public:
  Walker(Execution& execution, std::uint64_t seed)
      : Random(seed ^ 0x77616c6b),
        execution_(execution),
        model_(execution.model()),
        ordered_(model_.network == sim::Delivery::Ordered),
        isolated_(model_.channels.size()) {}

  void run(const std::function<bool()>& should_continue) {
    if (chance(0.1)) execution_.make({Action::StartDisconnected});
    execution_.make({Action::Start});
    int steps = chance(0.05) ? 1500 : 300;
    for (Index caller = 0; caller < model_.callers.size(); ++caller)
      steps += kStepsPerStoryCall * story_length(model_, caller);
    for (; step_ < steps && !execution_.violation() && should_continue(); ++step_) {
      if (is_overloaded(execution_)) return;
      sort_moves();
      if (model_.has_only_applications() && moves_.size() == calls_.size() &&
          (calls_.empty() || execution_.are_calls_idle()))
        return;
      if (!arrivals_.empty() && !chance(interruption_))
        arrive();
      else
        interrupt();
    }
  }

 private:
  /// If the move takes an older copy of its message, the remaining one inherits that copy's delay.
  bool make(const Move& move) {
    if (is_message(move.action))
      std::swap(due_[move.subject], due_[execution_.oldest_copy(move.subject)]);
    return execution_.make(move);
  }

  /// Chooses which of the messages from the last step are delayed or lost.
  void delay_or_drop_new_messages() {
    std::vector<MessageId> to_others;
    for (const MessageId id : execution_.state().messages) {
      if (!due_.try_emplace(id, step_).second) continue;
      // A random choice among the messages rarely lets one wait for a whole exchange of others.
      if (chance(delay_)) due_[id] += log_uniform(2, 60);
      if (const Channel& channel = model_.channels[execution_.channel_of(id)];
          channel.from != channel.to)
        to_others.push_back(id);
    }
    if (!minimal_quorums_ || !chance(0.9)) return;
    for (std::size_t count = to_others.size() / 2; count > 0; --count) {
      std::swap(to_others[below(to_others.size())], to_others.back());
      if (!make({Action::Lose, to_others.back()})) due_[to_others.back()] += 10;
      to_others.pop_back();
    }
  }

  void sort_moves() {
    delay_or_drop_new_messages();
    if (!ordered_ && isolation_loses_)
      for (const MessageId id : std::vector(execution_.state().messages))
        if (isolated_[execution_.channel_of(id)]) execution_.make({Action::Lose, id});
    for (auto* each : {&moves_, &arrivals_, &timers_, &calls_, &late_attempts_}) each->clear();
    execution_.add_moves(moves_);
    std::erase_if(moves_, [this](const Move& each) { return !may_fire(each); });
    for (const Move& move : moves_) {
      if (move.action == Action::Timer) timers_.push_back(move);
      if (move.action == Action::Call) calls_.push_back(move);
      if (move.action == Action::LateAttempt) late_attempts_.push_back(move);
      if (is_arrival(move)) arrivals_.push_back(move);
    }
  }

  /// Returns how often an application's timer has fired for any entity, because a chain of timers
  /// may go from one to the next. Returns null for any other move, and if timers have a bound.
  int* firings_of(const Move& move) {
    if (move.action != Action::Timer || execution_.state().left.timers != kUnbounded)
      return nullptr;
    const ApplicationProcess* const application = execution_.process(move.subject).application();
    if (!application) return nullptr;
    const ApplicationProcess::Item& timer = *application->state().moves().at(move.timer);
    return &firings_[{move.subject, timer.entity.type, timer.name}];
  }

  bool may_fire(const Move& move) {
    const int* const firings = firings_of(move);
    return !firings || *firings < periods_;
  }

  void fire(const Move& move) {
    if (int* const firings = firings_of(move)) ++*firings;
    execution_.make(move);
  }

  /// Returns whether the network makes this move by itself: a due delivery or a session change.
  bool is_arrival(const Move& move) const {
    if (move.action == Action::Deliver)
      return !isolated_[execution_.channel_of(move.subject)] && due_.at(move.subject) <= step_;
    if (move.action == Action::Connect) return !isolated_[move.subject];
    if (move.action != Action::Disconnect) return is_work(move.action);
    if (ordered_ && isolation_loses_ && isolated_[move.subject]) return true;
    return execution_.state().links[move.subject] == Link::Stale && !isolated_[move.subject];
  }

  void arrive() {
    Move move = is_work(arrivals_.back().action) || chance(reordering_)
                    ? any(arrivals_)
                    : std::ranges::min(arrivals_, {}, [](Move each) {
                        return std::pair(each.action == Action::Deliver, each.subject);
                      });
    if (!ordered_ && move.action == Action::Deliver) {
      if (chance(loss_)) move.action = Action::Lose;
      if (move.action == Action::Deliver && chance(repetition_)) copies_.push_back(move);
      if (!copies_.empty() && chance(repetition_)) repeat();
    }
    make(move);
  }

  void repeat() {
    std::swap(copies_[below(copies_.size())], copies_.back());
    if (isolated_[execution_.channel_of(copies_.back().subject)]) return;
    execution_.make(copies_.back());
    copies_.pop_back();
  }

  void interrupt() {
    const bool has_channels = !model_.channels.empty();
    const bool may_call = !model_.callers.empty() && !execution_.are_calls_idle();
    const std::array weights{timers_.empty() ? 0.0 : 1.0,
                             calls_.empty() || !may_call ? 0 : call_,
                             has_channels ? isolation_ : 0,
                             restart_,
                             has_channels ? disconnect_ : 0,
                             may_call ? timeout_ : 0,
                             crash_,
                             late_attempts_.empty() ? 0 : late_attempt_,
                             wait_,
                             execution_.state().is_old ? upgrade_ : 0};
    const std::size_t kind = weighted(weights);
    if (kind == 0)
      fire(timers_in_order_ && may_fire(*execution_.next_timer()) ? *execution_.next_timer()
                                                                  : any(timers_));
    if (kind == 1) execution_.make(any(calls_));
    if (kind == 2) change_isolation();
    if (kind == 3) execution_.make({Action::Restart, restart_victim()});
    if (kind == 4) execution_.make({Action::Disconnect, below(model_.channels.size())});
    if (kind == 5) execution_.make({Action::Call, below(model_.callers.size())});
    if (kind == 6) execution_.make({Action::Crash, restart_victim()});
    if (kind == 7) execution_.make(any(late_attempts_));
    if (kind == 8) execution_.make({Action::Wait, 0, model_.walked_jumps[below(jump_choices_)]});
    if (kind == 9) execution_.make({Action::Upgrade});
  }

  /// Prefers the agent that has just acted, which may not have saved what it has sent.
  Index restart_victim() {
    const Step& last = execution_.schedule().steps.back();
    return last.action == Action::Deliver && chance(0.7) ? model_.channels[last.subject].to
                                                         : below(model_.agents.size());
  }

  void change_isolation() {
    const double shape = uniform();
    const Index victim = below(model_.agents.size());
    for (Index i = 0; i < isolated_.size(); ++i) {
      const Channel& channel = model_.channels[i];
      if (shape < 0.7)
        isolated_[i] = shape >= 0.2 && (channel.from == victim) != (channel.to == victim);
      else
        isolated_[i] = chance(0.3);
    }
    isolation_loses_ = chance(0.5);
  }

  Execution& execution_;
  const Model& model_;
  const bool ordered_;

  // Broadcasts reach only half of their receivers, calls compete, and there are few other faults:
  // the protocol keeps making progress, but on quorums that barely overlap.
  const bool minimal_quorums_ = chance(0.3);
  // These probabilities apply to each arrival.
  const double interruption_ = minimal_quorums_ ? log_uniform(0.1, 0.3) : log_uniform(0.03, 0.5);
  const double loss_ = minimal_quorums_ ? 0 : fault_rate(0.02, 0.4);
  const double repetition_ = fault_rate(0.02, 0.3);
  const double reordering_ = minimal_quorums_ ? 1 : fault_rate(0.1, 1);
  const double delay_ = fault_rate(0.02, 0.4);
  // These weights choose the kind of an interruption; a timer has weight 1.
  const double call_ = minimal_quorums_ ? log_uniform(1, 30) : log_uniform(0.1, 3);
  const double isolation_ = minimal_quorums_ ? 0 : log_uniform(0.05, 1);
  const double restart_ = minimal_quorums_ ? call_ * fault_rate(0.1, 1) : fault_rate(0.01, 0.3);
  const double disconnect_ = ordered_ || chance(0.2) ? fault_rate(0.02, 0.5) : 0;
  const double timeout_ = fault_rate(0.01, 0.1);  // a caller stops waiting, and calls again
  const bool timers_in_order_ = chance(0.25);
  const double crash_ = execution_.state().left.crashes > 0 ? log_uniform(0.01, 1) : 0;
  const double late_attempt_ = model_.has_applications() ? log_uniform(0.05, 2) : 0;
  const double wait_ = model_.has_applications() ? fault_rate(0.05, 1) : 0;
  const double upgrade_ = model_.upgrades ? log_uniform(0.01, 1) : 0;
  // A walk draws only from its shortest jumps, because one long jump lets everything expire.
  const std::size_t jump_choices_ =
      model_.has_applications() ? 1 + below(model_.walked_jumps.size()) : 0;
  const int periods_ =
      model_.has_applications() ? static_cast<int>(log_uniform(kPeriodsMin, kPeriodsMax)) : 0;

  int step_ = 0;
  std::map<std::tuple<Index, std::string, std::string>, int> firings_;  // by agent, type and method
  std::unordered_map<MessageId, double> due_;  // the step from which each may arrive
  std::vector<bool> isolated_;                 // by channel
  bool isolation_loses_ = false;               // If false, isolation only delays messages.
  std::vector<Move> copies_;                   // deliveries to repeat
  std::vector<Move> moves_, arrivals_, timers_, calls_, late_attempts_;
};

/// Settles, and runs the final checks.
Trial conclude(Execution& execution, int stages, FinalChecks checks, std::uint64_t fuel) {
  const std::size_t steps = execution.schedule().steps.size();
  if (stages > 0) settle(execution, stages, checks, fuel);
  if (stages > 0) execution.finish(checks);
  Trial trial{execution.schedule(),     execution.violation(), execution.digest(), checks,
              execution.is_abandoned(), execution.recurrence};
  if (trial.schedule.settles) trial.schedule.steps.resize(steps);
  return trial;
}

bool has_failing_check(Execution& execution, FinalChecks checks) {
  for (Index agent = 0; agent < execution.model().agents.size(); ++agent)
    if (execution.failing_final_check(agent, checks)) return true;
  return false;
}

bool has_invented_calls(const Model& model) {
  return std::ranges::any_of(model.agents, [](const Actor& each) {
    return each.handlers && each.handlers->has_default_workload;
  });
}

struct Stages {
  Trial trial;
  bool has_called = false;
};

/// Settles for more and more stages, until the checks hold.
Stages run_stages(const Model& model, const Schedule& schedule, int stages_max, bool skips_checks,
                  FinalChecks checks) {
  const std::uint64_t fuel = model.fuel / (stages_max < kSettleStages ? kShortFuelDivisor : 1);
  Schedule called;  // the last run, up to its last call
  const auto run = [&](const Schedule& before, int stages) {
    Execution execution(model, before.seed);
    execution.skips_checks = skips_checks;
    for (const Step& step : before.steps) execution.take(step);
    execution.run_skipped_checks();
    Trial trial = conclude(execution, before.settles ? stages : 0, checks, fuel);
    called = execution.schedule();
    while (called.steps.size() > trial.schedule.steps.size() &&
           called.steps.back().action != Action::Call)
      called.steps.pop_back();
    return trial;
  };
  const auto fails_final_check = [](const Trial& trial) {
    return trial.violation && trial.schedule.settles && !trial.is_endless;
  };
  const Trial first = run(schedule, 1);
  Trial trial = first;
  for (int stages = more_stages(model, 1); fails_final_check(trial) && stages <= stages_max;
       ++stages) {
    trial = run(schedule, stages);
    trial.recurrence = first.recurrence;
  }
  const bool has_called = called.steps.size() > trial.schedule.steps.size();
  if (!model.has_only_applications() || !fails_final_check(trial)) return {trial, has_called};
  const auto are_alike = [](const Trial& one, const Trial& other) {
    return sim::is_same_check(one.violation.value(), other.violation.value());
  };
  // Calls that nobody has asked for are no repair for most checks, and so not worth a long run.
  if (has_called && checks == FinalChecks::All && are_alike(first, trial) &&
      has_invented_calls(model)) {
    const Stages uninvented =
        run_stages(model, schedule, stages_max, skips_checks, FinalChecks::UndeclaredWithWorkloads);
    if (uninvented.trial.violation)
      return {are_alike(first, uninvented.trial) ? first : uninvented.trial, has_called};
  }
  // The later stages give timers only one lap, but the further calls may have started a long chain.
  const Trial settled = has_called ? run(Schedule(called), 1) : first;
  if (!settled.violation) return {settled, has_called};
  // Further calls that have not helped would bury the cause in the report.
  if (are_alike(first, settled)) return {first, has_called};
  return {are_alike(trial, settled) ? trial : settled, has_called};
}

}  // namespace

int more_stages(const Model& model, int stages) {
  return stages > 0 && model.has_only_applications() ? kSettleStages : stages + 1;
}

void settle(Execution& execution, int stages, FinalChecks checks, std::uint64_t fuel,
            entities::Timers timers) {
  const Model& model = execution.model();
  const auto settle_applications = [&](entities::Timers which) {
    bool has_moved = false;
    for (Index agent = 0; agent < model.agents.size(); ++agent)
      if (model.agents[agent].handlers)
        has_moved |= settle_application(execution, agent, which, checks, fuel);
    return has_moved;
  };
  const auto drain = [&] {
    int count = 0;
    while (count < kDeliveriesMax && make_progress(execution)) ++count;
    return settle_applications(entities::Timers::Never) || count > 0;
  };
  execution.seed_choices(execution.schedule().seed);
  if (stages > 0) execution.make({Action::Upgrade});
  const auto calls_on = [&](Index caller) {
    if (model.story_of(caller)) return checks != FinalChecks::ForbiddingCalls;
    return checks == FinalChecks::All || (checks == FinalChecks::UndeclaredWithWorkloads &&
                                          !execution.model().has_default_workload(caller));
  };
  for (int number = 0; number < stages && !execution.is_abandoned(); ++number) {
    const Stage& stage = kStages.at(static_cast<std::size_t>(number));
    const std::size_t end = execution.schedule().steps.size() + kStageStepsMax;
    drain();
    for (int round = 0; round < stage.calls && !execution.is_abandoned(); ++round)
      for (Index caller = 0; caller < execution.model().callers.size(); ++caller)
        if (calls_on(caller) && execution.make({Action::Call, caller})) drain();
    for (Index caller = 0; stage.calls == kStageCallsMax && caller < model.callers.size(); ++caller)
      while (model.story_of(caller) && calls_on(caller) && execution.make({Action::Call, caller}))
        drain();
    // The first stage alone has shown that more timers do not help.
    const bool is_repeated = model.has_only_applications() && stages > 1;
    if (number == 0 || stage.calls > 0)
      settle_applications(is_repeated ? entities::Timers::ForOneLap : timers);
    if (is_repeated && stage.calls > 0 && !has_failing_check(execution, checks)) return;
    if (model.has_only_applications()) continue;
    const base::Duration until = execution.state().now + stage.time;
    for (int i = 0; i < stage.timers || execution.state().now < until; ++i) {
      if (execution.schedule().steps.size() >= end || execution.is_abandoned()) break;
      const auto timer = execution.next_timer();
      const bool fired = timer && execution.make(*timer);
      if (!drain() && !fired) break;
    }
  }
}

Trial run_schedule(const Model& model, const Schedule& schedule, int stages_max,
                   bool skips_checks) {
  const auto run = [&](FinalChecks checks) {
    return run_stages(model, schedule, stages_max, skips_checks, checks);
  };
  const auto [trial, has_called] = run(FinalChecks::All);
  if (trial.violation || !has_called) return trial;
  if (has_invented_calls(model)) {
    // Calls that nobody has asked for do not count as a repair, unless a check allows them.
    Trial uninvented = run(FinalChecks::UndeclaredWithWorkloads).trial;
    if (uninvented.violation) return uninvented;
  }
  if (model.coverage.needed_calls.empty() && stages_max == kSettleStages) {
    Trial undeclared = run(FinalChecks::Undeclared).trial;
    if (!undeclared.schedule.settles) return undeclared;  // an invariant has failed on the way
    model.coverage.needed_calls = undeclared.violation.value_or("");
  }
  const Trial strict = run(FinalChecks::ForbiddingCalls).trial;
  return strict.violation ? strict : trial;
}

void take_random_steps(Execution& execution, std::uint64_t seed,
                       const std::function<bool()>& should_continue) {
  execution.seed_choices(~seed);
  Walker(execution, seed).run(should_continue);
}

Trial run_final_checks(Execution& execution) {
  execution.lift_bounds();
  const Model& model = execution.model();
  const Concluding concluding(model);
  Trial trial = conclude(execution, 1, FinalChecks::All, model.fuel);
  if (trial.violation && trial.schedule.settles && !trial.is_endless)
    trial = run_schedule(model, trial.schedule);
  return trial;
}

Trial walk(const Model& model, std::uint64_t seed, const Bounds& bounds, const Schedule& prefix) {
  Execution execution(model, prefix.steps.empty() ? seed : prefix.seed, false, bounds);
  for (const Step& step : prefix.steps) execution.take(step);
  take_random_steps(execution, seed, [] { return true; });
  return run_final_checks(execution);
}

}  // namespace ovid::explore
