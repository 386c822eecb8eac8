#include "explore/search.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <memory>
#include <new>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"
#include "explore/state_set.hpp"
#include "explore/walk.hpp"

namespace ovid::explore {
namespace {

/// Work between two polls; a transition counts 1, and a call of the user's code much more.
constexpr std::uint64_t kPollWork = 8192;
constexpr std::uint64_t kUserCodeWork = 128;
/// Each transition of a C++ agent is repeated with another incarnation, and in a small model often.
constexpr std::size_t kVariantsMin = 1024;

/// Maps keys of a fixed number of words to numbers.
class Memo {
 public:
  explicit Memo(std::size_t key_words) : width_(key_words + 1), words_(slots_ * width_, kNone) {}

  /// kNone if the key is new; then the caller assigns it before the next call. An array is faster
  /// than a vector, because its length is a constant.
  std::uint32_t& operator[](const auto& key) {
    std::uint32_t* const slot = find(key);
    return *slot != kNone ? *slot : add(key);
  }

  std::size_t growth_bytes() const {
    return size_ + kPollWork > slots_ / 2 ? 2 * words_.size() * sizeof(std::uint32_t) : 0;
  }

 private:
  std::uint32_t* find(const auto& key) {
    std::uint64_t hash = 0;
    for (const std::uint32_t word : key) hash = (hash + word) * 0x9e3779b97f4a7c15;
    for (hash >>= 32;; ++hash) {
      std::uint32_t* const slot = &words_[(hash & (slots_ - 1)) * (key.size() + 1)];
      std::uint32_t difference = 0;
      for (std::size_t i = 0; i < key.size(); ++i) difference |= slot[i + 1] ^ key[i];
      if (difference == 0 || *slot == kNone) return slot;
    }
  }

  std::uint32_t& add(std::span<const std::uint32_t> key) {
    if (++size_ > slots_ / 2) {
      slots_ *= 2;
      const auto old = std::exchange(words_, std::vector<std::uint32_t>(slots_ * width_, kNone));
      for (std::size_t at = 0; at < old.size(); at += width_)
        if (old[at] != kNone)
          std::copy_n(&old[at], width_, find(std::span(&old[at + 1], key.size())));
    }
    std::uint32_t* const slot = find(key);
    std::ranges::copy(key, slot + 1);
    return *slot;
  }

  const std::size_t width_;  // a value, then its key
  std::size_t slots_ = 256;
  std::size_t size_ = 0;
  std::vector<std::uint32_t> words_;
};

/// These unwind a search.
struct Stop {};
struct ReadsClock {};

class Search final : Rules, public StateSpace {
 public:
  Search(const Model& model, const SearchOptions& options, bool keeps_time)
      : Rules(model, options.seed),
        options_(options),
        language_(model.language && model.language->has_checks() ? model.language : nullptr),
        has_promises_(!Invariants(model).empty()) {
    keeps_time_ = keeps_time;
    add_local({}, nullptr);
    verdicts_.emplace_back();
  }

  SearchResult run() && {
    try {
      expand_all();
      check_properties();
      vary_incarnations();
      if (result_.states == 0)
        result_.omissions.try_emplace("the first state is outside the constraints");
      else if (!has_ended_ && language_ && language_->has_final_checks())
        result_.omissions.try_emplace("messages are always in flight, so no final check has run");
      else if (!has_ended_ && has_promises_)
        result_.remarks.try_emplace("messages are always in flight, so no final check has run");
    } catch (const Stop&) {
      // The result has the reason.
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

  /// A state of one agent. Number 0 is that of every agent before its start.
  struct Local {
    std::uint32_t reached_by = kNone;  // a transition
    std::vector<Timer> timers{};
    std::unique_ptr<Process> shown{};  // to the language's checks
    std::unique_ptr<Process> spare{};  // saves a replay
  };
  struct Transition {
    std::uint32_t from = 0;
    Input input{};
    base::Duration now{};
    Performed performed{};
    Output output{};
  };
  /// What each use of a transition reads. It is kept apart, so that all of them stay in the cache.
  struct Outcome {
    std::uint32_t to = 0;
    bool failed = false;
    bool has_call = false;
    bool has_output = false;
  };
  /// A state of the Invariants.
  struct Verdict {
    std::uint32_t parent = kNone;
    std::uint32_t transition = kNone;
    bool violated = false;
    bool in_bounds = true;
    std::optional<bool> holds_at_end{};
  };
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
      result_.counterexample->steps.push_back(step_of(state, *violating));
      throw Stop();
    }
    std::size_t begin = 0;
    for (const Successor& each : successors_) {
      if (visited_.insert(bytes_of(begin, each), each.hash, position_)) result_.depth = depth;
      begin = each.end;
    }
    result_.states = visited_.size() - 1;  // without the one before the start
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
    for (const Move& move : moves_) {
      if (!is_copy) next_ = state;
      violated_ = changed_ = false;
      in_bounds_ = true;
      apply(next_, move);
      if (violated_ || crashes_forever_) return move;
      // Most deliveries from a set of messages are repetitions that change nothing.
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
      path.steps.push_back(step_of(state, found->move));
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
  State first_state() const override { return initial_state({}); }
  Step step_for(const State& state, const Move& move) override { return step_of(state, move); }
  bool is_expanded(Position position) const override { return position < first_unexpanded_; }

  const Properties& properties(const State& state) override {
    add_work(1);
    key_.assign(state.agents.begin(), state.agents.end());
    key_.push_back(state.memory);
    key_.push_back(state.checks);
    std::uint32_t& number = properties_of_[key_];
    if (number != kNone) return *properties_[number];
    work_ += kUserCodeWork;
    Properties all = has_promises_ ? restore_invariants(state.checks).leads_to() : Properties();
    if (language_) all.merge(language_->leads_to(state.memory, state.agents));
    number = static_cast<std::uint32_t>(properties_.size());
    return *properties_.emplace_back(&*distinct_properties_.insert(std::move(all)).first);
  }

  std::vector<Move> moves(const State& state) override {
    next_ = state;
    next_.left.timers = kUnbounded;
    std::vector<Move> all;
    add_moves(next_, all);
    add_work(all.size() + 1);
    return all;
  }

  std::vector<MessageId> advance(State& state, const Move& move,
                                 const std::string* request) override {
    violated_ = false;
    sent_.emplace();
    apply(state, move, request);
    return *std::exchange(sent_, std::nullopt);
  }

  void sent(MessageId id, bool lost) override {
    if (sent_ && !lost) sent_->push_back(id);
  }

  void add_work(std::uint64_t work) {
    if ((work_ += work) < kPollWork || !options_.poll || is_tracing_) return;
    work_ = 0;
    const std::string reason =
        options_.poll(result_, visited_.growth_bytes() + transition_of_.growth_bytes() +
                                   verdict_of_.growth_bytes() + judgement_of_.growth_bytes());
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
    if (has_promises_ && !verdicts_[state.checks].holds_at_end)
      verdicts_[state.checks].holds_at_end = !restore_invariants(state.checks).finish();
    if (verdicts_[state.checks].holds_at_end.value_or(true) &&
        !(language_ && language_->has_final_checks()))
      return;
    State rest = state;
    if (!ordered) rest.messages.clear();
    std::string key;
    key.resize(encode(rest, key, 0));
    if (!ended_.insert(key, ended_.hash(key), 0)) return;
    add_work(kUserCodeWork);
    if (verdicts_[state.checks].holds_at_end.value_or(true) &&
        language_->holds_at_end(state.memory, state.agents))
      return;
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
    for (const Step& step : path.steps) execution.take(step);
    for (const MessageId id : std::vector(execution.state().messages))
      execution.make({Action::Lose, id});
    return {path.seed, execution.schedule().steps, true};
  }

  const Output* run(State& state, Index agent, const Input& input) override {
    if (violated_) return nullptr;
    const auto now = static_cast<std::uint64_t>(state.now.count());
    const std::array<std::uint32_t, 5> key{
        state.agents[agent], input.kind == Input::Kind::Start ? agent : input.subject,
        input.reached << 2 | static_cast<std::uint32_t>(input.kind),
        static_cast<std::uint32_t>(now), static_cast<std::uint32_t>(now >> 32)};
    std::uint32_t& number = transition_of_[key];
    if (number == kNone) number = add_transition(agent, state.agents[agent], input, state.now);
    const Outcome outcome = outcomes_[number];
    violated_ = outcome.failed;
    if (violated_) return nullptr;
    const Output* const output = outcome.has_output ? &transitions_[number]->output : nullptr;
    changed_ |= std::exchange(state.agents[agent], outcome.to) != outcome.to ||
                (output && (!output->replies.empty() || output->crashed));
    in_bounds_ = true;  // the last step of a move decides
    if (has_promises_) observe(state, number);
    if (language_ && !violated_) judge(state, outcome.has_call ? number : kNone);
    return violated_ ? nullptr : output;
  }

  std::uint32_t add_transition(Index agent, std::uint32_t from, const Input& input,
                               base::Duration now) {
    std::unique_ptr<Process> process = restore(agent, from);
    Transition& added = *transitions_.emplace_back(
        std::make_unique<Transition>(Transition{from, input, now, perform(*process, input, now)}));
    const auto number = static_cast<std::uint32_t>(transitions_.size() - 1);
    if (added.performed.step.asked_time && !keeps_time_) throw ReadsClock();
    if (added.performed.step.asked_time)
      result_.omissions["the values of the clock were sampled"].insert(model_.agents[agent].name);
    added.output = output_of(added.performed);
    const Output& output = added.output;
    Outcome& outcome = outcomes_.emplace_back(Outcome{
        .to = static_cast<std::uint32_t>(locals_.size()),
        .failed = added.performed.failed(),
        .has_call = !output.replies.empty() ||
                    (input.kind == Input::Kind::Message && channel_of(input.subject) == kNone),
        .has_output = !output.sends.empty() || !output.replies.empty() || output.crashed});
    if (process->agent() && !(model_.language && model_.language->hosts(*process->agent())))
      native_transitions_.push_back(number);
    if (auto state = outcome.failed ? std::nullopt : process->comparable_state())
      outcome.to = local_of_.try_emplace(*std::move(state), outcome.to).first->second;
    else if (!outcome.failed)
      result_.remarks["compared by inputs, so few states merge"].insert(model_.agents[agent].name);
    if (outcome.to == locals_.size())
      add_local({number, process->timers()}, std::move(process));
    else
      locals_[outcome.to].spare = std::move(process);
    if (!has_promises_) added.performed.saved.reset();
    return number;
  }

  void add_local(Local local, std::unique_ptr<Process>&& process) {
    if (model_.language) model_.language->add_state(process ? process->agent() : nullptr);
    (language_ ? local.shown : local.spare) = std::move(process);
    locals_.push_back(std::move(local));
  }

  std::unique_ptr<Process> restore(Index agent, std::uint32_t local) {
    std::vector<std::uint32_t> path;
    for (; local != 0 && !locals_[local].spare; local = transitions_[path.back()]->from)
      path.push_back(locals_[local].reached_by);
    work_ += kUserCodeWork * (path.size() + 1);
    auto process = local != 0 ? std::move(locals_[local].spare)
                              : std::make_unique<Process>(model_, agent, seed_);
    for (auto each = path.rbegin(); each != path.rend(); ++each) {
      if (repeats(*process, *each)) continue;
      result_.omissions["steps differ in equal states, by nondeterminism or the order of a set"]
          .insert(model_.agents[agent].name);
      throw Stop();
    }
    return process;
  }

  /// Takes the step again. False if it has other effects. Invariants in C++ also see the notes.
  bool repeats(Process& process, std::uint32_t number, bool with_notes = false) const {
    const Transition& transition = *transitions_[number];
    const Performed again = perform(process, transition.input, transition.now);
    return sends_of(again, with_notes) == sends_of(transition.performed, with_notes) &&
           std::ranges::equal(process.timers(), locals_[outcomes_[number].to].timers, {},
                              &Timer::name, &Timer::name);
  }

  /// Start::incarnation is the only source of randomness that a C++ agent has. Reading it leaves no
  /// trace, so the search looks for steps or states that change with it.
  void vary_incarnations() {
    const std::size_t count = native_transitions_.size();
    for (std::size_t i = 0; count > 0 && i < std::max(count, kVariantsMin); ++i) {
      std::vector path{native_transitions_[i % count]};
      while (const std::uint32_t from = transitions_[path.back()]->from)
        path.push_back(locals_[from].reached_by);
      add_work(kUserCodeWork * path.size());
      const Index agent = transitions_[path.front()]->performed.agent;
      Process process(model_, agent, seed_, i + 1);
      const auto is_repeated = [&](std::uint32_t each) {
        return repeats(process, each, has_promises_);
      };
      bool is_same = std::all_of(path.rbegin(), path.rend(), is_repeated);
      if (const auto state = is_same ? process.comparable_state() : std::nullopt) {
        const auto known = local_of_.find(*state);
        is_same = known != local_of_.end() && known->second == outcomes_[path.front()].to;
      }
      if (!is_same)
        result_.omissions["the values of Start::incarnation were sampled"].insert(
            model_.agents[agent].name);
    }
    if (count > 0 && result_.omissions.empty())
      result_.remarks.try_emplace(
          "only for this seed's Start::incarnation; a sample of other values made no difference");
  }

  /// Without what may differ between equal states: the ids of timers, and the order of routes.
  static std::uint64_t sends_of(const Performed& performed, bool with_notes) {
    using Kind = cluster::Operation::Kind;
    cluster::Step step = performed.step;
    std::erase_if(step.operations, [](const cluster::Operation& each) {
      return each.kind == Kind::Timer || each.kind == Kind::Cancel;
    });
    std::ranges::stable_sort(step.operations, {}, &cluster::Operation::id);
    std::uint64_t digest = step.digest();
    for (const cluster::Operation& each : step.operations)
      if (with_notes && each.kind == Kind::Note) digest = base::text_hash(each.text, digest);
    return digest;
  }

  void observe(State& state, std::uint32_t transition) {
    const std::array key{state.checks, transition};
    std::uint32_t& number = verdict_of_[key];
    if (number == kNone) {
      Invariants invariants = restore_invariants(state.checks);
      const bool violated = invariants.observe(transitions_[transition]->performed).has_value();
      number = static_cast<std::uint32_t>(verdicts_.size());
      if (auto same = violated ? std::nullopt : invariants.comparable_state())
        number = verdict_by_state_.try_emplace(*std::move(same), number).first->second;
      else if (!violated)
        result_.remarks.try_emplace("the invariants are not agent::Comparable, so no states merge");
      if (number == verdicts_.size())
        verdicts_.push_back({state.checks, transition, violated, invariants.in_bounds()});
    }
    changed_ |= std::exchange(state.checks, number) != number;
    violated_ = verdicts_[number].violated;
    in_bounds_ &= verdicts_[number].in_bounds;
  }

  Invariants restore_invariants(std::uint32_t verdict) {
    std::vector<std::uint32_t> path;
    for (; verdict != 0; verdict = verdicts_[verdict].parent)
      path.push_back(verdicts_[verdict].transition);
    work_ += kUserCodeWork;
    Invariants invariants(model_);
    for (auto each = path.rbegin(); each != path.rend(); ++each)
      invariants.observe(transitions_[*each]->performed);
    return invariants;
  }

  void judge(State& state, std::uint32_t call) {
    key_.assign(state.agents.begin(), state.agents.end());
    key_.push_back(state.memory);
    key_.push_back(call);
    std::uint32_t& packed = judgement_of_[key_];
    if (packed == kNone) {
      work_ += kUserCodeWork;
      const Judgement found = language_->judge(
          state.memory, state.agents, call == kNone ? nullptr : &transitions_[call]->performed);
      packed = found.memory << 2 | 2U * found.in_bounds | found.violated;
    }
    changed_ |= std::exchange(state.memory, packed >> 2) != packed >> 2;
    in_bounds_ &= (packed & 2) != 0;
    violated_ = (packed & 1) != 0;
  }

  const std::vector<Timer>& timers(const State& state, Index agent) const override {
    return locals_[state.agents[agent]].timers;
  }

  MessageId add_message(Message message) override {
    const auto [at, is_new] = id_of_.try_emplace(message, static_cast<MessageId>(messages_.size()));
    if (is_new) store(std::move(message));
    return at->second;
  }

  const SearchOptions& options_;
  Language* const language_;  // null unless it has checks
  const bool has_promises_;
  SearchResult result_;

  std::map<Message, MessageId> id_of_;
  std::vector<Local> locals_;
  std::unordered_map<std::string, std::uint32_t> local_of_;
  std::vector<std::unique_ptr<Transition>> transitions_;
  std::vector<Outcome> outcomes_;                  // by transition
  std::vector<std::uint32_t> native_transitions_;  // those of C++ agents
  Memo transition_of_{5};
  std::vector<Verdict> verdicts_;
  std::unordered_map<std::string, std::uint32_t> verdict_by_state_;
  Memo verdict_of_{2};
  Memo judgement_of_{model_.agents.size() + 2};
  Memo properties_of_{model_.agents.size() + 2};
  std::vector<const Properties*> properties_;
  std::set<Properties> distinct_properties_;

  StateSet visited_;
  StateSet ended_;         // states without their messages that have had the final checks
  Position position_ = 0;  // of the state that is being expanded
  Position first_unexpanded_ = ~Position{0};  // at the bound of the depth
  std::uint64_t work_ = 0;
  bool is_tracing_ = false;
  bool has_ended_ = false;  // some state has had the final checks

  // Of the current move.
  bool violated_ = false;
  bool in_bounds_ = true;
  bool changed_ = false;
  std::optional<std::vector<MessageId>> sent_;  // only in advance()
  // Reused buffers.
  State next_;
  std::vector<Move> moves_;
  std::vector<Successor> successors_;
  std::string bytes_;
  std::vector<std::uint32_t> key_;
};

SearchResult search_once(const Model& model, const SearchOptions& options, bool keeps_time) {
  if (model.language) model.language->begin_search(model);
  SearchResult result = Search(model, options, keeps_time).run();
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
    // The verdict has the reason.
  }
  if (model.language) model.language->set_searching(false);
  return verdict;
}

}  // namespace

LassoVerdict verify_lasso(const Model& model, const Schedule& lasso) {
  Execution execution(model, lasso.seed);
  execution.take_all(lasso);
  try {
    return verify_once(model, execution.schedule(), false);
  } catch (const ReadsClock&) {
    return verify_once(model, execution.schedule(), true);
  }
}

/// Time multiplies the states, so it becomes part of them only if an agent asks for it.
SearchResult search(const Model& model, const SearchOptions& options) {
  try {
    return search_once(model, options, false);
  } catch (const ReadsClock&) {
    return search_once(model, options, true);
  }
}

}  // namespace ovid::explore
