#include "verify/sim/service/faults/agent_network.hpp"

#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <variant>

#include <fmt/format.h>

#include "replication/cluster/machine/tracer.hpp"
#include "replication/cluster/replica/term.hpp"

namespace ovid::service_sim {
namespace {

constexpr base::Duration kDatagramLatency = std::chrono::milliseconds(1);
/// A message is lost if its receiver has no leader for this long.
constexpr base::Duration kOverdueMax = std::chrono::seconds(1);

sim::SeededRandom random_for(std::initializer_list<std::uint64_t> keys) {
  std::uint64_t state = 0;
  for (const std::uint64_t key : keys) state = sim::SeededRandom(state ^ key).next();
  return sim::SeededRandom(state);
}

bool is_send(const cluster::Operation& operation) {
  return operation.kind == cluster::Operation::Kind::Send ||
         operation.kind == cluster::Operation::Kind::SendOne;
}

bool is_triggered(MessageFault::Trigger trigger, const cluster::Wiring& wiring,
                  const cluster::Input& input, const cluster::Step& step) {
  std::size_t messages = 0;
  bool stores = false;
  for (const cluster::Operation& each : step.operations) {
    stores |= each.kind == cluster::Operation::Kind::Append ||
              each.kind == cluster::Operation::Kind::Checkpoint;
    const auto route = wiring.agent.routes.find(static_cast<std::uint16_t>(each.id));
    if (is_send(each) && route != wiring.agent.routes.end()) messages += route->second.size();
  }
  const auto* delivery = std::get_if<agent::Delivery>(std::get_if<agent::Event>(&input));
  const bool is_message = delivery && wiring.reserved_ports.contains(delivery->port.value);
  switch (trigger) {
    case MessageFault::Trigger::Store:
      return stores;
    case MessageFault::Trigger::Call:
      return delivery && !is_message && messages > 0;
    case MessageFault::Trigger::Broadcast:
      return is_message && messages > 1;
    case MessageFault::Trigger::Answer:
      return is_message && messages == 1 && !stores;
    case MessageFault::Trigger::Send:
    case MessageFault::Trigger::None:
      break;
  }
  return messages > 0;
}

std::string describe_fault(const MessageFault& fault, const std::vector<std::string>& names) {
  const std::string& from = names[fault.from];
  const std::string messages =
      (fault.percent < 100 ? "some messages " : "messages ") +
      (fault.to ? fmt::format("from {} to {}", from, names[*fault.to]) : "from and to " + from);
  const double by_ms = base::in_ms(fault.by);
  switch (fault.kind) {
    case MessageFault::Kind::Lose:
      return "lose " + messages;
    case MessageFault::Kind::Hold:
      return "hold back " + messages;
    case MessageFault::Kind::Delay:
      return fmt::format("delay {} by {:.0f} ms", messages, by_ms);
    case MessageFault::Kind::Jitter:
      return fmt::format("delay {} by up to {:.0f} ms", messages, by_ms);
    case MessageFault::Kind::Repeat:
      return fmt::format("repeat {} after {:.0f} ms", messages, by_ms);
    case MessageFault::Kind::Restart:
      break;
  }
  return "restart " + from;
}

}  // namespace

base::Finding unconnected_route_warning(const std::string& agent, std::uint64_t route) {
  return base::warning(
      "unconnected-route",
      fmt::format("{} sent to route {}, which is not connected; the message was dropped", agent,
                  route));
}

base::Finding discard_warning(const std::string& sender, const cluster::Discard& discard) {
  return base::warning("discarded-messages",
                       fmt::format("a box would discard messages from {} to {}: {}", sender,
                                   discard.receiver, discard.explanation()));
}

AgentNetwork::AgentNetwork(ServiceRun& run)
    : run_(run), until_(sim::quiet_from(run.scenario.length)) {
  const Scenario& scenario = run.scenario;
  for (const auto& [id, plan] : run.grid.agents) {
    numbers_[plan.name] = names_.size();
    names_.push_back(plan.name);
  }
  if (!scenario.has_message_faults) return;
  std::set<std::pair<std::size_t, std::size_t>> channels;
  for (const auto& [id, plan] : run.grid.agents)
    for (const auto& [route, targets] : plan.routes)
      for (const config::Target& target : targets)
        channels.emplace(numbers_.at(plan.name),
                         numbers_.at(run.grid.agents.at(target.agent).name));
  const std::vector<MessageFault> planned =
      plan_message_faults({.channels = {channels.begin(), channels.end()},
                           .until = sim::quiet_from(scenario.planned_length),
                           .unreliable = scenario.is_unreliable,
                           .restarts = scenario.restarts_agents},
                          run.seed);
  const sim::Reduction& reduction = scenario.reduction;
  for (std::size_t number = 0; number < planned.size(); ++number) {
    Fault fault{planned[number], number};
    base::Duration& span =
        fault.trigger == MessageFault::Trigger::None ? fault.lasting : fault.patience;
    const base::Duration end = std::min(until_, reduction.actual(fault.at + span));
    fault.at = reduction.actual(fault.at);
    span = end - fault.at;
    if (end > fault.at && (!reduction.message_faults ||
                           std::ranges::binary_search(*reduction.message_faults, number)))
      faults_.push_back(fault);
  }
  has_steady_timers_ = random_for({run.seed}).chance(3, 4);
}

std::string AgentNetwork::describe() const {
  return run_.scenario.is_unreliable
             ? "network: messages between agents are lost, repeated, reordered and delayed\n"
             : "";
}

/// In most runs a timer depends only on its agent and on roughly when it is set, so that it stays
/// the same while a counterexample shrinks.
base::Duration AgentNetwork::timer_duration(const cluster::Machine& machine,
                                            const cluster::Operation& timer, std::uint64_t ordinal,
                                            base::Duration drawn) const {
  if (!has_steady_timers_ || timer.min == timer.max) return drawn;
  const sim::Reduction& reduction = run_.scenario.reduction;
  const auto period = static_cast<std::uint64_t>(reduction.planned(now()).count() / timer.max);
  return random_for({run_.seed, reduction.variant, machine.wiring().group, period, ordinal,
                     machine.state().timers.size()})
      .between(base::Duration(timer.min), base::Duration(timer.max));
}

void AgentNetwork::advance() {
  const base::Duration time = now();
  for (; begun_ < faults_.size() && faults_[begun_].at <= time; ++begun_)
    (faults_[begun_].trigger == MessageFault::Trigger::None ? active_ : waiting_)
        .push_back(&faults_[begun_]);
  std::erase_if(active_, [time](const Fault* each) { return each->at + each->lasting <= time; });
  std::erase_if(waiting_, [time](const Fault* each) { return each->at + each->patience <= time; });
}

void AgentNetwork::use(Fault& fault) {
  auto& used = run_.coverage.usage.message_faults;
  if (!fault.usage) {
    fault.usage = used.size();
    used.push_back({fault.number, fault.at, {}, describe_fault(fault, names_)});
    observe::AgentEvent event{.kind = observe::AgentEvent::Kind::Fault, .text = used.back().text};
    if (run_.world().traces_agents()) run_.world().trace_agents({&event, 1});
  }
  used[*fault.usage].end = fault.at + fault.lasting;
}

void AgentNetwork::fire_triggers(const cluster::Wiring& wiring, const cluster::Input& input,
                                 const cluster::Step& step) {
  const std::size_t agent = numbers_.at(wiring.plan.agent);
  // Restarting these would test nothing, or would end the session of a terminal.
  const bool may_restart = wiring.plan.logging != cluster::Logging::Inputs &&
                           !wiring.find_kind(wiring.agent.type)->interactive;
  const bool is_isolated =
      isolation_ && isolation_->from == agent && now() < isolation_->at + isolation_->lasting;
  for (Fault* fault : std::exchange(waiting_, {})) {
    const bool restarts = fault->kind == MessageFault::Kind::Restart;
    if ((restarts ? !may_restart : is_isolated) || wiring.peers.empty() ||
        !is_triggered(fault->trigger, wiring, input, step)) {
      waiting_.push_back(fault);
      continue;
    }
    fault->from = agent;
    fault->at = std::min(now() + fault->by, until_);
    fault->lasting = std::min(fault->lasting, until_ - fault->at);
    use(*fault);
    if (restarts)
      schedule(wiring.group, fault->at,
               {tagged(cluster::Restart{{random_for({run_.seed, fault->number}).next_nonzero()}})});
    else
      isolate(*fault);
  }
}

void AgentNetwork::isolate(Fault& fault) {
  active_.push_back(&fault);
  Fault* const former = std::exchange(isolation_, &fault);
  if (!former || former->at + former->lasting <= fault.at) return;
  former->lasting = std::max(base::Duration(), fault.at - former->at);
  use(*former);
  for (auto& [group, tasks] : tasks_)
    for (auto& [due, task] : std::exchange(tasks, {}))
      schedule(group, task.holder == former ? std::min(due, fault.at) : due, std::move(task));
}

/// See sim::Reduction::draws.
std::uint64_t AgentNetwork::draw_for(Fault& fault) {
  if (fault.percent == 100 && fault.kind != MessageFault::Kind::Jitter) return 0;
  const sim::Reduction& reduction = run_.scenario.reduction;
  const auto at = std::chrono::floor<std::chrono::microseconds>(reduction.planned(now()));
  const auto [first, end] =
      std::equal_range(reduction.draws.begin(), reduction.draws.end(), sim::Draw{fault.number},
                       [](const auto& one, const auto& other) { return one.fault < other.fault; });
  // Messages that are sent together take their draws in turn.
  const auto distance = [&](const sim::Draw& each) {
    return std::pair(std::chrono::abs(each.at - at), fault.drawn.contains(each.number));
  };
  const std::uint64_t number = first == end
                                   ? fault.drawn.size() + 1
                                   : std::ranges::min_element(first, end, {}, distance)->number;
  fault.drawn.insert(number);
  run_.coverage.usage.draws.push_back({fault.number, number, at});
  return number;
}

AgentNetwork::Fate AgentNetwork::fate_of(const std::string& from, const std::string& to) {
  advance();
  const std::size_t sender = numbers_.at(from);
  const std::size_t receiver = numbers_.at(to);
  const base::Duration time = now();
  Fate fate{.due = time};
  for (Fault* fault : active_) {
    const bool matches = fault->to ? fault->from == sender && fault->to == receiver
                                   : (fault->from == sender) != (fault->from == receiver);
    if (!matches || time < fault->at || fate.is_lost) continue;
    sim::SeededRandom random = random_for({run_.seed, fault->number, draw_for(*fault)});
    if (!random.chance(fault->percent, 100)) continue;
    base::Duration due = time + fault->by;
    if (fault->kind == MessageFault::Kind::Hold) due = fault->at + fault->lasting;
    if (fault->kind == MessageFault::Kind::Jitter)
      due = time + log_uniform(random, fault->by / 32, fault->by);
    due = std::min(due, until_);
    if (fault->kind == MessageFault::Kind::Lose) {
      fate.is_lost = true;
    } else if (fault->kind == MessageFault::Kind::Repeat) {
      fate.copies.push_back(due);
    } else if (due > fate.due) {
      fate.due = due;
      fate.holder = fault;
    }
    use(*fault);
  }
  return fate;
}

void AgentNetwork::stepped(SimulatedBox& box, const cluster::Machine& machine,
                           const cluster::Input& input, const cluster::Step& step, bool is_read) {
  ++run_.coverage.usage.steps;
  const cluster::Wiring& wiring = machine.wiring();
  std::uint64_t& seen = steps_[{wiring.group, machine.state().life}];
  if (is_read || machine.state().steps <= seen) return;
  seen = machine.state().steps;
  advance();
  datagrams_ = 0;
  step_bytes_.clear();
  if (!waiting_.empty()) fire_triggers(wiring, input, step);
  for (const cluster::Operation& each : step.operations)
    if (is_send(each)) send(box, machine, each);
}

void AgentNetwork::applied(const cluster::Machine& machine) {
  for (const auto& [discard, count] : machine.discards())
    run_.coverage.warnings[discard_warning(machine.wiring().plan.agent, discard)] = 1;
}

void AgentNetwork::send(SimulatedBox& box, const cluster::Machine& machine,
                        const cluster::Operation& send) {
  const cluster::Wiring& wiring = machine.wiring();
  const auto route = wiring.agent.routes.find(static_cast<std::uint16_t>(send.id));
  if (route == wiring.agent.routes.end()) {
    // During a change, a route may not exist yet.
    const auto& routes = run_.grid.agents.at(run_.id_of(wiring.plan.agent)).routes;
    if (send.id < agent::kFirstCallPort && !routes.contains({static_cast<std::uint16_t>(send.id)}))
      run_.coverage.warnings[unconnected_route_warning(wiring.plan.agent, send.id)] = 1;
    return;
  }
  if (!run_.scenario.is_unreliable || send.text.size() > agent::kContentsBytesMax) return;
  for (const cluster::RouteTarget* target : machine.targets_of(send))
    carry(box, machine, *target, send.text);
}

void AgentNetwork::carry(SimulatedBox& box, const cluster::Machine& machine,
                         const cluster::RouteTarget& target, const std::string& text) {
  const cluster::Wiring& wiring = machine.wiring();
  const std::uint64_t life = machine.state().life;
  const std::uint64_t number = cluster::Datagram::number_of(machine.state().steps, ++datagrams_);
  const std::uint64_t id = cluster::trace_id(wiring.group, life, number);
  // This network has no acknowledgements, so only a single step can be known to exceed their limit.
  if ((step_bytes_[target.agent] += cluster::outlet_bytes_of(text)) > cluster::kOutletBytesMax)
    run_.coverage.warnings[discard_warning(
        wiring.plan.agent, {cluster::Discard::Limit::Unacknowledged, target.agent})] = 1;
  const Fate fate = fate_of(wiring.plan.agent, target.agent);
  const auto receiver = wiring.layout.spec.agents.find(target.agent);
  if (fate.is_lost || receiver == wiring.layout.spec.agents.end()) return run_.lost(id);
  const agent::SlotRange slots =
      cluster::scope_of(wiring.find_kind(receiver->second.type), text).slots;
  const cluster::GroupId group = wiring.layout.owner(target.agent, slots).group;
  const std::string entry =
      tagged(cluster::Datagram{wiring.group, life, number, target.port, text, slots});
  schedule(group, fate.due + kDatagramLatency,
           {.entry = entry, .holder = fate.holder, .source = box.number, .trace_id = id});
  for (const base::Duration due : fate.copies) {
    run_.groups.repeated(target.agent, text);
    schedule(group, due + kDatagramLatency, {.entry = entry, .source = box.number});
  }
}

void AgentNetwork::transmits(const cluster::Machine& machine, cluster::Packet& packet) {
  if (faults_.empty() || packet.messages.empty()) return;
  const cluster::Wiring& wiring = machine.wiring();
  const std::string& receiver = wiring.peers.at(packet.group);
  const auto id_of = [&](const cluster::Numbered& message) {
    return MessageId{wiring.group, machine.state().life, message.number};
  };
  std::uint64_t& decided = decided_[{wiring.group, machine.state().life, numbers_.at(receiver)}];
  for (const cluster::Numbered& message : packet.messages) {
    if (message.number <= decided) continue;
    decided = message.number;
    const Fate fate = fate_of(wiring.plan.agent, receiver);
    if (fate.due <= now()) continue;
    held_.insert(id_of(message));
    schedule(wiring.group, fate.due, {.held = id_of(message), .holder = fate.holder});
  }
  const auto is_held = [&](const cluster::Numbered& each) { return held_.contains(id_of(each)); };
  packet.messages.erase(std::ranges::find_if(packet.messages, is_held), packet.messages.end());
}

void AgentNetwork::schedule(cluster::GroupId group, base::Duration due, Task task) {
  tasks_[group].emplace(due, std::move(task));
  const cluster::GroupPlans& groups = run_.groups.layout().groups;
  if (const auto plan = groups.find(group); plan != groups.end())
    for (const cluster::BoxNumber box : plan->second.hosts())
      run_.world().wake_at({box}, base::Time(due));
}

void AgentNetwork::turn_ends(SimulatedBox& box) {
  for (auto& [group, tasks] : tasks_) {
    cluster::Term* const term = tasks.empty() ? nullptr : box.supervisor().term(group);
    if (!term) continue;
    for (; !tasks.empty() && tasks.begin()->first <= now(); tasks.erase(tasks.begin())) {
      auto& [due, task] = *tasks.begin();
      if (task.entry.empty()) {
        held_.erase(task.held);
        term->transmit();
      } else if (now() <= due + kOverdueMax &&
                 !(task.source && run_.world().is_blocked({*task.source}, {box.number}))) {
        term->propose(std::move(task.entry));
      } else if (task.trace_id != 0) {
        run_.lost(task.trace_id);
      }
    }
    if (!tasks.empty()) run_.world().wake_at({box.number}, base::Time(tasks.begin()->first));
  }
}

}  // namespace ovid::service_sim
