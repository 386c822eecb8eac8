#include "agents/entities/host/tombstones.hpp"

#include <string>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::entities {

void drop_send(ShardStep& step, const Message& send) {
  base::check(step.rules.has_tombstones, "every box can read a tombstone");
  const Partition own = partition_of(send.from.key);
  step.records.erase(outbox_key(own, send.sequence));
  step.records.put(tombstone_key(own, send.sequence),
                   Tombstone{own, partition_of(send.event.entity.key), send.number});
  step.observe({Observation::Kind::Dropped, send});
}

/// The receiver stores only its counter, which every level has. So its log may still be below the
/// level of the sender's, which has risen only after all boxes have pledged to support it.
bool accept_tombstone(ShardStep& step, Partition partition, std::string_view offered) {
  const auto tombstone = cluster::decode<Tombstone>(offered);
  if (!tombstone || tombstone->to != partition) return false;
  std::string lane = lane_key(Space::Received, partition, tombstone->from);
  const std::uint64_t received = step.records.get<std::uint64_t>(lane).value_or(0);
  if (tombstone->number != received + 1) return tombstone->number <= received;
  step.effects.count_state("dropped send skipped");
  step.records.put(std::move(lane), tombstone->number);
  return true;
}

void erase_tombstone(ShardStep& step, Partition partition, std::uint64_t sequence) {
  if (std::string key = tombstone_key(partition, sequence); step.records.table().find(key))
    step.records.erase(std::move(key));
}

}  // namespace ovid::entities
