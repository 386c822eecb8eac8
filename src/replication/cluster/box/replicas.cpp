#include "replication/cluster/box/replicas.hpp"

#include <algorithm>
#include <set>

#include "replication/cluster/box/box_store.hpp"

namespace ovid::cluster {

void Replicas::recover() {
  for (ReplicaStore& store : read_replica_stores(*box_.platform)) {
    const GroupId group = store.manifest().group;
    if (const auto bytes = store.discard_unfinished_snapshot()) room_.add_leftover(*bytes);
    if (group == 0)
      store.erase();  // it may hold a journal
    else
      replicas_.try_emplace(group, box_, room_, std::move(store)).first->second.recover();
  }
}

Replica& Replicas::create(GroupId group, ReplicaId id) {
  std::set<agent::StreamId> used;
  for (const auto& [other, replica] : replicas_) used.insert(replica.first_stream());
  agent::StreamId first = kFirstReplicaStream;
  while (used.contains(first)) first += ReplicaStore::kStreams;
  ReplicaStore store(*box_.platform, first, {group, id});
  store.erase();
  return replicas_.try_emplace(group, box_, room_, std::move(store)).first->second;
}

/// Returns nullopt if the group is restored from an image that this process does not have.
std::optional<Image> Replicas::take_first_image(const GroupPlan& plan) {
  if (!plan.restored) return Image();
  std::vector<Image>& images = staged_[box_.latest.token][plan.agent];
  const auto found = std::ranges::find(images, plan.slots, &Image::slots);
  if (found == images.end()) {
    box_.count_state("founder lacks its image");
    return std::nullopt;
  }
  Image image = std::exchange(*found, {});
  // An agent starts before its group has a majority of clocks. The start of a keyed agent needs no
  // date, and its group would count its age from this one.
  base::Duration& date = image.time.unix_time;
  if (date != base::Duration() || plan.logging == Logging::Keyed) return image;
  date = box_.latest.change->restored_at;
  // An earlier release drops that field. The founder has then led the controller itself.
  if (date == base::Duration()) date = box_.clocks.earliest_wall().value_or(date);
  return image;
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

  for (const auto& [group, plan] : layout.groups) {
    if (!is_here(group) || replicas_.contains(group)) continue;
    // A store founds a group at most once. Any later replica is a new member, without a vote.
    const bool founds = plan.created > before && plan.founders.contains(box_.self) &&
                        plan.founders.at(box_.self) == store;
    if (!plan.is_durable())
      create(group, store).found({{box_.self, store}}, {});
    else if (const auto image = founds ? take_first_image(plan) : std::nullopt)
      create(group, store).found(plan.founders, *image);
    else
      create(group, box_.next_nonzero());
  }
  unstage(layout.token);
}

bool Replicas::apply_backlogs() {
  constexpr std::size_t kFreedBytesPerTurn = std::size_t{1} << 20;
  for (std::size_t freed = 0; freed < kFreedBytesPerTurn && !box_.garbage.empty();)
    freed += box_.garbage.take().size() + sizeof(base::Bytes);
  bool has_applied = !box_.garbage.empty();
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
