#include "verify/explore/end_checks.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "core/base/text_hash.hpp"
#include "verify/explore/walk.hpp"

namespace ovid::explore {
namespace {

/// The search settles a state with its memoized steps first, and only then on live agents. That
/// trial gets this much fuel, and twice as much whenever it has failed in vain.
constexpr std::uint64_t kFirstTrialFuel = 1000;
/// Endless work whose states never repeat makes a search ever deeper. So the first few states with
/// work at each depth get a trial, and so does each that has doubled the longest queue.
constexpr int kTrialsPerDepth = 4;
constexpr std::uint32_t kTriedDepthMax = 32;  ///< Beyond it, only powers of two count.

}  // namespace

EndChecks::EndChecks(const Model& model, std::uint64_t seed, bool keeps_time)
    : Transitions(model, seed, keeps_time), trial_fuel_(std::min(kFirstTrialFuel, model.fuel)) {
  for (Index agent = 0; agent < model.agents.size(); ++agent)
    if (model.agents[agent].handlers) applications_.push_back(agent);
}

void EndChecks::begin_depth(std::uint32_t depth) {
  // Long chains would otherwise take quadratic time.
  if (depth <= kTriedDepthMax || std::has_single_bit(depth)) trials_ = 0;
}

void EndChecks::note_if_never_ended() {
  if (!has_ended_ && language_ && language_->has_final_checks())
    result_.omissions.try_emplace("messages are always in flight, so no final check has run");
  else if (!has_ended_ && has_checkers_)
    result_.remarks.try_emplace("messages are always in flight, so no final check has run");
}

void EndChecks::check_end(const State& state, bool is_deepest) {
  const bool ordered = model_.network == sim::Delivery::Ordered;
  if (((ordered && !state.messages.empty()) || has_work(state)) && !is_deepest) return;
  has_ended_ = true;
  if (!model_.searches_final_checks) return;
  if (holds_at_end(state) && !(language_ && language_->has_final_checks())) return;
  if (model_.has_only_applications()) {
    if (holds_at_end(state) &&
        (language_holds_at_end(state) ||
         (state.memory == 0 && settles_in_trial(state, entities::Timers::UntilChecksPass))))
      return;
  } else {
    State rest = state;
    if (!ordered) rest.messages.clear();
    std::string key;
    key.resize(encode(rest, key, 0));
    if (ended_.insert(key, ended_.hash(key), 0)) return;
    add_work(kUserCodeWork);
    if (holds_at_end(state) && language_->holds_at_end(state.memory, state.agents)) return;
  }
  settle_live();
}

void EndChecks::watch_work(const State& state) {
  if (const std::uint32_t length = longest_queue(state); length > 2 * longest_tried_)
    longest_tried_ = length;
  else if (trials_ < kTrialsPerDepth && has_work(state))
    ++trials_;
  else
    return;
  check_work_ends(state);
}

void EndChecks::check_work_ends(const State& state) {
  if (!settles_in_trial(state, entities::Timers::Never)) settle_live();
}

/// The applications in one state, whose steps are memoized and run no invariant.
class EndChecks::MemoizedApplications final : public entities::Settleable {
 public:
  MemoizedApplications(EndChecks& search, State& state, bool knows_order)
      : search_(search), state_(state), knows_order_(knows_order) {}

  /// A state does not say which work is oldest, so that is drawn.
  std::vector<Pending> pending() override {
    std::vector<Pending> found;
    moves_.clear();
    for (const Index agent : search_.applications_)
      for (std::uint32_t i = 0; const Timer* const each = search_.timer(state_, agent, i); ++i) {
        if (each->action == Action::LateAttempt || !each->may_fire) continue;
        found.push_back({each->action == Action::Timer, random.next(), each->due});
        moves_.push_back({each->action, agent, i});
      }
    return found;
  }
  std::optional<Taken> take(std::size_t index) override {
    ++search_.work_;
    if ((!knows_order_ && moves_[index].action == Action::Timer &&
         std::ranges::count(moves_, Action::Timer, &Move::action) > 1) ||
        !search_.make_unchecked(state_, moves_[index], random))
      return std::nullopt;
    return Taken{.has_chosen = !search_.choices_.options().empty()};
  }
  std::optional<base::Duration> wait(std::chrono::seconds time) override {
    return search_.keeps_time_ ? std::optional(state_.now += time) : std::nullopt;
  }
  /// The result is a lower bound, and its count of queues and tasks lags by one step.
  std::size_t backlog() override {
    return std::max<std::size_t>(
        search_.longest_queue(state_),
        static_cast<std::size_t>(std::ranges::count_if(moves_, is_work, &Move::action)));
  }
  std::uint64_t digest() override {
    return base::text_hash(std::string_view(bytes_.data(), encode(state_, bytes_, 0)));
  }
  bool passes_final_checks() override { return search_.language_holds_at_end(state_); }

 private:
  EndChecks& search_;
  State& state_;
  const bool knows_order_;
  std::vector<Move> moves_;
  std::string bytes_;

 public:
  sim::SeededRandom random{search_.seed_};
};

/// Returns whether the work ends, and if timers fire, whether the final checks then hold.
bool EndChecks::settles_in_trial(State state, entities::Timers timers) {
  using End = entities::Settled::End;
  const bool needs_checks = timers != entities::Timers::Never;
  // A state may lack the deadlines of its timers. The search itself tries the other orders,
  // unless its bound forbids that.
  MemoizedApplications trial(*this, state, !needs_checks || keeps_time_ || state.left.timers > 0);
  state.left = {};
  if (state.is_old && !make_unchecked(state, {Action::Upgrade}, trial.random)) return false;
  const End end = entities::settle(trial, timers, trial_fuel_).end;
  if ((end == End::Finished || end == End::Recurring) &&
      (!needs_checks || language_holds_at_end(state)))
    return true;
  if (end == End::Endless || end == End::Recurring)
    trial_fuel_ = std::min(2 * trial_fuel_, model_.fuel);
  return false;
}

/// Settles the current state on live agents, and stops the search if that fails. No poll stops the
/// search before that verdict, but Model::is_overdue does.
void EndChecks::settle_live() {
  work_ += 4 * kPollWork;
  const Schedule path = current_path();
  if (model_.language) model_.language->set_searching(false);
  Trial trial;
  try {
    trial = run_schedule(model_, with_losses(path));
  } catch (const Stop&) {
    result_.is_at_limit = true;
    result_.omissions.try_emplace("it was stopped while a run was settling");
  }
  if (model_.language) model_.language->set_searching(true);
  if (result_.is_at_limit) throw Stop();
  if (trial.is_endless && !trial.violation)
    result_.omissions.try_emplace(
        fmt::format("some states skipped the final checks, because {}", entities::kUnjudgedWork));
  if (!trial.violation) return;
  if (!model_.searches_final_checks && trial.schedule.settles && !trial.is_endless) return;
  result_.counterexample = trial.schedule;
  throw Stop();
}

Schedule EndChecks::with_losses(const Schedule& path) const {
  Execution execution(model_, path.seed);
  execution.take_all(path);
  for (const MessageId id : std::vector(execution.state().messages))
    execution.make({Action::Lose, id});
  return {path.seed, execution.schedule().steps, true};
}

}  // namespace ovid::explore
