#include "agents/entities/relay/task_queue.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/transaction.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

constexpr base::Duration kTaskPollInterval = std::chrono::milliseconds(50);
constexpr std::size_t kTasksPerSweep = 256;
/// Any number of tasks may become due together, and must not stall the box.
constexpr int kReviewsPerTurn = 8192;
/// Results wait behind these requests.
constexpr std::size_t kOpenExpiriesMax = 256;

bool is_provisional(const table::Table& table, std::string_view task_key) {
  const auto marked =
      read_record<ProvisionalDeadlines>(table, prefix_of(Space::Provisional, entity_in(task_key)));
  return marked && marked->has_task(sequence_in(task_key));
}

}  // namespace

void TaskQueue::add(OutboxId id, const OpenTask& open) {
  const auto [place, is_new] =
      tasks_.emplace(id, Entry{open.task.name, task_key(open.entity, id.sequence), open.id,
                               open.unix_time, box_.now()});
  base::check(is_new, "a task is added once");
  by_age_.emplace(open.unix_time, id);
  const auto [pool, is_first] = pools_.try_emplace(open.task.name);
  const Schema::Task* known = is_first ? schema_.stored_task(open.task.name) : nullptr;
  if (known && known->is_adaptive)
    pool->second.limit = std::make_shared<AdaptiveConcurrency>(known->concurrency, known->timeout);
  enter(id, place->second, State::Waiting, box_.now());
}

void TaskQueue::enter(OutboxId id, Entry& entry, State state, base::Time due) {
  const bool was_due = due_.erase({entry.due, id}) > 0;
  base::check(was_due == (entry.due != base::kNever), "each deadline of a task is pending");
  entry.due = due;
  if (due != base::kNever) due_.emplace(due, id);
  const State before = std::exchange(entry.state, state);
  if (before == state) return;
  Pool& pool = pools_[entry.name];
  TaskTurns& ready = pool.ready[entry.queue];
  if (before == State::Ready) ready.remove(without_sequence(entry.index), id, entry.turn);
  if (state == State::Ready) ready.add(without_sequence(entry.index), id, entry.turn);
  // A task that the runner has turned away keeps its place.
  if (state != State::Ready && state != State::Waiting) entry.turn = base::kNever;
  if (before == State::Held) --pool.held;
  if (state == State::Held) ++pool.held;
  if (before == State::Parked) {
    --parked_;
    by_age_.emplace(entry.started, id);
  } else if (state == State::Parked) {
    ++parked_;
    by_age_.erase({entry.started, id});
  }
}

void TaskQueue::remove(OutboxId id) {
  Entry& entry = tasks_.at(id);
  enter(id, entry, State::Waiting);
  by_age_.erase({entry.started, id});
  if (const auto& limit = pools_[entry.name].limit) limit->forget(id);
  tasks_.erase(id);
  base::check(by_age_.size() + parked_ == tasks_.size(), "a task is parked or has an age");
}

void TaskQueue::forget(Partition partition) {
  for (auto each = tasks_.lower_bound({partition});
       each != tasks_.end() && each->first.partition == partition;)
    remove((each++)->first);
}

base::Time TaskQueue::deadline() const {
  if (attempts_.has_settled() || (!expiring_.empty() && open_expiries_ < kOpenExpiriesMax))
    return box_.now();
  base::Time next = due_.empty() ? base::kNever : due_.begin()->first;
  for (const auto& [name, pool] : pools_)
    if (pool.limit) next = std::min(next, pool.limit->deadline());
  return std::min({next, poll_at_, unswept_ > 0 ? sweep_at_ : base::kNever});
}

base::Duration TaskQueue::oldest(const table::Table& committed) const {
  for (const auto& [started, id] : by_age_)
    if (committed.find(outbox_key(id.partition, id.sequence))) return started;
  return {};
}

std::map<std::string, cluster::TaskConcurrency> TaskQueue::throttled() const {
  std::map<std::string, cluster::TaskConcurrency> limits;
  for (const auto& [name, pool] : pools_)
    if (pool.limit && pool.limit->is_throttled())
      limits.emplace(schema_.shown_task(name), pool.limit->limits());
  return limits;
}

void TaskQueue::work(const View& shard) {
  follow(shard);
  for (const OutboxId id : attempts_.take_settled()) review(id, shard);
  for (int left = kReviewsPerTurn; left > 0 && !due_.empty() && due_.begin()->first <= box_.now();
       --left)
    review(due_.begin()->second, shard);
  if (unswept_ > 0 && box_.now() >= sweep_at_) sweep(shard);
  request_expiries();
  const auto has_new_tasks = [](const auto& queue) {
    return queue.first.task_class == TaskClass::New && !queue.second.empty();
  };
  for (auto& [name, pool] : pools_)
    if (pool.limit)
      pool.limit->update(std::ranges::any_of(pool.ready, has_new_tasks), box_.now(),
                         shard.wall_clock);
  poll_at_ = base::kNever;
  if (shard.starts_tasks) start_ready(shard);
}

void TaskQueue::follow(const View& shard) {
  const std::uint64_t changes = usage_of(shard.committed, Space::TaskIndex).changes;
  const bool has_changed = std::exchange(changes_, changes) != changes;
  if (has_changed) unswept_ = tasks_.size();
  // A step may have counted a delay from this same elapsed time, however old that is.
  if (!clock_ || has_changed || clock_->elapsed != shard.elapsed) {
    // A new leader lags until it has read its voters' clocks, and so derives late deadlines.
    if (clock_ &&
        shard.elapsed - clock_->elapsed > box_.now() - clock_->seen_at + kTaskPollInterval)
      unswept_ = tasks_.size();
    clock_ = {shard.elapsed, box_.now()};
  }
  if (claimed_ == shard.claims.running) return;
  std::vector<OutboxId> changed;
  std::ranges::set_symmetric_difference(claimed_, shard.claims.running,
                                        std::back_inserter(changed));
  claimed_ = shard.claims.running;
  for (const OutboxId id : changed) review(id, shard);
}

void TaskQueue::sweep(const View& shard) {
  sweep_at_ = box_.now() + kTaskPollInterval;
  // Running attempts learn of a cancellation at once, however many tasks wait.
  for (const auto& [name, pool] : pools_)
    for (const OutboxId id : attempts_.running(name))
      if (!shard.committed.find(outbox_key(id.partition, id.sequence))) review(id, shard);
  for (std::size_t left = kTasksPerSweep; left > 0 && unswept_ > 0; --left, --unswept_) {
    auto next = tasks_.upper_bound(sweep_from_);
    if (next == tasks_.end()) next = tasks_.begin();
    if (next == tasks_.end()) continue;
    sweep_from_ = next->first;
    review(sweep_from_, shard);
  }
}

base::Time TaskQueue::when(base::Duration time, Partition partition, const View& shard) const {
  const auto header =
      read_record<PartitionHeader>(shard.committed, prefix_of(Space::Header, partition));
  return clock_->seen_at +
         (time - header.value_or(PartitionHeader{}).clock_offset - clock_->elapsed);
}

void TaskQueue::review(OutboxId id, const View& shard) {
  const auto found = tasks_.find(id);
  if (found == tasks_.end()) return;
  Entry& entry = found->second;
  if (!shard.committed.find(outbox_key(id.partition, id.sequence))) {
    if (entry.was_offered || attempts_.contains(id)) attempts_.cancel(id, entry.task_id);
    return remove(id);
  }
  if (entry.state == State::Expiring) return;
  const base::Time now = box_.now();
  const auto progress =
      read_record<TaskProgress>(shard.committed, entry.index).value_or(TaskProgress{});
  entry.attempts = std::max({entry.attempts, progress.attempts, progress.failures});

  base::Time expiry = base::kNever;
  const Schema::Task* known = schema_.stored_task(entry.name);
  if (known && known->give_up_after && !progress.is_unstorable)
    expiry =
        progress.since ? when(*progress.since + *known->give_up_after, id.partition, shard) : now;
  // A provisional deadline may lie in the past, and must not keep the task from running.
  if (known && expiry <= now && is_provisional(shard.committed, entry.index))
    expiry = entry.added + known->give_up_after.value();
  if (expiry <= now && !attempts_.is_reporting(id)) {
    expiring_.push_back(id);
    return enter(id, entry, State::Expiring);
  }
  if (attempts_.contains(id))
    return enter(id, entry, State::Busy, expiry <= now ? base::kNever : expiry);

  const base::Time retry = progress.retry_at ? when(*progress.retry_at, id.partition, shard) : now;
  if (claimed_.contains(id) && !entry.held_until) {
    // After a failback, the former leader goes on until the attempt times out.
    const base::Duration timeout = known ? known->timeout : base::Duration();
    entry.held_until = now + cluster::with_drain_margin(std::max(shard.drain_time, timeout));
    // The list lags, so it may still name an attempt whose failure has been recorded.
    if (retry <= now) entry.attempts = std::max(entry.attempts, progress.attempts + 1);
  }
  if (claimed_.contains(id) && now < *entry.held_until)
    return enter(id, entry, State::Held, std::min(expiry, *entry.held_until));
  if (progress.is_parked(box_.code)) return enter(id, entry, State::Parked, expiry);
  if (retry > now) return enter(id, entry, State::Waiting, std::min(expiry, retry));
  enqueue(id, entry, progress.attempts > 0 || progress.failures > 0, retry, expiry);
}

void TaskQueue::enqueue(OutboxId id, Entry& entry, bool has_run, base::Time due,
                        base::Time expiry) {
  const auto& limit = pools_[entry.name].limit;
  if (const auto until = limit ? limit->awaits_until(id) : std::nullopt; until > box_.now())
    return enter(id, entry, State::Waiting, std::min(expiry, *until));
  const TaskClass task_class = limit ? limit->class_of(id) : TaskClass::New;
  const ReadyQueueId queue{task_class, has_run || task_class != TaskClass::New};
  // An operator's retry, or the report of a former leader, may move a task that is ready.
  if (queue != entry.queue) enter(id, entry, State::Waiting);
  entry.queue = queue;
  // The end of a back-off is committed, so a new leader keeps the order of the retries.
  if (entry.turn == base::kNever) entry.turn = due;
  enter(id, entry, State::Ready, expiry);
}

/// The shard checks the deadline by its own time, so a task may have to ask again.
void TaskQueue::request_expiries() {
  for (; !expiring_.empty() && open_expiries_ < kOpenExpiriesMax; expiring_.pop_front()) {
    const OutboxId id = expiring_.front();
    if (!tasks_.contains(id)) continue;
    const auto on_reply = [this, id](const std::optional<std::string>& reply) {
      --open_expiries_;
      const auto found = tasks_.find(id);
      if (found == tasks_.end() || found->second.state != State::Expiring) return;
      enter(id, found->second, State::Waiting,
            box_.now() + (reply ? kTaskPollInterval : std::chrono::seconds(1)));
    };
    ++open_expiries_;
    calls_.call(
        Finish{id.partition, id.sequence, {TaskResult::End::Expired}, tasks_.at(id).task_id},
        on_reply);
  }
}

std::optional<OutboxId> TaskQueue::next_in(const std::string& name, Pool& pool) {
  // Exempt retries take only the slots that are left.
  struct Rank {
    bool lacks_room;
    SlotUsage usage;

    auto operator<=>(const Rank&) const = default;
  };
  std::optional<std::pair<Rank, OutboxId>> first;
  for (const auto& [queue, ready] : pool.ready) {
    if (ready.empty()) continue;
    const Rank rank{pool.limit && !pool.limit->has_room(queue.task_class),
                    attempts_.usage(name, queue)};
    if (!rank.lacks_room || pool.limit->is_exempt(queue.task_class, ready.next_time())) {
      if (!first || rank < first->first) first = {rank, ready.next()};
    } else if (pool.limit->note_waiting(queue.task_class)) {
      box_.count_state("task throttled after timeouts");
      box_.log(base::Severity::Warning,
               fmt::format("task {} is throttled, because its attempts time out",
                           schema_.shown_task(name)));
    }
  }
  return first ? std::optional(first->second) : std::nullopt;
}

void TaskQueue::start_ready(const View& shard) {
  for (auto& [name, pool] : pools_) {
    const Schema::Task* known = schema_.stored_task(name);
    const std::set<OutboxId>& running = attempts_.running(name);
    while (!known || running.size() + pool.held < known->concurrency) {
      const std::optional<OutboxId> next = next_in(name, pool);
      if (!next) break;
      if (known && !attempts_.can_start()) {
        poll_at_ = box_.now() + kTaskPollInterval;
        break;
      }
      start(*next, shard);
    }
  }
}

void TaskQueue::start(OutboxId id, const View& shard) {
  review(id, shard);
  const auto found = tasks_.find(id);
  if (found == tasks_.end() || found->second.state != State::Ready) return;
  Entry& entry = found->second;
  auto open = std::get<OpenTask>(
      *read_record<Outgoing>(shard.committed, outbox_key(id.partition, id.sequence)));
  const auto progress = read_record<TaskProgress>(shard.committed, entry.index);
  const Schema::Task* known = schema_.stored_task(entry.name);
  const TaskAttempt attempt{entry.task_id,
                            std::move(open.entity),
                            entry.name,
                            std::move(open.task.arguments),
                            entry.attempts + 1,
                            known ? known->timeout : base::Duration(),
                            progress && progress->crashed_code == box_.code,
                            shard.level,
                            {},
                            std::move(open.trace)};
  Pool& pool = pools_[entry.name];
  entry.was_offered = true;
  if (!known)
    attempts_.fail(id, attempt, "this code has no such task");
  else if (!attempts_.start(id, attempt, entry.queue, pool.limit))
    return enter(id, entry, State::Waiting, box_.now() + 2 * kTaskPollInterval);
  ++entry.attempts;
  enter(id, entry, State::Busy, entry.due);
  pool.ready[entry.queue].end_turn(without_sequence(entry.index), box_.now());
}

}  // namespace ovid::entities
