#include "agents/entities/host/tombstones.hpp"

#include <string>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::entities {

void drop_send(ShardRecords& records, StepOutput& output, const Message& send) {
  base::check(records.rules().has_tombstones, "every box can read a tombstone");
  const Partition own = partition_of(send.from.key);
  records.erase(outbox_key(own, send.sequence));
  records.put(tombstone_key(own, send.sequence),
              Tombstone{own, partition_of(send.event.entity.key), send.number});
  output.observe({Observation::Kind::Dropped, send});
}

/// The receiver stores only its counter, which every level has. So its log may still be below the
/// level of the sender's, which has risen only after all boxes have pledged to support it.
bool accept_tombstone(ShardRecords& records, Partition partition, std::string_view offered) {
  const auto tombstone = cluster::decode<Tombstone>(offered);
  if (!tombstone || tombstone->to != partition) return false;
  std::string lane = lane_key(Space::Received, partition, tombstone->from);
  const std::uint64_t received = records.get<std::uint64_t>(lane).value_or(0);
  if (tombstone->number != received + 1) return tombstone->number <= received;
  records.count_state("dropped send skipped");
  records.put(std::move(lane), tombstone->number);
  return true;
}

void erase_tombstone(ShardRecords& records, Partition partition, std::uint64_t sequence) {
  if (std::string key = tombstone_key(partition, sequence); records.table().find(key))
    records.erase(std::move(key));
}

}  // namespace ovid::entities
