#include "verify/sim/world.hpp"

#include <algorithm>
#include <utility>

#include "verify/sim/checkers/limit_checker.hpp"
#include "verify/sim/faults/schedule.hpp"

namespace ovid::sim {
namespace {

using base::NodeId;

Traits traits_of(const WorldOptions& options) {
  Traits traits = options.network;
  return traits;
}

std::optional<Recording> recording_of(const WorldOptions& options) {
  if (!options.record) return std::nullopt;
  record::Writer names(record::kNobody, options.nodes, options.record);
  names.write_names(options.names);
  names.finish();
  return Recording(options.nodes, options.record);
}

/// A burst of long texts would take minutes on a slow path.
bool long_bursts(const WorldOptions& options) {
  return options.network.path.perfect() && options.long_text_bytes <= kLongTextBytes;
}

}  // namespace

World::World(const WorldOptions& options, std::vector<Action> actions, Trace trace)
    : options_(options),
      limits_(options.promised.value_or(options.links), options.network),
      actions_(std::move(actions)),
      random_(options.seed),
      checkers_(static_cast<std::size_t>(options.nodes), options.links, limits_),
      network_(options.nodes, traits_of(options), agenda_, random_, *this),
      witness_(agenda_, checkers_, std::move(trace), recording_of(options), options.traces_links),
      states_(actions_.size()),
      liveness_(limits_, actions_, states_, hosts_, agenda_, network_, checkers_),
      convergence_(network_, checkers_),
      outsiders_(
          {~options.seed, options.broadcasts_per_s, options.broadcasts_until, options.creatures,
           options.crashes_until, options.questions, options.long_text_bytes, long_bursts(options),
           options.broadcasts, options.kills_inside_turns},
          hosts_, agenda_, network_),
      lives_(limits_, options.crashes_until, agenda_, random_, checkers_, liveness_),
      injector_(actions_, states_, hosts_, lives_, agenda_, network_, checkers_.troubles, liveness_,
                outsiders_, witness_),
      sequence_(actions_, agenda_, injector_, checkers_.findings) {
  checkers_.findings.set_names(options.names);
  started_at_.resize(static_cast<std::size_t>(options.nodes));
  const auto make_agents = [this](Birth birth) {
    birth.control = this;
    started_at_[birth.node.value] = now();
    return options_.make_agents(birth);
  };
  for (int id = 0; id < options.nodes; ++id) {
    link::Config config = options.links;
    config.nodes = options.nodes;
    config.self = {static_cast<std::uint16_t>(id)};
    hosts_.emplace_back(new Host(config, make_agents, agenda_, network_, random_, witness_));
    hosts_.back()->disk().takes(options.sync);
    if (options.between)
      hosts_.back()->put_between([between = options.between, self = config.self](
                                     const node::Services& host) { return between(self, host); });
  }
  injector_.on_shutdown = [this](const Action& action) {
    injected_.push_back(action_at(action.node(), Verb::Crash, action.lasting));
  };
  lives_.restrict_wipes(options.permit_wipe);
  liveness_.begin(hosts_.size());
  if (!options.network.path.perfect()) witness_.tell("all paths: " + text_of(options.network.path));
  for (const auto& each : hosts_) lives_.start(*each);
  if (options.healthy) {
    checkers_.healthy.begin();
    agenda_.add(base::Time(limits_.meets_within), Kind::Meet, {});
  }
  if (options.calm && !options.scenario) agenda_.add(base::Time(options.calm_at), Kind::Calm, {});
  outsiders_.begin(actions_);
}

void World::run(base::Duration end) {
  while (!violation()) {
    if (!injected_.empty()) begin_injected();
    const base::Time next = agenda_.next();
    if (sequence_.due() <= std::min(next, base::Time(end))) {
      sequence_.take();
      continue;
    }
    if (next > base::Time(end)) return;
    if (const Event* soon = agenda_.soon()) expect(*soon);
    happen(agenda_.pop());
    sequence_.look();
  }
}

base::Time World::last_action(const std::function<bool(const Action&)>& matches) const {
  base::Time last{};
  for (std::size_t i = 0; i < sequence_.begun(); ++i)
    if (matches(actions_[i])) last = std::max(last, states_[i].on ? now() : states_[i].changed);
  return last;
}

base::Time World::last_fault(NodeId node) const {
  if (condition(node) != Condition::Running) return now();
  return std::max(started_at_[node.value], last_action([node](const Action& action) {
                    return action.left == std::vector{node} && action.right.empty() &&
                           action.verb != Verb::Drift && action.verb != Verb::Line &&
                           action.verb != Verb::Shutdown;
                  }));
}

base::Time World::last_path_fault(NodeId a, NodeId b) const {
  return last_action([a, b](const Action& action) {
    const auto leads = [&](NodeId from, NodeId to) {
      return std::ranges::count(action.left, from) > 0 && std::ranges::count(action.right, to) > 0;
    };
    return action.verb == Verb::Corrupt ||
           (action.verb != Verb::Poor && (leads(a, b) || leads(b, a)));
  });
}

bool World::is_fast() const {
  return options_.network.path.perfect() && options_.sync.max <= std::chrono::milliseconds(50) &&
         std::ranges::count(actions_, Verb::Poor, &Action::verb) == 0;
}

bool World::has_had_fault() const {
  return sequence_.begun() > 0 || std::ranges::any_of(hosts_, [this](const auto& each) {
           return last_fault(each->id()) != base::Time();
         });
}

void World::begin_injected() {
  const auto place = static_cast<std::ptrdiff_t>(sequence_.begun());
  for (Action& action : injected_) action.at = now().time_since_epoch();
  actions_.insert(actions_.begin() + place, injected_.begin(), injected_.end());
  states_.resize(actions_.size());  // those from `place` on are still blank
  injected_.clear();
}

void World::await_replies() {
  constexpr base::Duration kPatience = std::chrono::seconds(30);
  base::Duration end = last_progress_ = agenda_.now().time_since_epoch();
  const base::Duration limit = end + 200 * kPatience;
  while (end < std::min(last_progress_ + kPatience, limit) && !violation() && options_.unanswered())
    run(end += std::chrono::seconds(1));
  run(end + std::chrono::seconds(1));  // replies to retries are still in flight
  if (auto what = options_.unanswered(); what && !violation())
    checkers_.findings.broken(*std::move(what) + ", long after the faults had stopped");
}

void World::check_convergence() {
  if (options_.scenario && !options_.healthy)
    finish_scenario();
  else
    check_links();
  if (violation() || !options_.judge) return;
  if (auto what = options_.judge()) checkers_.findings.broken(*std::move(what));
}

void World::finish_scenario() {
  if (!options_.judge) return;
  const auto has_fault = [this] {
    for (std::size_t i = 0; i < actions_.size(); ++i) {
      // These are on until the end of the run, or of their process, but leave no fault behind.
      const Verb verb = actions_[i].verb;
      if (states_[i].on && !kills(verb) && verb != Verb::Line && verb != Verb::Settle &&
          verb != Verb::Deliver && verb != Verb::Release)
        return true;
    }
    return std::ranges::any_of(
        hosts_, [](const auto& each) { return each->condition() != Condition::Running; });
  };
  if (options_.calm && !has_fault()) options_.calm();
  run(options_.broadcasts_until + kRecovery);
  if (options_.unanswered && !has_fault()) await_replies();
}

void World::check_links() {
  if (options_.unanswered) await_replies();
  if (!violation()) checkers_.healthy.check_arrived(hosts_);
  const auto changes_paths = [](const Action& each) { return each.verb == Verb::Poor; };
  if (options_.healthy && !violation() &&
      std::none_of(actions_.begin(), actions_.end(), changes_paths))
    checkers_.healthy.check_waits(hosts_, network_);
  if (!violation()) convergence_.check(hosts_, agenda_.now(), options_.restless);
  if (!violation())
    check_limits(hosts_, states_, options_.network, agenda_.now(), checkers_.findings);
}

void World::finish_recording() {
  Recording* const recording = witness_.recording();
  if (!recording) return;
  for (const auto& each : hosts_)
    if (each->condition() != Condition::Gone) recording->lives(each->id());
  if (violation()) recording->broken(agenda_.now(), *violation());
  recording->finish();
}

void World::expect(const Event& soon) {
  if (soon.kind == Kind::Wake) return host(soon.a).expect_turn();
  network_.expect(soon);
}

void World::happen(const Event& event) {
  switch (event.kind) {
    case Kind::Wake:
      return turn(host(event.a));
    case Kind::Ends:
      return injector_.end(event.token);
    case Kind::Unseen:
      return liveness_.check_unseen(event.token);
    case Kind::Back:
      return liveness_.check_back(event);
    case Kind::Left:
      return liveness_.check_left(event);
    case Kind::Workload:
      return outsiders_.speak(host(event.a), event.token);
    case Kind::Forgery:
      return injector_.let_forge(event.token);
    case Kind::Rest:
      return outsiders_.let_rest(host(event.a));
    case Kind::Meet:
      return checkers_.healthy.check_met(agenda_.now(), hosts_);
    case Kind::Again:
      return lives_.start_again(host(event.a), event.token);
    case Kind::Calm:
      return options_.calm();
    case Kind::Arrival:
    case Kind::Outcome:
    case Kind::Unreachable:
    case Kind::Handshake:
    case Kind::Reset:
    case Kind::Room:
    case Kind::Stray:
      return network_.happen(event);
  }
}

void World::turn(Host& host) {
  if (!host.turn_is_due()) return;
  const std::uint64_t changes = witness_.changes();
  checkers_.contract.turn_begins(host);
  host.turn();
  if (host.condition() == Condition::Running) {
    const base::Time now = host.clock().local(agenda_.now());
    checkers_.contract.turn_ends(host, now);
    checkers_.farewells.turned(host, now);
    checkers_.ledgers.turned(host);
    if (witness_.changes() != changes) outsiders_.hear_news(host);
    liveness_.look_at_left();
    return;
  }
  lives_.ended_by_itself(host);
}

Processes::Condition World::condition(NodeId node) const {
  return hosts_[node.value]->condition();
}

void World::report(NodeId node, NodeId peer, Report what) {
  host(node).report(peer, what);
}

void World::wake(NodeId node) {
  host(node).wake(agenda_.now());
}

}  // namespace ovid::sim
