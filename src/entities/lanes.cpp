#include "entities/lanes.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "core/base/check.hpp"
#include "core/base/numbers.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kDeliveryMessagesMax = 128;
/// Only a delivery of a single message is larger.
constexpr std::size_t kDeliveryBytesMax = std::size_t{128} << 10;
constexpr std::size_t kAcknowledgementsMax = 4096;
/// Nothing waits for an acknowledgement, so they are collected for this long.
constexpr base::Duration kAcknowledgementDelay = std::chrono::milliseconds(100);

}  // namespace

template <typename Entry>
bool Lanes::push(Queue<Entry>& queue, Entry entry) {
  queue.entries.push_back(entry);
  if (queue.state != State::Idle) return false;
  base::check(queue.entries.size() == 1, "a queue with entries has a timer or an open request");
  queue.state = State::Scheduled;
  return true;
}

template <typename Entry>
bool Lanes::close(Queue<Entry>& queue, bool has_succeeded) {
  base::check(queue.state == State::Open, "a reply belongs to the one open request of its queue");
  queue.failures = has_succeeded ? 0 : queue.failures + 1;
  queue.state = queue.entries.empty() ? State::Idle : State::Scheduled;
  return queue.state == State::Scheduled;
}

void Lanes::add(OutboxId message, Partition receiver) {
  base::check(message.sequence > last_added_[message.partition],
              "the messages of a partition are added once, in the order of their sequence numbers");
  last_added_[message.partition] = message.sequence;
  if (push(undelivered_[receiver], message)) deliveries_.set(receiver, box_.now());
}

void Lanes::forget(Partition sender) {
  last_added_[sender] = 0;
  for (Queue<OutboxId>& queue : undelivered_)
    std::erase_if(queue.entries, [&](OutboxId each) { return each.partition == sender; });
}

void Lanes::work(const table::Table& committed) {
  while (const auto receiver = deliveries_.pop_due(box_.now())) deliver(*receiver, committed);
  while (const auto sender = acknowledgements_.pop_due(box_.now())) acknowledge(*sender);
}

void Lanes::deliver(Partition receiver, const table::Table& committed) {
  Queue<OutboxId>& queue = undelivered_[receiver];
  base::check(queue.state == State::Scheduled, "only a scheduled delivery has a timer");
  Deliver request{receiver};
  std::vector<OutboxId> offered;
  std::size_t bytes = 0;
  for (auto each = queue.entries.begin();
       each != queue.entries.end() && offered.size() < kDeliveryMessagesMax;) {
    auto message = committed.find(outbox_key(each->partition, each->sequence));
    if (!message) message = committed.find(tombstone_key(each->partition, each->sequence));
    if (!message) {  // Another relay has acknowledged it.
      each = queue.entries.erase(each);
      continue;
    }
    bytes += message->size();
    if (bytes > kDeliveryBytesMax && !offered.empty()) break;
    request.messages.push_back(*message);
    offered.push_back(*each++);
  }
  queue.state = offered.empty() ? State::Idle : State::Open;
  if (offered.empty()) return;
  calls_.call(request, [this, receiver, offered](const std::optional<std::string>& reply) {
    delivered(receiver, offered, reply ? base::numbers::whole<std::size_t>(*reply).value_or(0) : 0);
  });
}

void Lanes::delivered(Partition receiver, const std::vector<OutboxId>& offered,
                      std::size_t accepted) {
  Queue<OutboxId>& queue = undelivered_[receiver];
  for (std::size_t i = 0; i < std::min(accepted, offered.size()); ++i) {
    // The shard may have lost the sender's partition since the request.
    if (queue.entries.empty() || queue.entries.front() != offered[i]) continue;
    queue.entries.pop_front();
    if (push(unacknowledged_[offered[i].partition], offered[i].sequence))
      acknowledgements_.set(offered[i].partition, box_.now() + kAcknowledgementDelay);
  }
  if (close(queue, accepted > 0))
    deliveries_.set(
        receiver, box_.now() + (accepted > 0 ? base::Duration() : request_backoff(queue.failures)));
}

/// An acknowledgement stays true if its partition moves, and the router finds the new shard.
void Lanes::acknowledge(Partition sender) {
  Queue<std::uint64_t>& queue = unacknowledged_[sender];
  base::check(queue.state == State::Scheduled, "only a scheduled acknowledgement has a timer");
  base::check(!queue.entries.empty(), "an acknowledgement is scheduled for some message");
  queue.state = State::Open;
  const auto count =
      static_cast<std::ptrdiff_t>(std::min(queue.entries.size(), kAcknowledgementsMax));
  const Acknowledge request{sender, {queue.entries.begin(), queue.entries.begin() + count}};
  calls_.call(request, [this, sender, count, &queue](const std::optional<std::string>& reply) {
    base::check(count <= std::ssize(queue.entries), "only its reply ends an acknowledgement");
    if (reply) queue.entries.erase(queue.entries.begin(), queue.entries.begin() + count);
    if (close(queue, reply.has_value()))
      acknowledgements_.set(
          sender, box_.now() + (reply ? kAcknowledgementDelay : request_backoff(queue.failures)));
  });
}

}  // namespace ovid::entities
