#include "runtime/operator/salvage/senders.hpp"

#include <algorithm>
#include <variant>

#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::salvage {
namespace {

std::uint64_t text_key(const LoggedCall& call) {
  return base::text_hash(call.request.text, call.sender.second);
}

}  // namespace

std::vector<LoggedCall> calls_in(const cluster::Requests& requests) {
  std::vector<LoggedCall> calls;
  for (const cluster::Request& each : requests.calls)
    calls.push_back({name_of(requests, each),
                     {0, requests.box},
                     requests.session,
                     requests.after > requests.received ? requests.after : 0,
                     each});
  return calls;
}

std::vector<LoggedCall> calls_in(const cluster::Packet& packet) {
  std::vector<LoggedCall> calls;
  for (const cluster::Numbered& each : packet.messages)
    calls.push_back({name_of(packet, each),
                     {packet.from, packet.sender.life},
                     packet.sender.count + packet.receiver.count,
                     packet.after,
                     {each.number, packet.routed, each.text, each.slots},
                     each.port});
  return calls;
}

std::vector<LoggedCall> calls_in(const cluster::Entry& entry) {
  if (const auto* requests = std::get_if<cluster::Requests>(&entry)) return calls_in(*requests);
  if (const auto* packet = std::get_if<cluster::Packet>(&entry)) return calls_in(*packet);
  return {};
}

Senders::Senders(const cluster::Machine& machine, std::span<const Batch> batches) {
  for (const auto& [box, session] : machine.state().calls.sessions()) {
    sessions_[{0, box}] = {session.id, session.executed, session.executed};
    incarnations_[box] = session.incarnation;
  }
  for (const auto& [peer, agent] : machine.wiring().peers) {
    const cluster::PeerSession& known = machine.state().channels.session(peer);
    sessions_[{peer, known.peer.life}] = {known.own.count + known.peer.count, known.received,
                                          known.received};
  }
  for (const Batch& batch : batches)
    for (const cluster::Entry& entry : batch.entries)
      for (const LoggedCall& call : calls_in(entry)) {
        ++copies_[call.name];
        cluster::Version& routed = last_routed_[text_key(call)];
        routed = std::max(routed, call.request.routed);
      }
}

void Senders::meet(const cluster::Requests& requests) {
  if (std::exchange(incarnations_[requests.box], requests.incarnation) != requests.incarnation)
    sessions_[{0, requests.box}].has_ended = true;
}

bool Senders::take_copy(const LoggedCall& call) {
  std::size_t& copies = copies_.at(call.name);
  base::check(copies > 0, "each copy of a call is taken once");
  return --copies == 0;
}

bool Senders::is_open(const LoggedCall& call) {
  Session& session = sessions_[call.sender];
  if (call.session > session.id) session = {call.session};
  return call.session == session.id && call.request.number > session.inherited &&
         !session.executed.contains(call.request.number);
}

bool Senders::is_next(const LoggedCall& call) const {
  const Session& session = sessions_.at(call.sender);
  return !session.has_ended && call.after <= session.highest &&
         call.request.number > session.highest;
}

void Senders::close(const LoggedCall& call) {
  Session& session = sessions_.at(call.sender);
  base::check(call.session == session.id, "only a call of the latest session has a turn");
  const bool is_first_turn = session.executed.insert(call.request.number).second;
  base::check(is_first_turn && call.request.number > session.inherited, "a call has one turn");
  session.highest = std::max(session.highest, call.request.number);
}

bool Senders::is_rerouted(const LoggedCall& call) const {
  return last_routed_.at(text_key(call)) > call.request.routed;
}

}  // namespace ovid::salvage
