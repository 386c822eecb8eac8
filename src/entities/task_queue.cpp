#include "entities/task_queue.hpp"

#include <bit>
#include <chrono>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {
namespace {

constexpr base::Duration kFirstRetryDelay = std::chrono::milliseconds(100);
constexpr base::Duration kRetryDelayMax = std::chrono::seconds(30);
/// A retry lets new tasks go first for this long, so that tasks which hang delay few others.
constexpr base::Duration kRetryYield = std::chrono::minutes(1);
constexpr std::size_t kErrorBytesMax = 1024;

}  // namespace

void TaskQueue::add(OutboxId id, const OpenTask& open, const TaskProgress& progress) {
  const auto [place, is_new] =
      tasks_.emplace(id, Entry{open.task.name, open.unix_time, progress.failures});
  base::check(is_new, "a task is added once");
  by_age_.emplace(open.unix_time, id);
  enter(id, place->second, State::Ready);
}

bool TaskQueue::is_legal(State from, State to) {
  switch (from) {
    case State::New:
      return to == State::Ready;
    case State::Ready:
      return to == State::Running || to == State::Reporting;
    case State::Running:
      return to == State::Failed || to == State::Reporting;
    case State::Failed:
      return to == State::BackingOff || to == State::Reporting;
    case State::BackingOff:
      return to == State::BackingOff || to == State::Ready || to == State::Reporting;
    case State::Reporting:
      break;
  }
  return to == State::Reporting;
}

TaskQueue::Pool& TaskQueue::leave(OutboxId id, const Entry& entry) {
  Pool& pool = pools_[entry.name];
  const bool was_ready = pool.ready.erase({entry.turn, id}) > 0;
  const bool was_running = pool.running.erase(id) > 0;
  const bool was_due = due_.erase({entry.due, id}) > 0;
  base::check(was_ready == (entry.state == State::Ready), "a pool has exactly its ready tasks");
  base::check(was_running == (entry.state == State::Running),
              "a pool has exactly its running tasks");
  base::check(was_due == (entry.due != base::kNever), "each deadline of a task is pending");
  return pool;
}

void TaskQueue::enter(OutboxId id, Entry& entry, State state, base::Time due) {
  base::check(is_legal(entry.state, state), "a task makes only the transitions of task_queue.hpp");
  Pool& pool = leave(id, entry);
  entry.state = state;
  entry.due = due;
  if (state == State::Ready) {
    entry.turn = box_.now() + (entry.attempts > 0 ? kRetryYield : base::Duration());
    pool.ready.emplace(entry.turn, id);
  }
  if (state == State::Running) pool.running.insert(id);
  if (due != base::kNever) due_.emplace(due, id);
  may_start_ |= !pool.ready.empty();
}

void TaskQueue::remove(OutboxId id) {
  const Entry& entry = tasks_.at(id);
  may_start_ |= !leave(id, entry).ready.empty();
  by_age_.erase({entry.started, id});
  tasks_.erase(id);
  base::check(by_age_.size() == tasks_.size(), "each task has one age");
}

void TaskQueue::forget(Partition partition) {
  for (auto each = tasks_.lower_bound({partition});
       each != tasks_.end() && each->first.partition == partition;)
    remove((each++)->first);
}

base::Time TaskQueue::deadline() const {
  return may_start_ ? box_.now() : due_.empty() ? base::kNever : due_.begin()->first;
}

base::Duration TaskQueue::oldest(const table::Table& committed) const {
  for (const auto& [started, id] : by_age_)
    if (committed.find(outbox_key(id.partition, id.sequence))) return started;
  return {};
}

void TaskQueue::work(const table::Table& committed) {
  while (!due_.empty() && due_.begin()->first <= box_.now()) {
    const OutboxId id = due_.begin()->second;
    Entry& entry = tasks_.at(id);
    if (entry.state == State::Running)
      ended(id, entry.attempts, {TaskResult::End::Failed, "timed out, but may have happened"});
    else if (entry.state == State::Failed)
      back_off(id, entry);
    else if (entry.state == State::Reporting)
      report(id, entry);
    else
      enter(id, entry, State::Ready);
  }
  if (!may_start_) return;
  for (auto& [name, pool] : pools_) {
    const Schema::Task* known = schema_.stored_task(name);
    while (!pool.ready.empty() && (!known || pool.running.size() < known->concurrency))
      start(std::get<OutboxId>(*pool.ready.begin()), committed);
  }
  may_start_ = false;
}

void TaskQueue::start(OutboxId id, const table::Table& committed) {
  const auto stored = committed.find(outbox_key(id.partition, id.sequence));
  if (!stored) return remove(id);  // An operator has dropped it, or another relay has finished it.
  const auto open = std::get<OpenTask>(cluster::decode_stored<Outgoing>(*stored));
  const Schema::Task* known = schema_.stored_task(open.task.name);
  Entry& entry = tasks_.at(id);
  enter(id, entry, State::Running, known ? box_.now() + known->timeout : base::kNever);
  const std::uint32_t attempt = ++entry.attempts;
  if (!known) return ended(id, attempt, {TaskResult::End::Failed, "this code has no such task"});
  runner_.start(
      {open.id, open.entity, open.task.name, open.task.arguments, attempt, known->timeout},
      [self = std::weak_ptr(self_), id, attempt](TaskResult result) {
        if (const auto queue = self.lock()) (*queue)->ended(id, attempt, std::move(result));
      });
}

/// The runner may call this outside the box's step, so it leaves requests and logging to work().
void TaskQueue::ended(OutboxId id, std::uint32_t attempt, TaskResult result) {
  const auto found = tasks_.find(id);
  if (found == tasks_.end() || found->second.state == State::Reporting) return;
  Entry& entry = found->second;
  if (result.ends_task() && result.text.size() > kJsonBytesMax)
    result = {TaskResult::End::Failed, fmt::format("the result has {} bytes; the limit is {}",
                                                   result.text.size(), kJsonBytesMax)};
  if (result.ends_task()) {
    entry.result = std::move(result);
    return enter(id, entry, State::Reporting, box_.now());
  }
  if (entry.state != State::Running || attempt != entry.attempts) return;
  result.text = base::truncated(result.text, kErrorBytesMax);
  entry.result = std::move(result);
  enter(id, entry, State::Failed, box_.now());
}

void TaskQueue::back_off(OutboxId id, Entry& entry) {
  base::check(!entry.result.ends_task(), "only a failed attempt is repeated");
  if (std::has_single_bit(entry.attempts))
    box_.log(
        base::Severity::Warning,
        fmt::format("attempt {} of task {} ({}-{}) will be repeated: {}", entry.attempts,
                    schema_.shown_task(entry.name), id.partition, id.sequence, entry.result.text));
  // Without jitter, a task would always be repeated together with one that kills their worker.
  const base::Duration delay = backoff(entry.attempts, kFirstRetryDelay, kRetryDelayMax);
  const std::uint64_t jitter =
      base::fnv1a(fmt::format("{}/{}/{}", entry.attempts, id.sequence, id.partition)) % 251;
  const base::Time due = box_.now() + delay - delay * static_cast<std::int64_t>(jitter) / 1000;
  // Otherwise tasks that fail faster than their shard takes the reports would fill the memory.
  enter(id, entry, State::BackingOff);
  calls_.call(Finish{id.partition, id.sequence, entry.result},
              [this, id, due](const std::optional<std::string>&) {
                const auto found = tasks_.find(id);
                if (found != tasks_.end() && found->second.state == State::BackingOff)
                  enter(id, found->second, State::BackingOff, due);
              });
}

void TaskQueue::report(OutboxId id, Entry& entry) {
  base::check(entry.result.ends_task(), "a task reports the result that ends it");
  const Finish request{id.partition, id.sequence, entry.result};
  enter(id, entry, State::Reporting);
  calls_.call(request, [this, id](const std::optional<std::string>& reply) {
    const auto found = tasks_.find(id);
    if (found == tasks_.end()) return;
    Entry& task = found->second;
    if (reply)
      remove(id);
    else if (task.state == State::Reporting)
      enter(id, task, State::Reporting, box_.now() + request_backoff(++task.failed_reports));
  });
}

}  // namespace ovid::entities
