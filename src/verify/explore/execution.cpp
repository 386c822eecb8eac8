#include "verify/explore/execution.hpp"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "core/base/replaced.hpp"
#include "core/base/shown.hpp"
#include "replication/cluster/machine/channels.hpp"
#include "replication/cluster/machine/tracer.hpp"
#include "verify/explore/application/clock_jumps.hpp"

namespace ovid::explore {
namespace {

using Event = observe::AgentEvent;

constexpr std::size_t kDescribedBytesMax = 200;
constexpr int kIdleCallsMax = 16;
constexpr int kCallsAfterOtherStep = 2;

/// Spells the name of an application's move as 0.5.0 did, whose schedules must still replay. Its
/// Python escaped all that is not ASCII, and no library kept the zone in brackets after a time.
std::string older_spelling(std::string_view name) {
  const auto is_ascii = [](unsigned char byte) { return byte < 0x7f; };
  std::string spelled;
  while (!name.empty()) {
    const auto foreign =
        static_cast<std::size_t>(std::ranges::find_if(name, is_ascii) - name.begin());
    const bool follows_time =
        !spelled.empty() &&
        (spelled.back() == 'Z' || (spelled.back() >= '0' && spelled.back() <= '9'));
    const std::size_t quote = follows_time && name.front() == '[' ? name.find('"') : name.npos;
    if (foreign > 0) {
      const std::string quoted = nlohmann::json(name.substr(0, foreign))
                                     .dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
      spelled.append(quoted, 1, quoted.size() - 2);
      name.remove_prefix(foreign);
    } else if (quote != name.npos && name[quote - 1] == ']') {
      name.remove_prefix(quote);
    } else {
      spelled += name.front();
      name.remove_prefix(1);
    }
  }
  // Earlier releases did not mention signals in the timeout of a wait for several things.
  return base::replaced(spelled, "the wait for a signal, a task", "the wait for a task");
}

}  // namespace

std::string_view type_of(std::string_view text) {
  const auto is_letter = [](unsigned char each) {
    return ((each | 0x20) >= 'a' && (each | 0x20) <= 'z') || each == '_';
  };
  const auto* const first = std::ranges::find_if(text, is_letter);
  return {first, std::find_if_not(first, text.end(), is_letter)};
}

Execution::Execution(const Model& model, std::uint64_t seed, bool traced, const Bounds& bounds)
    : Rules(model, seed),
      traced_(traced),
      invariants_(model),
      state_(initial_state(bounds)),
      schedule_{seed},
      random_(seed),
      fields_(model.agents.size()) {
  for (Index agent = 0; agent < model.agents.size(); ++agent)
    if (Process& added = processes_.emplace_back(model, agent, seed); traced && added.application())
      added.trace_to(events_);
}

bool Execution::take(const Step& step) {
  for (const std::string& text : step.readings)
    if (const Step reading{step.action, step.subject, text, step.port, step.choices};
        is_exact(reading))
      return take(reading);
  const auto move = find_move(step);
  if (!move) return false;
  const bool substitutes =
      traced_ && (is_message(step.action) || is_pending(step.action)) && !is_exact(step);
  if (step.action == Action::Crash && state_.left.crashes == 0 && !state_.has_crashed(step.subject))
    state_.left.crashes = 1;  // The bound applies only to random schedulers.
  // A default workload has no order to keep, so its calls stay the same while others are removed.
  const bool is_literal =
      step.action == Action::Call &&
      (step.id == 0 || model_.has_default_workload(step.subject, state_.is_old));
  if (!make(*move, &step.choices, step.id, is_literal ? &step.text : nullptr)) return false;
  // Release 0.6.0 never forgot a workflow, which is now the first option of a call that starts one.
  const bool lacks_option = step.action == Action::Call && step.choices.empty() &&
                            choices_.options() == Options{0} &&
                            processes_[model_.callers[step.subject]].application() != nullptr;
  substitutions_ += substitutes || (step.choices != choices_.options() && !lacks_option) ? 1 : 0;
  return true;
}

void Execution::take_all(const Schedule& schedule) {
  for (std::size_t i = 0; i < schedule.steps.size(); ++i) {
    take(schedule.steps[i]);
    if (schedule.cycle == i + 1) begin_cycle();
  }
}

std::optional<Move> Execution::find_move(const Step& step) const {
  Move move{step.action, step.subject};
  if (is_message(step.action)) {
    const auto found = find_message(step);
    if (!found) return std::nullopt;
    move.subject = *found;
  } else if (is_pending(step.action)) {
    const std::vector<Timer>& all = processes_[step.subject].timers();
    auto found = std::ranges::find_if(all, [&](const Timer& each) {
      return each.action == step.action && each.name == step.text;
    });
    if (found == all.end())
      found = std::ranges::find_if(all, [&, wanted = older_spelling(step.text)](const Timer& each) {
        return each.action == step.action && older_spelling(each.name) == wanted;
      });
    // Other arguments may stand in, and so may another value in the reply to a workflow.
    const std::size_t reply_end = step.text.find(": ");
    const std::size_t name_end = step.text.find('(');
    if (found == all.end() && step.action != Action::Timer)
      found = std::ranges::find_if(all, [&](const Timer& each) {
        return each.action == step.action &&
               each.name.starts_with(reply_end < name_end && step.action == Action::Receive
                                         ? step.text.substr(0, reply_end) + ": "
                                         : step.text.substr(0, name_end) + '(');
      });
    move.timer = static_cast<std::uint32_t>(found - all.begin());
  } else if (step.action == Action::Wait) {
    move.timer = static_cast<std::uint32_t>(std::stoul(step.text));
  }
  return move;
}

bool Execution::is_exact(const Step& step) {
  const auto move = find_move(step);
  if (!move || !allows(state_, *move)) return false;
  const std::string text = step_of(state_, *move).text;
  return text == step.text || (is_message(step.action) && describe(move->subject) == step.text) ||
         (is_pending(step.action) && older_spelling(text) == older_spelling(step.text));
}

MessageId Execution::oldest_copy(MessageId id) const {
  if (model_.network == sim::Delivery::Ordered) return id;
  for (const MessageId each : state_.messages)
    if (channel_of(each) == channel_of(id) && messages_[each] == messages_[id]) return each;
  return id;
}

/// Prefers the same sending step if that is known, then the same bytes, then the same description,
/// then a first delivery.
std::optional<MessageId> Execution::find_message(const Step& step) const {
  const bool ordered = model_.network == sim::Delivery::Ordered;
  const bool repeats = !ordered && step.action == Action::Deliver;
  std::optional<MessageId> best;
  int best_score = 0;
  const std::string_view type = type_of(step.text);
  for (std::size_t i = 0; i < (repeats ? messages_.size() : state_.messages.size()); ++i) {
    const MessageId id = repeats ? static_cast<MessageId>(i) : state_.messages[i];
    const Message& candidate = messages_[id];
    const History& history = histories_[id];
    if (candidate.channel != step.subject || !history.sent || history.lost) continue;
    const std::string shown = step.sender == 0 ? describe(id) : std::string();
    const bool same_text = candidate.text == step.text || (step.sender == 0 && shown == step.text);
    const bool same_type =
        type_of(candidate.text) == type || (step.sender == 0 && type_of(shown) == type);
    const bool same_sender = step.sender != 0 && history.sender == step.sender;
    const int score = 8 * (same_sender && same_type) + 4 * (candidate.text == step.text) +
                      2 * same_text + !history.delivered;
    const bool fits = candidate.port == step.port && (same_text || same_type);
    if (fits && score > best_score) std::tie(best, best_score) = std::pair(id, score);
    if (ordered) break;
  }
  return best;
}

std::string Execution::describe(MessageId id) const {
  const Message& described = messages_[id];
  return processes_[model_.channels[described.channel].to].describing().describe_message(
      described.text);
}

std::string Execution::describe(Index agent, const Input& input) const {
  const Step& step = schedule_.steps.back();
  if (input.kind == Input::Kind::Start) return "start";
  if (input.kind == Input::Kind::Timer) return "timer " + step.text;
  if (input.kind == Input::Kind::Message) {
    const Message& arrived = messages_[input.subject];
    return fmt::format(
        "{} from {}",
        base::truncated(processes_[agent].describing().describe_message(arrived.text),
                        kDescribedBytesMax),
        arrived.channel == kNone ? caller_name(step.subject)
                                 : model_.agents[model_.channels[arrived.channel].from].name);
  }
  std::vector<std::string> peers;
  for (const Target& each :
       model_.agents[agent].routes.at(static_cast<std::uint16_t>(input.subject)))
    peers.push_back(model_.agents[model_.channels[each.channel].to].name);
  if (peers.size() == 1) return (input.reached > 0 ? "reaches " : "cannot reach ") + peers.front();
  return fmt::format("reaches {} of {}", input.reached, fmt::join(peers, ", "));
}

Step Execution::described(const Move& move) {
  Step step = step_of(state_, move);
  if (!is_message(move.action)) return step;
  if (!traced_) {
    step.sender = histories_[move.subject].sender;
    return step;
  }
  Step readable = step;
  readable.text = describe(move.subject);
  const auto found = find_message(readable);  // a description may be ambiguous
  return found && messages_[*found].text == step.text ? readable : step;
}

std::vector<Step> Execution::enabled() {
  std::vector<Move> moves;
  if (violation_) return {};
  Rules::add_moves(state_, moves);
  if (model_.network == sim::Delivery::Unreliable)
    for (const MessageId id : state_.messages) moves.push_back({Action::Lose, id});
  std::vector<Step> steps;
  steps.reserve(moves.size());
  for (const Move& move : moves) steps.push_back(described(move));
  return steps;
}

std::vector<Step> Execution::repeatable() {
  std::vector<Step> steps;
  for (MessageId id = 0; id < messages_.size(); ++id)
    if (const Move move{Action::Deliver, id}; histories_[id].delivered && allows(state_, move))
      steps.push_back(described(move));
  return steps;
}

bool Execution::make(Move move, const Options* options, std::uint32_t id,
                     const std::string* request) {
  if (is_message(move.action) &&
      (move.subject >= next_message() || channel_of(move.subject) == kNone))
    return false;  // a move of another execution
  if (is_message(move.action)) move.subject = oldest_copy(move.subject);
  if (violation_ || abandoned_ ||
      !(request ? state_.started && !state_.has_crashed(model_.callers[move.subject])
                : allows(state_, move)))
    return false;
  Step& step = schedule_.steps.emplace_back(request ? Step{move.action, move.subject, *request}
                                                    : described(move));
  step.id = id != 0 || request ? id : last_id_ + 1;
  last_id_ = std::max(last_id_, step.id);
  std::vector<MessageId> in_flight;
  if (traced_) in_flight = state_.messages;
  if (traced_ && move.action == Action::Timer) trace_timer(move);
  if (move.action == Action::Lose) histories_[move.subject].lost = true;
  if (move.action == Action::Deliver) histories_[move.subject].delivered = true;
  const auto first_new = static_cast<MessageId>(messages_.size());
  const std::size_t first_event = events_.size();
  if (traced_ && (move.action == Action::Connect || move.action == Action::Disconnect))
    trace_link(move);
  if (traced_ && (move.action == Action::Wait || move.action == Action::Upgrade))
    events_.push_back({Event::Kind::Fault,
                       {},
                       move.action == Action::Wait ? "wait" : "upgrade",
                       move.action == Action::Wait
                           ? fmt::format("the clock advances by {}", jump_text(move.timer))
                           : "the new code takes over"});
  choices_.begin(options ? std::span(*options) : std::span<const std::uint32_t>(),
                 options || takes_first_options ? nullptr : &random_);
  apply_counting(move, request);
  step.choices = choices_.options();
  if ((traced_ || model_.varies) && move.action == Action::Call)
    step.reply = base::on_one_line(output_.reply);
  for (MessageId each = first_new; traced_ && each < messages_.size(); ++each)
    if (histories_[each].sent) in_flight.push_back(each);
  if (move.action == Action::Deliver) std::erase(state_.messages, move.subject);
  for (const MessageId each : in_flight)
    if (!violation_ && !histories_[each].delivered &&
        std::ranges::count(state_.messages, each) == 0)
      trace_message(Event::Kind::Lose, each);
  if (first_event < events_.size()) events_[first_event].step = schedule_.steps.size();
  if (first_event < events_.size() && schedule_.cycle == schedule_.steps.size() - 1)
    events_.insert(events_.begin() + static_cast<std::ptrdiff_t>(first_event),
                   {Event::Kind::Fault, {}, "cycle", "the steps below repeat for ever"});
  if (crashes_forever_) fail("an agent crashes again after each restart", {});
  save_examples();
  if (on_move) on_move(move);
  return true;
}

void Execution::apply_counting(const Move& move, const std::string* request) {
  if (is_pending(move.action) || move.action == Action::Upgrade)
    idle_calls_ = std::min(idle_calls_, kIdleCallsMax - kCallsAfterOtherStep);
  if (move.action != Action::Call || !model_.has_default_workload(move.subject, state_.is_old))
    return apply(state_, move, request);
  const entities::ApplicationState& application =
      processes_[model_.callers[move.subject]].application()->state();
  const std::uint64_t before = application.digest();
  apply(state_, move, request);
  idle_calls_ = application.digest() == before ? idle_calls_ + 1 : 0;
}

bool Execution::are_calls_idle() const {
  return idle_calls_ >= kIdleCallsMax && model_.callers.size() == 1;
}

void Execution::abandon(std::string why, std::size_t shown) {
  violation_.reset();
  if (!why.empty()) events_.resize(std::min(shown, events_.size()));
  abandoned_ = std::move(why);
}

void Execution::save_examples() const {
  for (const std::string& name : std::exchange(model_.newly_held, {}))
    model_.coverage.examples[name] = text_of(model_, schedule_);
}

void Execution::run_skipped_checks() {
  if (violation_ || abandoned_ || state_.is_old) return;
  for (const Index agent : std::exchange(unchecked_, {}))
    if (const auto why = invariants_.observe(
            {.agent = agent, .application = &processes_[agent].application()->state()}))
      fail(model_.agents[agent].name + ": " + *why, {});
  save_examples();
}

void Execution::finish(FinalChecks which) {
  run_skipped_checks();
  schedule_.settles = !violation_;
  if (abandoned_ && !abandoned_->empty()) fail(*abandoned_, {});
  if (abandoned_ || state_.is_old) return;
  if (auto why = violation_ ? std::nullopt : invariants_.finish(which)) fail(*std::move(why), {});
}

void Execution::fail(std::string why, const std::string& agent) {
  if (violation_) return;
  if (traced_) events_.push_back({Event::Kind::Violation, agent, {}, why});
  violation_ = std::move(why);
}

void Execution::show_agents() {
  std::vector<const Process*> started;
  started.reserve(processes_.size());
  for (const Process& each : processes_) started.push_back(each.starts() > 0 ? &each : nullptr);
  invariants_.show(started);
}

bool Execution::is_orphan(MessageId id) const {
  const Index sender = model_.channels[channel_of(id)].from;
  return processes_[sender].starts() != histories_[id].starts || state_.has_crashed(sender);
}

const Rules::Output* Execution::run(State& state, Index agent, const Input& input) {
  if (violation_) return nullptr;
  const std::string& name = model_.agents[agent].name;
  const bool is_application = processes_[agent].application() != nullptr;
  if (traced_ &&
      (is_application ? input.kind == Input::Kind::Start : input.kind != Input::Kind::Reach))
    trace_input(agent, input);
  const std::size_t first_event = events_.size();
  const std::size_t first_choice = choices_.options().size();
  const Performed performed = perform(processes_[agent], input, state.now, choices_);
  if (invariants_.inspect()) show_agents();
  digest_ = performed.step.digest(digest_);
  output_ = output_of(performed);
  if (traced_ && is_application)
    name_caller(first_event);
  else if (traced_ && !performed.stops)
    trace_effects(performed, input, first_choice);
  if (performed.failed() && is_application) {
    fail(name + ": " + performed.step.failure, {});
  } else if (performed.failed()) {
    fail(fmt::format("agent {} at \"{}\": {}", name, describe(agent, input),
                     performed.step.failure.empty() ? "crashed" : performed.step.failure),
         name);
  } else if (skips_checks && is_application) {
    unchecked_.insert(agent);
  } else if (const auto why = state.is_old ? std::nullopt : invariants_.observe(performed)) {
    fail(name + ": " + *why, is_application ? "" : name);
  }
  return violation_ ? nullptr : &output_;
}

const Timer* Execution::timer(const State& /*state*/, Index agent, std::uint32_t position) const {
  const std::vector<Timer>& all = processes_[agent].timers();
  return position < all.size() ? &all[position] : nullptr;
}

MessageId Execution::add_message(Message message) {
  histories_.push_back({schedule_.steps.back().id});
  return store(std::move(message));
}

void Execution::sent(MessageId id, bool lost) {
  histories_[id].starts = processes_[model_.channels[channel_of(id)].from].starts();
  histories_[id].sent = true;
  histories_[id].lost = lost;
  if (traced_) trace_message(Event::Kind::Send, id);
}

void Execution::trace_message(Event::Kind kind, MessageId id) {
  const Channel& channel = model_.channels[messages_[id].channel];
  Event event{kind, model_.agents[channel.to].name, model_.agents[channel.from].name, describe(id),
              id + std::uint64_t{1}};
  if (kind == Event::Kind::Send) std::swap(event.agent, event.peer);
  events_.push_back(std::move(event));
}

void Execution::name_caller(std::size_t first_event) {
  const Step& step = schedule_.steps.back();
  for (Event& each : std::span(events_).subspan(first_event))
    if ((each.kind == Event::Kind::Call || each.kind == Event::Kind::Reply) && each.peer.empty())
      each.peer = step.action == Action::Call ? caller_name(step.subject) : "caller";
}

void Execution::trace_link(const Move& move) {
  const Channel& channel = model_.channels[move.subject];
  const std::string verb = move.action == Action::Connect ? "reaches " : "cannot reach ";
  events_.push_back({Event::Kind::Input,
                     model_.agents[channel.from].name,
                     {},
                     verb + model_.agents[channel.to].name});
}

void Execution::trace_input(Index agent, const Input& input) {
  const Actor& actor = model_.agents[agent];
  const Process& stepped = processes_[agent];
  if (input.kind == Input::Kind::Start) {
    events_.push_back({Event::Kind::Start, actor.name});
  } else if (input.kind == Input::Kind::Stop) {
    events_.push_back({Event::Kind::Crash, actor.name, {}, "permanently"});
  } else if (input.kind == Input::Kind::Timer) {
    events_.push_back({Event::Kind::Timer, actor.name, {}, stepped.timers()[input.subject].name});
  } else if (const Message& arrived = messages_[input.subject]; arrived.channel == kNone) {
    events_.push_back({Event::Kind::Call, actor.name, caller_name(schedule_.steps.back().subject),
                       stepped.describing().describe_message(arrived.text),
                       input.subject + std::uint64_t{1}});
    calls_[{agent, arrived.port}] = events_.back();
  } else {
    trace_message(Event::Kind::Deliver, input.subject);
  }
}

void Execution::trace_effects(const Performed& performed, const Input& input,
                              std::size_t first_choice) {
  using Kind = cluster::Operation::Kind;
  const std::string& name = model_.agents[performed.agent].name;
  const agent::Describing& describing = processes_[performed.agent].describing();
  agent::Describing::Fields fields = describing.describe_fields();
  const std::size_t before = events_.size();
  for (std::size_t i = first_choice; i < choices_.options().size(); ++i)
    events_.push_back(
        {Event::Kind::Note, name, "chooses",
         fmt::format("option {} of {}", choices_.options()[i] + 1, choices_.counts()[i])});
  for (const auto& [field, value] : cluster::changed_fields(fields_[performed.agent], fields))
    events_.push_back({Event::Kind::Change, name, field, value});
  fields_[performed.agent] = std::move(fields);
  for (const cluster::Operation& each : performed.step.operations) {
    if (each.counts_discards())
      events_.push_back(
          {Event::Kind::Note,
           name,
           {},
           "discarded messages: " + cluster::Discard{cluster::Discard::Limit::Held}.explanation()});
    else if (each.kind == Kind::Note)
      events_.push_back({Event::Kind::Note, name, {}, each.text});
    if (each.kind != Kind::Send && each.kind != Kind::Reply) continue;
    const auto call =
        calls_.find({performed.agent, each.kind == Kind::Reply ? kTerminalPort : each.id});
    if (call == calls_.end()) continue;
    events_.push_back({Event::Kind::Reply, name, call->second.peer,
                       describing.describe_message(each.text), call->second.id});
  }
  if (output_.crashed) events_.push_back({Event::Kind::Crash, name, {}, performed.step.failure});
  // The connections that come with a start are shown only if the agent reacts to them.
  const auto* reach = std::get_if<agent::Reach>(&performed.event);
  const Action action = schedule_.steps.back().action;
  if (reach && action != Action::Connect && action != Action::Disconnect &&
      (events_.size() > before || !output_.sends.empty()))
    events_.insert(events_.begin() + static_cast<std::ptrdiff_t>(before),
                   {Event::Kind::Input, name, {}, describe(performed.agent, input)});
}

std::optional<Move> Execution::next_timer() const {
  std::optional<Move> next;
  base::Duration due = base::Duration::max();
  for (Index agent = 0; agent < processes_.size(); ++agent) {
    const std::vector<Timer>& timers = processes_[agent].timers();
    for (std::uint32_t i = 0; i < timers.size(); ++i)
      if (timers[i].action == Action::Timer && timers[i].may_fire && timers[i].due < due)
        std::tie(next, due) = std::pair(Move{Action::Timer, agent, i}, timers[i].due);
  }
  return next;
}

void Execution::trace_timer(const Move& move) {
  const Timer& fired = processes_[move.subject].timers()[move.timer];
  // A slow process lets an equal timer pass its own, and so may the shards of two entities.
  const auto is_shorter = [&](const Timer& other) {
    return processes_[move.subject].application()
               ? !fired.may_fire
               : other.latest - other.set_at < fired.earliest - fired.set_at;
  };
  for (Index agent = 0; agent < processes_.size(); ++agent)
    for (const Timer& other : processes_[agent].timers())
      if (early_timer_.empty() && other.action == Action::Timer &&
          !(model_.orders_timers && agent == move.subject) && other.latest < fired.earliest &&
          is_shorter(other))
        early_timer_ =
            fmt::format("timer {} of {} fires early: timer {} of {} is due before it", fired.name,
                        model_.agents[move.subject].name, other.name, model_.agents[agent].name);
}

}  // namespace ovid::explore
