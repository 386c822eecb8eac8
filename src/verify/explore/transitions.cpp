#include "verify/explore/transitions.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::explore {
namespace {

/// Marks a node in a tree of choices. The ids of transitions and agent states stay below it.
constexpr std::uint32_t kChoiceNode = 1U << 31;
constexpr const char* kStepsDiffer =
    "steps differ in equal states, by nondeterminism or the order of a set";
/// Each transition of a C++ agent is replayed with another incarnation. A small model cycles
/// through its transitions until it has had this many replays.
constexpr std::size_t kVariantsMin = 1024;

// One word of a TransitionKey holds the input's kind and, above it, Input::reached.
constexpr int kInputKindBits = 3;
constexpr std::uint32_t kReachedMax = kNone >> kInputKindBits;

// A packed Judgement holds two flags and, above them, the memory.
constexpr std::uint32_t kViolatedBit = 1;
constexpr std::uint32_t kInBoundsBit = 2;
constexpr int kMemoryShift = 2;

std::uint32_t pack_judgement(const Judgement& judgement) {
  base::check(judgement.memory < kNone >> kMemoryShift, "a packed judgement differs from kNone");
  return judgement.memory << kMemoryShift | (judgement.in_bounds ? kInBoundsBit : 0) |
         (judgement.violated ? kViolatedBit : 0);
}

Judgement unpack_judgement(std::uint32_t packed) {
  return {.memory = packed >> kMemoryShift,
          .in_bounds = (packed & kInBoundsBit) != 0,
          .violated = (packed & kViolatedBit) != 0};
}

}  // namespace

Transitions::Transitions(const Model& model, std::uint64_t seed, bool keeps_time)
    : Rules(model, seed),
      language_(model.language && model.language->has_checks() ? model.language : nullptr),
      has_checkers_(!Invariants(model).empty()),
      inspects_(Invariants(model).inspect()) {
  keeps_time_ = keeps_time;
  add_agent_state({}, nullptr);
  checker_states_.emplace_back();
  // The order of timers is a property of all entities together.
  if (!model.reduces || model.agents.size() > 1 || !model.has_only_applications() ||
      model.orders_timers || has_checkers_)
    return;
  parts_.emplace(model, keeps_time);
  stepper_.emplace(model, 0, seed);
  agent_states_.push_back({.shown = std::make_unique<Process>(model, 0, seed)});
  if (model.language) model.language->add_state(agent_states_.back().shown.get());
}

void Transitions::make(State& state, const Move& move, const Step* step) {
  if (move.action == Action::Wait && !keeps_time_) throw ReadsClock();
  violated_ = changed_ = false;
  in_bounds_ = true;
  choices_.begin(step ? step->choices : *combinations_[move.choices]);
  apply(state, move, step ? &step->text : nullptr);
}

bool Transitions::make_unchecked(State& state, const Move& move, sim::SeededRandom& random) {
  violated_ = runs_checks_ = false;
  choices_.begin({}, &random);
  apply(state, move);
  runs_checks_ = true;
  return !violated_;
}

std::uint32_t Transitions::recall(Memo& memo, EntityParts::View& view, const State& state,
                                  std::uint32_t input, const auto& evaluate) {
  const auto slot = [&]() -> std::uint32_t& {
    key_.assign(state.agents.begin(), state.agents.end());
    if (parts_) key_.front() = parts_->identify(view, state.parts);
    key_.push_back(state.memory);
    key_.push_back(input);
    return memo[key_];
  };
  std::uint32_t& known = slot();
  if (known != kNone) return known;
  work_ += kUserCodeWork;
  if (!parts_) return known = evaluate();
  agent_states_.back().shown->load(parts_->state_of(state.parts), false, false);
  model_.readings.clear();
  const std::uint32_t result = evaluate();
  // The view may grow, which changes the key. Earlier entries stay true, since they read less.
  view.add(model_.readings);
  return slot() = result;
}

bool Transitions::language_holds_at_end(const State& state) {
  if (!language_ || !language_->has_final_checks()) return true;
  return recall(final_memo_, final_view_, state, 0,
                [&] { return language_->holds_at_end(state.memory, state.agents) ? 1U : 0U; }) != 0;
}

std::optional<Move> Transitions::next_alternative(Move move) {
  auto next = choices_.next();
  if (!next) return std::nullopt;
  const auto [at, is_new] = combination_of_.try_emplace(*std::move(next), combinations_.size());
  if (is_new) combinations_.push_back(&at->first);
  move.choices = at->second;
  add_work(1);
  return move;
}

Step Transitions::step_with_choices(const State& state, const Move& move) {
  Step step = step_of(state, move);
  step.choices = *combinations_[move.choices];
  return step;
}

bool Transitions::holds_at_end(const State& state) {
  std::optional<bool>& holds = checker_states_[state.checks].holds_at_end;
  if (!holds) holds = !has_checkers_ || !restore_invariants(state.checks).finish();
  return *holds;
}

std::uint32_t Transitions::longest_queue(const State& state) const {
  if (parts_) return parts_->longest_queue(state.parts);
  std::uint32_t longest = 0;
  for (const std::uint32_t id : state.agents)
    if (const auto& process = agent_states_[id].shown; process && process->application())
      longest = std::max(longest, process->application()->state().longest_queue());
  return longest;
}

std::size_t Transitions::growth_bytes() const {
  return transition_memo_.growth_bytes(kPollWork) + checker_step_memo_.growth_bytes(kPollWork) +
         judgement_memo_.growth_bytes(kPollWork) + (parts_ ? parts_->growth_bytes(kPollWork) : 0);
}

TransitionKey Transitions::key_of(std::uint32_t from, const Input& input, base::Duration now) {
  static_assert(static_cast<int>(Input::Kind::Upgrade) < 1 << kInputKindBits);
  const auto time = static_cast<std::uint64_t>(now.count());
  return {from, input.subject,
          input.reached << kInputKindBits | static_cast<std::uint32_t>(input.kind),
          static_cast<std::uint32_t>(time), static_cast<std::uint32_t>(time >> 32)};
}

std::uint32_t Transitions::find_step(const TransitionKey& key, Index agent, const auto& add) {
  std::uint32_t* slot = &transition_memo_[key];
  // The key of a choice begins with its node, so it cannot collide with the key of an input.
  const auto follow = [&](std::uint32_t option) {
    slot = &transition_memo_[TransitionKey{*slot, option, kNone, 0U, 0U}];
  };
  const std::size_t first = choices_.options().size();
  while (*slot != kNone && *slot >= kChoiceNode)
    follow(choices_.take(option_counts_[*slot - kChoiceNode]));
  if (*slot != kNone) return *slot;

  // The transition is new. Its step must make the choices that are already known, and may add more.
  const std::vector<std::uint32_t> known = choices_.counts();
  choices_.rewind(first);
  const auto [number, has_failed] = add();
  if (!has_failed && std::ranges::mismatch(known, choices_.counts()).in1 != known.end()) {
    result_.omissions[kStepsDiffer].insert(model_.agents[agent].name);
    throw Stop();
  }
  for (std::size_t i = known.size(); i < choices_.options().size(); ++i) {
    *slot = kChoiceNode + static_cast<std::uint32_t>(option_counts_.size());
    option_counts_.push_back(choices_.counts()[i]);
    follow(choices_.options()[i]);
  }
  base::check(*slot == kNone, "each input and combination of choices runs once");
  return *slot = number;
}

const Rules::Output* Transitions::run(State& state, Index agent, const Input& input) {
  if (violated_) return nullptr;
  if (parts_) return run_entities(state, input);
  // All agents share state 0, so the key of a start names the agent.
  const Input keyed = input.kind == Input::Kind::Start ? Input{.subject = agent} : input;
  const std::uint32_t number = find_step(key_of(state.agents[agent], keyed, state.now), agent, [&] {
    const std::uint32_t added = add_transition(agent, state.agents[agent], input, state.now);
    return std::pair(added, summaries_[added].failed);
  });
  const TransitionSummary summary = summaries_[number];
  violated_ = summary.failed;
  if (violated_) return nullptr;
  const Output* const output = summary.has_output ? &transitions_[number]->output : nullptr;
  changed_ |= std::exchange(state.agents[agent], summary.to) != summary.to ||
              (output && (!output->replies.empty() || output->crashed));
  in_bounds_ = true;  // Only the last step of a move decides this.
  if (!runs_checks_ || state.is_old) return output;
  if (has_checkers_) run_checkers(state, number);
  if (language_ && !violated_) run_language_checks(state, summary.has_call ? number : kNone);
  return violated_ ? nullptr : output;
}

const Rules::Output* Transitions::run_entities(State& state, const Input& input) {
  EntityParts::Owner owner = EntityParts::kNobody;
  Input local = input;
  state.agents.front() = 1;
  if (input.kind == Input::Kind::Message) {
    receivers_.resize(2 * std::size_t{next_message()});
    auto& receiver = receivers_[2 * std::size_t{input.subject} + (state.is_old ? 1 : 0)];
    if (!receiver) receiver = parts_->receiver_of(message(input.subject).text, state.is_old);
    owner = *receiver;
  } else if (input.kind == Input::Kind::Timer) {
    auto part = state.parts.begin();
    for (; local.subject >= parts_->moves(*part).size(); ++part)
      local.subject -= static_cast<std::uint32_t>(parts_->moves(*part).size());
    owner = parts_->owner_of(*part);
  } else if (input.kind == Input::Kind::Upgrade) {
    for (const std::uint32_t part : EntityParts::Parts(state.parts))
      if (parts_->owner_of(part) != EntityParts::kShared &&
          !step_entity(state, parts_->owner_of(part), input))
        return nullptr;
  }
  const Output* const output = step_entity(state, owner, local);
  if (language_ && output && runs_checks_ && !state.is_old) run_language_checks(state, kNone);
  return violated_ ? nullptr : output;
}

const Rules::Output* Transitions::step_entity(State& state, EntityParts::Owner owner,
                                              const Input& input) {
  const std::uint32_t own = parts_->part_of(state.parts, owner);
  const std::uint32_t shared = parts_->part_of(state.parts, EntityParts::kShared);
  base::check(shared < kReachedMax / 2, "the shared part fits the key of a step");
  const Input keyed{input.kind, input.subject, 2 * shared + (state.is_old ? 1 : 0)};
  const std::uint32_t number = find_step(key_of(own, keyed, state.now), 0, [&] {
    work_ += kUserCodeWork;
    stepper_->load(parts_->state_of({own, shared}), state.is_old, true);
    const Performed performed = perform(*stepper_, input, state.now, choices_);
    note_clock(performed);
    entity_steps_.push_back({performed.failed(), parts_->change_to(*performed.application, owner),
                             output_of(performed)});
    return std::pair(static_cast<std::uint32_t>(entity_steps_.size() - 1), performed.failed());
  });
  const EntityStep& step = entity_steps_[number];
  violated_ = step.failed;
  if (violated_) return nullptr;
  parts_->apply(step.change, state.parts);
  return &step.output;
}

void Transitions::note_clock(const Performed& performed) {
  if (!performed.step.asked_time) return;
  if (!keeps_time_) throw ReadsClock();
  // The jumps of an application's clock are among the bounds of the search.
  if (const Actor& actor = model_.agents[performed.agent]; !actor.handlers)
    result_.omissions["the values of the clock were sampled"].insert(actor.name);
}

std::uint32_t Transitions::add_transition(Index agent, std::uint32_t from, const Input& input,
                                          base::Duration now) {
  base::check(from != 0 || input.kind == Input::Kind::Start, "an agent's first input is its start");
  base::check(from == 0 || owner_of(from) == agent, "an agent state belongs to one agent");
  base::check(input.reached <= kReachedMax, "the reach of an input fits its key");
  base::check(keeps_time_ || now == base::Duration(), "the clock stands still");
  base::check(transitions_.size() + 1 < kChoiceNode, "ids stay below those of choice nodes");
  base::check(summaries_.size() == transitions_.size(), "each transition has a summary");
  std::unique_ptr<Process> process = restore(agent, from);
  const auto first_choice = std::ssize(choices_.options());
  Transition& added = *transitions_.emplace_back(std::make_unique<Transition>(
      Transition{from, input, now, perform(*process, input, now, choices_)}));
  added.choices.assign(choices_.options().begin() + first_choice, choices_.options().end());
  const auto number = static_cast<std::uint32_t>(transitions_.size() - 1);
  note_clock(added.performed);
  added.output = output_of(added.performed);
  const Output& output = added.output;
  TransitionSummary& summary = summaries_.emplace_back(TransitionSummary{
      .to = static_cast<std::uint32_t>(agent_states_.size()),
      .failed = added.performed.failed(),
      .has_call = !process->application() &&  // whose state has its calls
                  (!output.replies.empty() ||
                   (input.kind == Input::Kind::Message && channel_of(input.subject) == kNone)),
      .has_output = !output.sends.empty() || !output.replies.empty() || output.crashed});
  if (process->agent() && !(model_.language && model_.language->hosts(*process->agent())))
    native_transitions_.push_back(number);
  if (auto state = summary.failed ? std::nullopt : process->comparable_state(keeps_time_))
    summary.to = agent_state_ids_.try_emplace(*std::move(state), summary.to).first->second;
  else if (!summary.failed)
    result_.remarks["compared by inputs, so few states merge"].insert(model_.agents[agent].name);
  if (summary.to == agent_states_.size()) {
    add_agent_state({number, process->timers()}, std::move(process));
  } else {
    base::check(owner_of(summary.to) == agent &&
                    agent_states_[summary.to].timers.size() == process->timers().size(),
                "merged states have the same agent and as many timers");
    if (!process->application()) agent_states_[summary.to].spare = std::move(process);
  }
  added.performed.application = nullptr;
  // Only C++ checkers read the saved values of a start again.
  if (!has_checkers_) added.performed.saved.reset();
  return number;
}

Index Transitions::owner_of(std::uint32_t id) const {
  return transitions_[agent_states_[id].reached_by]->performed.agent;
}

void Transitions::add_agent_state(AgentState added, std::unique_ptr<Process>&& process) {
  base::check(agent_states_.empty() || transitions_[added.reached_by]->from < agent_states_.size(),
              "an agent state is reached from an earlier one");
  if (model_.language) model_.language->add_state(process.get());
  const bool is_copied = process && process->application();
  (language_ || inspects_ || is_copied ? added.shown : added.spare) = std::move(process);
  agent_states_.push_back(std::move(added));
}

std::unique_ptr<Process> Transitions::restore(Index agent, std::uint32_t id) {
  if (id != 0 && model_.agents[agent].handlers) {
    work_ += kUserCodeWork;
    return agent_states_[id].shown->copy();
  }
  std::vector<std::uint32_t> path;
  for (; id != 0 && !agent_states_[id].spare; id = transitions_[path.back()]->from)
    path.push_back(agent_states_[id].reached_by);
  work_ += kUserCodeWork * (path.size() + 1);
  auto process = id != 0 ? std::move(agent_states_[id].spare)
                         : std::make_unique<Process>(model_, agent, seed_);
  for (auto each = path.rbegin(); each != path.rend(); ++each) {
    if (replay(*process, *each)) continue;
    result_.omissions[kStepsDiffer].insert(model_.agents[agent].name);
    throw Stop();
  }
  return process;
}

bool Transitions::replay(Process& process, std::uint32_t number, bool with_notes) const {
  const Transition& transition = *transitions_[number];
  Choices same;
  same.begin(transition.choices);
  const Performed again = perform(process, transition.input, transition.now, same);
  return digest_of_effects(again, with_notes) ==
             digest_of_effects(transition.performed, with_notes) &&
         std::ranges::equal(process.timers(), agent_states_[summaries_[number].to].timers, {},
                            &Timer::name, &Timer::name);
}

void Transitions::vary_incarnations() {
  const std::size_t count = native_transitions_.size();
  for (std::size_t i = 0; count > 0 && i < std::max(count, kVariantsMin); ++i) {
    std::vector path{native_transitions_[i % count]};
    while (const std::uint32_t from = transitions_[path.back()]->from)
      path.push_back(agent_states_[from].reached_by);
    add_work(kUserCodeWork * path.size());
    const Index agent = transitions_[path.front()]->performed.agent;
    Process process(model_, agent, seed_, i + 1);
    const auto is_repeated = [&](std::uint32_t each) {
      return replay(process, each, has_checkers_);
    };
    bool is_same = std::all_of(path.rbegin(), path.rend(), is_repeated);
    if (const auto state = is_same ? process.comparable_state(keeps_time_) : std::nullopt) {
      const auto known = agent_state_ids_.find(*state);
      is_same = known != agent_state_ids_.end() && known->second == summaries_[path.front()].to;
    }
    if (!is_same)
      result_.omissions["the values of Start::incarnation were sampled"].insert(
          model_.agents[agent].name);
  }
  if (count > 0 && result_.omissions.empty())
    result_.remarks.try_emplace(
        "only for this seed's Start::incarnation; a sample of other values made no difference");
}

std::uint64_t Transitions::digest_of_effects(const Performed& performed, bool with_notes) {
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

void Transitions::run_checkers(State& state, std::uint32_t transition) {
  if (inspects_) {
    key_.assign(state.agents.begin(), state.agents.end());
    key_.push_back(state.checks);
    key_.push_back(transition);
  }
  std::uint32_t& number = inspects_ ? checker_step_memo_[key_]
                                    : checker_step_memo_[std::array{state.checks, transition}];
  if (number == kNone) {
    base::check(state.checks < checker_states_.size(), "a checker state follows an earlier one");
    Invariants invariants = restore_invariants(state.checks);
    CheckerState checker{state.checks, transition};
    if (inspects_) checker.agents = state.agents;
    checker.violated = show_step(invariants, checker).has_value();
    checker.in_bounds = invariants.in_bounds();
    number = static_cast<std::uint32_t>(checker_states_.size());
    if (const auto same = checker.violated ? std::nullopt : invariants.comparable_state())
      number = checker_state_ids_
                   .try_emplace(fmt::format("{}{}", *same, fmt::join(checker.agents, " ")), number)
                   .first->second;
    else if (!checker.violated)
      result_.remarks.try_emplace("the invariants are not agent::Comparable, so no states merge");
    if (number == checker_states_.size()) checker_states_.push_back(std::move(checker));
  }
  changed_ |= std::exchange(state.checks, number) != number;
  violated_ = checker_states_[number].violated;
  in_bounds_ &= checker_states_[number].in_bounds;
}

Invariants Transitions::restore_invariants(std::uint32_t checker) {
  std::vector<std::uint32_t> path;
  for (; checker != 0; checker = checker_states_[checker].parent) path.push_back(checker);
  work_ += kUserCodeWork;
  Invariants invariants(model_);
  for (auto each = path.rbegin(); each != path.rend(); ++each)
    show_step(invariants, checker_states_[*each]);
  return invariants;
}

void Transitions::run_language_checks(State& state, std::uint32_t call) {
  const Judgement judgement =
      unpack_judgement(recall(judgement_memo_, step_view_, state, call, [&] {
        base::check(!violated_, "no check runs after a violation");
        return pack_judgement(language_->judge(
            state.memory, state.agents, call == kNone ? nullptr : &transitions_[call]->performed));
      }));
  changed_ |= std::exchange(state.memory, judgement.memory) != judgement.memory;
  in_bounds_ &= judgement.in_bounds;
  violated_ = judgement.violated;
}

const Timer* Transitions::timer(const State& state, Index agent, std::uint32_t position) const {
  for (const std::uint32_t part : state.parts) {
    const std::vector<Timer>& own = parts_->moves(part);
    if (position < own.size()) return &own[position];
    position -= static_cast<std::uint32_t>(own.size());
  }
  const std::vector<Timer>& all = agent_states_[state.agents[agent]].timers;
  return position < all.size() ? &all[position] : nullptr;
}

MessageId Transitions::add_message(Message message) {
  const auto [at, is_new] = id_of_.try_emplace(message, static_cast<MessageId>(messages_.size()));
  if (is_new) store(std::move(message));
  return at->second;
}

const Properties& Transitions::properties_in(const State& state) {
  add_work(1);
  const std::uint32_t number = recall(properties_memo_, property_view_, state, state.checks, [&] {
    Properties all = has_checkers_ ? restore_invariants(state.checks).leads_to() : Properties();
    if (language_) all.merge(language_->leads_to(state.memory, state.agents));
    properties_.push_back(&*distinct_properties_.insert(std::move(all)).first);
    return static_cast<std::uint32_t>(properties_.size() - 1);
  });
  return *properties_[number];
}

std::optional<std::string> Transitions::show_step(Invariants& invariants,
                                                  const CheckerState& checker) const {
  if (inspects_) {
    std::vector<const Process*> processes;
    processes.reserve(checker.agents.size());
    for (const std::uint32_t id : checker.agents)
      processes.push_back(agent_states_[id].shown.get());
    invariants.show(processes);
  }
  return invariants.observe(transitions_[checker.transition]->performed);
}

}  // namespace ovid::explore
