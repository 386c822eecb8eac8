#include "explore/transitions.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/text_hash.hpp"

namespace ovid::explore {
namespace {

constexpr std::uint32_t kChoice = 1U << 31;
constexpr const char* kStepsDiffer =
    "steps differ in equal states, by nondeterminism or the order of a set";
/// Each transition of a C++ agent is repeated with another incarnation, and in a small model often.
constexpr std::size_t kVariantsMin = 1024;

}  // namespace

Transitions::Transitions(const Model& model, std::uint64_t seed, bool keeps_time)
    : Rules(model, seed),
      language_(model.language && model.language->has_checks() ? model.language : nullptr),
      has_promises_(!Invariants(model).empty()),
      inspects_(Invariants(model).inspect()) {
  keeps_time_ = keeps_time;
  add_local({}, nullptr);
  verdicts_.emplace_back();
}

void Transitions::make(State& state, const Move& move, const Step* step) {
  violated_ = changed_ = false;
  in_bounds_ = true;
  choices_.begin(step ? step->choices : *combinations_[move.choices]);
  apply(state, move, step ? &step->text : nullptr);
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
  std::optional<bool>& holds = verdicts_[state.checks].holds_at_end;
  if (!holds) holds = !has_promises_ || !restore_invariants(state.checks).finish();
  return *holds;
}

std::size_t Transitions::growth_bytes() const {
  return transition_of_.growth_bytes(kPollWork) + verdict_of_.growth_bytes(kPollWork) +
         judgement_of_.growth_bytes(kPollWork);
}

std::uint32_t Transitions::find_transition(const State& state, Index agent, const Input& input) {
  const auto now = static_cast<std::uint64_t>(state.now.count());
  std::uint32_t* slot = &transition_of_[std::array{
      state.agents[agent], input.kind == Input::Kind::Start ? agent : input.subject,
      input.reached << 3 | static_cast<std::uint32_t>(input.kind), static_cast<std::uint32_t>(now),
      static_cast<std::uint32_t>(now >> 32)}];
  const auto follow = [&](std::uint32_t option) {
    slot = &transition_of_[std::array{*slot, option, kNone, 0U, 0U}];
  };
  const std::size_t first = choices_.options().size();
  while (*slot != kNone && *slot >= kChoice) follow(choices_.take(option_counts_[*slot - kChoice]));
  if (*slot != kNone) return *slot;
  const std::vector<std::uint32_t> known = choices_.counts();
  choices_.rewind(first);
  const std::uint32_t number = add_transition(agent, state.agents[agent], input, state.now);
  if (!outcomes_[number].failed &&
      std::ranges::mismatch(known, choices_.counts()).in1 != known.end()) {
    result_.omissions[kStepsDiffer].insert(model_.agents[agent].name);
    throw Stop();
  }
  for (std::size_t i = known.size(); i < choices_.options().size(); ++i) {
    *slot = kChoice + static_cast<std::uint32_t>(option_counts_.size());
    option_counts_.push_back(choices_.counts()[i]);
    follow(choices_.options()[i]);
  }
  return *slot = number;
}

const Rules::Output* Transitions::run(State& state, Index agent, const Input& input) {
  if (violated_) return nullptr;
  const std::uint32_t number = find_transition(state, agent, input);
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

std::uint32_t Transitions::add_transition(Index agent, std::uint32_t from, const Input& input,
                                          base::Duration now) {
  std::unique_ptr<Process> process = restore(agent, from);
  const auto first_choice = std::ssize(choices_.options());
  Transition& added = *transitions_.emplace_back(std::make_unique<Transition>(
      Transition{from, input, now, perform(*process, input, now, choices_)}));
  added.choices.assign(choices_.options().begin() + first_choice, choices_.options().end());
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

void Transitions::add_local(Local local, std::unique_ptr<Process>&& process) {
  if (model_.language) model_.language->add_state(process ? process->agent() : nullptr);
  (language_ || inspects_ ? local.shown : local.spare) = std::move(process);
  locals_.push_back(std::move(local));
}

std::unique_ptr<Process> Transitions::restore(Index agent, std::uint32_t local) {
  std::vector<std::uint32_t> path;
  for (; local != 0 && !locals_[local].spare; local = transitions_[path.back()]->from)
    path.push_back(locals_[local].reached_by);
  work_ += kUserCodeWork * (path.size() + 1);
  auto process = local != 0 ? std::move(locals_[local].spare)
                            : std::make_unique<Process>(model_, agent, seed_);
  for (auto each = path.rbegin(); each != path.rend(); ++each) {
    if (repeats(*process, *each)) continue;
    result_.omissions[kStepsDiffer].insert(model_.agents[agent].name);
    throw Stop();
  }
  return process;
}

bool Transitions::repeats(Process& process, std::uint32_t number, bool with_notes) const {
  const Transition& transition = *transitions_[number];
  Choices same;
  same.begin(transition.choices);
  const Performed again = perform(process, transition.input, transition.now, same);
  return sends_of(again, with_notes) == sends_of(transition.performed, with_notes) &&
         std::ranges::equal(process.timers(), locals_[outcomes_[number].to].timers, {},
                            &Timer::name, &Timer::name);
}

void Transitions::vary_incarnations() {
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

std::uint64_t Transitions::sends_of(const Performed& performed, bool with_notes) {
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

void Transitions::observe(State& state, std::uint32_t transition) {
  if (inspects_) {
    key_.assign(state.agents.begin(), state.agents.end());
    key_.push_back(state.checks);
    key_.push_back(transition);
  }
  std::uint32_t& number =
      inspects_ ? verdict_of_[key_] : verdict_of_[std::array{state.checks, transition}];
  if (number == kNone) {
    Invariants invariants = restore_invariants(state.checks);
    Verdict verdict{state.checks, transition};
    if (inspects_) verdict.agents = state.agents;
    verdict.violated = show_step(invariants, verdict).has_value();
    verdict.in_bounds = invariants.in_bounds();
    number = static_cast<std::uint32_t>(verdicts_.size());
    if (const auto same = verdict.violated ? std::nullopt : invariants.comparable_state())
      number = verdict_by_state_
                   .try_emplace(fmt::format("{}{}", *same, fmt::join(verdict.agents, " ")), number)
                   .first->second;
    else if (!verdict.violated)
      result_.remarks.try_emplace("the invariants are not agent::Comparable, so no states merge");
    if (number == verdicts_.size()) verdicts_.push_back(std::move(verdict));
  }
  changed_ |= std::exchange(state.checks, number) != number;
  violated_ = verdicts_[number].violated;
  in_bounds_ &= verdicts_[number].in_bounds;
}

Invariants Transitions::restore_invariants(std::uint32_t verdict) {
  std::vector<std::uint32_t> path;
  for (; verdict != 0; verdict = verdicts_[verdict].parent) path.push_back(verdict);
  work_ += kUserCodeWork;
  Invariants invariants(model_);
  for (auto each = path.rbegin(); each != path.rend(); ++each)
    show_step(invariants, verdicts_[*each]);
  return invariants;
}

void Transitions::judge(State& state, std::uint32_t call) {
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

const std::vector<Timer>& Transitions::timers(const State& state, Index agent) const {
  return locals_[state.agents[agent]].timers;
}

MessageId Transitions::add_message(Message message) {
  const auto [at, is_new] = id_of_.try_emplace(message, static_cast<MessageId>(messages_.size()));
  if (is_new) store(std::move(message));
  return at->second;
}

const Properties& Transitions::properties_in(const State& state) {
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

std::optional<std::string> Transitions::show_step(Invariants& invariants,
                                                  const Verdict& verdict) const {
  if (inspects_) {
    std::vector<const Process*> processes;
    processes.reserve(verdict.agents.size());
    for (const std::uint32_t local : verdict.agents)
      processes.push_back(locals_[local].shown.get());
    invariants.show(processes);
  }
  return invariants.observe(transitions_[verdict.transition]->performed);
}

}  // namespace ovid::explore
