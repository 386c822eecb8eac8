#include "verify/explore/rules.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/base/check.hpp"
#include "verify/sim/service/faults/agent_network.hpp"

namespace ovid::explore {
namespace {

constexpr int kCrashesPerMoveMax = 100;
/// A workload with more calls counts as endless.
constexpr std::uint32_t kFiniteCallsMax = 200;
constexpr std::size_t kAlwaysFittingMessages =
    cluster::kOutletBytesMax / (agent::kContentsBytesMax + agent::kLocalMessageBytes);
/// The clock jumps no further than this, so that it stays far from overflowing.
constexpr base::Duration kJumpedTimeMax = std::chrono::hours(24 * 365 * 50);

bool is_up(Link link) {
  return link == Link::Up || link == Link::Stale;
}

/// A side that connects after its peer has left has either joined that session, or begun a new one.
/// It cannot tell which, so the session is new if the peer connects before that side has received
/// a message or disconnected.
bool is_undecided(const Model& model, const State& state, Index channel) {
  return state.links[channel] == Link::Stale &&
         state.links[model.channels[channel].reverse] == Link::Invited;
}

void spend(std::uint32_t& left) {
  base::check(left > 0, "a move stays within its bound");
  if (left != kUnbounded) --left;
}

}  // namespace

Rules::Rules(const Model& model, std::uint64_t seed) : model_(model), seed_(seed) {}

Workloads& Rules::workloads() {
  return workloads_ ? *workloads_ : workloads_.emplace(model_, seed_);
}

std::optional<std::uint32_t> Rules::calls_of(Index caller, bool is_old) {
  if (const entities::Story* const story = model_.story_of(caller, is_old))
    return static_cast<std::uint32_t>(story->calls.size());
  if (model_.has_default_workload(caller, is_old)) return std::nullopt;
  for (std::uint32_t count = 0; count <= kFiniteCallsMax; ++count)
    if (!workloads().request(caller, count, is_old)) return count;
  return std::nullopt;
}

StoryStates* Rules::story_of(Index caller, bool is_old) {
  const entities::Story* const story =
      follows_ ? &model_.followed[caller] : model_.story_of(caller, is_old);
  if (!story) return nullptr;
  if (const auto known = stories_.find({caller, is_old}); known != stories_.end())
    return &known->second;
  const Handlers* const code = model_.agents[model_.callers[caller]].code(is_old);
  base::check(code != nullptr, "only an application has a story");
  entities::StoryCoverage& covered =
      follows_ ? model_.coverage.followed[caller] : model_.coverage.handlers[code->label].story;
  return &stories_.try_emplace({caller, is_old}, *story, covered).first->second;
}

const std::string* Rules::request_of(const State& state, const Move& call) {
  if (const StoryStates* const story = story_of(call.subject, state.is_old))
    return story->request(state.callers[call.subject].progress);
  if (call.timer == 0)
    return workloads().request(call.subject, state.callers[call.subject].calls, state.is_old);
  return &model_.agents[model_.callers[call.subject]]
              .code(state.is_old)
              ->default_calls()
              .at(call.timer - 1);
}

MessageId Rules::store(Message message) {
  channels_.push_back(message.channel);
  messages_.push_back(std::move(message));
  return static_cast<MessageId>(messages_.size() - 1);
}

State Rules::initial_state(const Bounds& bounds) const {
  return {.agents = std::vector<std::uint32_t>(model_.agents.size()),
          .is_old = model_.upgrades,
          .left = bounds,
          .links = std::vector<Link>(model_.channels.size()),
          .callers = std::vector<State::Caller>(model_.callers.size())};
}

bool Rules::allows(const State& state, const Move& move) {
  if (state.started == (move.action == Action::Start || move.action == Action::StartDisconnected))
    return false;
  const bool ordered = model_.network == sim::Delivery::Ordered;
  switch (move.action) {
    case Action::Start:
      return true;
    case Action::StartDisconnected:
      return state.left.disconnects > 0 && !state.links.empty();
    case Action::Deliver: {
      const Index channel = channel_of(move.subject);
      if (!is_up(state.links[model_.channels[channel].reverse])) return false;
      if (!ordered) return true;
      const auto head = std::ranges::find_if(
          state.messages, [&](MessageId each) { return channel_of(each) == channel; });
      return head != state.messages.end() && *head == move.subject;
    }
    case Action::Lose:
      return !ordered && std::ranges::binary_search(state.messages, move.subject);
    case Action::Call:
      return state.left.calls > 0 && !state.has_crashed(model_.callers[move.subject]) &&
             request_of(state, move) != nullptr;
    case Action::Timer:
    case Action::Receive:
    case Action::EndTask:
    case Action::LateAttempt: {
      const Timer* const pending = timer(state, move.subject, move.timer);
      return (state.left.timers > 0 || move.action != Action::Timer) && pending != nullptr &&
             pending->action == move.action &&
             (pending->may_fire || (model_.is_replay && !model_.orders_timers));
    }
    case Action::Wait:
      return may_wait(state, std::chrono::seconds(move.timer));
    case Action::Upgrade:
      return state.is_old;
    case Action::Restart:
    case Action::Crash:
      return (move.action == Action::Crash ? state.left.crashes : state.left.restarts) > 0 &&
             !state.has_crashed(move.subject) && !model_.agents[move.subject].handlers;
    case Action::Disconnect:
      return state.links[move.subject] == Link::Stale ||
             (state.links[move.subject] == Link::Up && state.left.disconnects > 0);
    case Action::Connect:
      return state.links[move.subject] == Link::Invited ||
             (state.links[move.subject] == Link::Down &&
              !state.has_crashed(model_.channels[move.subject].from) &&
              !state.has_crashed(model_.channels[move.subject].to) &&
              (!ordered || !is_up(state.links[model_.channels[move.subject].reverse])));
  }
  return false;
}

bool Rules::may_wait(const State& state, base::Duration time) const {
  if (!keeps_time_ || state.left.jumps == 0 || time > kJumpedTimeMax - state.now) return false;
  // Ordered timers fire on time.
  for (Index agent = 0; model_.orders_timers && agent < state.agents.size(); ++agent)
    for (std::uint32_t i = 0; const Timer* const each = timer(state, agent, i); ++i)
      if (each->action == Action::Timer && each->due < state.now + time) return false;
  return true;
}

void Rules::add_moves(const State& state, std::vector<Move>& moves, bool all_calls) {
  const auto offer = [&](const Move& move) {
    if (allows(state, move)) moves.push_back(move);
  };
  if (!state.started) {
    offer({Action::Start});
    return offer({Action::StartDisconnected});
  }
  const bool all_up = state.all_links_up();
  Index previous = kNone;
  for (const MessageId id : state.messages) {
    const Index channel = channel_of(id);
    if (std::exchange(previous, channel) == channel && model_.network == sim::Delivery::Ordered)
      continue;
    if (all_up || is_up(state.links[model_.channels[channel].reverse]))
      moves.push_back({Action::Deliver, id});
  }
  for (Index caller = 0; state.left.calls > 0 && caller < state.callers.size(); ++caller) {
    if (all_calls && !follows_ && model_.has_default_workload(caller, state.is_old)) {
      const auto& requests =
          model_.agents[model_.callers[caller]].code(state.is_old)->default_calls();
      for (std::uint32_t i = 1; i <= requests.size(); ++i)
        moves.push_back({Action::Call, caller, i});
    } else if (state.callers[caller].port == 0) {
      offer({Action::Call, caller});
    }
  }
  for (Index agent = 0; agent < state.agents.size(); ++agent) {
    if (state.has_crashed(agent)) continue;
    for (std::uint32_t i = 0; const Timer* const each = timer(state, agent, i); ++i)
      if (each->may_fire && (state.left.timers > 0 || each->action != Action::Timer))
        moves.push_back({each->action, agent, i});
    if (state.left.restarts > 0) offer({Action::Restart, agent});
    if (state.left.crashes > 0) offer({Action::Crash, agent});
  }
  if (state.is_old) moves.push_back({Action::Upgrade});
  // A jump of the clock matters only if another step can follow.
  if (all_calls && keeps_time_ && model_.coverage.has_read_clock && !moves.empty())
    for (const std::uint32_t seconds : model_.searched_jumps) offer({Action::Wait, 0, seconds});
  if (all_up && state.left.disconnects == 0) return;
  for (Index channel = 0; channel < state.links.size(); ++channel)
    if (const Link link = state.links[channel]; link != Link::Up || state.left.disconnects > 0)
      offer({is_up(link) ? Action::Disconnect : Action::Connect, channel});
}

void Rules::apply(State& state, const Move& move, const std::string* request) {
  const auto stay_in_old_session = [&](Index channel) {
    if (is_undecided(model_, state, channel))
      leave_session(state, model_.channels[channel].reverse);
  };
  crashes_ = 0;
  switch (move.action) {
    case Action::Start:
    case Action::StartDisconnected:
      return start(state, move.action == Action::Start);
    case Action::Deliver:
      stay_in_old_session(model_.channels[channel_of(move.subject)].reverse);
      if (model_.network == sim::Delivery::Ordered)
        state.messages.erase(std::ranges::find(state.messages, move.subject));
      step(state, model_.channels[channel_of(move.subject)].to,
           {Input::Kind::Message, move.subject});
      return;
    case Action::Lose:
      std::erase(state.messages, move.subject);
      return;
    case Action::Call:
      return call(state, move, request ? *request : *request_of(state, move));
    case Action::Timer:
      spend(state.left.timers);
      if (keeps_time_) state.now = std::max(state.now, timer(state, move.subject, move.timer)->due);
      [[fallthrough]];
    case Action::Receive:
    case Action::EndTask:
    case Action::LateAttempt:
      step(state, move.subject, {Input::Kind::Timer, move.timer});
      return;
    case Action::Wait:
      spend(state.left.jumps);
      state.now += std::chrono::seconds(move.timer);
      return;
    case Action::Upgrade:
      return upgrade(state);
    case Action::Restart:
      spend(state.left.restarts);
      return restart(state, move.subject);
    case Action::Crash:
      spend(state.left.crashes);
      return crash(state, move.subject);
    case Action::Disconnect:
      if (state.links[move.subject] == Link::Up) spend(state.left.disconnects);
      stay_in_old_session(move.subject);
      leave_session(state, move.subject);
      break;
    case Action::Connect:
      connect(state, move.subject);
      break;
  }
  report_reach(state, model_.channels[move.subject].from, move.subject);
}

Step Rules::step_of(const State& state, const Move& move) {
  switch (move.action) {
    case Action::Deliver:
    case Action::Lose: {
      const Message& message = messages_[move.subject];
      return {move.action, message.channel, message.text, message.port};
    }
    case Action::Call:
      return {move.action, move.subject, *request_of(state, move)};
    case Action::Timer:
    case Action::Receive:
    case Action::EndTask:
    case Action::LateAttempt:
      return {move.action, move.subject, timer(state, move.subject, move.timer)->name};
    case Action::Wait:
      return {move.action, 0, std::to_string(move.timer)};
    case Action::Upgrade:
    case Action::Start:
    case Action::StartDisconnected:
    case Action::Restart:
    case Action::Crash:
    case Action::Disconnect:
    case Action::Connect:
      break;
  }
  return {move.action, move.subject};
}

const Rules::Output* Rules::step(State& state, Index agent, const Input& input) {
  const Output* const output = run(state, agent, input);
  if (!output) return nullptr;
  // The unreliable network keeps messages that have arrived, so only those of this step count
  // there.
  const bool is_ordered = model_.network == sim::Delivery::Ordered;
  const bool is_burst = !is_ordered && output->sends.size() > kAlwaysFittingMessages;
  std::vector<MessageId> burst;
  for (const Output::Send& each : output->sends) {
    const auto reached = [&](MessageId id) { return is_up(state.links[channel_of(id)]); };
    const std::int64_t count = each.turn < 0 ? 0 : std::ranges::count_if(each.copies, reached);
    std::int64_t position = 0;
    for (const MessageId id : each.copies)
      if (each.turn < 0 || (reached(id) && position++ == each.turn % count)) {
        send(state, id);
        if (is_burst && reached(id)) burst.push_back(id);
      }
  }
  if (!output->sends.empty()) check_unacknowledged(is_ordered ? state.messages : burst);
  model_.coverage.has_replied |= !output->replies.empty();
  for (const std::uint32_t port : output->replies)
    for (const Index caller : model_.agents[agent].callers)
      if (state.callers[caller].port == port) state.callers[caller].port = 0;
  if (!output->crashed) return output;
  crashes_forever_ |= ++crashes_ > kCrashesPerMoveMax;
  if (!crashes_forever_) restart(state, agent);
  return nullptr;
}

void Rules::check_unacknowledged(const std::vector<MessageId>& unacknowledged) const {
  if (unacknowledged.size() <= kAlwaysFittingMessages) return;
  std::vector<std::size_t> bytes(model_.channels.size());
  for (const MessageId id : unacknowledged)
    bytes[channel_of(id)] += cluster::outlet_bytes_of(messages_[id].text);
  for (Index channel = 0; channel < bytes.size(); ++channel)
    if (bytes[channel] > cluster::kOutletBytesMax)
      warn_of_discard(channel, cluster::Discard::Limit::Unacknowledged);
}

void Rules::warn_of_discard(Index channel, cluster::Discard::Limit limit) const {
  const Channel& ends = model_.channels[channel];
  model_.coverage.warnings.insert(service_sim::discard_warning(
      model_.agents[ends.from].name, {limit, model_.agents[ends.to].name}));
}

void Rules::send(State& state, MessageId id) {
  const Index channel = channel_of(id);
  std::vector<MessageId>& all = state.messages;
  const bool is_lost = state.links[channel] != Link::Up && !is_undecided(model_, state, channel);
  sent(id, is_lost);
  if (is_lost) return;
  if (model_.network == sim::Delivery::Ordered) {
    all.insert(std::ranges::upper_bound(all, channel, {},
                                        [&](MessageId each) { return channel_of(each); }),
               id);
  } else if (const auto at = std::ranges::lower_bound(all, id); at == all.end() || *at != id) {
    all.insert(at, id);
  }
}

void Rules::call(State& state, const Move& move, std::string request) {
  const Index caller = move.subject;
  spend(state.left.calls);
  model_.coverage.has_called = true;
  const Actor& actor = model_.agents[model_.callers[caller]];
  State::Caller& own = state.callers[caller];
  std::uint32_t number = 0;
  for (const Index each : actor.callers) number += state.callers[each].calls;
  std::uint32_t port = agent::kFirstCallPort + number % (agent::kFirstCallPort / 2);
  for (const std::uint16_t reserved : actor.reserved_ports)
    if (reserved >= agent::kFirstCallPort && reserved <= port) ++port;
  if (actor.kind->talks_to_person) port = kTerminalPort;
  const MessageId id = add_message({kNone, static_cast<std::uint16_t>(port), std::move(request)});
  // A request of the default workload that a search has chosen has no position in a sequence.
  own.calls += move.timer == 0 ? 1 : 0;
  own.port = workloads().awaits_replies(caller) ? port : 0;
  const Output* const output = step(state, model_.callers[caller], {Input::Kind::Message, id});
  if (StoryStates* const story = story_of(caller, state.is_old))
    own.progress = story->after(own.progress, messages_[id].text, output ? output->reply : "");
}

/// A workload continues where its previous version has stopped, if it has one.
void Rules::upgrade(State& state) {
  state.is_old = false;
  for (Index caller = 0; caller < state.callers.size(); ++caller) {
    State::Caller& own = state.callers[caller];
    StoryStates* const story = story_of(caller, false);
    if (const StoryStates* const previous = story_of(caller, true); story && previous)
      own.progress = story->continued(*previous, own.progress);
    else if (model_.has_default_workload(caller, true) && !model_.has_default_workload(caller))
      own = {};
  }
  for (Index agent = 0; agent < state.agents.size(); ++agent)
    if (model_.agents[agent].handlers) step(state, agent, {Input::Kind::Upgrade});
}

/// As on a box, an agent reaches nobody during its start.
void Rules::start(State& state, bool connected) {
  state.started = true;
  for (Index agent = 0; agent < state.agents.size(); ++agent) step(state, agent, {});
  if (!connected) return spend(state.left.disconnects);
  std::ranges::fill(state.links, Link::Up);
  for (Index agent = 0; agent < state.agents.size(); ++agent) report_reach(state, agent, kNone);
}

void Rules::restart(State& state, Index agent) {
  const Actor& actor = model_.agents[agent];
  for (const Index caller : actor.callers) state.callers[caller].port = 0;
  for (const Index channel : actor.channels) leave_session(state, channel);
  step(state, agent, {});
  if (model_.network == sim::Delivery::Ordered) return;
  for (const Index channel : actor.channels)
    if (!state.has_crashed(model_.channels[channel].to)) state.links[channel] = Link::Up;
  report_reach(state, agent, kNone);
}

/// Each peer learns of the crash by a disconnect. Until then, the agent's messages may arrive.
void Rules::crash(State& state, Index agent) {
  state.crashed.insert(std::ranges::lower_bound(state.crashed, agent), agent);
  for (const Index caller : model_.agents[agent].callers) state.callers[caller].port = 0;
  for (const Index channel : model_.agents[agent].channels) leave_session(state, channel);
  step(state, agent, {Input::Kind::Stop});
}

void Rules::connect(State& state, Index channel) {
  const Index reverse = model_.channels[channel].reverse;
  if (model_.network == sim::Delivery::Unreliable) {
    state.links[channel] = Link::Up;
  } else if (state.links[channel] == Link::Invited) {
    drop_messages(state, channel);
    if (is_up(state.links[reverse])) {
      state.links[channel] = state.links[reverse] = Link::Up;
    } else {
      state.links[channel] = Link::Stale;
      if (!state.has_crashed(model_.channels[channel].to)) state.links[reverse] = Link::Invited;
    }
  } else {
    drop_messages(state, channel);
    state.links[reverse] = Link::Invited;
    state.links[channel] = Link::Up;  // last, because an agent may have a route to itself
  }
}

/// What this side has sent may still arrive, until the other side leaves too.
void Rules::leave_session(State& state, Index channel) {
  const Index reverse = model_.channels[channel].reverse;
  if (model_.network == sim::Delivery::Ordered ||
      state.has_crashed(model_.channels[channel].from) ||
      state.has_crashed(model_.channels[channel].to)) {
    drop_messages(state, reverse);
    if (state.links[reverse] == Link::Up) state.links[reverse] = Link::Stale;
  }
  state.links[channel] = Link::Down;
}

void Rules::drop_messages(State& state, Index channel) const {
  std::erase_if(state.messages, [&](MessageId id) { return channel_of(id) == channel; });
}

void Rules::report_reach(State& state, Index agent, Index channel) {
  const int crashes = crashes_;
  for (const auto& [route, targets] : model_.agents[agent].routes) {
    if (channel != kNone && std::ranges::count(targets, channel, &Target::channel) == 0) continue;
    const auto reached = std::ranges::count_if(
        targets, [&](const Target& each) { return is_up(state.links[each.channel]); });
    if (channel != kNone || reached > 0)
      step(state, agent, {Input::Kind::Reach, route, static_cast<std::uint32_t>(reached)});
    if (crashes_ != crashes) return;  // The remaining events are for a dead incarnation.
  }
}

Performed Rules::perform(Process& process, const Input& input, base::Duration now,
                         Choices& choices) const {
  switch (input.kind) {
    case Input::Kind::Start:
      break;
    case Input::Kind::Stop:
      return process.stop();
    case Input::Kind::Upgrade:
      return process.upgrade(now, choices);
    case Input::Kind::Message: {
      const Message& message = messages_[input.subject];
      if (message.channel == kNone && message.port == kTerminalPort)
        return process.run(agent::Line{agent::kTerminal, message.text}, now, choices);
      return process.run(agent::Delivery{{message.port}, message.text}, now, choices);
    }
    case Input::Kind::Timer:
      return process.run(agent::Timer{process.timers().at(input.subject).id}, now, choices);
    case Input::Kind::Reach:
      return process.run(agent::Reach{{static_cast<std::uint16_t>(input.subject)},
                                      static_cast<int>(input.reached)},
                         now, choices);
  }
  return process.start(now, choices);
}

Rules::Output Rules::output_of(const Performed& performed) {
  using Kind = cluster::Operation::Kind;
  if (performed.stops) return {};
  const auto& routes = model_.agents[performed.agent].routes;
  model_.coverage.has_acted |= !std::holds_alternative<agent::Start>(performed.event) &&
                               !std::holds_alternative<agent::Reach>(performed.event);
  Output output{.crashed = performed.step.end != cluster::Step::End::Normal};
  for (const cluster::Operation& each : performed.step.operations) {
    if (each.counts_discards())
      for (const Target& target : routes.at(static_cast<std::uint16_t>(each.min)))
        warn_of_discard(target.channel, cluster::Discard::Limit::Held);
    if (each.kind == Kind::Reply) output.replies.push_back(kTerminalPort);
    if (each.kind != Kind::Send && each.kind != Kind::SendOne) continue;
    const auto route = routes.find(static_cast<std::uint16_t>(each.id));
    if (route == routes.end()) {
      if (performed.application) output.reply = each.text;
      if (each.id >= agent::kFirstCallPort)
        output.replies.push_back(static_cast<std::uint32_t>(each.id));
      else
        model_.coverage.warnings.insert(
            service_sim::unconnected_route_warning(model_.agents[performed.agent].name, each.id));
      continue;
    }
    Output::Send& send = output.sends.emplace_back();
    if (each.kind == Kind::SendOne) send.turn = each.min;
    for (const Target& target : route->second)
      send.copies.push_back(add_message({target.channel, target.port, each.text}));
  }
  return output;
}

}  // namespace ovid::explore
