#include "entities/lanes.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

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

void Lanes::add(OutboxId message, Partition receiver) {
  Queue<OutboxId>& queue = undelivered_[receiver];
  queue.entries.push_back(message);
  if (!std::exchange(queue.is_active, true)) deliveries_.set(receiver, box_.now());
}

void Lanes::forget(Partition sender) {
  for (Queue<OutboxId>& queue : undelivered_)
    std::erase_if(queue.entries, [&](OutboxId each) { return each.partition == sender; });
}

void Lanes::work(const table::Table& committed) {
  while (const auto receiver = deliveries_.pop_due(box_.now())) deliver(*receiver, committed);
  while (const auto sender = acknowledgements_.pop_due(box_.now())) acknowledge(*sender);
}

void Lanes::deliver(Partition receiver, const table::Table& committed) {
  Queue<OutboxId>& queue = undelivered_[receiver];
  Deliver request{receiver};
  std::vector<OutboxId> offered;
  std::size_t bytes = 0;
  for (auto each = queue.entries.begin();
       each != queue.entries.end() && offered.size() < kDeliveryMessagesMax;) {
    const auto message = committed.find(outbox_key(each->partition, each->sequence));
    if (!message) {  // Another relay has acknowledged it.
      each = queue.entries.erase(each);
      continue;
    }
    bytes += message->size();
    if (bytes > kDeliveryBytesMax && !offered.empty()) break;
    request.messages.push_back(*message);
    offered.push_back(*each++);
  }
  queue.is_active = !offered.empty();
  if (offered.empty()) return;
  calls_.call(request, [this, receiver, offered](const std::optional<std::string>& reply) {
    delivered(receiver, offered, reply ? base::numbers::whole<std::size_t>(*reply).value_or(0) : 0);
  });
}

void Lanes::delivered(Partition receiver, const std::vector<OutboxId>& offered,
                      std::size_t accepted) {
  Queue<OutboxId>& queue = undelivered_[receiver];
  for (std::size_t i = 0; i < std::min(accepted, offered.size()); ++i) {
    if (queue.entries.empty() || queue.entries.front() != offered[i]) continue;  // It is forgotten.
    queue.entries.pop_front();
    Queue<std::uint64_t>& done = unacknowledged_[offered[i].partition];
    done.entries.push_back(offered[i].sequence);
    if (!std::exchange(done.is_active, true))
      acknowledgements_.set(offered[i].partition, box_.now() + kAcknowledgementDelay);
  }
  queue.failures = accepted > 0 ? 0 : queue.failures + 1;
  queue.is_active = !queue.entries.empty();
  if (queue.is_active)
    deliveries_.set(
        receiver, box_.now() + (accepted > 0 ? base::Duration() : request_backoff(queue.failures)));
}

/// An acknowledgement stays true if its partition moves, and the router finds the new shard.
void Lanes::acknowledge(Partition sender) {
  Queue<std::uint64_t>& queue = unacknowledged_[sender];
  const auto count =
      static_cast<std::ptrdiff_t>(std::min(queue.entries.size(), kAcknowledgementsMax));
  const Acknowledge request{sender, {queue.entries.begin(), queue.entries.begin() + count}};
  calls_.call(request, [this, sender, count, &queue](const std::optional<std::string>& reply) {
    if (reply) queue.entries.erase(queue.entries.begin(), queue.entries.begin() + count);
    queue.failures = reply ? 0 : queue.failures + 1;
    queue.is_active = !queue.entries.empty();
    if (queue.is_active)
      acknowledgements_.set(
          sender, box_.now() + (reply ? kAcknowledgementDelay : request_backoff(queue.failures)));
  });
}

}  // namespace ovid::entities
