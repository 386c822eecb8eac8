#include "agents/entities/host/task_steps.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/blake2b.hpp"
#include "agents/entities/call.hpp"
#include "agents/entities/host/provisional_deadlines.hpp"
#include "agents/entities/json/parts.hpp"
#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/history_steps.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "core/base/backoff.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {
namespace {

constexpr base::Duration kFirstRetryDelay = std::chrono::milliseconds(100);
constexpr base::Duration kRetryDelayMax = std::chrono::seconds(30);

/// One open task during one step. It borrows its arguments.
class TaskStep {
 public:
  TaskStep(ShardStep& step, const OpenTask& open, std::uint64_t sequence)
      : step_(step),
        open_(open),
        id_{partition_of(open.entity.key), sequence},
        schema_(step.host.application->schema()),
        known_(schema_.stored_task(open.task.name)),
        progress_(step.records.get<TaskProgress>(task_key(open.entity, sequence))
                      .value_or(TaskProgress{})) {}

  Reply finish(const TaskResult& result, std::uint32_t attempt) {
    attempt_ = attempt;
    if (result.ends_task()) return end(result, Observation::Kind::Ended);
    if (progress_.is_unstorable) return {};
    if (result.end == TaskResult::End::Expired) return expire();
    if (result.end != TaskResult::End::Unstorable) return record_failure(result, attempt);
    if (progress_.is_orphan || !open_.task.then)
      return end({TaskResult::End::Returned, "null"}, Observation::Kind::Ended);
    progress_.is_unstorable = true;
    progress_.attempts = std::max(progress_.attempts, attempt);
    return park("it has returned, but its result cannot be stored: " + result.text);
  }

  void erase() {
    progress_.attempts = std::max(progress_.attempts, attempt_);
    record_attempts(step_, open_, progress_);
    step_.records.erase(outbox_key(id_.partition, id_.sequence));
    step_.records.erase(task_key(open_.entity, id_.sequence));
  }

  void retry() {
    record_attempts(step_, open_, progress_);
    progress_ = {.is_orphan = progress_.is_orphan,
                 .attempts = std::max(progress_.attempts, progress_.failures),
                 .since = now()};
    store();
  }

  void drop() {
    if (open_.task.then && open_.task.then->method == kReplyMethod && !progress_.is_orphan) {
      TaskResult result = refusal(kDropReason);
      result.has_given_up = true;
      return refuse(result);
    }
    erase();
    step_.observe({Observation::Kind::Dropped, {.from = open_.entity, .sequence = id_.sequence}});
  }

  void refuse(const TaskResult& result) {
    const auto kind = result.has_given_up ? Observation::Kind::GaveUp : Observation::Kind::Refused;
    defer_expired_timeout(step_, open_.entity);
    if (const auto message = remove(result, kind)) run_later(*message);
  }

 private:
  base::Duration now() { return step_.records.now(id_.partition); }
  void store() { step_.records.put(task_key(open_.entity, id_.sequence), progress_); }

  std::string describe() const {
    return fmt::format("task {} ({}-{})", schema_.shown_task(open_.task.name), id_.partition,
                       id_.sequence);
  }
  void log(base::Severity severity, const std::string& text) {
    step_.log(severity, path_of(schema_.shown(open_.entity)) + ": " + text,
              log_fields(schema_, open_.entity, open_.trace, open_.task.name, attempt_));
  }

  Reply park(std::string reason) {
    progress_.error = std::move(reason);
    step_.effects.count_state("task parked");
    log(base::Severity::Error, fmt::format("{} is parked: {}", describe(), progress_.error));
    store();
    return {};
  }

  Reply expire() {
    if (!known_ || !known_->give_up_after) return {};
    // The host's timer has not stamped it yet, perhaps because a move holds that timer back.
    if (provisional_deadlines(step_, open_.entity).has_task(id_.sequence)) {
      stamp_deadlines_of(step_, open_.entity);
      return {};
    }
    if (!progress_.since) {
      progress_.since =
          now() - std::max(step_.records.unix_time() - open_.unix_time, base::Duration());
      store();
    }
    return now() >= *progress_.since + *known_->give_up_after ? give_up() : Reply{};
  }

  Reply record_failure(const TaskResult& result, std::uint32_t attempt) {
    if (progress_.is_parked(step_.host.code)) return {};
    const std::uint32_t reported = std::max(progress_.attempts, progress_.failures);
    if (result.retry_after) wait(std::clamp(*result.retry_after, base::Duration(), kDelayMax));
    const bool is_new = attempt == 0 || attempt > reported;
    const bool counts = is_new && result.end != TaskResult::End::Interrupted;
    if (is_new) {
      progress_.attempts = attempt != 0 ? attempt : reported + 1;
      progress_.error = result.text;
    }
    if (counts) ++progress_.failures;
    if (counts && known_ && known_->attempts && progress_.failures >= *known_->attempts)
      return give_up();
    // An attempt may crash after its timeout has been reported.
    if (result.end == TaskResult::End::Crashed && attempt > progress_.crashed_attempt) {
      progress_.crashed_attempt = attempt;
      if (std::exchange(progress_.crashed_code, step_.host.code) != step_.host.code)
        progress_.crashes = 0;
      if (++progress_.crashes >= TaskProgress::kCrashesMax)
        return park(fmt::format("it has crashed {} times: {}", progress_.crashes, result.text));
    }
    if (!is_new) {
      step_.effects.count_state("second report of an attempt ignored");
      store();
      return {};
    }
    if (!result.retry_after) wait(back_off(counts ? progress_.failures : 1));
    if (std::has_single_bit(progress_.attempts))
      log(base::Severity::Warning, fmt::format("attempt {} of {} will be repeated: {}",
                                               progress_.attempts, describe(), result.text));
    store();
    return {};
  }

  /// A former leader's attempt may fail after another has asked for a longer delay.
  void wait(base::Duration delay) {
    const base::Duration until = now() + delay;
    progress_.retry_at = std::max(until, progress_.retry_at.value_or(until));
  }

  /// The jitter spreads out the tasks that have failed together.
  base::Duration back_off(std::uint32_t failures) const {
    const base::Duration delay = base::backoff(failures, kFirstRetryDelay, kRetryDelayMax);
    const std::uint64_t jitter =
        base::fnv1a(fmt::format("{}/{}/{}", progress_.attempts, id_.sequence, id_.partition)) % 251;
    return delay - delay * static_cast<std::int64_t>(jitter) / 1000;
  }

  Reply give_up() {
    return end(giving_up(progress_.failures, progress_.error), Observation::Kind::GaveUp);
  }

  Reply end(const TaskResult& result, Observation::Kind kind) {
    std::optional<Message> message;
    const auto limit = step_.admit({}, [&] {
      message = remove(result, kind);
      if (message) step_.dispatch(*message, &open_.task);
      // The step is not repeated if a timeout has run in it, and only this handler is late.
      if (message && step_.is_interrupted()) run_later(*message);
    });
    if (message && limit) expect_event(step_, *message);
    if (message && !limit) stop_expecting(step_, *message);
    return limit ? reply_at(*limit) : Reply{};
  }

  void run_later(const Message& result) {
    step_.park(result, nullptr, &open_.task);
    step_.review_parked();
  }

  /// Returns the event for the entity, if one waits for this result.
  std::optional<Message> remove(const TaskResult& result, Observation::Kind kind) {
    erase();
    Message message{.from = open_.entity, .sequence = id_.sequence, .trace = open_.trace};
    step_.observe({kind, message, {.text = kind == Observation::Kind::Ended ? "" : result.text}});
    std::optional<Event> event =
        progress_.is_orphan ? std::nullopt : event_after(open_.entity, open_.task, result);
    const bool is_ignored = !event && !progress_.is_orphan;
    if (kind == Observation::Kind::GaveUp) {
      step_.effects.count_state("task gave up");
      log(base::Severity::Warning,
          fmt::format("{} has ended{}: {}", describe(),
                      is_ignored ? ", and no method takes its refusal" : "", result.text));
    } else if (is_ignored && result.end == TaskResult::End::Refused) {
      log(base::Severity::Warning,
          fmt::format("task {} was refused, and no method takes its refusal: {}",
                      schema_.shown_task(open_.task.name), base::shown(result.text)));
    }
    if (!event) return std::nullopt;
    message.event = *std::move(event);
    return message;
  }

  ShardStep& step_;
  const OpenTask& open_;
  const cluster::OutboxId id_;
  const Schema& schema_;
  const Schema::Task* const known_;  // null if this code has no such task
  TaskProgress progress_;
  std::uint32_t attempt_ = 0;  // It is 0 unless an attempt has ended in this step.
};

std::optional<OpenTask> open_task(const Transaction& records, cluster::OutboxId id) {
  auto outgoing = records.get<Outgoing>(outbox_key(id.partition, id.sequence));
  OpenTask* const open = outgoing ? std::get_if<OpenTask>(&*outgoing) : nullptr;
  return open ? std::optional(std::move(*open)) : std::nullopt;
}

}  // namespace

Reply finish_attempt(ShardStep& step, const Finish& finish) {
  const cluster::OutboxId id{finish.partition, finish.sequence};
  auto open = open_task(step.records, id);
  if (open && open->task.then && open->task.then->method == kReplyMethod) {
    const Event reply =
        event_after(open->entity, open->task, {TaskResult::End::Returned, "null"}).value();
    if (!run_earlier_events(step, reply)) {
      if (finish.result.ends_task() && event_at_finish(step.records, finish))
        expect_event(step, {reply, open->entity, finish.sequence});
      return {Status::Unavailable, "an earlier event of the workflow had to run first"};
    }
    open = open_task(step.records, id);  // A timeout may have cancelled it.
  }
  if (open && (finish.task_id.empty() || finish.task_id == open->id))
    return TaskStep(step, *open, finish.sequence).finish(finish.result, finish.attempt);
  step.effects.count_state("second result of a task ignored");
  return {};
}

std::optional<Event> event_at_finish(const Transaction& records, const Finish& finish) {
  const auto open = open_task(records, {finish.partition, finish.sequence});
  if (!open || finish.task_id != open->id) return std::nullopt;
  const auto progress = records.get<TaskProgress>(task_key(open->entity, finish.sequence));
  if (progress && progress->is_orphan) return std::nullopt;
  return event_after(open->entity, open->task, finish.result);
}

void cancel_tasks(ShardStep& step, const EntityId& entity,
                  const std::vector<TaskCancellation>& cancellations) {
  if (cancellations.empty()) return;
  // Two sets keep the work linear, however many tasks a step cancels.
  std::set<std::string> digests;
  std::set<std::optional<std::size_t>> positions;
  for (const auto& [name, arguments, position] : cancellations)
    if (position)
      positions.emplace(*position);
    else
      digests.insert(digest_of_task(name, arguments));
  // An orphan belongs to an earlier run of the key, whose positions mean other tasks.
  const auto is_wanted = [&](const Task& task, bool is_orphan) {
    return (!digests.empty() && digests.contains(digest_of_task(task.name, task.arguments))) ||
           (!is_orphan && task.then && task.then->method == kReplyMethod &&
            positions.contains(position_in(task.then->context)));
  };
  const table::Table before = step.records.table();
  before.scan(prefix_of(Space::TaskIndex, entity), {}, [&](table::Table::Entry index) {
    const cluster::OutboxId id{partition_of(entity.key), sequence_in(index.key)};
    const auto open = open_task(step.records, id);
    if (open &&
        is_wanted(open->task, cluster::decode_stored<TaskProgress>(index.value).is_orphan)) {
      step.effects.count_state("task cancelled");
      TaskStep(step, *open, id.sequence).erase();
    }
    return true;
  });
  before.scan(parked_prefix(entity, Event::Cause::Result), {}, [&](table::Table::Entry entry) {
    const auto parked = cluster::decode_stored<Parked>(entry.value);
    const Event& result = parked.message.event;
    if (digests.contains(parked.task) ||
        (result.method == kReplyMethod && positions.contains(replied_position(result))))
      step.records.erase(std::string(entry.key));
    return true;
  });
}

std::string digest_of_task(const std::string& name, const std::string& arguments) {
  return blake2b_128(name + '\0' + sorted_json(arguments));
}

void drop_task(ShardStep& step, const OpenTask& open, std::uint64_t sequence) {
  TaskStep(step, open, sequence).drop();
}

void retry_task(ShardStep& step, const OpenTask& open, std::uint64_t sequence) {
  TaskStep(step, open, sequence).retry();
}

void refuse_task(ShardStep& step, const OpenTask& open, std::uint64_t sequence,
                 const std::string& reason) {
  TaskStep(step, open, sequence).refuse(checked_result(refusal(reason)));
}

}  // namespace ovid::entities
