#include "core/store/group_commit.hpp"

#include <algorithm>

#include "core/base/check.hpp"

namespace ovid::store {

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

std::optional<Work> GroupCommit::next_work() {
  if (busy_) return std::nullopt;
  const bool is_plan_due = log_.is_moving() || (reads_back_ && waiting_ > 0);
  if (!read_backs_.empty() && !read_backs_.front().has_begun && !is_plan_due) {
    ReadBack& read = read_backs_.front();
    busy_ = reads_back_ = read.has_begun = true;
    return ReadFile{log_.file_of(read.agent, read.part)};
  }
  if (to_read_) {
    busy_ = true;
    reads_back_ = false;
    return ReadFile{*std::exchange(to_read_, std::nullopt)};
  }
  if (in_turn_ > 0 || !log_.has_pending()) return std::nullopt;
  busy_ = true;
  reads_back_ = false;
  sealed_ = wanted_;
  under_way_ = std::exchange(waiting_, 0);
  Plan plan = log_.seal();
  const auto removals = std::ranges::find_if(
      plan, [](const Step& step) { return std::holds_alternative<RemoveFile>(step); });
  plan.insert(removals, write_mark(log_.mark(), second_slot_));
  mark_unsynced_ = true;
  return plan;
}

Step GroupCommit::sync_mark() {
  mark_unsynced_ = false;
  second_slot_ = !second_slot_;
  return SyncFile{kMarkFile};
}

std::optional<GroupCommit::Synced> GroupCommit::plan_done() {
  base::check(busy_, "there is a plan");
  busy_ = false;
  log_.done();
  to_read_ = log_.wanted();
  const std::size_t values = std::exchange(under_way_, 0);
  if (std::exchange(reported_, sealed_) == sealed_) return std::nullopt;
  return Synced{sealed_, values};
}

std::optional<Refusal> GroupCommit::file_read(const File& file) {
  base::check(busy_, "a file is being read");
  busy_ = false;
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
