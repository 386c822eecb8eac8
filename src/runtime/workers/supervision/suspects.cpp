#include "runtime/workers/supervision/suspects.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::workers {
namespace {

constexpr std::chrono::hours kSuspectLifetime{1};
/// After so many deaths, the shared worker gets no task whose name has ended a group's process.
constexpr std::size_t kSharedDeathsMax = 3;
/// That lasts until no process has died for this long.
constexpr std::chrono::minutes kCalmPeriod{1};

/// All parts but the culprit's may keep a process for long, so the splits that find one culprit
/// share the processes equally, apart from those that separate functions. A new search leaves room
/// for those that have begun earlier.
std::size_t parts_after(const Suspects::Loss& loss) {
  const std::size_t taken = loss.group == Suspects::kShared ? loss.processes : 0;
  return 1 + (Suspects::kProcessesMax - taken) / Suspects::kInterruptionsMax;
}

}  // namespace

Suspects::Group Suspects::group_of(const entities::TaskAttempt& attempt, base::Time now) {
  if (!attempt.has_crashed && !suspects_.contains(attempt.id)) {
    if (shared_deaths_ < kSharedDeathsMax || now >= calm_at_) return kShared;
    return isolated_.contains(attempt.name) ? isolated_.at(attempt.name) : kShared;
  }
  Suspect& suspect = suspects_[attempt.id];
  if (attempt.has_crashed && suspect.interruptions < kInterruptionsMax)
    suspect = {++last_group_, kInterruptionsMax, suspect.was_signalled};
  suspect.expiry = now + attempt.timeout + kSuspectLifetime;
  base::check(suspect.group != kShared, "a suspect never runs in the shared worker");
  return suspect.group;
}

bool Suspects::has_tasks(Group group, base::Time now) const {
  const auto has_suspect = [group](const auto& each) { return each.second.group == group; };
  const auto has_name = [&](const auto& each) { return each.second == group && now < calm_at_; };
  return std::ranges::any_of(suspects_, has_suspect) || std::ranges::any_of(isolated_, has_name);
}

void Suspects::enqueue(Group group, const std::string& name) {
  std::set<Group>& groups = queue_[name];
  groups.insert(group);
  // A task that still waits is offered again, but one whose shard has moved is not.
  if (groups.size() > kProcessesMax) groups.erase(*groups.rbegin());
}

Suspects::Group Suspects::dequeue() {
  base::check(has_queue(), "only a group that waits gets a process");
  const auto next = queue_.upper_bound(served_);
  served_ = (next == queue_.end() ? queue_.begin() : next)->first;
  const Group group = *queue_.at(served_).begin();
  for (auto& [name, groups] : queue_) groups.erase(group);
  std::erase_if(queue_, [](const auto& each) { return each.second.empty(); });
  return group;
}

bool Suspects::blame(const Loss& death, base::Time now) {
  if (death.running.empty()) return false;
  if (now >= std::exchange(calm_at_, now + kCalmPeriod)) {
    shared_deaths_ = 0;
    isolated_.clear();
  }
  const Task& first = death.running.front();
  const auto all_share = [&](std::string Task::*member) {
    return std::ranges::count(death.running, first.*member, member) == std::ssize(death.running);
  };
  if (death.group == kShared) {
    ++shared_deaths_;
  } else if (all_share(&Task::name)) {
    // With a new number, the name's new tasks queue behind its earlier suspects.
    Group& own = isolated_.try_emplace(first.name, death.group).first->second;
    if (own == death.group) own = ++last_group_;
  }
  split(death, now);
  if (death.group == kShared || !death.has_run_one_task) return false;
  base::check(all_share(&Task::id), "a process that has run one task has no other");
  // An operator's signal rarely hits the same task twice, but a task may signal its own process.
  return !death.was_signalled || std::exchange(suspects_.at(first.id).was_signalled, true);
}

void Suspects::split(const Loss& loss, base::Time now) {
  std::vector<const Task*> grouped;
  std::set<std::string> ids;
  std::set<std::string> names;
  for (const Task& task : loss.running) {
    if (!ids.insert(task.id).second) continue;
    names.insert(task.name);
    Suspect& suspect = suspects_[task.id];
    suspect.expiry = now + kSuspectLifetime;
    // Most crashes come early in an attempt, so the latest one is the likeliest culprit.
    const bool is_likely = loss.group == kShared && task.id == loss.running.back().id;
    if (++suspect.interruptions >= kInterruptionsMax || is_likely)
      suspect.group = ++last_group_;
    else
      grouped.push_back(&task);
  }
  std::ranges::stable_sort(grouped, {}, &Task::name);
  const std::size_t parts = parts_after(loss);
  const auto part_of = [&](std::size_t at) { return at * parts / grouped.size(); };
  for (std::size_t at = 0; at < grouped.size(); ++at) {
    // Often all tasks of one function crash, so a few functions share no group.
    if (at == 0 || part_of(at) != part_of(at - 1) ||
        (names.size() <= parts && grouped[at]->name != grouped[at - 1]->name))
      ++last_group_;
    suspects_.at(grouped[at]->id).group = last_group_;
  }
}

void Suspects::expire(base::Time now) {
  std::erase_if(suspects_, [now](const auto& each) { return now >= each.second.expiry; });
}

}  // namespace ovid::workers
