#include "runtime/operator/salvage/directories.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/counted.hpp"
#include "core/store/recovery.hpp"
#include "replication/cluster/box/box_store.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::salvage {
namespace {

using cluster::GroupId;
using Values = std::span<const store::Salvaged>;

Values values_after(const store::Salvage& from, int stream, std::uint64_t number) {
  const auto found = from.agents.find({static_cast<agent::StreamId>(stream)});
  if (found == from.agents.end()) return {};
  return {std::ranges::upper_bound(found->second, number, {}, &store::Salvaged::number),
          found->second.end()};
}

bool is_cut(const Directory& directory) {
  return directory.refusal && !directory.salvaged.has_end;
}

/// The records of one directory.
class DirectorySorter {
 public:
  explicit DirectorySorter(const Directory& directory)
      : from_(directory.salvaged), is_cut_(is_cut(directory)) {
    for (const store::Salvaged& each : values_after(from_, cluster::kLayoutStream, 0)) {
      if (!each.bytes) continue;
      const auto& layout =
          layouts.emplace_back(cluster::decode_stored<cluster::Layout>(*each.bytes));
      cluster::require_level("the grid of this store", layout.level);
      grid = layout.grid;
    }
    const int last = from_.agents.empty() ? 0 : from_.agents.rbegin()->first.value;
    for (int first = cluster::kFirstReplicaStream; first <= last;
         first += cluster::ReplicaStore::kStreams)
      add_replica(first);
  }

  std::uint64_t grid = 0;
  std::vector<cluster::Layout> layouts;
  std::vector<Snapshot> snapshots;
  std::vector<std::pair<GroupId, std::vector<store::Salvaged>>> journals;
  std::vector<std::pair<GroupId, std::string_view>> doubtful;  // with the last known owner
  std::map<GroupId, bool> has_intact_end;
  std::size_t unowned = 0;  // values with commands

 private:
  /// The group that has a replica's streams, for the stretches between holes. Any hole may have
  /// had the erasure with which they pass to another group.
  using Owners = std::map<std::size_t, GroupId>;

  std::size_t stretch_of(const store::Salvaged& value) const {
    return static_cast<std::size_t>(
        std::ranges::upper_bound(from_.holes, value.number, {}, &store::Hole::first) -
        from_.holes.begin());
  }

  static GroupId owner_in(const Owners& owners, std::size_t stretch) {
    const auto next = owners.lower_bound(stretch);
    if (next == owners.end()) return 0;
    const bool is_known = next->first == stretch ||
                          (next != owners.begin() && std::prev(next)->second == next->second);
    return is_known ? next->second : 0;
  }

  void add_replica(int first) {
    std::uint64_t erased = 0;
    Owners owners;
    for (const store::Salvaged& each : values_after(from_, first, 0)) {
      if (each.bytes && each.bytes->empty()) {
        erased = each.number;
        owners.clear();
      } else if (each.bytes) {
        owners[stretch_of(each)] = cluster::decode_stored<cluster::Manifest>(*each.bytes).group;
      }
    }
    const std::size_t earlier_snapshots = snapshots.size();
    for (const int stream : {first + 1, first + 2})
      for (Snapshot& each : find_snapshots(values_after(from_, stream, erased), from_.holes)) {
        grid = each.header.layout.grid;
        snapshots.push_back(std::move(each));
      }
    OpenBatches open;
    for (const int stream : {first + 3, first + 4})
      for (const store::Salvaged& each : values_after(from_, stream, erased)) {
        if (!each.bytes || (grid != 0 && owners.contains(stretch_of(each)))) continue;
        const LogOwner named = owner_of(*each.bytes, open);
        if (named.grid != 0) grid = named.grid;
        if (named.group != 0) owners[stretch_of(each)] = named.group;
      }
    for (const int stream : {first + 3, first + 4})
      add_journals(values_after(from_, stream, erased), owners);
    const bool is_intact = ends_intact(first, erased, owners);
    if (!owners.empty()) has_intact_end[owners.rbegin()->second] = is_intact;
    if (!is_intact)  // The snapshots may be all that is left of the last owner.
      for (const Snapshot& each : std::span(snapshots).subspan(earlier_snapshots))
        has_intact_end.try_emplace(each.header.state.life, false);
  }

  /// An entry whose group is unknown is left out, so it counts as damage. A decision does not
  /// show where the log ended, because a follower may learn it after it has accepted later slots.
  bool ends_intact(int first, std::uint64_t erased, const Owners& owners) const {
    std::uint64_t damage = from_.holes.empty() ? 0 : from_.holes.back().first;
    std::uint64_t last_entry = erased;
    for (const int stream : {first + 3, first + 4}) {
      const Values values = values_after(from_, stream, erased);
      const auto last = std::find_if(values.rbegin(), values.rend(), [](const auto& each) {
        return !each.bytes || has_accept(*each.bytes);
      });
      if (last == values.rend()) continue;
      const bool is_used = last->bytes && owner_in(owners, stretch_of(*last)) != 0;
      std::uint64_t& latest = is_used ? last_entry : damage;
      latest = std::max(latest, last->number);
    }
    return !is_cut_ && damage <= last_entry;
  }

  void add_journals(Values stream, const Owners& owners) {
    GroupId current = 0;
    bool follows_gap = false;
    for (const store::Salvaged& each : stream) {
      const GroupId owner = owner_in(owners, stretch_of(each));
      if (each.is_checkpoint) {
        current = 0;
        follows_gap = false;
      } else if (!each.bytes || owner == 0) {
        unowned += has_commands(each.bytes.value_or("")) ? 1U : 0U;
        follows_gap = true;
        if (const auto later = owners.upper_bound(stretch_of(each));
            each.bytes && later != owners.begin())
          doubtful.emplace_back(std::prev(later)->second, *each.bytes);
      } else {
        if (std::exchange(current, owner) != owner) journals.push_back({owner, {}});
        if (std::exchange(follows_gap, false)) journals.back().second.emplace_back();
        journals.back().second.push_back(each);
      }
    }
  }

  const store::Salvage& from_;
  const bool is_cut_;
};

/// store::salvage() alone cannot always tell what compaction has removed from what is lost.
void forget_false_gaps(store::Salvage& salvaged, const store::Contents& intact) {
  std::erase_if(salvaged.holes, [&](const auto& hole) { return hole.first <= intact.last_number; });
  for (auto& [agent, values] : salvaged.agents) {
    const std::optional<store::Value>& checkpoint = intact.values_of(agent).checkpoint;
    std::erase_if(values, [&](const store::Salvaged& each) {
      return !each.bytes && each.number <= intact.last_number &&
             (!checkpoint || each.number > checkpoint->number);
    });
  }
}

}  // namespace

Directory read_directory(std::string name, std::span<const store::File> files) {
  Directory directory{std::move(name), store::salvage(files)};
  if (!store::has_store(files)) return directory;
  if (auto read = store::read(files); std::holds_alternative<store::Refusal>(read))
    directory.refusal = std::get<store::Refusal>(std::move(read));
  else
    forget_false_gaps(directory.salvaged,
                      directory.intact.emplace(std::get<store::Contents>(std::move(read))));
  return directory;
}

std::vector<GridRecords> sort_records(std::span<const Directory> directories, Report& report) {
  std::vector<GridRecords> grids;
  bool has_unknown_grid = false;  // A damaged directory that names no grid may belong to any.
  for (const Directory& directory : directories) {
    DirectorySorter sorted(directory);
    if (sorted.grid == 0)
      for (const auto& [group, journal] : sorted.journals) sorted.unowned += journal.size();
    if (sorted.unowned > 0)
      report.warnings.push_back(fmt::format("{}: left out {} whose group or grid is unknown",
                                            directory.name,
                                            base::counted(sorted.unowned, "log record")));
    has_unknown_grid |= sorted.grid == 0 && directory.refusal;
    if (sorted.grid == 0) continue;
    const auto known = std::ranges::find(grids, sorted.grid, &GridRecords::id);
    GridRecords& grid =
        known != grids.end() ? *known : grids.emplace_back(GridRecords{sorted.grid});
    // Damage to the last transaction looks like a torn write.
    grid.is_damaged |= directory.refusal || (directory.intact && directory.intact->torn);
    if (!sorted.layouts.empty()) grid.stored.insert(sorted.layouts.back().version);
    for (cluster::Layout& layout : sorted.layouts) grid.layouts[layout.version] = std::move(layout);
    for (Snapshot& each : sorted.snapshots)
      grid.groups[each.header.state.life].snapshots.push_back(std::move(each));
    for (const auto& [group, journal] : sorted.journals) grid.groups[group].log.add(journal);
    grid.is_cut |= is_cut(directory);
    for (const auto& [group, is_intact] : sorted.has_intact_end) {
      grid.groups[group].intact_ends += is_intact ? 1 : 0;
      grid.groups[group].has_damaged_end |= !is_intact;
    }
    for (const auto& [group, records] : sorted.doubtful)
      grid.groups[group].log.add_doubtful(records);
  }
  for (GridRecords& grid : grids) {
    grid.is_cut |= has_unknown_grid;
    for (auto& [id, group] : grid.groups)
      std::ranges::stable_sort(group.snapshots, std::greater(),
                               [](const Snapshot& each) { return each.header.position.next; });
  }
  return grids;
}

}  // namespace ovid::salvage
