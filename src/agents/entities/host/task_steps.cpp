#include "agents/entities/host/task_steps.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "agents/entities/host/open_tasks.hpp"
#include "agents/entities/host/provisional_deadlines.hpp"
#include "agents/entities/host/timer_steps.hpp"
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
        records_(step.records()),
        open_(open),
        id_{partition_of(open.entity.key), sequence},
        schema_(step.records().schema()),
        known_(schema_.stored_task(open.task.name)),
        progress_(step.records()
                      .get<TaskProgress>(task_key(open.entity, sequence))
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
    erase_task(records_, open_, id_.sequence, progress_);
  }

  void retry() {
    record_attempts(records_, open_, progress_);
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
    step_.output().observe(
        {Observation::Kind::Dropped, {.from = open_.entity, .sequence = id_.sequence}});
  }

  void refuse(const TaskResult& result) {
    const auto kind = result.has_given_up ? Observation::Kind::GaveUp : Observation::Kind::Refused;
    park_expired_timeout(step_, open_.entity);
    if (const auto message = remove(result, kind)) run_later(*message);
  }

 private:
  base::Duration now() { return records_.now(id_.partition); }
  void store() { records_.put(task_key(open_.entity, id_.sequence), progress_); }

  std::string describe() const {
    return fmt::format("task {} ({}-{})", schema_.shown_task(open_.task.name), id_.partition,
                       id_.sequence);
  }
  void log(base::Severity severity, const std::string& text) {
    step_.output().log(severity, path_of(schema_.shown(open_.entity)) + ": " + text,
                       log_fields(schema_, open_.entity, open_.trace, open_.task.name, attempt_));
  }

  Reply park(std::string reason) {
    progress_.error = std::move(reason);
    records_.count_state("task parked");
    log(base::Severity::Error, fmt::format("{} is parked: {}", describe(), progress_.error));
    store();
    return {};
  }

  Reply expire() {
    if (!known_ || !known_->give_up_after) return {};
    // The host's timer has not stamped it yet, perhaps because a move holds that timer back.
    if (provisional_deadlines(records_, open_.entity).has_task(id_.sequence)) {
      stamp_deadlines_of(records_, open_.entity);
      return {};
    }
    if (!progress_.since) {
      progress_.since = now() - std::max(records_.unix_time() - open_.unix_time, base::Duration());
      store();
    }
    return now() >= *progress_.since + *known_->give_up_after ? give_up() : Reply{};
  }

  Reply record_failure(const TaskResult& result, std::uint32_t attempt) {
    if (progress_.is_parked(records_.host().code)) return {};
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
      if (std::exchange(progress_.crashed_code, records_.host().code) != records_.host().code)
        progress_.crashes = 0;
      if (++progress_.crashes >= TaskProgress::kCrashesMax)
        return park(fmt::format("it has crashed {} times: {}", progress_.crashes, result.text));
    }
    if (!is_new) {
      records_.count_state("second report of an attempt ignored");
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
    if (message && limit) step_.expect(*message);
    if (message && !limit) stop_expecting(records_, *message);
    return limit ? reply_at(*limit) : Reply{};
  }

  void run_later(const Message& result) {
    step_.park(result, nullptr, &open_.task);
    records_.review_parked();
  }

  /// Returns the event for the entity, if one waits for this result.
  std::optional<Message> remove(const TaskResult& result, Observation::Kind kind) {
    erase();
    Message message{.from = open_.entity, .sequence = id_.sequence, .trace = open_.trace};
    step_.output().observe(
        {kind, message, {.text = kind == Observation::Kind::Ended ? "" : result.text}});
    std::optional<Event> event =
        progress_.is_orphan ? std::nullopt : event_after(open_.entity, open_.task, result);
    const bool is_ignored = !event && !progress_.is_orphan;
    if (kind == Observation::Kind::GaveUp) {
      records_.count_state("task gave up");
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
  ShardRecords& records_;
  const OpenTask& open_;
  const cluster::OutboxId id_;
  const Schema& schema_;
  const Schema::Task* const known_;  // null if this code has no such task
  TaskProgress progress_;
  std::uint32_t attempt_ = 0;  // The attempt that has ended in this step, or 0.
};

}  // namespace

Reply finish_attempt(ShardStep& step, const Finish& finish) {
  const cluster::OutboxId id{finish.partition, finish.sequence};
  auto open = open_task(step.records(), id);
  if (open && open->task.then && open->task.then->method == kReplyMethod) {
    const Event reply =
        event_after(open->entity, open->task, {TaskResult::End::Returned, "null"}).value();
    if (!run_earlier_events(step, reply)) {
      if (finish.result.ends_task() && event_at_finish(step.records(), finish))
        step.expect({reply, open->entity, finish.sequence});
      return {Status::Unavailable, "an earlier event of the workflow had to run first"};
    }
    open = open_task(step.records(), id);  // A timeout may have cancelled it.
  }
  if (open && (finish.task_id.empty() || finish.task_id == open->id))
    return TaskStep(step, *open, finish.sequence).finish(finish.result, finish.attempt);
  step.records().count_state("second result of a task ignored");
  return {};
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
