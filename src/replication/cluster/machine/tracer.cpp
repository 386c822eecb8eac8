#include "replication/cluster/machine/tracer.hpp"

#include <algorithm>
#include <exception>
#include <iterator>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/text_hash.hpp"
#include "replication/cluster/machine/machine.hpp"

namespace ovid::cluster {
namespace {

using Traced = observe::AgentEvent::Kind;

template <typename Type>
const Type* event_in(const Input& input) {
  return std::get_if<Type>(std::get_if<agent::Event>(&input));
}

std::string reach_text(const Wiring& wiring, const agent::Reach& reach) {
  std::vector<std::string> names;
  if (const auto route = wiring.agent.routes.find(reach.to.value);
      route != wiring.agent.routes.end())
    for (const RouteTarget& target : route->second) names.push_back(target.agent);
  if (names.size() == 1) return (reach.agents > 0 ? "reaches " : "cannot reach ") + names.front();
  return fmt::format("reaches {} of {}", reach.agents, fmt::join(names, ", "));
}

std::string caller_name(const Layout& layout, BoxNumber box) {
  return "client@" + layout.box_name(box);
}

std::uint64_t step_id(const Machine& machine) {
  return trace_id(machine.wiring().group, machine.state().life, machine.state().steps) | 1;
}

}  // namespace

std::uint64_t trace_id(std::uint64_t group, std::uint64_t life, std::uint64_t number) {
  return base::text_hash(fmt::format("{} {} {}", group, life, number));
}

agent::Describing::Fields changed_fields(const agent::Describing::Fields& before,
                                         const agent::Describing::Fields& after) {
  const auto whole_of = [](std::string_view name) { return name.substr(0, name.find('[')); };
  std::map<std::string_view, std::string_view> former(before.begin(), before.end());
  std::set<std::string_view> whole;
  std::set<std::string_view> itemized;
  agent::Describing::Fields changed;
  for (const auto& [name, value] : after) {
    const auto known = former.extract(name);
    if (!known || known.mapped() != value) changed.emplace_back(name, value);
    (whole_of(name) == name ? whole : itemized).insert(whole_of(name));
  }
  for (const auto& [name, value] : former)
    if (!whole.contains(whole_of(name)) && !itemized.contains(name))
      changed.emplace_back(name, "(removed)");
  return changed;
}

Tracer::Description Tracer::description_of(const agent::Agent* agent, const Input& input,
                                           const Step& step, bool with_fields) {
  Description description;
  const auto* describing = dynamic_cast<const agent::Describing*>(agent);
  if (!describing) return description;
  const auto add_message = [&](std::string_view contents) {
    if (!description.messages.contains(contents))
      description.messages.emplace(contents, describing->describe_message(contents));
  };
  sink_.charge([&] {
    try {
      if (const auto* delivery = event_in<agent::Delivery>(input)) add_message(delivery->contents);
      for (const Operation& each : step.operations) {
        const agent::TimerId timer{static_cast<std::uint32_t>(each.id)};
        if (each.kind == Operation::Kind::Send || each.kind == Operation::Kind::SendOne)
          add_message(each.text);
        else if (each.kind == Operation::Kind::Timer)
          description.timers.emplace(timer, describing->describe_timer(timer));
      }
      if (with_fields) description.fields = describing->describe_fields();
    } catch (const std::exception& error) {  // tracing must not change the run
      description.fields.emplace().emplace_back("(description failed)", error.what());
    }
  });
  return description;
}

void Tracer::describe(const Machine& machine, const agent::Agent* agent, const Input& input,
                      const Step& step) {
  if (!sink_.wants_steps() || machine.is_keyed()) return;
  Description& description = described_[machine.state().steps];
  description = description_of(agent, input, step, true);
  if (auto* kept = sink_.kept_texts()) (*kept)[step.digest(step_id(machine))] = description;
}

void Tracer::read(const Machine& machine, const agent::Agent* agent, BoxNumber caller,
                  const Input& input, const Step& step) {
  if (!sink_.wants_steps()) return;
  is_replay_ = false;
  if (machine.is_keyed())
    return report_keyed(machine, 0, caller_name(latest_, caller), input, step);
  description_ = description_of(agent, input, step, false);
  const std::string contents(event_in<agent::Delivery>(input)->contents);
  events_ = {{Traced::Call, machine.wiring().layout.group_name(machine.wiring().group),
              caller_name(latest_, caller), message_text(contents)}};
  for (const Operation& reply : step.operations)
    add(Traced::Reply, events_.front().peer, message_text(reply.text));
  end(step);
}

void Tracer::from_caller(BoxNumber box) {
  origin_ = {.kind = Traced::Call, .peer = caller_name(latest_, box)};
}

void Tracer::from_peer(const Machine& machine, const Packet& packet, const Numbered& message) {
  origin_ = {.kind = Traced::Deliver,
             .peer = machine.wiring().layout.group_name(packet.from),
             .id = trace_id(packet.from, packet.sender.life, message.number)};
}

void Tracer::report_keyed(const Machine& machine, std::uint64_t id, const std::string& caller,
                          const Input& input, const Step& step) {
  KeyedStep keyed{machine.table(), id};
  if (const auto* call = event_in<agent::Delivery>(input)) {
    keyed.caller = caller;
    keyed.request = call->contents;
  }
  for (const Operation& each : step.operations) {
    if (each.kind == Operation::Kind::Send) keyed.reply = each.text;
    if (each.kind == Operation::Kind::Reply && each.id == table::kObservers.value)
      keyed.observations.emplace_back(each.text);
  }
  const Wiring& wiring = machine.wiring();
  std::vector<Event> events;
  if (const auto& trace_step = wiring.find_kind(wiring.agent.type)->trace_step)
    sink_.charge([&] { events = trace_step(keyed); });
  if (!events.empty()) sink_.take(events, is_replay_);
}

void Tracer::begin(const Machine& machine, const Input& input, const Step& step) {
  if (machine.is_keyed()) {
    if (sink_.wants_steps()) report_keyed(machine, step_id(machine), origin_.peer, input, step);
    return;
  }
  const auto described = described_.extract(machine.state().steps);
  description_ = described ? std::move(described.mapped()) : Description();
  if (auto* kept = sink_.kept_texts(); kept && !described)
    description_ = {(*kept)[step.digest(step_id(machine))]};
  group_ = machine.wiring().group;
  if (std::holds_alternative<Boot>(input)) {
    timers_.clear();
    callers_.clear();
  }
  if (sink_.wants_steps()) {
    begin_with(machine, input);
    events_.front().agent = machine.wiring().layout.group_name(group_);
    events_.front().step = step_id(machine);
    add_changes();
  }
  for (const Operation& each : step.operations) {
    const agent::TimerId timer{static_cast<std::uint32_t>(each.id)};
    if (each.kind == Operation::Kind::Cancel) timers_.erase(timer);
    if (each.kind == Operation::Kind::Timer && description_.timers.contains(timer))
      timers_[timer] = description_.timers.at(timer);
    if (each.kind == Operation::Kind::Reply && each.id == agent::kTerminal.value)
      add(Traced::Reply, "terminal", each.text);
  }
}

void Tracer::begin_with(const Machine& machine, const Input& input) {
  const Wiring& wiring = machine.wiring();
  Event& event = events_.emplace_back(Event{.kind = Traced::Input});
  if (const auto* delivery = event_in<agent::Delivery>(input)) {
    event = origin_;
    event.text = message_text(delivery->contents);
    if (event.kind != Traced::Call) return;
    event.id = trace_id(group_, 0, delivery->port.value);
    callers_[delivery->port.value] = event.peer;
  } else if (const auto* timer = event_in<agent::Timer>(input)) {
    const auto name = timers_.extract(timer->id);
    event = {.kind = Traced::Timer, .text = name ? name.mapped() : std::to_string(timer->id.value)};
  } else if (std::holds_alternative<Boot>(input)) {
    std::vector<std::string> boxes;
    for (const BoxNumber box : wiring.plan.boxes) boxes.push_back(latest_.box_name(box));
    event = {.kind = Traced::Start, .peer = fmt::format("{}", fmt::join(boxes, ", "))};
  } else if (const auto* reach = event_in<agent::Reach>(input)) {
    event.text = reach_text(wiring, *reach);
  } else if (const auto* line = event_in<agent::Line>(input)) {
    event = {.kind = Traced::Call, .peer = "terminal", .text = std::string(line->text)};
  } else {
    event.text = text_of(input);
  }
}

void Tracer::add_changes() {
  if (!description_.fields) return;
  for (auto& [name, value] : changed_fields(fields_, *description_.fields))
    add(Traced::Change, std::move(name), std::move(value));
  fields_ = *std::move(description_.fields);
}

void Tracer::sent(const Machine& machine, const std::string& to, std::uint64_t number,
                  std::string_view text) {
  if (events_.empty()) return;
  const std::uint64_t id = number != 0 ? trace_id(group_, machine.state().life, number)
                                       : events_.front().step + events_.size();
  add(Traced::Send, to, message_text(text), id);
  if (number == 0)
    lost_.push_back({Traced::Lose, to, events_.front().agent, events_.back().text, id, {}, id});
}

void Tracer::replied(std::uint16_t port, std::string_view text) {
  const auto caller = callers_.extract(port);
  add(Traced::Reply, caller ? caller.mapped() : "client", message_text(text),
      trace_id(group_, 0, port));
}

void Tracer::noted(std::string_view text) {
  add(Traced::Note, {}, std::string(text));
}

void Tracer::end(const Step& step) {
  if (events_.empty()) return;
  if (step.end != Step::End::Normal) add(Traced::Crash, {}, step.failure);
  std::ranges::move(std::exchange(lost_, {}), std::back_inserter(events_));
  const bool is_idle = events_.size() == 1 &&
                       (events_.front().kind == Traced::Input ||
                        (events_.front().kind == Traced::Timer && events_.front().text.empty()));
  if (!is_idle) sink_.take(events_, is_replay_);
  events_.clear();
}

void Tracer::add(Event::Kind kind, std::string peer, std::string text, std::uint64_t id) {
  if (events_.empty()) return;
  Event event{kind, events_.front().agent, std::move(peer), std::move(text), id};
  event.step = events_.front().step;
  events_.push_back(std::move(event));
}

std::string Tracer::message_text(std::string_view contents) const {
  const auto described = description_.messages.find(contents);
  return described == description_.messages.end() ? std::string(contents) : described->second;
}

}  // namespace ovid::cluster
