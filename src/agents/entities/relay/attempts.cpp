#include "agents/entities/relay/attempts.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/check.hpp"

namespace ovid::entities {

void Attempts::hand_over(Partition partition, base::Duration drain_time) {
  TimeLimits& limits = limits_[partition];
  if (limits.running != base::kNever) return;
  limits = {box_.now() + drain_time, box_.now() + cluster::with_drain_margin(drain_time)};
  abandon_at_ = box_.now();
}

Attempts::Entry& Attempts::add(OutboxId id, const TaskAttempt& attempt, ReadyQueueId queue) {
  const auto [place, is_new] =
      entries_.emplace(id, Entry{attempt.id, attempt.name, attempt.number, queue, box_.now()});
  base::check(is_new, "a task has one unsettled attempt");
  running_[attempt.name].insert(id);
  ++usage_[attempt.name][queue].running;
  return place->second;
}

bool Attempts::stop_running(OutboxId id, const Entry& entry) {
  if (running_[entry.name].erase(id) == 0) return false;
  SlotUsage& usage = usage_[entry.name][entry.queue];
  base::check(usage.running > 0, "a queue counts its running attempts");
  usage = {usage.running - 1, box_.now() + (box_.now() - entry.began)};
  return true;
}

bool Attempts::start(OutboxId id, const TaskAttempt& attempt, ReadyQueueId queue,
                     const std::shared_ptr<AdaptiveConcurrency>& limit) {
  base::check(limits_[id.partition].running == base::kNever, "only a kept partition runs tasks");
  const TaskAttempt brief{attempt.id, {}, attempt.name, {}, attempt.number};
  const auto on_result = [self = std::weak_ptr(self_), id, brief, limit](TaskResult result) {
    const auto all = self.lock();
    if (!all) return;
    (*all)->ended(id, brief, checked_result(std::move(result)));
    if (limit && limit->note_exit(id, brief.number)) (*all)->settled_.push_back(id);
  };
  if (!runner_->start(attempt, on_result)) return false;
  Entry& entry = add(id, attempt, queue);
  entry.limit = limit;
  if (limit) entry.slot = limit->begin(id, attempt.number, box_.now());
  set_due(id, entry, box_.now() + attempt.timeout);
  return true;
}

void Attempts::fail(OutboxId id, const TaskAttempt& attempt, std::string error) {
  set_result(id, add(id, attempt), {TaskResult::End::Failed, std::move(error)});
}

void Attempts::cancel(OutboxId id, const std::string& task_id) {
  const auto found = entries_.find(id);
  if (found == entries_.end() || !std::exchange(found->second.is_cancelled, true))
    runner_->cancel(task_id);
}

void Attempts::set_due(OutboxId id, Entry& entry, base::Time due) {
  const bool was_due = due_.erase({entry.due, id}) > 0;
  base::check(was_due == (entry.due != base::kNever), "each deadline of an attempt is pending");
  entry.due = due;
  if (due != base::kNever) due_.emplace(due, id);
}

/// The runner may call this outside the box's step, so it leaves requests to work(). An attempt
/// that has timed out may still do the work, and its result then replaces a later failure. It may
/// also still crash.
void Attempts::ended(OutboxId id, const TaskAttempt& attempt, TaskResult result) {
  const TimeLimits& limits = limits_[id.partition];
  // The next leader may have other code, which is not to blame.
  if (result.end == TaskResult::End::Crashed && limits.running != base::kNever)
    result.end = TaskResult::End::Failed;
  const bool counts_late = result.is_final() || result.end == TaskResult::End::Crashed;
  const auto found = entries_.find(id);
  if (found == entries_.end()) {
    if (!counts_late || box_.now() >= limits.reporting) return;
    abandon_at_ = std::min(abandon_at_, limits.reporting);
    return set_result(id, add(id, attempt), std::move(result));
  }
  Entry& entry = found->second;
  const bool is_open = !entry.result || (counts_late && !entry.result->is_final());
  const bool counts = result.is_final() ? !entry.result || !entry.result->ends_task()
                                        : is_open && attempt.number == entry.number;
  if (!counts) return;
  // The late result of an earlier attempt is no success of the running one.
  if (attempt.number != entry.number) return_slot(id, entry);
  set_result(id, entry, std::move(result));
}

void Attempts::set_result(OutboxId id, Entry& entry, TaskResult result) {
  const bool was_running = stop_running(id, entry);
  base::check(was_running != entry.result.has_value(), "an attempt runs until it has a result");
  entry.result = std::move(result);
  entry.report = 0;
  return_slot(id, entry);
  set_due(id, entry, box_.now());
}

/// The time tells whether an attempt has timed out, because its worker may report that first.
void Attempts::return_slot(OutboxId id, Entry& entry) {
  const auto limit = std::exchange(entry.limit, nullptr);
  if (!limit) return;
  const bool is_wanted = !entry.is_cancelled && limits_[id.partition].running == base::kNever;
  if (is_wanted && box_.now() >= entry.due)
    limit->time_out(entry.slot, box_.now());
  else if (is_wanted && entry.result && entry.result->is_final())
    limit->succeed(entry.slot, box_.now());
  else
    limit->release(entry.slot);
}

void Attempts::report(OutboxId id, Entry& entry) {
  set_due(id, entry, base::kNever);
  entry.report = ++last_report_;
  calls_.call(Finish{id.partition, id.sequence, *entry.result, entry.task_id, entry.number},
              [this, id, report = entry.report](const std::optional<std::string>& reply) {
                const auto found = entries_.find(id);
                if (found == entries_.end() || found->second.report != report) return;
                if (reply) return settle(id);
                Entry& failed = found->second;
                set_due(id, failed, box_.now() + request_backoff(++failed.failed_reports));
              });
}

void Attempts::settle(OutboxId id) {
  Entry& entry = entries_.at(id);
  return_slot(id, entry);
  set_due(id, entry, base::kNever);
  stop_running(id, entry);
  entries_.erase(id);
  settled_.push_back(id);
}

void Attempts::abandon_late() {
  abandon_at_ = base::kNever;
  std::size_t abandoned = 0;
  for (auto each = entries_.begin(); each != entries_.end();) {
    const auto& [id, entry] = *each++;
    const TimeLimits& limits = limits_[id.partition];
    const base::Time limit = entry.result ? limits.reporting : limits.running;
    if (box_.now() < limit) {
      abandon_at_ = std::min(abandon_at_, limit);
      continue;
    }
    if (!entry.is_cancelled && limits.running != limits.reporting) ++abandoned;
    // It gets no signal, because its task is still open, and must not be told otherwise.
    settle(id);
  }
  if (abandoned > 0)
    box_.log(base::Severity::Warning,
             fmt::format("{} of the tasks that this box has handed over did not finish in time, "
                         "and may run again; see the attribute {}",
                         abandoned, cluster::kDrainTimeAttribute));
}

void Attempts::work(const cluster::TaskClaims& claims) {
  if (box_.now() >= abandon_at_) abandon_late();
  for (const OutboxId id : claims.ended)
    if (const auto found = entries_.find(id); found != entries_.end())
      cancel(id, found->second.task_id);
  while (!due_.empty() && due_.begin()->first <= box_.now()) {
    const OutboxId id = due_.begin()->second;
    Entry& entry = entries_.at(id);
    if (!entry.result) {
      runner_->time_out(entry.task_id, entry.number);
      set_result(id, entry, {TaskResult::End::Failed, "timed out, but may have happened"});
    } else if (entry.is_cancelled) {
      settle(id);
    } else {
      report(id, entry);
    }
  }
}

base::Time Attempts::deadline() const {
  return std::min(abandon_at_, due_.empty() ? base::kNever : due_.begin()->first);
}

void Attempts::add_to(cluster::TaskClaims& own) const {
  for (const auto& [id, entry] : entries_)
    if (!entry.is_cancelled && limits_[id.partition].running != base::kNever)
      own.running.insert(id);
}

bool Attempts::is_busy() const {
  return std::ranges::any_of(entries_, [](const auto& each) { return !each.second.is_cancelled; });
}

}  // namespace ovid::entities
