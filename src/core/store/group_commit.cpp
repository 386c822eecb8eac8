#include "core/store/group_commit.hpp"

#include <algorithm>
#include <chrono>

#include "core/base/check.hpp"

namespace ovid::store {
namespace {

/// Between syncs of the mark. On a slow disk they are rarer, and take a twentieth of its time.
constexpr base::Duration kMarkIntervalMin = std::chrono::seconds(1);
constexpr base::Duration kMarkIntervalMax = std::chrono::seconds(30);
constexpr int kMarkIntervalInSyncs = 20;

}  // namespace

GroupCommit::GroupCommit(Log log, base::Time now)
    : log_(std::move(log)), work_ended_at_(now), mark_due_at_(now + kMarkIntervalMin) {}

void GroupCommit::append(AgentNumber agent, std::string_view value) {
  log_.append(agent, value);
  ++in_turn_;
}

void GroupCommit::checkpoint(AgentNumber agent, std::string_view value) {
  log_.checkpoint(agent, value);
  std::erase_if(read_backs_, [agent](const ReadBack& each) { return each.agent == agent; });
  ++in_turn_;
}

void GroupCommit::sync(std::uint64_t number) {
  wanted_ = number;
  waiting_ += std::exchange(in_turn_, 0);
}

std::vector<std::string> GroupCommit::read_back(AgentNumber agent, std::size_t part) {
  auto read = std::ranges::find(read_backs_, agent, &ReadBack::agent);
  if (read == read_backs_.end()) read = read_backs_.insert(read, {agent, part});
  base::check(read->part == part, "an agent reads one part at a time");
  std::vector<std::string> values = std::exchange(read->values, {});
  if (!values.empty()) read_backs_.erase(read);
  return values;
}

bool GroupCommit::purge(std::uint64_t sync) {
  base::check(sync <= reported_, "only a durable checkpoint lets values be purged");
  if (sync > purge_wanted_) {
    purge_wanted_ = sync;
    log_.begin_purge();
  }
  return sync <= purged_ && !has_removals_;
}

std::optional<Work> GroupCommit::next_work(base::Time now) {
  if (activity_ != Activity::Idle) return std::nullopt;
  // A disk that is never idle must sync the mark too.
  if (mark_unsynced_ && mark_due_at_ <= work_ended_at_) return sync_mark(now);
  if (std::optional<Work> work = next_read_or_commit()) {
    activity_ = std::holds_alternative<Plan>(*work) ? Activity::Committing : Activity::Reading;
    return work;
  }
  if (!removals_.empty()) {
    activity_ = Activity::Removing;
    return with_removals({});
  }
  if (mark_unsynced_ && mark_due_at_ <= now) return sync_mark(now);
  return std::nullopt;
}

std::optional<Work> GroupCommit::next_read_or_commit() {
  const bool is_plan_due = log_.is_moving() || (reads_back_ && waiting_ > 0);
  if (!read_backs_.empty() && !read_backs_.front().has_begun && !is_plan_due) {
    ReadBack& read = read_backs_.front();
    reads_back_ = read.has_begun = true;
    return ReadFile{log_.file_of(read.agent, read.part)};
  }
  if (to_read_) {
    reads_back_ = false;
    return ReadFile{*std::exchange(to_read_, std::nullopt)};
  }
  if (in_turn_ > 0 || !log_.has_pending()) return std::nullopt;
  reads_back_ = false;
  return with_removals(seal());
}

/// A large checkpoint frees hundreds of segments, and removing them all at once would stall the
/// next commit. So the removals are postponed. Recovery removes those that are left.
Plan GroupCommit::seal() {
  sealed_ = wanted_;
  under_way_ = std::exchange(waiting_, 0);
  Plan plan = log_.seal();
  for (; std::holds_alternative<RemoveFile>(plan.back()); plan.pop_back())
    removals_.push_back(std::move(plan.back()));
  plan.push_back(write_mark(log_.mark(), second_slot_));
  mark_unsynced_ = true;
  return plan;
}

/// A plan removes one file, or as many as were read, so that compaction does not fill the disk.
Plan GroupCommit::with_removals(Plan plan) {
  has_removals_ = !removals_.empty();
  for (auto count = std::max<std::size_t>(std::exchange(files_read_, 0), 1);
       count > 0 && !removals_.empty(); --count) {
    plan.push_back(std::move(removals_.back()));
    removals_.pop_back();
  }
  return plan;
}

Plan GroupCommit::sync_mark(base::Time now) {
  activity_ = Activity::SyncingMark;
  mark_sync_began_at_ = now;
  return {SyncFile{kMarkFile}};
}

Plan GroupCommit::closing_plan() const {
  return mark_unsynced_ ? Plan{SyncFile{kMarkFile}} : Plan{};
}

std::optional<GroupCommit::Synced> GroupCommit::plan_done(base::Time now) {
  const Activity ended = std::exchange(activity_, Activity::Idle);
  base::check(ended != Activity::Idle && ended != Activity::Reading, "there is a plan");
  work_ended_at_ = now;
  has_removals_ = !removals_.empty();
  if (ended == Activity::SyncingMark) {
    mark_unsynced_ = false;
    second_slot_ = !second_slot_;
    mark_due_at_ = now + std::clamp(kMarkIntervalInSyncs * (now - mark_sync_began_at_),
                                    kMarkIntervalMin, kMarkIntervalMax);
  }
  if (ended != Activity::Committing) return std::nullopt;
  log_.done();
  if (!log_.is_purging()) purged_ = purge_wanted_;
  to_read_ = log_.wanted();
  const std::size_t values = std::exchange(under_way_, 0);
  if (std::exchange(reported_, sealed_) == sealed_) return std::nullopt;
  return Synced{sealed_, values};
}

std::optional<Refusal> GroupCommit::file_read(const File& file, base::Time now) {
  base::check(activity_ == Activity::Reading, "a file is being read");
  activity_ = Activity::Idle;
  work_ended_at_ = now;
  ++files_read_;
  // A checkpoint may have made it obsolete in the meantime.
  if (reads_back_) {
    if (read_backs_.empty() || !read_backs_.front().has_begun) return std::nullopt;
    ReadBack& read = read_backs_.front();
    return log_.read_part(read.agent, read.part, file, read.values);
  }
  if (log_.wanted() != file.name) return std::nullopt;
  if (auto refusal = log_.move(file)) return refusal;
  to_read_ = log_.wanted();
  return std::nullopt;
}

}  // namespace ovid::store
