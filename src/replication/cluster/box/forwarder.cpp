#include "replication/cluster/box/forwarder.hpp"

#include <algorithm>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kCallBatchBytes = std::size_t{64} << 10;
constexpr std::size_t kCallFlightBytes = std::size_t{1} << 20;
constexpr std::size_t kCallOverheadBytes = 32;
/// Calls wait for those in flight, as in Nagle's algorithm, because a commit costs far more than a
/// call. They go once they are as many, within these bounds, or after a delay, so that a long path
/// adds no round trip.
constexpr std::uint64_t kGatheredCallsMin = 16;
constexpr std::uint64_t kGatheredCallsMax = 128;
constexpr base::Duration kBatchDelayMax = std::chrono::milliseconds(10);
constexpr base::Duration kProbeInterval = 2 * kTick;

}  // namespace

Forwarder::Forwarder(Context& box, GroupId group, OnResult on_result,
                     std::pmr::memory_resource& memory)
    : box_(box),
      group_(group),
      is_keyed_(box.latest.groups.at(group).logging == Logging::Keyed),
      on_result_(std::move(on_result)),
      writes_(&memory),
      write_shedder_(box.settings.tuning.overload_wait, box.settings.tuning.overload_calls),
      reads_(&memory),
      read_shedder_(box.settings.tuning.overload_wait, box.settings.tuning.overload_calls) {
  review();
}

bool Forwarder::admits(bool read_only) {
  const OpenCalls& calls = read_only ? reads_ : writes_;
  return !is_keyed_ || calls.empty() ||
         shedder_of(calls).admits(calls.size(), calls.begin()->second.added_at, box_.now());
}

std::uint64_t Forwarder::add(Ticket ticket, std::string_view text, agent::SlotRange slots,
                             bool read_only) {
  OpenCalls& calls = read_only ? reads_ : writes_;
  const base::Time now = box_.now();
  if (calls.empty()) shedder_of(calls).resume(now);
  calls.emplace_hint(calls.end(), ++last_number_,
                     Open{ticket, box_.latest.version, text, slots, now});
  return last_number_;
}

bool Forwarder::withdraw(std::uint64_t number) {
  pacer_.close(number, false);
  if (reads_.erase(number) > 0) read_shedder_.close(false, box_.now());
  const auto call = writes_.extract(number);
  if (!call) return false;
  write_shedder_.close(false, box_.now());
  if (is_keyed_ && call.mapped().transmitted && number > executed_) withdrawn_.insert(number);
  return call.mapped().transmitted;
}

void Forwarder::finish(OpenCalls& calls, std::uint64_t number, Result result) {
  const bool is_oldest = !calls.empty() && calls.begin()->first == number;
  const auto call = is_oldest ? calls.begin() : calls.find(number);
  if (call == calls.end()) return;
  const Ticket ticket = call->second.ticket;
  calls.erase(call);
  pacer_.close(number, true);
  if (is_keyed_) shedder_of(calls).close(true, box_.now());
  on_result_(ticket, std::move(result));
}

void Forwarder::close() {
  for (OpenCalls* calls : {&writes_, &reads_})
    for (const auto& [number, call] : std::exchange(*calls, {}))
      on_result_(call.ticket, call.transmitted ? Result{Outcome::Unknown, "the group was replaced"}
                                               : Result{Outcome::Redirected});
}

void Forwarder::start_over() {
  ++attempt_;
  sent_ = executed_;
  in_flight_.clear();
  probes_ = true;
}

void Forwarder::enter_session(std::uint64_t session, bool is_own) {
  while (!writes_.empty() && writes_.begin()->second.transmitted)
    finish(writes_, writes_.begin()->first,
           {Outcome::Unknown, "the session with the agent has ended"});
  if (is_own && wants_session_ && writes_.empty()) box_.count_state("session opened during a move");
  session_ = session;
  is_open_ = is_own;
  executed_ = 0;
  start_over();
}

void Forwarder::receive(Results&& results) {
  if (results.session < session_) return;
  heard_at_ = box_.now();
  if (results.session > session_)
    enter_session(results.session, results.incarnation == box_.incarnation);
  if (!is_open_) return;
  executed_ = std::max(executed_, results.executed);
  for (const auto& [number, cost] : results.costs)
    pacer_.measure(number, cost, results.senders, box_.now());
  for (auto& [number, result] : results.results) finish(writes_, number, std::move(result));
  if (results.refused == attempt_) start_over();
}

void Forwarder::receive(ReadResults&& results) {
  if (results.batch != read_batch_) return;
  read_batch_ = 0;
  for (auto& [number, result] : results.results) finish(reads_, number, std::move(result));
  heard_at_ = box_.now();
}

void Forwarder::review() {
  const auto leader = leadership_of(box_.up, group_);
  if (std::exchange(leader_, leader) == leader) return;
  // Such a group forgets its sessions when its box restarts.
  if (!box_.latest.groups.at(group_).is_durable()) enter_session(0, false);
  if (leader && !writes_.empty() && writes_.begin()->second.transmitted)
    box_.count_state("call sent again after a failover");
  start_over();
  read_batch_ = 0;
}

void Forwarder::tick() {
  pacer_.tick();
  probes_ |= box_.now() >= sent_at_ + kProbeInterval;
}

void Forwarder::flush() {
  deadline_ = base::kNever;
  if (!leader_) return;
  if (!withdrawn_.empty()) flush_withdrawals();
  wants_session_ &= !is_open_ && box_.latest.move.has_value();
  // A write that a stopping box may never answer would end with an unknown outcome.
  if ((!writes_.empty() || wants_session_ || owes_acknowledgement_) &&
      (leader_->box == box_.self || !is_stopping(box_.up, leader_->box)))
    flush_writes();
  if (!reads_.empty() && (read_batch_ == 0 || reads_.begin()->first > last_read_)) flush_reads();
}

void Forwarder::flush_withdrawals() {
  const Withdrawal withdrawal{group_, box_.incarnation, std::exchange(withdrawn_, {})};
  if (const auto leader = box_.up.find(leader_->box);
      leader != box_.up.end() && leader->second.levels.max >= agent::kWithdrawalLevel)
    box_.post(leader_->box, tagged(withdrawal));
}

void Forwarder::flush_writes() {
  owes_acknowledgement_ = false;
  const auto unexecuted = writes_.upper_bound(executed_);
  while (!in_flight_.empty() &&
         (unexecuted == writes_.end() || in_flight_.front().first < unexecuted->first))
    in_flight_.pop_front();
  auto next = writes_.upper_bound(sent_);
  if (next == writes_.end() && !probes_) return;
  const std::uint64_t enough = std::clamp(sent_ - executed_, kGatheredCallsMin, kGatheredCallsMax);
  if (!probes_ && !in_flight_.empty() && last_number_ - sent_ < enough &&
      box_.now() < sent_at_ + kBatchDelayMax) {
    deadline_ = sent_at_ + kBatchDelayMax;
    return;
  }
  std::size_t flying = 0;
  for (const auto& [last, bytes] : in_flight_) flying += bytes;
  const auto can_send = [&] {
    return is_open_ && next != writes_.end() && flying < kCallFlightBytes;
  };
  while (std::exchange(probes_, false) || can_send()) {
    Requests batch{group_,   box_.self, box_.incarnation, is_open_ ? session_ : 0,
                   attempt_, executed_};
    for (auto each = writes_.begin(); each != unexecuted; ++each) batch.waiting.insert(each->first);
    if (next != writes_.begin()) batch.after = std::prev(next)->first;
    std::size_t bytes = 0;
    for (; can_send() && bytes < kCallBatchBytes; ++next) {
      auto& [number, call] = *next;
      base::check(number > sent_ && number > batch.after, "calls are sent in order");
      batch.calls.push_back({number, call.routed, call.text, call.slots,
                             box_.labels_records() ? call.ticket.first.value + 1 : 0});
      call.transmitted = true;
      bytes += call.text.size() + kCallOverheadBytes;
      sent_ = number;
    }
    if (bytes > 0) in_flight_.emplace_back(sent_, bytes);
    flying += bytes;
    sent_at_ = box_.now();
    box_.post(leader_->box, tagged(batch));
  }
}

void Forwarder::flush_reads() {
  read_batch_ = box_.next_nonzero();
  Reads batch{group_, read_batch_};
  std::size_t bytes = 0;
  for (const auto& [number, call] : reads_) {
    batch.calls.push_back({number, call.routed, call.text, call.slots});
    last_read_ = number;
    bytes += call.text.size() + kCallOverheadBytes;
    if (bytes >= kCallBatchBytes) break;
  }
  box_.post(leader_->box, tagged(batch));
}

}  // namespace ovid::cluster
