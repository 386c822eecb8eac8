#include "runtime/operator/salvage/shard.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <memory>
#include <span>
#include <stdexcept>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/salvage.hpp"
#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "runtime/operator/salvage/call_replay.hpp"
#include "runtime/operator/salvage/checkpoints.hpp"

namespace ovid::salvage {
namespace {

constexpr paxos::Slot kEndOfLog = ~paxos::Slot{0};

std::set<std::uint64_t> names_in(std::span<const Batch> batches) {
  std::set<std::uint64_t> names;
  for (const Batch& batch : batches)
    for (const cluster::Entry& entry : batch.entries)
      for (const LoggedCall& call : calls_in(entry)) names.insert(call.name);
  return names;
}

void end_before(paxos::Slot end, std::vector<Link>& links) {
  const auto later = std::ranges::lower_bound(links, end, {}, &Link::slot);
  if (later == links.end()) return;
  const Link first = *later;
  links.erase(later, links.end());
  if (first.lost > 0 && first.first_lost < end)
    links.push_back({end, {}, std::min(first.lost, end - first.first_lost), first.first_lost});
}

bool has_other_checkpoint(const cluster::Image& one, const cluster::Image& other) {
  return one.has_checkpoint &&
         (!other.has_checkpoint || one.values.at(0).view() != other.values.at(0).view());
}

class ShardBuilder {
 public:
  explicit ShardBuilder(const Rebuilding& task)
      : task_(task), records_(task.grid.groups.at(task.group)), snapshots_(records_.snapshots) {}

  std::optional<Shard> build() {
    if (snapshots_.empty() && task_.grid.is_damaged) recreate_first_snapshot();
    if (snapshots_.empty()) return std::nullopt;
    const Snapshot& latest = snapshots_.front();
    const cluster::GroupPlan& plan = latest.header.layout.groups.at(task_.group);
    const std::string& type = latest.header.layout.spec.agents.at(plan.agent).type;
    const cluster::Kind* kind = task_.box.settings.find_kind(type);
    if (!kind) throw std::runtime_error("this program has no agent type " + type);
    is_store_ = kind->is_store && plan.logging == cluster::Logging::Inputs;
    // In intact directories, a snapshot with gaps is merely unfinished or obsolete.
    if (is_store_ && task_.grid.is_damaged && !latest.is_whole() && !is_reached(latest))
      return from_mended(latest);
    if (plan.logging == cluster::Logging::Keyed && task_.grid.is_damaged && !latest.is_whole() &&
        !is_reached(latest))
      return from_pages(latest);
    resumes_ = task_.grid.is_damaged && plan.logging == cluster::Logging::Effects;
    std::optional<Shard> whole = from_whole();
    std::optional<Shard> later = resumes_ ? from_prefix() : std::nullopt;
    if (later && (!whole || has_other_checkpoint(later->image, whole->image))) return later;
    return whole;
  }

 private:
  struct Replayed {
    std::unique_ptr<cluster::Applier> applier;
    Shard shard{};
    bool has_resumed = false;  ///< at a checkpoint in the log
  };

  /// A group that no restore has created begins empty. That is of use while most of its log is
  /// there.
  void recreate_first_snapshot() {
    const auto founded = std::ranges::find_if(task_.grid.layouts, [&](const auto& each) {
      return each.second.groups.contains(task_.group);
    });
    if (founded == task_.grid.layouts.end()) return;
    const cluster::GroupPlan& plan = founded->second.groups.at(task_.group);
    const std::vector<Link> links = records_.log.links_from({});
    if (plan.restored || plan.founders.empty() || links.empty() || links[0].lost >= links.size())
      return;
    const base::Rope values =
        cluster::first_snapshot(founded->second, task_.group, plan.founders, {}, task_.group);
    first_ = {cluster::decode_stored<cluster::SnapshotHeader>(values[0].view()), Runs(1)};
    snapshots_ = {&first_, 1};
  }

  /// Whether an intact snapshot and the log lead to this one.
  bool is_reached(const Snapshot& later) const {
    const auto whole = std::ranges::find_if(snapshots_, &Snapshot::is_whole);
    if (whole == snapshots_.end()) return false;
    std::uint64_t part = whole->header.position.part;
    for (const Link& link : records_.log.links_from(whole->header.position)) {
      if (link.lost > 0 || link.slot >= later.header.position.next) break;
      part = cluster::decode_stored<cluster::Part>(link.command).id;
    }
    return part == later.header.position.part;
  }

  /// From the latest intact snapshot whose remaining inputs this version of the agent may replay.
  std::optional<Shard> from_whole() {
    std::optional<Replayed> latest;
    for (const Snapshot& each : snapshots_) {
      if (!each.is_whole()) continue;
      Replayed next = replay(each.header, owned(each.runs[0]), false, kEndOfLog);
      if (!next.applier->is_deferring() &&
          (!latest || next.applier->executed() >= latest->applier->position().next))
        return std::move(next.shard);
      if (!latest) latest = std::move(next);
    }
    if (!latest) return std::nullopt;
    const cluster::Applier& applier = *latest->applier;
    if (!applier.executor().has_executed())
      throw std::runtime_error(
          fmt::format("the log of {} has inputs that only version {} of the agent may replay; run "
                      "this command with that version",
                      task_.name, applier.needed_version()));
    // The next version could not replay what this one just has.
    latest->shard.report.warnings.push_back(fmt::format(
        "{}: the log entries from {} on need version {} of the agent, and are left out; with a "
        "later snapshot, that version may recover them",
        task_.name, applier.executed(), applier.needed_version()));
    return std::move(latest->shard);
  }

  /// From a damaged snapshot that is later than all intact ones: a checkpoint in the log after it,
  /// or else what the agent had stored before the damage.
  std::optional<Shard> from_prefix() {
    for (const Snapshot& each : snapshots_) {
      if (each.is_whole()) break;
      Replayed done = replay(each.header, owned(each.runs[0]), true, kEndOfLog);
      if (!done.has_resumed && each.runs[0].empty()) continue;
      if (!done.has_resumed)
        done.shard.report.drop_keys(task_.name +
                                        ": no replica has an intact snapshot of the latest state; "
                                        "all writes after the damage are missing",
                                    0, false);
      return std::move(done.shard);
    }
    return std::nullopt;
  }

  /// From the intact pages of a table. The log's steps do not depend on those that are lost.
  Shard from_pages(const Snapshot& damaged) {
    Shard shard = replay(damaged.header, joined(damaged.runs), false, kEndOfLog).shard;
    shard.report.drop_keys(task_.name +
                               ": no replica has an intact snapshot of the latest state, "
                               "so entities and their pending work may be missing",
                           0, false);
    return shard;
  }

  /// The other snapshots are brought as close to this one as the log allows, and give it the keys
  /// that it lacks.
  Shard from_mended(const Snapshot& damaged) {
    // By how many entries may be wrong: those that are lost, or were executed without some keys.
    std::multimap<std::pair<std::uint64_t, bool>, Shard> ranked;
    for (const Snapshot& each : snapshots_) {
      if (&each == &damaged) continue;
      Shard donor = advance(each, damaged.header.position);
      const std::uint64_t span = damaged.header.position.next - each.header.position.next;
      const bool has_arrived = each.is_whole() && donor.report.is_dropped_exact;
      const bool skips_gaps = each.is_whole() && donor.report.lost_entries > 0;
      const std::uint64_t wrong = has_arrived || skips_gaps ? donor.report.lost_entries : span;
      ranked.emplace(std::pair(wrong, !each.is_whole()), std::move(donor));
    }
    std::vector<Shard> donors;
    for (auto& [rank, donor] : ranked) donors.push_back(std::move(donor));
    std::vector<base::Rope> pieces;
    for (Shard& each : donors) pieces.push_back(std::move(each.image.values));
    const agents::MendedPieces mended = agents::mend_pieces(damaged.runs, pieces);
    std::uint64_t doubtful = 0;
    Report report;
    for (std::size_t i = 0; i < donors.size(); ++i) {
      const Report& donor = donors[i].report;
      if (mended.donated[i] == 0 || !donor.has_losses()) continue;
      doubtful += mended.donated[i];
      report.lost_entries = std::max(report.lost_entries, donor.lost_entries);
      report.unapplied_calls = std::max(report.unapplied_calls, donor.unapplied_calls);
    }
    std::string text = task_.name + ": no replica has an intact snapshot of the latest state";
    if (doubtful > 0)
      text += fmt::format("; {} from incomplete copies may have older values, or have been deleted",
                          base::counted(doubtful, "key"));
    if (mended.dropped > 0 || !mended.is_dropped_exact || doubtful > 0)
      text += "; later calls may have had other results";
    report.drop_keys(text, mended.dropped, mended.is_dropped_exact && doubtful == 0);
    Shard shard = replay_mended(damaged, mended, kEndOfLog);
    report.add(shard.report);
    shard.report = std::move(report);
    return shard;
  }

  /// Its report has losses unless it has exactly the state at `target`.
  Shard advance(const Snapshot& from, const cluster::LogPosition& target) {
    if (from.is_whole()) {
      Replayed done = replay(from.header, owned(from.runs[0]), false, target.next);
      done.shard.report.is_dropped_exact &= done.applier->position().part == target.part;
      return std::move(done.shard);
    }
    Shard shard = replay_mended(from, agents::mend_pieces(from.runs), target.next);
    shard.report.is_dropped_exact &= from.header.position.part == target.part;
    return shard;
  }

  Shard replay_mended(const Snapshot& from, const agents::MendedPieces& mended, paxos::Slot end) {
    cluster::SnapshotHeader header = from.header;
    header.has_checkpoint &= !from.runs[0].empty();
    return replay(header, owned(mended.pieces), true, end).shard;
  }

  std::unique_ptr<cluster::Applier> start(const cluster::SnapshotHeader& header,
                                          base::Rope values) const {
    values.insert(values.begin(), base::Bytes::of(cluster::encode(header)));
    auto applier = std::make_unique<cluster::Applier>(task_.box, task_.group, std::move(values));
    if (const std::string_view why = applier->executor().start_failure(); !why.empty())
      throw std::runtime_error(
          fmt::format("{} cannot start from its snapshot: {}", task_.name, why));
    return applier;
  }

  /// Executes the slots before `end`: as a replica does for as long as nothing is missing.
  Replayed replay(const cluster::SnapshotHeader& header, base::Rope values, bool is_mended,
                  paxos::Slot end) {
    const auto twin =
        task_.cross_checks && is_store_ && !is_mended ? start(header, values) : nullptr;
    Replayed done{start(header, std::move(values))};
    cluster::Applier& applier = *done.applier;
    std::vector<Link> links = records_.log.links_from(header.position);
    end_before(end, links);
    const auto gap = std::ranges::find_if(links, [](const Link& link) { return link.lost > 0; });
    std::size_t exact = is_mended ? 0 : static_cast<std::size_t>(gap - links.begin());
    std::vector<Batch> batches;
    if (exact < links.size() || !task_.skips.empty() || twin)
      batches = batches_of(links, header.position.partial);
    for (const Batch& batch : batches)
      if (batch.is_cut || has_skipped_call(batch)) exact = std::min(exact, batch.first_link);
    for (const Link& link : std::span(links).first(exact)) {
      while (applier.position().next < link.slot) applier.apply({}, nullptr, true);
      applier.apply(link.command, nullptr, true);
      base::check(applier.position().part == cluster::decode_stored<cluster::Part>(link.command).id,
                  "each link before the first gap takes effect on a replica");
    }
    const auto applied = static_cast<std::size_t>(
        std::ranges::lower_bound(batches, exact, {}, &Batch::first_link) - batches.begin());
    if (twin && !applier.is_deferring())
      check_replay(task_, *twin, std::span(batches).first(applied), applier);

    const std::string outcome = go_on({batches, applied, is_mended}, links, done);
    if (gap != links.end()) report_gaps(links, gap->first_lost, outcome, done.shard.report);
    if (end == kEndOfLog) report_end(applier, done.shard.report);
    if (end == kEndOfLog && is_store_) report_streams(done.shard);
    return done;
  }

  bool has_skipped_call(const Batch& batch) const {
    return !task_.skips.empty() &&
           std::ranges::any_of(names_in({&batch, 1}),
                               [this](std::uint64_t name) { return task_.skips.contains(name); });
  }

  /// Makes the shard of what the applier has executed, and of the batches that it could not.
  /// Returns what a gap has then cost, for the report.
  std::string go_on(const ReplayedLog& log, std::span<const Link> links, Replayed& done) const {
    cluster::Applier& applier = *done.applier;
    const std::span<const Batch> left = log.batches.subspan(log.applied);
    // Intact directories may have entries from long after their last state.
    if (is_store_ && (task_.grid.is_damaged || !task_.skips.empty())) {
      const bool is_complete = left.empty() && !applier.machine().state().importing;
      done.shard = is_complete ? shard_of(applier) : replay_calls(task_, applier, log);
      return "their writes are lost, and later calls may have had other results than their clients "
             "saw";
    }
    if (applier.machine().is_keyed() && task_.grid.is_damaged) {
      done.shard = resume_table(task_, applier, left);
      return "their changes are lost: an entity may be out of date, and a timer or the result of a "
             "task may be missing or come twice; a table may lack entries, or have removed ones";
    }
    auto resumed = resumes_ ? resume_at_checkpoint(task_, applier, left) : std::nullopt;
    done.has_resumed = resumed.has_value();
    done.shard = resumed ? std::move(resumed->shard) : shard_of(applier);
    done.shard.report.unapplied_calls = names_in(left.subspan(resumed ? resumed->end : 0)).size();
    if (!resumed) return "their writes are lost, and no later entry is applied";
    if (applier.code().version > done.shard.image.version)
      done.shard.report.warnings.push_back(
          fmt::format("{}: a lost entry may have switched the agent from version {} to a later one",
                      task_.name, done.shard.image.version));
    const std::span<const Link> since = links.subspan(left[resumed->checkpoint].first_link);
    const auto gap =
        std::ranges::find_if(since.subspan(1), [](const Link& link) { return link.lost > 0; });
    return fmt::format("the checkpoint in entry {} has the writes before it, {}", since[0].slot,
                       gap == since.end()
                           ? "and all later entries are applied"
                           : fmt::format("but those from entry {} on are lost", gap->first_lost));
  }

  void report_gaps(std::span<const Link> links, paxos::Slot first, const std::string& outcome,
                   Report& report) const {
    for (const Link& link : links) report.lost_entries += link.lost;
    report.warnings.insert(
        report.warnings.begin(),
        fmt::format(
            "{}: {} of {} log entries are missing from all directories, starting at entry {}; {}",
            task_.name, report.lost_entries,
            links.back().slot - (links.back().command.empty() ? 1 : 0), first, outcome));
  }

  void report_end(const cluster::Applier& applier, Report& report) const {
    const bool may_be_cut =
        task_.grid.is_cut || (task_.grid.is_damaged && records_.has_damaged_end);
    if (!may_be_cut || 2 * records_.intact_ends > applier.position().voters.size()) return;
    report.is_lost_exact = false;
    report.warnings.push_back(task_.name +
                              ": the end of the log is damaged, so later writes, reshardings and "
                              "restores may be missing");
  }

  /// Reading from a consumer group is a write, and no later call needs to show that it is lost.
  void report_streams(Shard& shard) const {
    constexpr std::size_t kNamedMax = 5;
    if (shard.report.lost_entries == 0 && shard.report.is_lost_exact) return;
    const std::vector<std::string> streams = agents::stream_keys(shard.image.values);
    if (streams.empty()) return;
    std::string names;
    for (std::size_t i = 0; i < std::min(streams.size(), kNamedMax); ++i)
      names += (i == 0 ? "" : ", ") + base::shown(streams[i]);
    shard.report.warnings.push_back(fmt::format(
        "{}: the lost entries may have changed the consumer groups of {} ({}{}): a group may be "
        "missing, and an acknowledged entry may be pending or delivered again; check with XINFO "
        "GROUPS and XPENDING",
        task_.name, base::counted(streams.size(), "stream"), names,
        streams.size() > kNamedMax ? ", ..." : ""));
  }

  const Rebuilding& task_;
  const GroupRecords& records_;
  std::span<const Snapshot> snapshots_;
  Snapshot first_{};  // if it had to be recreated
  bool is_store_ = false;
  bool resumes_ = false;  // whether a checkpoint after a gap is used
};

}  // namespace

Shard shard_of(const cluster::Applier& applier) {
  const cluster::Machine& machine = applier.machine();
  Shard shard{applier.image(), machine.wiring().served_slots, machine.wiring().layout.version,
              applier.plan()};
  shard.image.slots = machine.state().held;
  // A late founder has a later layout than its log.
  if (machine.state().phase == cluster::Phase::New && shard.image.values.empty()) shard.version = 0;
  return shard;
}

std::optional<cluster::Layout> stored_layout(const Rebuilding& task, cluster::Version version) {
  const auto later = task.grid.layouts.upper_bound(version);
  if (later == task.grid.layouts.begin() || !std::prev(later)->second.groups.contains(task.group))
    return std::nullopt;
  return cluster::layout_for(std::prev(later)->second, task.group);
}

std::optional<Shard> rebuild_shard(const Rebuilding& task) {
  return ShardBuilder(task).build();
}

std::set<std::uint64_t> logged_calls(const GroupRecords& group) {
  if (group.snapshots.empty()) return {};
  const cluster::LogPosition& start = group.snapshots.back().header.position;
  return names_in(batches_of(group.log.links_from(start), start.partial));
}

}  // namespace ovid::salvage
