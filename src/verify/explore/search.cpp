#include "verify/explore/search.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <iterator>
#include <map>
#include <new>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "core/base/text_hash.hpp"
#include "verify/explore/application/clock_jumps.hpp"
#include "verify/explore/beam.hpp"
#include "verify/explore/state_set.hpp"
#include "verify/explore/transitions.hpp"
#include "verify/explore/walk.hpp"

namespace ovid::explore {
namespace {

/// The search looks for fair cycles when it has this many states, and again whenever their number
/// has grown by the factor.
constexpr std::uint64_t kStatesAtFirstCycleCheck = 4096;
constexpr std::uint64_t kCycleCheckFactor = 4;
/// A channel with fewer messages does not count as growing.
constexpr std::uint32_t kGrowingChannelMin = 4;
/// The search settles a state with its memoized steps first, and only then on live agents. That
/// trial gets this much fuel, and twice as much whenever it has failed in vain.
constexpr std::uint64_t kFirstTrialFuel = 1000;
/// Endless work whose states never repeat makes a search ever deeper. So the first few states with
/// work at each depth get a trial, and so does each that has doubled the longest queue.
constexpr int kTrialsPerDepth = 4;
constexpr std::uint32_t kTriedDepthMax = 32;  ///< Beyond it, only powers of two count.
constexpr std::size_t kFirstBeamWidth = 16;
constexpr std::size_t kBeamFactor = 4;

class Search final : Transitions, public StateSpace {
 public:
  Search(const Model& model, const SearchOptions& options, bool keeps_time)
      : Transitions(model, options.seed, keeps_time), options_(options) {
    for (Index agent = 0; agent < model.agents.size(); ++agent)
      if (model.agents[agent].handlers) applications_.push_back(agent);
    follows_ = !model.followed.empty();
    if (options.widens) beam_.emplace(kFirstBeamWidth);
    result_.bounds = options.bounds;
  }

  SearchResult finish() && {
    try {
      visit_states();
      check_properties(true);
      if (result_.states == 0)
        result_.omissions.try_emplace(result_.constrained
                                          ? "the first state is outside the constraints"
                                          : "the first state exceeds --in-flight");
      else if (!has_ended_ && language_ && language_->has_final_checks())
        result_.omissions.try_emplace("messages are always in flight, so no final check has run");
      else if (!has_ended_ && has_checkers_)
        result_.remarks.try_emplace("messages are always in flight, so no final check has run");
    } catch (const Stop&) {
      // result_ says why the search stopped.
    } catch (const std::bad_alloc&) {
      visited_ = {};
      result_.is_at_limit = true;
      result_.omissions.try_emplace("out of memory");
    }
    result_.work += work_;
    result_.has_jumps = keeps_time_ && model_.coverage.has_read_clock;
    if (result_.has_jumps && options_.bounds.jumps > 0) describe_jumps();
    if (!model_.coverage.needed_calls.empty())
      result_.omissions.try_emplace("a final check held only after further calls");
    if (workloads_ && workloads_->sampled())
      result_.omissions.try_emplace("a workload's random choices were sampled");
    for (const Index agent : applications_)
      for (const auto& code : {model_.agents[agent].previous, model_.agents[agent].handlers})
        if (code) describe_workload(*code);
    return std::move(result_);
  }

 private:
  using Position = StateSet::Position;

  struct Successor {
    Move move;
    std::size_t end = 0;  // in bytes_
    std::uint64_t hash = 0;
    bool continues_work = false;  // The move is work of an application, and leaves more.
  };

  void describe_jumps() {
    std::vector<std::string> texts;
    std::ranges::transform(model_.searched_jumps, std::back_inserter(texts), jump_text);
    result_.remarks.try_emplace(fmt::format("the clock jumps by {}", fmt::join(texts, " or ")));
  }

  void describe_workload(const Handlers& handlers) {
    if (handlers.has_sampled)
      result_.omissions["random choices were sampled"].insert(handlers.label);
    if (handlers.has_sampled)
      result_.remarks.try_emplace(
          "to have all outcomes tried, draw among a few values: write random.choice([True, False]) "
          "(Go: ovid.Pick) in place of a comparison with a random fraction");
    for (const entities::Schema::Type& type : handlers.schema().types)
      if (type.is_workflow && !type.retention)
        result_.remarks["no key was started twice, because the class sets no `retention`"].insert(
            type.name);
    if (handlers.has_lost_attempt)
      result_.remarks["some slow attempts were cut off, because a fake's reply depends on the time"]
          .insert(handlers.label);
    if (!follows_ && !handlers.has_all_default_calls)
      result_.omissions["the default workload has too many calls, so they were sampled"].insert(
          handlers.label);
    if (!follows_ && handlers.has_default_workload)
      result_
          .remarks[fmt::format(
              "default workload: {}, with the keys a and b, and the numbers 0 to 2{}{}",
              base::counted(handlers.default_calls.size(), "distinct call"),
              handlers.compared_values.empty() ? "" : "; from the code, also ",
              fmt::join(handlers.compared_values, ", "))]
          .insert(handlers.label);
  }

  /// At a limit, this looks for fair cycles among the states so far before it passes Stop on.
  void visit_states() {
    try {
      for (expand_all(); beam_ && beam_->has_dropped(); expand_all())
        beam_.emplace(beam_->width() * kBeamFactor);
      result_.states = visited_.size() - 1;
      result_.growing_channel = 0;
      vary_incarnations();
    } catch (const Stop&) {
      if (result_.counterexample) throw;
      save_examples();
      if (result_.is_at_limit && !result_.examined) check_properties(false);
      throw;
    }
  }

  /// A repetition with a wider beam keeps the memoized steps.
  void expand_all() {
    visited_ = {};
    visited_.subsume_smaller_bounds(model_.reduces && model_.has_only_applications());
    position_ = last_expanded_ = ends_ = 0;
    State state = initial_state(options_.bounds);
    bytes_.resize(encode(state, bytes_, 0));
    visited_.insert(bytes_, visited_.hash(bytes_), 0);
    Position level_end = 0;
    for (std::uint32_t depth = 0;;) {
      stop_if_calls_are_missing();
      decode(visited_.at(position_), state);
      if (depth == 1) find_properties(state);
      watch_channels(state, depth);
      if (state.started && !state.is_old) check_end(state, depth == options_.depth);
      if (depth < options_.depth) expand(state, depth + 1);
      if (!applications_.empty()) watch_work(state);
      if (result_.states >= next_cycle_check_ && position_ != visited_.last()) {
        next_cycle_check_ = result_.states * kCycleCheckFactor;
        check_properties(false);
      }
      const std::optional<Position> following = next_position();
      if (!following) return;
      position_ = *following;
      if (position_ <= level_end) continue;
      level_end = visited_.last();
      ++depth;
      // Long chains would otherwise take quadratic time.
      if (depth <= kTriedDepthMax || std::has_single_bit(depth)) trials_ = 0;
    }
  }

  std::optional<Position> next_position() {
    if (beam_) return beam_->next();
    return position_ == visited_.last() ? std::nullopt : std::optional(visited_.next(position_));
  }

  bool is_race(const State& state, Action action) const {
    return action == Action::Call ? has_work(state) : !is_work(action);
  }

  /// A fair cycle must return to exactly the same state, so each must be visited.
  void find_properties(const State& state) {
    for (const auto& [name, holds] : properties_in(state))
      result_.leads_to[name] = unfinished_line(name);
    if (!result_.leads_to.empty()) visited_.subsume_smaller_bounds(false);
  }

  void expand(const State& state, std::uint32_t depth) {
    if (const auto violating = find_successors(state)) {
      result_.counterexample = path_to(position_);
      result_.counterexample->steps.push_back(step_for(state, *violating));
      throw Stop();
    }
    std::size_t begin = 0;
    bool may_close_loop = false;
    for (const Successor& each : successors_) {
      const auto known = visited_.insert(bytes_of(begin, each), each.hash, position_);
      if (!known) result_.depth = std::max(result_.depth, depth);
      if (!known && beam_) beam_->add(visited_.last(), each.hash, is_race(state, each.move.action));
      if (known && beam_) beam_->reach_again(*known, is_race(state, each.move.action));
      // Each cycle has a move that leads to no later state.
      may_close_loop |= each.continues_work && known && *known <= position_;
      begin = each.end;
    }
    // The state before the start does not count.
    result_.states = std::max(result_.states, visited_.size() - 1);
    if (beam_ && state.started && std::ranges::count(moves_, Action::Call, &Move::action) == 0)
      result_.ends = std::max(result_.ends, ++ends_);
    last_expanded_ = position_;
    if (!examples_.empty()) save_examples();
    if (may_close_loop) check_work_ends(state);
  }

  /// Returns the most messages that one channel holds.
  std::uint32_t longest_channel(const State& state) {
    lengths_.assign(state.links.size(), 0);
    std::uint32_t longest = 0;
    for (const MessageId id : state.messages)
      longest = std::max(longest, ++lengths_[channel_of(id)]);
    return applications_.empty() ? longest : std::max(longest, longest_queue(state));
  }

  /// Returns whether an application has a pending step for which the predicate holds.
  bool has_pending(const State& state, const auto& is_wanted) const {
    for (const Index agent : applications_)
      for (std::uint32_t i = 0; const Timer* const each = timer(state, agent, i); ++i)
        if (is_wanted(each->action)) return true;
    return false;
  }
  /// Returns whether an application has a message in flight or an open task.
  bool has_work(const State& state) const { return has_pending(state, is_work); }

  bool exceeds_in_flight(const State& state) override {
    return options_.in_flight != kUnbounded &&
           (state.messages.size() > options_.in_flight || !applications_.empty()) &&
           longest_channel(state) > options_.in_flight;
  }

  /// Channels count as growing if the longest so far appeared in the last quarter of the depth. An
  /// unreliable network keeps all messages, so its channels grow in every model.
  void watch_channels(const State& state, std::uint32_t depth) {
    if (options_.in_flight != kUnbounded || model_.network != sim::Delivery::Ordered) return;
    if (state.messages.size() > longest_ || !applications_.empty())
      if (const std::uint32_t length = longest_channel(state); length > longest_)
        std::tie(longest_, depth_of_longest_) = std::pair(length, depth);
    const bool grows = longest_ >= kGrowingChannelMin && depth - depth_of_longest_ <= depth / 4;
    result_.growing_channel = grows ? longest_ : 0;
  }

  void save_examples() {
    State state = first_state();
    decode(visited_.at(position_), state);
    for (const auto& [name, move] : std::exchange(examples_, {})) {
      Schedule path = path_to(position_);
      path.steps.push_back(step_for(state, move));
      model_.coverage.examples[name] = text_of(model_, path);
    }
  }

  std::string_view bytes_of(std::size_t begin, const Successor& successor) const {
    return {bytes_.data() + begin, successor.end - begin};
  }

  void add_searched_moves(const State& state, std::vector<Move>& moves) {
    add_moves(state, moves);
    if (options_.idle_callers.empty()) return;
    std::erase_if(moves, [this](const Move& each) {
      return each.action == Action::Call && options_.idle_callers.contains(each.subject);
    });
  }

  /// Returns a move that violates an invariant, if there is one.
  std::optional<Move> find_successors(const State& state) {
    moves_.clear();
    successors_.clear();
    add_searched_moves(state, moves_);
    result_.has_fired_timer |= state.left.timers < options_.bounds.timers;
    result_.has_cut_timers |= state.left.timers == 0 &&
                              has_pending(state, [](Action each) { return each == Action::Timer; });
    add_work(moves_.size() + 1);
    bool is_copy = false;
    for (std::size_t i = 0; i < moves_.size(); ++i) {
      const Move move = moves_[i];
      if (!is_copy) next_ = state;
      make(next_, move);
      if (violated_ || crashes_forever_) return move;
      for (; !model_.newly_held.empty(); model_.newly_held.pop_back())
        examples_[model_.newly_held.back()] = move;
      if (!choices_.options().empty())
        if (const auto other = next_alternative(move)) moves_.push_back(*other);
      // On an unreliable network, most deliveries are duplicates that change nothing.
      is_copy = !changed_ && move.action == Action::Deliver &&
                next_.messages.size() == state.messages.size() &&
                model_.network == sim::Delivery::Unreliable;
      result_.constrained |= !in_bounds_;
      if (is_copy || !in_bounds_ || exceeds_in_flight(next_)) continue;
      const std::size_t begin = successors_.empty() ? 0 : successors_.back().end;
      successors_.push_back({move, encode(next_, bytes_, begin)});
      successors_.back().hash = visited_.hash(bytes_of(begin, successors_.back()));
      successors_.back().continues_work = is_work(move.action) && has_work(next_);
    }
    return std::nullopt;
  }

  /// A check has read calls that the states so far do not tell apart, so the search starts again.
  void stop_if_calls_are_missing() const {
    if (model_.lacks_calls) throw Stop();
  }

  Schedule path_to(Position position) override {
    stop_if_calls_are_missing();
    const bool ignored_limits = std::exchange(ignores_limits_, true);
    Schedule path{seed_};
    State state = initial_state({});
    for (; position != 0; position = visited_.parent(position)) {
      decode(visited_.at(visited_.parent(position)), state);
      crashes_forever_ = false;
      find_successors(state);
      std::size_t begin = 0;
      const auto found = std::ranges::find_if(successors_, [&](const Successor& each) {
        return bytes_of(std::exchange(begin, each.end), each) == visited_.at(position);
      });
      base::check(found != successors_.end(), "a state follows from its parent");
      path.steps.push_back(step_for(state, found->move));
    }
    std::ranges::reverse(path.steps);
    ignores_limits_ = ignored_limits;
    return path;
  }

  static std::string unfinished_line(const std::string& name) {
    return fmt::format("not checked: {}, because the search did not finish", name);
  }

  /// Looks for counterexamples to the leads-to properties among the states so far.
  void check_properties(bool has_all_states) {
    for (auto& [name, line] : result_.leads_to) {
      result_.examined = 0;
      const LeadsToResult found = check_leads_to(*this, visited_, name);
      result_.counterexample = found.counterexample;
      if (found.counterexample) throw Stop();
      line = has_all_states
                 ? "checked: " + name
                 : fmt::format("{}; no violation among its first {}", unfinished_line(name),
                               base::counted(result_.states, "state"));
      if (has_all_states && !found.cut_by.empty())
        line += fmt::format(", except where {} cuts a run off", fmt::join(found.cut_by, " or "));
    }
    result_.examined.reset();
  }

  const Rules& rules() const override { return *this; }
  State first_state() const override { return initial_state({.crashes = kUnbounded}); }
  Step step_for(const State& state, const Move& move) override {
    return step_with_choices(state, move);
  }
  std::optional<Move> alternative(const Move& move) override { return next_alternative(move); }
  const Properties& properties(const State& state) override {
    static const Properties none;
    return state.is_old ? none : properties_in(state);
  }
  bool is_expanded(Position position) const override {
    return position <= last_expanded_ && !(beam_ && beam_->has_dropped(position));
  }
  void count_examined() override { result_.examined = result_.examined.value_or(0) + 1; }
  void lift_limits() override { ignores_limits_ = true; }

  std::vector<Move> moves(const State& state) override {
    next_ = state;
    next_.left.timers = kUnbounded;
    std::vector<Move> all;
    add_searched_moves(next_, all);
    add_work(all.size() + 1);
    return all;
  }

  std::vector<MessageId> advance(State& state, const Move& move, const Step* step) override {
    sent_.emplace();
    make(state, move, step);
    return *std::exchange(sent_, std::nullopt);
  }

  void sent(MessageId id, bool lost) override {
    if (sent_ && !lost) sent_->push_back(id);
  }

  void add_work(std::uint64_t work) override {
    if ((work_ += work) < kPollWork) return;
    result_.work += std::exchange(work_, 0);
    std::size_t growth = growth_bytes();
    if (!result_.examined) {
      growth += visited_.growth_bytes();
      // A table that doubles also doubles the memory that the check for cycles needs.
      if (!result_.leads_to.empty())
        growth += leads_to_bytes(visited_) * (visited_.growth_bytes() > 0 ? 2 : 1);
    }
    std::string reason = options_.poll ? options_.poll(result_, growth) : "";
    if (result_.work > options_.work_max) reason = "the budget was spent";
    if (reason.empty() || ignores_limits_) return;
    result_.is_at_limit = true;
    result_.omissions.try_emplace(reason);
    throw Stop();
  }

  /// The final checks apply where a schedule may end: at the bound of the depth, or if no message
  /// is in flight. An unreliable network may lose them all. A failure counts only if it survives
  /// settling.
  void check_end(const State& state, bool is_deepest) {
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

  void watch_work(const State& state) {
    if (const std::uint32_t length = longest_queue(state); length > 2 * longest_tried_)
      longest_tried_ = length;
    else if (trials_ < kTrialsPerDepth && has_work(state))
      ++trials_;
    else
      return;
    check_work_ends(state);
  }

  void check_work_ends(const State& state) {
    if (!settles_in_trial(state, entities::Timers::Never)) settle_live();
  }

  /// The applications in one state, whose steps are memoized and run no invariant.
  class MemoizedApplications final : public entities::Settleable {
   public:
    MemoizedApplications(Search& search, State& state, bool knows_order)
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
    Search& search_;
    State& state_;
    const bool knows_order_;
    std::vector<Move> moves_;
    std::string bytes_;

   public:
    sim::SeededRandom random{search_.seed_};
  };

  /// Returns whether the work ends, and if timers fire, whether the final checks then hold.
  bool settles_in_trial(State state, entities::Timers timers) {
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

  /// Settles the current state on live agents, and stops the search if that fails. No limit stops
  /// the search before that verdict.
  void settle_live() {
    work_ += 4 * kPollWork;
    const Schedule path = path_to(position_);
    if (model_.language) model_.language->set_searching(false);
    const Trial trial = run_schedule(model_, with_losses(path));
    if (model_.language) model_.language->set_searching(true);
    if (trial.is_endless && !trial.violation)
      result_.omissions.try_emplace(
          fmt::format("some states skipped the final checks, because {}", entities::kUnjudgedWork));
    if (!trial.violation) return;
    if (!model_.searches_final_checks && trial.schedule.settles && !trial.is_endless) return;
    result_.counterexample = trial.schedule;
    throw Stop();
  }

  Schedule with_losses(const Schedule& path) const {
    Execution execution(model_, path.seed);
    execution.take_all(path);
    for (const MessageId id : std::vector(execution.state().messages))
      execution.make({Action::Lose, id});
    return {path.seed, execution.schedule().steps, true};
  }

  const SearchOptions& options_;
  std::vector<Index> applications_;

  std::optional<Beam> beam_;
  std::uint64_t ends_ = 0;  // as in SearchResult, of the current beam
  StateSet visited_;
  StateSet ended_;              // states, less their messages, whose final checks have run
  Position position_ = 0;       // of the state that is being expanded
  Position last_expanded_ = 0;  // All successors of the states up to this one are in visited_.
  std::uint64_t next_cycle_check_ = kStatesAtFirstCycleCheck;
  std::uint32_t longest_ = 0;  // the most messages in one channel so far
  std::uint32_t depth_of_longest_ = 0;
  std::uint32_t longest_tried_ = 0;  // the longest queue that has had a trial
  int trials_ = 0;                   // at the current depth
  std::uint64_t trial_fuel_ = std::min(kFirstTrialFuel, model_.fuel);
  bool ignores_limits_ = false;
  bool has_ended_ = false;  // some state has had the final checks

  std::optional<std::vector<MessageId>> sent_;  // only in advance()
  // Reused buffers.
  State next_;
  std::vector<Move> moves_;
  std::vector<Successor> successors_;
  std::string bytes_;
  std::vector<std::uint32_t> lengths_;    // by channel
  std::map<std::string, Move> examples_;  // from the current state, by `sometimes` check
};

SearchResult search_once(const Model& model, const SearchOptions& options, bool keeps_time) {
  model.watch_sometimes();
  model.newly_held.clear();
  if (model.language) model.language->begin_search(model);
  SearchResult result = Search(model, options, keeps_time).finish();
  if (!model.language) return result;
  result.omissions.merge(model.language->omissions());
  result.remarks.merge(model.language->remarks());
  model.language->set_searching(false);
  return result;
}

LassoVerdict verify_once(const Model& model, const Schedule& lasso, bool keeps_time) {
  if (model.language) model.language->begin_search(model);
  const SearchOptions options{.seed = lasso.seed};
  Search space(model, options, keeps_time);
  LassoVerdict verdict{false, "an agent is not deterministic"};
  try {
    verdict = judge_lasso(space, lasso);
  } catch (const Stop&) {
    // A replay has diverged, which the initial verdict reports.
  }
  if (model.language) model.language->set_searching(false);
  return verdict;
}

/// The time and the calls of applications multiply the states, so each becomes part of them only
/// once something has read it.
auto with_all_that_is_read(const Model& model, const auto& attempt) {
  const auto examples = model.coverage.examples;
  for (bool keeps_time = false;;) {
    model.lacks_calls = false;
    try {
      auto result = attempt(keeps_time);
      if (!model.lacks_calls) return result;
      model.coverage.examples = examples;
    } catch (const ReadsClock&) {
      keeps_time = true;
    }
  }
}

}  // namespace

LassoVerdict verify_lasso(const Model& model, const Schedule& lasso) {
  Execution execution(model, lasso.seed);
  execution.take_all(lasso);
  return with_all_that_is_read(
      model, [&](bool keeps_time) { return verify_once(model, execution.schedule(), keeps_time); });
}

SearchResult search(const Model& model, const SearchOptions& options) {
  SearchResult result = with_all_that_is_read(
      model, [&](bool keeps_time) { return search_once(model, options, keeps_time); });
  if (model.language) model.language->end_search();
  return result;
}

}  // namespace ovid::explore
