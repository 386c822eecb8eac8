#include "cluster/box/salvage.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "cluster/box/box_store.hpp"
#include "cluster/box/offline_box.hpp"
#include "cluster/layout/codec.hpp"
#include "cluster/replica/salvaged_log.hpp"
#include "core/agent/scripting.hpp"

namespace ovid::cluster {
namespace {

using SalvagedValues = std::span<const store::Salvaged>;

struct FoundSnapshot {
  SnapshotHeader header;
  SalvagedValues chunks;
  bool is_whole = false;
};

/// What all stores have of one group.
struct FoundGroup {
  std::uint64_t grid = 0;
  GroupId id = 0;
  std::string name{};  // empty unless it is known to belong to the agent
  std::vector<FoundSnapshot> snapshots{};
  std::vector<SalvagedValues> journals{};
  bool is_damaged = false;
};

SalvagedValues stream_of(const store::Salvage& from, agent::StreamId stream) {
  const auto found = from.agents.find({stream});
  return found == from.agents.end() ? SalvagedValues() : SalvagedValues(found->second);
}

/// The values between the checkpoints of two consecutive streams, from number `first` on.
std::vector<SalvagedValues> runs_of(const store::Salvage& from, int stream, std::uint64_t first) {
  std::vector<SalvagedValues> runs;
  for (const int each : {stream, stream + 1}) {
    const SalvagedValues values = stream_of(from, static_cast<agent::StreamId>(each));
    for (auto at = std::ranges::lower_bound(values, first, {}, &store::Salvaged::number);
         at != values.end();) {
      const auto end = std::find_if(at, values.end(), [](auto& one) { return one.is_checkpoint; });
      if (at != end) runs.emplace_back(at, end);
      at = end == values.end() ? end : end + 1;
    }
  }
  return runs;
}

SnapshotReader read_chunks(SalvagedValues chunks, bool ends_at_gap, std::shared_ptr<void> owner) {
  SnapshotReader reader(std::move(owner));
  for (const store::Salvaged& each : chunks) {
    if (reader.ended() || (!each.bytes && ends_at_gap)) break;
    each.bytes ? reader.add(*each.bytes) : reader.gap();
  }
  return reader;
}

/// Nothing without its header and its checkpoint.
std::optional<FoundSnapshot> find_snapshot(SalvagedValues chunks) {
  // A gap in front may belong to another stream, and the header shows whether it does.
  if (!chunks.front().bytes) chunks = chunks.subspan(1);
  const SnapshotReader reader = read_chunks(chunks, true, std::make_shared<char>());
  if (reader.values.size() < (reader.ended() ? 1U : 2U)) return std::nullopt;
  auto header = decode<SnapshotHeader>(reader.values.front().view());
  if (!header) return std::nullopt;
  return FoundSnapshot{*std::move(header), chunks, reader.ended()};
}

std::size_t bytes_of_slot(Applier& applier, std::uint16_t slot) {
  return base::size_of(
      applier.instance().export_slots({slot, static_cast<std::uint16_t>(slot + 1)}));
}

/// Takes each hash slot from the copy that has more bytes of it; with `only_empty`, only the slots
/// of which `into` has nothing.
void fill_slots(Applier& into, Applier& from, bool only_empty) {
  std::vector<std::size_t> sizes;
  for (std::uint16_t slot = 0; slot < agent::kHashSlots; ++slot)
    sizes.push_back(bytes_of_slot(into, slot));
  const agent::StepTime time = into.machine().state().timestamp.time;
  const std::size_t empty = std::ranges::min(sizes);
  for (std::uint16_t first = 0; first < agent::kHashSlots; ++first) {
    if (only_empty && sizes[first] > empty) continue;
    const agent::SlotRange slot{first, static_cast<std::uint16_t>(first + 1)};
    const base::Rope pieces = from.instance().export_slots(slot);
    if (base::size_of(pieces) <= sizes[first]) continue;
    Import import{.time = from.machine().state().timestamp.time};
    for (const base::Bytes& piece : pieces) import.pieces.push_back(piece.view());
    into.instance().run(Drop{slot}, time);
    if (const Step step = into.instance().run(&import, time); step.end != Step::End::Normal)
      throw std::runtime_error("import_piece " + step.failure);
  }
}

class AgentSalvager {
 public:
  AgentSalvager(const std::string& agent, const FindKind& find_kind,
                const std::string& divisible_type)
      : agent_(agent), divisible_type_(divisible_type), box_({}, find_kind) {}

  void add(const SalvagedStore& from) {
    Layout layout;
    bool is_latest = false;
    for (const store::Salvaged& each : stream_of(from.contents, kLayoutStream))
      if (each.is_checkpoint) {
        is_latest = each.bytes.has_value();
        if (each.bytes) layout = decode_stored<Layout>(*each.bytes);
      }
    require_level("the grid of this store", layout.level);
    if (result_.layout.grid == 0 ||
        (layout.grid == result_.layout.grid && layout.version > result_.layout.version))
      result_.layout = layout;
    if (layout.grid != 0 && layout.grid != result_.layout.grid && result_.losses.empty())
      result_.losses.emplace_back(
          "the directories belong to different grids; using the first, and the others only for the "
          "hash slots that it lacks");
    know_type(layout);
    const int last = from.contents.agents.empty() ? 0 : from.contents.agents.rbegin()->first.value;
    for (int first = kFirstReplicaStream; first <= last; first += ReplicaStore::kStreams)
      add_replica(from, first, layout, is_latest && !from.is_damaged);
  }

  SalvagedAgent finish() {
    const Layout& latest = result_.layout;
    std::stable_partition(groups_.begin(), groups_.end(), [&](const FoundGroup& each) {
      return each.grid == latest.grid && latest.groups.contains(each.id);
    });
    for (FoundGroup& group : groups_)
      if (!group.name.empty()) rebuild(group);
    return std::move(result_);
  }

 private:
  struct Rebuilt {
    std::unique_ptr<Applier> applier{};
    SalvagedLog::Replay replay{};
  };

  void know_type(const Layout& layout) {
    const auto found = layout.spec.agents.find(agent_);
    if (found == layout.spec.agents.end()) return;
    if (!result_.type.empty() && result_.type != found->second.type)
      throw std::runtime_error("the directories hold agents of different types");
    result_.type = found->second.type;
  }

  void add_replica(const SalvagedStore& from, int first, const Layout& layout, bool is_latest) {
    GroupId id = 0;
    std::uint64_t erased = 0;     // what precedes this belongs to another group
    std::uint64_t succeeded = 0;  // so does the journal before this, even if the erasure is lost
    for (const store::Salvaged& each :
         stream_of(from.contents, static_cast<agent::StreamId>(first)))
      if (each.is_checkpoint && each.bytes) {
        const GroupId former =
            std::exchange(id, each.bytes->empty() ? 0 : decode_stored<Manifest>(*each.bytes).group);
        if (id == 0) erased = each.number;
        if (former != 0 && former != id) succeeded = each.number;
      }
    std::vector<FoundSnapshot> snapshots;
    for (const SalvagedValues run : runs_of(from.contents, first + 1, erased))
      if (auto snapshot = find_snapshot(run)) snapshots.push_back(*std::move(snapshot));
    if (id == 0 && from.is_damaged && !snapshots.empty()) id = snapshots.front().header.state.life;
    const Layout& known = layout.groups.contains(id) || is_latest || snapshots.empty()
                              ? layout
                              : snapshots[0].header.layout;
    const auto plan = known.groups.find(id);
    const bool is_known = plan != known.groups.end();
    if (id == 0 || (is_known ? plan->second.agent != agent_ || plan->second.restored : is_latest))
      return;
    FoundGroup& group = group_of(known.grid != 0 ? known.grid : result_.layout.grid, id);
    if (is_known) {
      group.name = known.group_name(id);
      know_type(known);
    }
    group.is_damaged |= from.is_damaged;
    group.snapshots.insert(group.snapshots.end(), snapshots.begin(), snapshots.end());
    for (const SalvagedValues run : runs_of(from.contents, first + 3, std::max(erased, succeeded)))
      group.journals.push_back(run);
  }

  FoundGroup& group_of(std::uint64_t grid, GroupId id) {
    const auto found = std::ranges::find_if(
        groups_, [&](const FoundGroup& each) { return each.grid == grid && each.id == id; });
    return found != groups_.end() ? *found : groups_.emplace_back(FoundGroup{grid, id});
  }

  bool is_divisible(const FoundGroup& group, const FoundSnapshot& snapshot) const {
    return snapshot.header.layout.groups.at(group.id).logging == Logging::Inputs &&
           result_.type == divisible_type_;
  }

  Rebuilt replay(const FoundGroup& group, const FoundSnapshot& snapshot, const SalvagedLog& log) {
    const bool divisible = is_divisible(group, snapshot);
    Rebuilt rebuilt{std::make_unique<Applier>(
        box_, group.id, read_chunks(snapshot.chunks, !divisible, nullptr).values)};
    if (snapshot.is_whole || divisible)
      rebuilt.replay = log.replay(*rebuilt.applier, divisible && group.is_damaged);
    return rebuilt;
  }

  /// From the latest intact snapshot whose remaining inputs this version of the agent may replay.
  Rebuilt replay_whole(const FoundGroup& group, const SalvagedLog& log) {
    Rebuilt latest;
    for (const FoundSnapshot& each : group.snapshots) {
      if (!each.is_whole) continue;
      Rebuilt next = replay(group, each, log);
      if (!next.applier->is_deferring() &&
          (!latest.applier || next.applier->executed() >= latest.applier->position().next))
        return next;
      if (!latest.applier) latest = std::move(next);
    }
    if (!latest.applier) return latest;
    // The next version could not replay what this one just has.
    if (latest.applier->has_executed()) {
      result_.losses.push_back(fmt::format(
          "{}: the log entries from {} on need version {} of the agent, and are left out; with a "
          "later snapshot, that version may recover them",
          group.name, latest.applier->executed(), latest.applier->needed_version()));
      return latest;
    }
    throw std::runtime_error(
        fmt::format("the log of {} has inputs that only version {} of the agent may replay; run "
                    "this command with that version",
                    group.name, latest.applier->needed_version()));
  }

  /// From the damaged snapshots that are ahead of this slot.
  Rebuilt merge_damaged(const FoundGroup& group, const SalvagedLog& log, paxos::Slot reached) {
    Rebuilt merged;
    if (!group.is_damaged) return merged;  // an unfinished snapshot is no damage
    for (const FoundSnapshot& each : group.snapshots) {
      if (each.is_whole || each.header.position.next <= reached || !is_divisible(group, each))
        continue;
      try {
        Rebuilt other = replay(group, each, log);
        if (!other.applier->warm() || other.applier->is_deferring()) continue;
        if (merged.applier)
          fill_slots(*merged.applier, *other.applier, false);
        else
          merged = std::move(other);
      } catch (const agent::ScriptsUnavailable&) {
        throw;
      } catch (const std::runtime_error&) {  // the agent cannot start from what is left
      }
    }
    return merged;
  }

  void rebuild(FoundGroup& group) {
    if (!box_.settings.find_kind(result_.type))
      throw std::runtime_error("this program has no agent type " + result_.type);
    const auto lose = [&](const std::string& what) {
      result_.losses.push_back(group.name + ": " + what);
    };
    SalvagedLog log;
    for (const SalvagedValues journal : group.journals) log.add(journal);
    std::erase_if(group.snapshots,
                  [&](const FoundSnapshot& each) { return each.header.state.life != group.id; });
    std::ranges::stable_sort(group.snapshots, std::greater(),
                             [](const FoundSnapshot& each) { return each.header.position.next; });
    Rebuilt best = replay_whole(group, log);
    const paxos::Slot reached = !best.applier             ? 0
                                : best.replay.skipped > 0 ? best.replay.first_skipped
                                                          : best.applier->position().next;
    if (Rebuilt merged = merge_damaged(group, log, reached); merged.applier) {
      const bool has_older = best.applier && best.applier->warm();
      if (has_older) fill_slots(*merged.applier, *best.applier, true);
      best = std::move(merged);
      lose(
          fmt::format("no replica has an intact snapshot of the latest state; keys that are "
                      "damaged in all of them are missing{}",
                      has_older ? " or have older values, and deleted keys may be back" : ""));
    }
    if (!best.applier && !group.snapshots.empty() &&
        group.snapshots[0].header.layout.groups.at(group.id).logging == Logging::Effects) {
      best = replay(group, group.snapshots[0], log);
      lose("no replica has an intact snapshot; all writes after the damage are missing");
    }
    if (!best.applier) return lose("no replica has a usable snapshot");
    if (best.replay.skipped > 0)
      lose(fmt::format(
          "{} of {} log entries are missing from all directories, starting at entry {}; their "
          "writes are lost, and later writes that depend on them may be too",
          best.replay.skipped, best.applier->position().next - 1, best.replay.first_skipped));
    if (best.replay.unapplied > 0)
      lose(
          fmt::format("log entry {} is missing from all directories; its writes and those of {} "
                      "later entries are lost",
                      best.applier->position().next, best.replay.unapplied));
    Image image = best.applier->image();
    image.slots = best.applier->machine().state().held;  // the former owner may have dropped them
    result_.images.push_back(std::move(image));
  }

  const std::string agent_;
  const std::string divisible_type_;
  OfflineBox box_;
  std::deque<FoundGroup> groups_;
  SalvagedAgent result_;
};

}  // namespace

SalvagedAgent salvage_agent(std::span<const SalvagedStore> stores, const std::string& agent,
                            const FindKind& find_kind, const std::string& divisible_type) {
  AgentSalvager salvager(agent, find_kind, divisible_type);
  for (const SalvagedStore& each : stores) salvager.add(each);
  return salvager.finish();
}

}  // namespace ovid::cluster
