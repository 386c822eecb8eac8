#include "runtime/workers/supervision/suspects.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::workers {
namespace {

/// With more parts, long tasks would take all processes before the last split.
constexpr std::size_t kGroupParts = 5;
constexpr std::chrono::hours kSuspectLifetime{1};
/// Once a burst is used up, the processes of groups start at this interval.
constexpr std::chrono::milliseconds kGroupStartInterval{500};
constexpr int kGroupStartBurst = 16;
/// A relay offers a waiting task again within this time.
constexpr std::chrono::seconds kOfferIntervalMax{2};
/// After so many deaths, the shared worker gets no task whose name has ended a group's process.
constexpr std::uint32_t kSharedDeathsMax = 3;
/// That lasts until no process has died for this long.
constexpr std::chrono::minutes kCalmPeriod{1};
/// These limit how long an idle process waits: for any task; for a suspect, while others wait for a
/// process; and for a suspect otherwise.
constexpr std::chrono::seconds kIdleTimeMin{1};
constexpr std::chrono::minutes kContendedIdleTimeMax{1};
constexpr std::chrono::minutes kIdleTimeMax{10};

/// Returns how many of these suspects share each new group.
std::size_t group_size(std::size_t count, const Suspects::Loss& loss) {
  constexpr std::size_t kFew = Suspects::kYoungProcessesMax;
  const std::size_t part = (count + kGroupParts - 1) / kGroupParts;
  // Otherwise the long tasks of a few deaths would take all processes.
  const bool is_crowded = loss.processes > 0 && loss.processes + count > kFew;
  if (loss.group == Suspects::kShared && is_crowded) return std::max(part, kFew);
  return count <= kFew ? 1 : part;
}

}  // namespace

Suspects::Group Suspects::group_of(const entities::TaskAttempt& attempt, base::Time now) {
  if (!attempt.has_crashed && !suspects_.contains(attempt.id)) {
    if (shared_deaths_ < kSharedDeathsMax || now >= calm_at_) return kShared;
    return kinds_[attempt.name].own_group;
  }
  Suspect& suspect = suspects_[attempt.id];
  if (attempt.has_crashed) isolate(suspect);
  suspect.expiry = now + attempt.timeout + kSuspectLifetime;
  base::check(suspect.group != kShared, "a suspect never runs in the shared worker");
  return suspect.group;
}

bool Suspects::admit(const std::string& name, std::span<const base::Time> processes,
                     base::Time now) {
  base::check(processes.size() <= kProcessesMax, "each process of a group was admitted");
  Kind& kind = kinds_[name];
  kind.waits_until = now + kOfferIntervalMax;
  const auto young =
      std::ranges::count_if(processes, [now](base::Time start) { return now < start + kLongRun; });
  if (processes.size() == kProcessesMax || std::cmp_greater_equal(young, kYoungProcessesMax) ||
      paced_until_ >= now + kGroupStartBurst * kGroupStartInterval)
    return false;
  // Names take turns, so that one whose tasks all crash delays the others only briefly.
  if (std::ranges::any_of(kinds_, [&](const auto& other) {
        return now < other.second.waits_until && other.second.admitted < kind.admitted;
      }))
    return false;
  kind.admitted = paced_until_ = std::max(paced_until_, now) + kGroupStartInterval;
  kind.waits_until = {};
  return true;
}

bool Suspects::keeps_idle(Group group, base::Duration idle, base::Time now) const {
  if (idle < kIdleTimeMin) return true;
  // While a process starts, another task may take the slot of its suspect for a whole attempt.
  const bool is_contended = std::ranges::any_of(
      kinds_, [now](const auto& each) { return now < each.second.waits_until; });
  return idle < (is_contended ? kContendedIdleTimeMax : kIdleTimeMax) &&
         std::ranges::any_of(suspects_,
                             [group](const auto& each) { return each.second.group == group; });
}

bool Suspects::blame(const Loss& death, base::Time now) {
  if (death.running.empty()) return false;
  if (now >= std::exchange(calm_at_, now + kCalmPeriod)) {
    shared_deaths_ = 0;
    for (auto& [name, kind] : kinds_) kind.own_group = kShared;
  }
  const Task& first = death.running.front();
  const auto all_share = [&](std::string Task::*member) {
    return std::ranges::count(death.running, first.*member, member) == std::ssize(death.running);
  };
  if (death.group == kShared)
    ++shared_deaths_;
  else if (all_share(&Task::name) && kinds_[first.name].own_group == kShared)
    kinds_[first.name].own_group = ++last_group_;
  split(death, now);
  if (death.group == kShared || !death.has_run_one_task) return false;
  base::check(all_share(&Task::id), "a process that has run one task has no other");
  Suspect& suspect = suspects_.at(first.id);
  isolate(suspect);
  // An operator's signal rarely hits the same task twice, but a task may signal its own process.
  return !death.was_signalled || std::exchange(suspect.was_signalled, true);
}

void Suspects::split(const Loss& loss, base::Time now) {
  std::vector<const Task*> grouped;
  std::set<std::string> ids;
  std::set<std::string> names;
  for (const Task& task : loss.running) {
    if (!ids.insert(task.id).second) continue;
    Suspect& suspect = suspects_[task.id];
    suspect.expiry = now + kSuspectLifetime;
    // Most crashes come early in an attempt, so the latest one is the likeliest culprit.
    const bool is_likely = loss.group == kShared && task.id == loss.running.back().id;
    if (++suspect.interruptions >= kInterruptionsMax || is_likely) isolate(suspect);
    if (suspect.is_alone) continue;
    grouped.push_back(&task);
    names.insert(task.name);
  }
  std::ranges::stable_sort(grouped, {}, &Task::name);
  const std::size_t size = group_size(grouped.size(), loss);
  const bool separates_names = names.size() <= kYoungProcessesMax;
  for (std::size_t at = 0, members = 0; at < grouped.size(); ++at, ++members) {
    if (at == 0 || members == size ||
        (separates_names && grouped[at]->name != grouped[at - 1]->name)) {
      ++last_group_;
      members = 0;
    }
    suspects_.at(grouped[at]->id).group = last_group_;
  }
}

void Suspects::expire(base::Time now) {
  std::erase_if(suspects_, [now](const auto& each) { return now >= each.second.expiry; });
}

void Suspects::isolate(Suspect& suspect) {
  if (!std::exchange(suspect.is_alone, true)) suspect.group = ++last_group_;
}

}  // namespace ovid::workers
