#include "verify/explore/search.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <new>
#include <set>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "verify/explore/application/clock_jumps.hpp"
#include "verify/explore/beam.hpp"
#include "verify/explore/end_checks.hpp"
#include "verify/explore/execution.hpp"
#include "verify/explore/state_set.hpp"

namespace ovid::explore {
namespace {

/// The search looks for fair cycles when it has this many states, and again whenever their number
/// has grown by the factor.
constexpr std::uint64_t kStatesAtFirstCycleCheck = 4096;
constexpr std::uint64_t kCycleCheckFactor = 4;
/// A channel with fewer messages does not count as growing.
constexpr std::uint32_t kGrowingChannelMin = 4;
/// The first beam is the plain path: each call waits for the work of the previous one.
constexpr std::size_t kFirstBeamWidth = 1;
constexpr std::size_t kBeamFactor = 4;
/// A near schedule ends once this many messages and tasks have come without a call. They may loop.
constexpr int kNearWorkMax = 100;

class Search final : EndChecks, public StateSpace {
 public:
  Search(const Model& model, const SearchOptions& options, bool keeps_time)
      : EndChecks(model, options.seed, keeps_time), options_(options) {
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
      else
        note_if_never_ended();
    } catch (const Stop&) {
      // result_ says why the search stopped.
    } catch (const std::bad_alloc&) {
      visited_ = {};
      result_.is_at_limit = true;
      result_.omissions.try_emplace("out of memory");
    }
    result_.work += work_;
    if (result_.is_at_limit) result_.depth = std::max(result_.depth, near_depth_);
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

  void describe_workload(Handlers& handlers) {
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
              "default workload: {}, with the keys a and b, and the numbers 0 to 2{}{}{}{}",
              base::counted(handlers.default_calls().size(), "distinct call"),
              handlers.compared_values.empty() ? "" : "; from the code, also ",
              fmt::join(handlers.compared_values, ", "),
              handlers.formats().examples().empty() ? "" : "; to pass validation, also ",
              fmt::join(handlers.formats().examples(), ", "))]
          .insert(handlers.label);
  }

  /// At a limit, this looks for fair cycles among the states so far before it passes Stop on.
  void visit_states() {
    try {
      if (beam_ && model_.has_only_applications()) search_near_schedules();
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

  /// Forgets the visited states, but not the memoized steps. Returns the first state.
  State start_over() {
    visited_ = {};
    near_moves_.clear();
    followed_.clear();
    visited_.subsume_smaller_bounds(model_.reduces && model_.has_only_applications());
    position_ = last_expanded_ = ends_ = 0;
    State state = initial_state(options_.bounds);
    bytes_.resize(encode(state, bytes_, 0));
    visited_.insert(bytes_, visited_.hash(bytes_), 0);
    return state;
  }

  /// Follows the plain path, and then each single deviation from it. The work that a deviation has
  /// overtaken continues once in its turn, and once after all the work that the deviation causes.
  void search_near_schedules() {
    State state = start_over();
    const std::vector<Position> plain = follow_plain_moves(0, 0, {});
    // A jump of the clock makes each later step new, so those come last.
    for (const bool jumps : {false, true})
      for (std::uint32_t depth = 1; depth < plain.size() && depth < options_.depth; ++depth) {
        decode(visited_.at(position_ = plain[depth]), state);
        std::set<std::string> overtaken;
        for (const Move& each : work_in(state)) overtaken.insert(name_of(state, each));
        for (const auto& [position, move] : reach_successors(state, std::nullopt)) {
          if ((move.action == Action::Wait) != jumps) continue;
          follow_plain_moves(position, depth + 1, {});
          if (!jumps) follow_plain_moves(position, depth + 1, overtaken);
        }
      }
  }

  /// Goes on without a deviation, except that the `held` work waits for all other. Returns the
  /// states on the way, up to one from which an earlier schedule has gone on alike.
  std::vector<Position> follow_plain_moves(Position from, std::uint32_t depth,
                                           std::set<std::string> held) {
    std::vector<Position> path{from};
    State state = first_state();
    for (int work_left = kNearWorkMax;; ++depth) {
      stop_if_calls_are_missing();
      decode(visited_.at(position_ = path.back()), state);
      const std::vector<Move> work = work_in(state);
      std::erase_if(held, [&](const std::string& name) {
        return std::ranges::none_of(work, [&](Move each) { return name_of(state, each) == name; });
      });
      if (held.empty() && !followed_.insert(position_).second) return path;
      if (depth == 1) find_properties(state);
      if (state.started && !state.is_old) check_end(state, depth == options_.depth);
      const std::optional<Move> move = plain_move(state, work, held);
      near_depth_ = std::max(near_depth_, depth);
      if (!move) result_.ends = std::max(result_.ends, ++ends_);
      work_left = work.empty() ? kNearWorkMax : work_left - 1;
      if (work_left == 0) check_work_ends(state);
      if (!move || depth >= options_.depth || work_left == 0) return path;
      const auto next = reach_successors(state, move);
      if (next.empty()) return path;
      path.push_back(next.front().first);
    }
  }

  /// Work comes before calls, and no time passes.
  std::optional<Move> plain_move(const State& state, const std::vector<Move>& work,
                                 const std::set<std::string>& held) {
    if (!state.started) return Move{Action::Start};
    if (!work.empty())
      return std::ranges::min(work, {},
                              [&](Move each) { return held.contains(name_of(state, each)); });
    std::vector<Move> moves;
    add_searched_moves(state, moves);
    const auto call = std::ranges::find(moves, Action::Call, &Move::action);
    return call == moves.end() ? std::nullopt : std::optional(*call);
  }

  std::vector<Move> work_in(const State& state) {
    std::vector<Move> moves;
    add_searched_moves(state, moves);
    std::erase_if(moves, [](const Move& each) { return !is_work(each.action); });
    return moves;
  }

  const std::string& name_of(const State& state, const Move& work) const {
    return timer(state, work.subject, work.timer)->name;
  }

  /// Adds successors of the current state, as find_successors() selects them, for a near schedule.
  std::vector<std::pair<Position, Move>> reach_successors(const State& state,
                                                          const std::optional<Move>& only) {
    stop_at_violation(state, find_successors(state, only));
    std::vector<std::pair<Position, Move>> reached;
    std::size_t begin = 0;
    for (const Successor& each : successors_) {
      const auto known =
          visited_.insert(bytes_of(std::exchange(begin, each.end), each), each.hash, position_);
      reached.emplace_back(known.value_or(visited_.last()), each.move);
      if (!known) near_moves_.insert(reached.back());
    }
    result_.states = std::max(result_.states, visited_.size() - 1);
    if (!examples_.empty()) save_examples();
    return reached;
  }

  void expand_all() {
    State state = start_over();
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
      begin_depth(++depth);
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

  void stop_at_violation(const State& state, const std::optional<Move>& violating) {
    if (!violating) return;
    result_.counterexample = path_to(position_);
    result_.counterexample->steps.push_back(step_for(state, *violating));
    throw Stop();
  }

  void expand(const State& state, std::uint32_t depth) {
    stop_at_violation(state, find_successors(state));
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

  /// Tries all moves with all their choices, or `only` one with the first option of each. Returns a
  /// move that violates an invariant, if there is one.
  std::optional<Move> find_successors(const State& state, const std::optional<Move>& only = {}) {
    moves_.assign(only ? 1 : 0, only.value_or(Move()));
    successors_.clear();
    if (!only) add_searched_moves(state, moves_);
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
      if (!only && !choices_.options().empty())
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
      if (const auto known = near_moves_.find(position); known != near_moves_.end()) {
        path.steps.push_back(step_for(state, known->second));
        continue;
      }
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

  Schedule current_path() override { return path_to(position_); }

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

  const SearchOptions& options_;

  std::optional<Beam> beam_;
  std::uint64_t ends_ = 0;  // as in SearchResult, of the current beam
  StateSet visited_;
  Position position_ = 0;       // of the state that is being expanded
  Position last_expanded_ = 0;  // All successors of the states up to this one are in visited_.
  // These three are for near schedules, which do not try all moves of a state.
  std::unordered_map<Position, Move> near_moves_;  // from the parent of each state
  std::unordered_set<Position> followed_;          // The plain moves from these have been made.
  std::uint32_t near_depth_ = 0;  // A breadth-first search may reach the same states sooner.
  std::uint64_t next_cycle_check_ = kStatesAtFirstCycleCheck;
  std::uint32_t longest_ = 0;  // the most messages in one channel so far
  std::uint32_t depth_of_longest_ = 0;
  bool ignores_limits_ = false;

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
