#include "replication/cluster/layout/slot_shares.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

/// The first shards get the remainder.
std::size_t share_of(std::size_t total, std::size_t shards, std::size_t index) {
  return (total + shards - 1 - index) / shards;
}

void balance_slots(const std::vector<GroupPlan*>& shards) {
  SlotSet free(1);
  const auto fill = [&](std::size_t i, const SlotSet& offered) {
    SlotSet& slots = shards[i]->slots;
    for (agent::SlotRange range : offered) {
      range.end = static_cast<std::uint16_t>(std::min<std::size_t>(
          range.end,
          range.first + share_of(agent::kHashSlots, shards.size(), i) - count_of(slots)));
      if (range.first < range.end) slots = with(slots, range);
    }
    free = without(free, slots);
  };
  for (std::size_t i = 0; i < shards.size(); ++i) fill(i, std::exchange(shards[i]->slots, {}));
  for (std::size_t i = 0; i < shards.size(); ++i) fill(i, free);
}

/// The empty slots of a partition follow its first one, unless a third shard has them.
void balance_partitions(std::vector<GroupPlan*> shards) {
  constexpr std::size_t kTotal = agent::kHashSlots / kPartitionSlots;
  std::stable_sort(shards.begin(), shards.end(), [](const GroupPlan* a, const GroupPlan* b) {
    return partitions_in(a->slots) > partitions_in(b->slots);
  });
  const auto slots_of = [](std::size_t partition, std::size_t count) {
    const std::size_t first = partition * kPartitionSlots;
    return agent::SlotRange{static_cast<std::uint16_t>(first),
                            static_cast<std::uint16_t>(first + count)};
  };
  std::vector<GroupPlan*> owners(kTotal);
  std::vector<GroupPlan*> vacancies;
  SlotSet free(1);
  for (std::size_t i = 0; i < shards.size(); ++i) {
    SlotSet& slots = shards[i]->slots;
    std::size_t room = share_of(kTotal, shards.size(), i);
    for (std::size_t partition = 0; partition < kTotal; ++partition) {
      if (!covers(slots, slots_of(partition, 1))) continue;
      if (room == 0) {
        slots = without(slots, {slots_of(partition, kPartitionSlots)});
      } else {
        owners[partition] = shards[i];
        --room;
      }
    }
    vacancies.insert(vacancies.end(), room, shards[i]);
    free = without(free, slots);
  }
  std::size_t filled = 0;
  for (std::size_t partition = 0; partition < kTotal; ++partition) {
    GroupPlan* owner = owners[partition] ? owners[partition] : vacancies.at(filled++);
    const SlotSet whole{slots_of(partition, kPartitionSlots)};
    for (const agent::SlotRange range : without(whole, without(whole, free)))
      owner->slots = with(owner->slots, range);
  }
  base::check(filled == vacancies.size(), "each shard has its share of the partitions");
}

}  // namespace

std::size_t partitions_in(const SlotSet& slots) {
  const auto before = [](std::size_t slot) {
    return (slot + kPartitionSlots - 1) / kPartitionSlots;
  };
  std::size_t count = 0;
  for (const agent::SlotRange range : slots) count += before(range.end) - before(range.first);
  return count;
}

void share_slots(const std::vector<GroupPlan*>& shards, bool rebalance) {
  bool is_new = true;
  bool has_equal_slots = true;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    is_new &= shards[i]->slots.empty();
    has_equal_slots &= count_of(shards[i]->slots) == share_of(agent::kHashSlots, shards.size(), i);
  }
  // Each shard of a new agent gets a single range, and so its share of the partitions too.
  if (is_new || shards.front()->logging != Logging::Keyed)
    balance_slots(shards);
  else if (rebalance || !has_equal_slots)
    balance_partitions(shards);
}

}  // namespace ovid::cluster
