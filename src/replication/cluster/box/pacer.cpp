#include "replication/cluster/box/pacer.hpp"

#include <algorithm>
#include <chrono>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

/// The lower bound is two steps of an application, which keep a shard busy during a fast commit.
constexpr base::Duration kPacedCostMin = std::chrono::milliseconds(10);
constexpr base::Duration kPacedCostMax = std::chrono::milliseconds(100);
/// A group commits no more in a round trip, and on a slow network more would delay other calls.
constexpr std::size_t kPacedBytesMax = std::size_t{256} << 10;
/// The costs of the past say little about a new burst. So a queue opens this many calls, and one
/// more for each recent result.
constexpr std::size_t kFirstPacedCalls = 4;
constexpr double kPacedSampleWeight = 0.125;

}  // namespace

/// The cost of a call may depend on its size or not, so the higher estimate counts.
base::Duration Pacer::Queue::load() const {
  const double by_size = mean_bytes > 0 ? static_cast<double>(bytes) / mean_bytes : 0;
  return std::chrono::duration_cast<base::Duration>(std::chrono::duration<double, std::nano>(
      mean_cost_ns * std::max(by_size, static_cast<double>(calls))));
}

bool Pacer::has_room() const {
  base::Duration load{};
  std::size_t bytes = 0;
  for (const auto& [id, queue] : queues_) {
    load += queue.load();
    bytes += queue.bytes;
  }
  const base::Duration budget = std::clamp(round_trip_ / 2, kPacedCostMin, kPacedCostMax);
  return load < budget / static_cast<std::int64_t>(senders_) && bytes < kPacedBytesMax;
}

/// Each queue may always have one call open, and any room goes to the queue with the least load.
std::optional<Pacer::Ticket> Pacer::release() {
  Queue* next = nullptr;
  for (auto& [id, queue] : queues_) {
    if (queue.held.empty()) continue;
    const bool may_open =
        queue.calls == 0 || (queue.calls < kFirstPacedCalls + queue.results && has_room());
    if (may_open && (!next || queue.load() < next->load())) next = &queue;
  }
  if (!next) return std::nullopt;
  const Ticket ticket = next->held.front();
  next->held.pop_front();
  return ticket;
}

void Pacer::open(std::uint64_t number, BackgroundQueue queue, std::size_t bytes, base::Time now) {
  const bool is_new = open_.emplace(number, Open{queue, bytes, now}).second;
  base::check(is_new, "a call is opened once");
  ++queues_[queue].calls;
  queues_[queue].bytes += bytes;
}

void Pacer::measure(std::uint64_t number, base::Duration cost, std::uint64_t senders,
                    base::Time now) {
  const auto found = open_.find(number);
  if (found == open_.end()) return;
  const Open& call = found->second;
  Queue& queue = queues_.at(call.queue);
  const std::chrono::duration<double, std::nano> sample =
      std::clamp(cost, base::Duration(), Calls::kReplyTimeout);
  queue.mean_cost_ns += kPacedSampleWeight * (sample.count() - queue.mean_cost_ns);
  queue.mean_bytes += kPacedSampleWeight * (static_cast<double>(call.bytes) - queue.mean_bytes);
  round_trip_ = now - call.at;
  senders_ = std::clamp<std::uint64_t>(senders, 1, base::kNodesMax);
}

void Pacer::close(std::uint64_t number, bool has_result) {
  const auto found = open_.find(number);
  if (found == open_.end()) return;
  Queue& queue = queues_.at(found->second.queue);
  base::check(queue.calls > 0 && queue.bytes >= found->second.bytes,
              "a queue counts all of its open calls");
  --queue.calls;
  queue.bytes -= found->second.bytes;
  queue.results += has_result ? 1 : 0;
  open_.erase(found);
  base::check(queue.calls > 0 || queue.bytes == 0, "the bytes of a queue add up");
}

void Pacer::tick() {
  for (auto& [id, queue] : queues_) queue.results /= 2;
}

}  // namespace ovid::cluster
