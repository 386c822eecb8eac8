#include "agents/entities/relay/lanes.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>

#include "agents/entities/transaction.hpp"
#include "core/base/check.hpp"
#include "core/base/numbers.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kOfferedMessagesMin = 4;
constexpr std::size_t kOpenDeliveriesMax = 8;
/// Only a delivery of a single message is larger.
constexpr std::size_t kDeliveryBytesMax = std::size_t{128} << 10;
/// These bound what one delivery announces, and what it reads for that.
constexpr std::size_t kAnnouncedBytesMax = std::size_t{32} << 10;
constexpr std::size_t kAnnouncementReadBytesMax = std::size_t{8} << 20;
constexpr std::size_t kAcknowledgementsMax = 4096;
/// Nothing waits for an acknowledgement, so they are collected for this long.
constexpr base::Duration kAcknowledgementDelay = std::chrono::milliseconds(100);

}  // namespace

bool Lanes::Requester::schedule(bool is_only_entry) {
  if (state != State::Idle) return false;
  base::check(is_only_entry, "a queue with entries has a timer or an open request");
  state = State::Scheduled;
  return true;
}

bool Lanes::Requester::close(bool has_succeeded, bool has_entries) {
  base::check(state == State::Open, "a reply belongs to the one open request of its queue");
  failures = has_succeeded ? 0 : failures + 1;
  state = has_entries ? State::Scheduled : State::Idle;
  return has_entries;
}

void Lanes::add(OutboxId message, Partition receiver, std::uint64_t topic) {
  base::check(message.sequence > last_added_[message.partition],
              "the messages of a partition are added once, in the order of their sequence numbers");
  last_added_[message.partition] = message.sequence;
  Undelivered& queue = undelivered_[receiver];
  const bool was_empty = queue.lanes.empty();
  queue.lanes[message.partition].push_back({message.sequence, topic});
  if (queue.requester.schedule(was_empty)) deliveries_.set(receiver, box_.now());
}

void Lanes::forget(Partition sender) {
  last_added_[sender] = 0;
  for (Undelivered& queue : undelivered_) queue.lanes.erase(sender);
}

void Lanes::work(const table::Table& committed) {
  while (const auto receiver = deliveries_.pop_due(box_.now())) deliver(*receiver, committed);
  for (const Partition receiver : overlapping_)
    if (const std::size_t open = undelivered_[receiver].open;
        open > 0 && open < kOpenDeliveriesMax && calls_.has_forwarded(Deliver{receiver}))
      deliver(receiver, committed);
  while (const auto sender = acknowledgements_.pop_due(box_.now())) acknowledge(*sender);
}

std::vector<OutboxId> Lanes::offer(Undelivered& queue, const table::Table& committed,
                                   Deliver& request) {
  std::vector<OutboxId> offered;
  std::size_t bytes = 0;
  auto lane = queue.lanes.lower_bound(queue.next_sender);
  for (std::size_t left = queue.lanes.size(); left > 0 && offered.size() < queue.offered_max;
       --left) {
    if (lane == queue.lanes.end()) lane = queue.lanes.begin();
    auto& [sender, sequences] = *lane;
    const std::size_t end = offered.size() + (queue.offered_max - offered.size() + left - 1) / left;
    for (auto each = sequences.begin(); each != sequences.end() && offered.size() < end;) {
      auto message = committed.find(outbox_key(sender, each->sequence));
      if (!message) message = committed.find(tombstone_key(sender, each->sequence));
      if (!message) {  // Another relay has acknowledged it.
        each = sequences.erase(each);
        continue;
      }
      bytes += message->size();
      if (bytes > kDeliveryBytesMax && !offered.empty()) return offered;
      request.messages.push_back(*message);
      offered.push_back({sender, (each++)->sequence});
    }
    lane = sequences.empty() ? queue.lanes.erase(lane) : std::next(lane);
  }
  return offered;
}

std::vector<Message> Lanes::announce(Undelivered& queue, const table::Table& committed) {
  std::vector<Message> waiting;
  std::size_t read = 0;
  std::size_t bytes = 0;
  const OutboxId from = std::exchange(queue.announces_from, {});
  for (auto lane = queue.lanes.lower_bound(from.partition); lane != queue.lanes.end(); ++lane) {
    std::set<std::uint64_t> topics;
    for (const auto& [sequence, topic] : lane->second) {
      const OutboxId id{lane->first, sequence};
      if (topic == 0 || !topics.insert(topic).second || id < from) continue;
      if (bytes >= kAnnouncedBytesMax || read >= kAnnouncementReadBytesMax) {
        queue.announces_from = id;
        return waiting;
      }
      auto outgoing = read_record<Outgoing>(committed, outbox_key(id.partition, sequence));
      if (!outgoing) {  // An operator has dropped it, so the topic's next message is the first.
        topics.erase(topic);
        continue;
      }
      Event& event = waiting.emplace_back(std::get<Message>(*std::move(outgoing))).event;
      waiting.back().trace = {};
      read += event.arguments.size();
      event.arguments = event.method == kReplyMethod ? "[null," + member_of(event) + "]" : "[]";
      bytes += cluster::encode(waiting.back()).size();
    }
  }
  return waiting;
}

void Lanes::deliver(Partition receiver, const table::Table& committed) {
  Undelivered& queue = undelivered_[receiver];
  base::check(queue.requester.state == (queue.open > 0 ? State::Open : State::Scheduled),
              "a delivery is scheduled, or overlaps an open one");
  Deliver request{receiver};
  const std::vector<OutboxId> offered = offer(queue, committed, request);
  base::check(offered.empty() == queue.lanes.empty(), "each lane has a message to offer");
  // Each open delivery is expected to get a message accepted.
  const bool is_needed = offered.size() > queue.open;
  if (is_needed) ++queue.open;
  queue.requester.state = queue.open > 0 ? State::Open : State::Idle;
  if (!is_needed) return;
  if (queue.open > 1) box_.count_state("deliveries overlapped");
  if (queue.is_blocked) request.waiting = announce(queue, committed);
  calls_.call(request, [this, receiver, offered](const std::optional<std::string>& reply) {
    const std::size_t accepted = reply ? base::numbers::whole<std::size_t>(*reply).value_or(0) : 0;
    undelivered_[receiver].is_blocked = reply && accepted == 0;
    delivered(receiver, offered, std::min(accepted, offered.size()));
  });
}

void Lanes::delivered(Partition receiver, const std::vector<OutboxId>& offered,
                      std::size_t accepted) {
  Undelivered& queue = undelivered_[receiver];
  for (std::size_t i = 0; i < accepted; ++i) {
    const auto [sender, sequence] = offered[i];
    const auto lane = queue.lanes.find(sender);
    // The shard may have lost the sender's partition since the request.
    if (lane == queue.lanes.end() || lane->second.front().sequence != sequence) continue;
    lane->second.pop_front();
    if (lane->second.empty()) queue.lanes.erase(lane);
    Unacknowledged& done = unacknowledged_[sender];
    done.sequences.push_back(sequence);
    if (done.requester.schedule(done.sequences.size() == 1))
      acknowledgements_.set(sender, box_.now() + kAcknowledgementDelay);
  }
  // A lane has had its turn if it got a message accepted, or if it was first and got none.
  queue.next_sender =
      static_cast<Partition>(offered[accepted > 0 ? accepted - 1 : 0].partition + 1);
  queue.offered_max = std::clamp(2 * (accepted < offered.size() ? accepted : queue.offered_max),
                                 kOfferedMessagesMin, kDeliveryMessagesMax);
  if (accepted > 0 && accepted < offered.size())
    overlapping_.insert(receiver);
  else
    overlapping_.erase(receiver);
  if (--queue.open == 0 && queue.requester.close(accepted > 0, !queue.lanes.empty()))
    deliveries_.set(
        receiver,
        box_.now() + (accepted > 0 ? base::Duration() : request_backoff(queue.requester.failures)));
}

/// An acknowledgement stays true if its partition moves, and the router finds the new shard.
void Lanes::acknowledge(Partition sender) {
  Unacknowledged& queue = unacknowledged_[sender];
  std::deque<std::uint64_t>& sequences = queue.sequences;
  base::check(queue.requester.state == State::Scheduled,
              "only a scheduled acknowledgement has a timer");
  base::check(!sequences.empty(), "an acknowledgement is scheduled for some message");
  queue.requester.state = State::Open;
  const auto count = static_cast<std::ptrdiff_t>(std::min(sequences.size(), kAcknowledgementsMax));
  const Acknowledge request{sender, {sequences.begin(), sequences.begin() + count}};
  calls_.call(request, [this, sender, count, &queue](const std::optional<std::string>& reply) {
    base::check(count <= std::ssize(queue.sequences), "only its reply ends an acknowledgement");
    if (reply) queue.sequences.erase(queue.sequences.begin(), queue.sequences.begin() + count);
    if (queue.requester.close(reply.has_value(), !queue.sequences.empty()))
      acknowledgements_.set(
          sender,
          box_.now() + (reply ? kAcknowledgementDelay : request_backoff(queue.requester.failures)));
  });
}

}  // namespace ovid::entities
