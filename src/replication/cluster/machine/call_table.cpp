#include "replication/cluster/machine/call_table.hpp"

#include <cstddef>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kResultBytesMax = std::size_t{8} << 20;
constexpr std::size_t kCallPorts = 65536 - agent::kFirstCallPort;

bool is_full(const CallSession& session, std::size_t counted_bytes_min) {
  if (session.result_bytes <= kResultBytesMax) return false;
  std::size_t counted = 0;
  for (const auto& [number, result] : session.results)
    if (result.text.size() >= counted_bytes_min) counted += result.text.size();
  return counted > kResultBytesMax;
}

}  // namespace

Results& CallTable::response(BoxNumber box, Outbox out) const {
  const CallSession& session = sessions_.at(box);
  Results& results = (*out)[session.id];
  results.box = box;
  results.incarnation = session.incarnation;
  results.session = session.id;
  results.executed = session.executed;
  return results;
}

bool CallTable::accept(const Requests& requests, Outbox out) {
  CallSession& session = sessions_[requests.box];
  if (session.incarnation != requests.incarnation)
    session = {requests.incarnation, ++last_session_};
  Results* const results = out ? &response(requests.box, out) : nullptr;
  if (requests.session != session.id) return false;

  std::erase_if(session.results, [&](const auto& each) {
    if (each.first > requests.received || requests.waiting.contains(each.first)) return false;
    session.result_bytes -= each.second.text.size();
    return true;
  });
  base::check(!session.results.empty() || session.result_bytes == 0, "result bytes add up");
  session.open = requests.waiting.size() + session.executed - requests.received;
  if (std::exchange(session.attempt, requests.attempt) != requests.attempt && results)
    results->results = session.results;
  if (requests.after <= session.executed) return true;
  if (results) results->refused = requests.attempt;
  return false;
}

bool CallTable::admit(BoxNumber box, std::uint64_t number, Outbox out,
                      std::size_t counted_bytes_min) {
  CallSession& session = sessions_.at(box);
  if (number <= session.executed) return false;
  if (is_full(session, counted_bytes_min)) {
    refuse(box, out);
    return false;
  }
  session.executed = number;
  ++session.open;
  if (out) response(box, out);
  return true;
}

void CallTable::postpone(std::uint16_t port, std::uint64_t executed, Outbox out) {
  const Borrower call = ports_.extract(port).mapped();
  CallSession& session = sessions_.at(call.box);
  base::check(call.number == session.executed, "only the latest call of a session is postponed");
  session.executed = executed;
  --session.open;
  if (out) response(call.box, out);
}

void CallTable::refuse(BoxNumber box, Outbox out) const {
  if (out) response(box, out).refused = sessions_.at(box).attempt;
}

void CallTable::finish(BoxNumber box, std::uint64_t number, Result result, Outbox out) {
  CallSession& session = sessions_.at(box);
  base::check(number <= session.executed, "only an admitted call has a result");
  if (out) response(box, out).results.emplace_back(number, result);
  session.result_bytes += result.text.size();
  session.results.emplace_back(number, std::move(result));
}

void CallTable::report_cost(BoxNumber box, std::uint64_t number, base::Duration cost,
                            Outbox out) const {
  if (!out) return;
  response(box, out).costs.emplace_back(number,
                                        std::chrono::floor<std::chrono::microseconds>(cost));
}

std::optional<std::uint16_t> CallTable::borrow(BoxNumber box, const Request& call,
                                               const std::set<std::uint16_t>& reserved) {
  if (ports_.size() + reserved.size() >= kCallPorts) return std::nullopt;
  do {
    last_port_ = static_cast<std::uint16_t>((last_port_ + 1) | agent::kFirstCallPort);
  } while (ports_.contains(last_port_) || reserved.contains(last_port_));
  ports_[last_port_] = {box, sessions_.at(box).id, call.number, call.slots};
  base::check(last_port_ >= agent::kFirstCallPort, "calls use only their range of ports");
  return last_port_;
}

bool CallTable::is_awaited(const Borrower& call) const {
  return call.session != 0 && sessions_.at(call.box).id == call.session;
}

bool CallTable::answer(std::uint16_t port, std::string text, Outbox out) {
  const auto found = ports_.find(port);
  if (found == ports_.end()) return false;
  if (found->second.others > 0) {
    --found->second.others;
    return true;
  }
  const Borrower call = found->second;
  ports_.erase(found);
  if (is_awaited(call)) finish(call.box, call.number, {Outcome::Replied, std::move(text)}, out);
  return true;
}

void CallTable::fail_open_calls(const std::string& why, Outbox out) {
  for (auto& [port, call] : ports_) {
    if (is_awaited(call)) finish(call.box, call.number, {Outcome::Unknown, why}, out);
    call.session = 0;
  }
}

std::set<std::uint16_t> CallTable::borrowed_ports(agent::SlotRange slots) const {
  std::set<std::uint16_t> ports;
  for (const auto& [port, call] : ports_)
    if (overlap(call.slots, slots)) ports.insert(port);
  return ports;
}

void CallTable::spread_ports(GroupId group) {
  constexpr std::uint64_t kStride = 20251;  // kCallPorts divided by the golden ratio
  last_port_ = static_cast<std::uint16_t>(last_port_ + group * kStride);
}

void CallTable::inherit_ports(const std::set<std::uint16_t>& ports, agent::SlotRange slots,
                              Outbox out) {
  for (const std::uint16_t port : ports) {
    const auto [at, was_free] = ports_.try_emplace(port, Borrower{.slots = slots});
    if (was_free) continue;
    Borrower& call = at->second;
    if (is_awaited(call))
      finish(call.box, call.number, {Outcome::Unknown, "the call was interrupted by a resharding"},
             out);
    call = {.others = call.others + 1};
  }
}

bool CallTable::leaks_ports() const {
  std::uint64_t open = 0;
  for (const auto& [box, session] : sessions_) open += session.open;
  return ports_.size() > 2 * open;
}

}  // namespace ovid::cluster
