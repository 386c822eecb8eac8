#include "explore/search.hpp"

#include <algorithm>
#include <map>
#include <new>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "explore/state_set.hpp"
#include "explore/transitions.hpp"
#include "explore/walk.hpp"

namespace ovid::explore {
namespace {

class Search final : Transitions, public StateSpace {
 public:
  Search(const Model& model, const SearchOptions& options, bool keeps_time)
      : Transitions(model, options.seed, keeps_time), options_(options) {}

  SearchResult finish() && {
    try {
      expand_all();
      check_properties();
      vary_incarnations();
      if (result_.states == 0)
        result_.omissions.try_emplace("the first state is outside the constraints");
      else if (!has_ended_ && language_ && language_->has_final_checks())
        result_.omissions.try_emplace("messages are always in flight, so no final check has run");
      else if (!has_ended_ && has_checkers_)
        result_.remarks.try_emplace("messages are always in flight, so no final check has run");
    } catch (const Stop&) {
      if (!result_.counterexample) save_examples();  // result_ says why the search stopped.
    } catch (const std::bad_alloc&) {
      visited_ = {};
      result_.omissions.try_emplace("out of memory");
    }
    if (!model_.coverage.needed_calls.empty())
      result_.omissions.try_emplace("a final check held only after further calls");
    if (workloads_ && workloads_->sampled())
      result_.omissions.try_emplace("a workload's random choices were sampled");
    return std::move(result_);
  }

 private:
  using Position = StateSet::Position;

  struct Successor {
    Move move;
    std::size_t end = 0;  // in bytes_
    std::uint64_t hash = 0;
  };

  void expand_all() {
    State state = initial_state(options_.bounds);
    bytes_.resize(encode(state, bytes_, 0));
    visited_.insert(bytes_, visited_.hash(bytes_), 0);
    Position level_end = 0;
    for (std::uint32_t depth = 0;; position_ = visited_.next(position_)) {
      decode(visited_.at(position_), state);
      if (depth == 1)
        for (const auto& [name, holds] : properties(state))
          result_.leads_to[name] =
              fmt::format("not checked: {}, because the search did not finish", name);
      if (depth == options_.depth) first_unexpanded_ = std::min(first_unexpanded_, position_);
      if (state.started) check_end(state, depth == options_.depth);
      if (depth < options_.depth) expand(state, depth + 1);
      if (position_ == visited_.last()) return;
      if (position_ != level_end) continue;
      level_end = visited_.last();
      ++depth;
    }
  }

  void expand(const State& state, std::uint32_t depth) {
    if (const auto violating = find_successors(state)) {
      result_.counterexample = path_to(position_);
      result_.counterexample->steps.push_back(step_for(state, *violating));
      throw Stop();
    }
    std::size_t begin = 0;
    for (const Successor& each : successors_) {
      if (visited_.insert(bytes_of(begin, each), each.hash, position_)) result_.depth = depth;
      begin = each.end;
    }
    result_.states = visited_.size() - 1;  // The state before the start does not count.
    if (!examples_.empty()) save_examples();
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

  /// Returns a move that violates an invariant, if there is one.
  std::optional<Move> find_successors(const State& state) {
    moves_.clear();
    successors_.clear();
    add_moves(state, moves_);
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
      if (is_copy || !in_bounds_) continue;
      const std::size_t begin = successors_.empty() ? 0 : successors_.back().end;
      successors_.push_back({move, encode(next_, bytes_, begin)});
      successors_.back().hash = visited_.hash(bytes_of(begin, successors_.back()));
    }
    return std::nullopt;
  }

  Schedule path_to(Position position) override {
    const bool was_tracing = std::exchange(is_tracing_, true);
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
    is_tracing_ = was_tracing;
    return path;
  }

  void check_properties() {
    for (auto& [name, line] : result_.leads_to) {
      const LeadsToResult found = check_leads_to(*this, visited_, name);
      result_.counterexample = found.counterexample;
      if (found.counterexample) throw Stop();
      line = "checked: " + name;
      if (!found.cut_by.empty())
        line += fmt::format(", except where {} cuts a run off", fmt::join(found.cut_by, " or "));
    }
  }

  const Rules& rules() const override { return *this; }
  State first_state() const override { return initial_state({.crashes = kUnbounded}); }
  Step step_for(const State& state, const Move& move) override {
    return step_with_choices(state, move);
  }
  std::optional<Move> alternative(const Move& move) override { return next_alternative(move); }
  const Properties& properties(const State& state) override { return properties_in(state); }
  bool is_expanded(Position position) const override { return position < first_unexpanded_; }

  std::vector<Move> moves(const State& state) override {
    next_ = state;
    next_.left.timers = kUnbounded;
    std::vector<Move> all;
    add_moves(next_, all);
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
    if ((work_ += work) < kPollWork || !options_.poll || is_tracing_) return;
    work_ = 0;
    const std::string reason = options_.poll(result_, visited_.growth_bytes() + growth_bytes());
    if (reason.empty()) return;
    result_.omissions.try_emplace(reason);
    throw Stop();
  }

  /// The final checks apply where a schedule may end: at the bound of the depth, or if no message
  /// is in flight. An unreliable network may lose them all. A failure counts only if it survives
  /// settling.
  void check_end(const State& state, bool is_deepest) {
    const bool ordered = model_.network == sim::Delivery::Ordered;
    if (ordered && !state.messages.empty() && !is_deepest) return;
    has_ended_ = true;
    if (holds_at_end(state) && !(language_ && language_->has_final_checks())) return;
    State rest = state;
    if (!ordered) rest.messages.clear();
    std::string key;
    key.resize(encode(rest, key, 0));
    if (!ended_.insert(key, ended_.hash(key), 0)) return;
    add_work(kUserCodeWork);
    if (holds_at_end(state) && language_->holds_at_end(state.memory, state.agents)) return;
    add_work(kPollWork);
    const Schedule path = path_to(position_);
    if (model_.language) model_.language->set_searching(false);
    const Trial trial = run_schedule(model_, with_losses(path));
    if (model_.language) model_.language->set_searching(true);
    if (!trial.violation) return;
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

  StateSet visited_;
  StateSet ended_;         // states, less their messages, whose final checks have run
  Position position_ = 0;  // of the state that is being expanded
  Position first_unexpanded_ = ~Position{0};  // the first state at the depth bound
  bool is_tracing_ = false;
  bool has_ended_ = false;  // some state has had the final checks

  std::optional<std::vector<MessageId>> sent_;  // only in advance()
  // Reused buffers.
  State next_;
  std::vector<Move> moves_;
  std::vector<Successor> successors_;
  std::string bytes_;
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

/// Time multiplies the states, so it becomes part of them only if an agent asks for it.
auto with_time_if_needed(const auto& attempt) {
  try {
    return attempt(false);
  } catch (const ReadsClock&) {
    return attempt(true);
  }
}

}  // namespace

LassoVerdict verify_lasso(const Model& model, const Schedule& lasso) {
  Execution execution(model, lasso.seed);
  execution.take_all(lasso);
  return with_time_if_needed(
      [&](bool keeps_time) { return verify_once(model, execution.schedule(), keeps_time); });
}

SearchResult search(const Model& model, const SearchOptions& options) {
  return with_time_if_needed(
      [&](bool keeps_time) { return search_once(model, options, keeps_time); });
}

}  // namespace ovid::explore
