#include "replication/cluster/box/replicas.hpp"

#include <set>

#include "replication/cluster/box/box_store.hpp"

namespace ovid::cluster {

void Replicas::recover() {
  for (ReplicaStore& store : read_replica_stores(*box_.platform)) {
    const GroupId group = store.manifest().group;
    if (group == 0)
      store.erase();  // it may hold part of a first snapshot
    else
      replicas_.try_emplace(group, box_, std::move(store)).first->second.recover();
  }
}

Replica& Replicas::create(GroupId group, ReplicaId id) {
  std::set<agent::StreamId> used;
  for (const auto& [other, replica] : replicas_) used.insert(replica.first_stream());
  agent::StreamId first = kFirstReplicaStream;
  while (used.contains(first)) first += ReplicaStore::kStreams;
  ReplicaStore store(*box_.platform, first, {group, id});
  store.erase();
  return replicas_.try_emplace(group, box_, std::move(store)).first->second;
}

void Replicas::update(Version before, std::uint64_t store) {
  const Layout& layout = box_.latest;
  const auto is_here = [&](GroupId group) {
    return layout.box_name(box_.self) == box_.settings.box && layout.groups.contains(group) &&
           layout.groups.at(group).is_on(box_.self);
  };
  for (auto& [group, replica] : replicas_)
    if (!is_here(group)) replica.retire();
  std::erase_if(replicas_, [&](const auto& each) { return !is_here(each.first); });

  const auto [token, images] = std::exchange(staged_, {});
  for (const auto& [group, plan] : layout.groups) {
    if (!is_here(group) || replicas_.contains(group)) continue;
    // A store founds a group at most once. Any later replica is a new member, without a vote.
    const bool founds = plan.created > before && plan.founders.contains(box_.self) &&
                        plan.founders.at(box_.self) == store;
    if (!plan.is_durable())
      create(group, store).found({{box_.self, store}}, {});
    else if (founds && (!plan.restored || token == layout.token))
      create(group, store)
          .found(plan.founders,
                 plan.restored ? images.at(plan.agent).at(plan.shard - 1U) : Image());
    else
      create(group, box_.next_nonzero());
  }
}

bool Replicas::apply_backlogs() {
  bool has_applied = false;
  auto each = replicas_.upper_bound(last_to_apply_);
  for (std::size_t left = replicas_.size(); left > 0 && box_.turn_cost < kStepsCostMax; --left) {
    if (each == replicas_.end()) each = replicas_.begin();
    last_to_apply_ = each->first;
    has_applied |= (each++)->second.apply_backlog();
  }
  return has_applied;
}

Replica* Replicas::find(GroupId group) {
  const auto found = replicas_.find(group);
  return found == replicas_.end() ? nullptr : &found->second;
}

Term* Replicas::term(GroupId group) {
  Replica* replica = find(group);
  return replica ? replica->term() : nullptr;
}

}  // namespace ovid::cluster
