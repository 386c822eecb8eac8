#include "verify/sim/checkers/contract_checker.hpp"

#include <algorithm>
#include <cstddef>
#include <set>

#include <fmt/format.h>

#include "core/base/match.hpp"

namespace ovid::sim {
namespace {

/// The limit of the contract (agent/effects.hpp).
constexpr std::size_t kLocalPerTurn = 64;

}  // namespace

void ContractChecker::broken(const Host& host, const std::string& what) {
  findings_.broken(fmt::format("{}: {}", findings_.names().title(host.id()), what));
}

void ContractChecker::event(Host& host, base::Time local, agent::AgentId agent,
                            const agent::Event& event) {
  if (node(host).crashed)
    return broken(host, fmt::format("an agent is stepped after a crash: {}", text_of(event)));
  std::visit(base::Match{
                 [&](const agent::Start& e) { started(host, agent, e); },
                 [&](const agent::Message& e) {
                   if (e.from.node == host.id()) message(host, agent, e);
                 },
                 [&](const agent::Timer& e) { fired(host, local, agent, e.id); },
                 [](const auto&) {},
             },
             event);
}

void ContractChecker::Kept::add(const Write& write) {
  if (write.checkpoint) {
    checkpoint = write.value;
    appended.clear();
  } else {
    appended.push_back(write.value);
  }
}

/// The agent must have recovered what one of the possible logs has of it. From now on only the logs
/// of which this is true are possible.
void ContractChecker::started(Host& host, agent::AgentId agent, const agent::Start& start) {
  Node& n = node(host);
  if (!start.recovered) return broken(host, "starts without its store");
  Kept recovered;
  if (start.recovered->checkpoint) recovered.checkpoint = *start.recovered->checkpoint;
  recovered.appended.assign(start.recovered->appended.begin(), start.recovered->appended.end());
  const Kept& durable = n.durable[agent];
  std::erase_if(n.since, [&](const Log& log) {
    Kept kept = durable;
    for (const Write& write : log)
      if (write.agent == agent) kept.add(write);
    return kept != recovered;
  });
  if (!n.since.empty()) return;
  n.since.assign(1, Log());
  broken(host, fmt::format("agent {} recovers state that it did not write: {} values after {}",
                           agent.value, recovered.appended.size(),
                           recovered.checkpoint ? "a checkpoint" : "no checkpoint"));
}

/// All agents have started, so the logs that are still possible differ in nothing that an agent
/// recovers.
void ContractChecker::settle(Node& node) {
  for (const Write& write : node.since.front()) node.durable[write.agent].add(write);
  node.since.assign(1, Log());
}

void ContractChecker::message(Host& host, agent::AgentId agent, const agent::Message& message) {
  Node& n = node(host);
  const auto found = std::find_if(n.local.begin(), n.local.end(),
                                  [&](const Local& each) { return each.from == message.from; });
  if (found == n.local.end() || found->turn == n.turn)
    return broken(host, "a message to itself arrives that was not sent before this turn");
  const Local sent = std::move(*found);
  n.local.erase(found);
  if (sent.to != agent || sent.contents != message.contents)
    broken(host, "messages to itself arrive out of order");
  if (sent.value > n.free)
    broken(host, "a message to itself arrives before earlier appends are durable");
  if (++n.local_in_turn > kLocalPerTurn)
    broken(host, fmt::format("more than {} messages to itself in a turn", kLocalPerTurn));
}

void ContractChecker::fired(Host& host, base::Time local, agent::AgentId agent, agent::TimerId id) {
  Node& n = node(host);
  const auto found = n.timers.find({agent, id});
  if (found == n.timers.end())
    return broken(host, fmt::format("timer {} fires but is not set", id.value));
  if (local < found->second.min) broken(host, fmt::format("timer {} fires early", id.value));
  n.timers.erase(found);
}

void ContractChecker::effect(Host& host, base::Time local, agent::AgentId agent,
                             const agent::Effect& effect) {
  Node& n = node(host);
  const auto shortest = base::Duration(1);
  std::visit(base::Match{
                 [&](const agent::Send& e) {
                   const auto* address = std::get_if<agent::Address>(&e.to);
                   if (address && address->node == host.id())
                     n.local.push_back({n.turn,
                                        commits_.last(host.id(), agent),
                                        {host.id(), agent},
                                        address->agent,
                                        e.contents});
                 },
                 [&](const agent::SetTimer& e) {
                   n.timers[{agent, e.id}] = {local + e.min, local + std::max(shortest, e.max)};
                 },
                 [&](const agent::CancelTimer& e) {
                   n.timers.erase({agent, e.id});
                 },
                 [&](const agent::Append& e) {
                   n.unsynced.push_back({agent, false, e.value});
                   commits_.appended(host.id(), agent);
                 },
                 [&](const agent::Checkpoint& e) {
                   n.unsynced.push_back({agent, true, e.value});
                   commits_.appended(host.id(), agent);
                 },
                 [&](const agent::CrashNode& e) {
                   n.crashed = e.how;
                   if (e.how == agent::Crash::AtOnce) n.unsynced.resize(n.asked);
                 },
                 [&](const agent::Reply& e) {
                   if (host.keeps_values())
                     n.replies.push_back({commits_.last(host.id(), agent), agent, e.text});
                 },
                 [](const agent::Note&) {},
             },
             effect);
}

void ContractChecker::sync_begins(Host& host) {
  Node& n = node(host);
  if (++n.syncs_in_turn > 1) broken(host, "more than one sync in a turn");
  n.asked = n.unsynced.size();
}

void ContractChecker::synced(Host& host, std::size_t values, base::Time local) {
  Node& n = node(host);
  const auto end = n.unsynced.begin() + static_cast<std::ptrdiff_t>(values);
  for (Log& log : n.since) log.insert(log.end(), n.unsynced.begin(), end);
  n.unsynced.erase(n.unsynced.begin(), end);
  n.asked -= values;
  n.syncs_in_turn = 0;  // an agent::Platform tells its agent, which may write again
  commits_.synced(host.id(), values, local);
}

void ContractChecker::leaves(Host& host) {
  if (node(host).crashed == agent::Crash::AtOnce)
    broken(host, "output is sent after an immediate crash");
}

/// A reply leaves. It must be the oldest one of some agent, and free to go. The only replies that
/// no agent gives are those to `ledger`.
void ContractChecker::reply(Host& host, const base::Rope& text) {
  Node& n = node(host);
  if (!host.keeps_values()) return;
  const std::string said = base::flatten(text);
  std::set<agent::AgentId> seen;
  const Reply* early = nullptr;
  for (auto each = n.replies.begin(); each != n.replies.end(); ++each) {
    if (!seen.insert(each->from).second || each->text != said) continue;
    if (each->value <= commits_.durable(host.id())) {
      n.replies.erase(each);
      return;
    }
    early = &*each;
  }
  if (early) return broken(host, "a reply leaves before earlier appends are durable");
  if (!said.starts_with("ledger")) broken(host, "replies are sent out of order");
}

void ContractChecker::turn_begins(Host& host) {
  Node& n = node(host);
  if (!n.crashed) settle(n);
  ++n.turn;
  n.local_in_turn = 0;
  n.syncs_in_turn = 0;
  n.free = commits_.durable(host.id());
}

void ContractChecker::turn_ends(Host& host, base::Time local) {
  const Node& n = node(host);
  if (n.crashed) return;
  if (n.asked < n.unsynced.size())
    broken(host, "a turn ends without requesting a sync of its appends");
  if (n.local_in_turn < kLocalPerTurn &&
      std::any_of(n.local.begin(), n.local.end(),
                  [&](const Local& each) { return each.turn < n.turn && each.value <= n.free; }))
    broken(host, "a message to itself does not arrive in the next turn");
  if (!n.replies.empty() && n.replies.front().value <= commits_.durable(host.id()))
    broken(host, "a reply does not leave although everything before it is durable");
  for (const auto& [key, timer] : n.timers)
    if (timer.max <= local) broken(host, fmt::format("timer {} does not fire", key.second.value));
}

void ContractChecker::ends(const Host& host) {
  const Node& n = nodes_[host.id().value];
  if (n.crashed != agent::Crash::WhenSent) return;
  if (!n.unsynced.empty()) broken(host, "exited before everything was durable");
  if (!n.replies.empty()) broken(host, "exited before every reply was sent");
}

/// Of what was not durable, the first few values are kept or none. A crash "at once" has lost those
/// of its turn already.
void ContractChecker::ended(base::NodeId id) {
  Node& n = nodes_[id.value];
  std::vector<Log> possible;
  for (const Log& log : n.since) {
    possible.push_back(log);
    for (const Write& write : n.unsynced) {
      possible.push_back(possible.back());
      possible.back().push_back(write);
    }
  }
  n.since = std::move(possible);
  n.unsynced.clear();
  n.asked = 0;
  n.timers.clear();
  n.local.clear();
  n.replies.clear();
  commits_.ended(id);
  n.crashed.reset();
  n.turn = 0;
  n.syncs_in_turn = 0;  // the next process begins before its first turn
}

}  // namespace ovid::sim
