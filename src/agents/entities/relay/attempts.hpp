#pragma once

// The attempts that one relay has begun. Each runs until it ends or times out, and is then reported
// to its task's partition until that has replied. It is *settled* after that.
//
// When the shard loses a partition, its attempts are *handed over*: they go on for a limited time,
// and are reported to whichever shard and leader serves the partition by then. So this object can
// outlive its relay.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/relay/adaptive_concurrency.hpp"
#include "agents/entities/relay/partition_calls.hpp"
#include "agents/entities/task_runner.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::entities {

/// The tasks of one function wait in queues, which share its slots. Retries have queues of
/// their own, so neither they nor first attempts can starve the others.
struct ReadyQueueId {
  TaskClass task_class = TaskClass::New;
  bool is_retry = false;

  auto operator<=>(const ReadyQueueId&) const = default;
};

/// What a queue uses of its function's slots. The queue with the least gets the next free slot.
struct SlotUsage {
  std::uint32_t running = 0;
  /// The end of the latest attempt plus its duration. Queues that must share one slot therefore
  /// divide its time, and not its attempts.
  base::Time yields_until = base::Time::min();

  auto operator<=>(const SlotUsage&) const = default;
};

/// The runner may report results after this object is destroyed.
class Attempts final : public cluster::Drain {
 public:
  Attempts(cluster::Relay::Parts box, std::shared_ptr<TaskRunner> runner)
      : box_(std::move(box)), runner_(std::move(runner)) {}

  /// Call it before the first attempt of a partition that the shard has gained.
  void keep(Partition partition) { limits_[partition] = {base::kNever, base::kNever}; }
  /// Does nothing unless the partition is kept.
  void hand_over(Partition partition, base::Duration drain_time);

  bool can_start() const { return runner_->is_ready(); }
  /// Returns false if the runner makes this task wait. It must have no unsettled attempt.
  /// `limit` learns how the attempt ends, and is null if the function states its concurrency.
  bool start(OutboxId id, const TaskAttempt& attempt, ReadyQueueId queue,
             const std::shared_ptr<AdaptiveConcurrency>& limit);
  /// Reports an attempt that could not even begin.
  void fail(OutboxId id, const TaskAttempt& attempt, std::string error);
  /// Signals the attempts of a task that has left the outbox, also those that have timed out.
  void cancel(OutboxId id, const std::string& task_id);
  /// Returns the tasks whose attempts were settled, were abandoned or have ended late since the
  /// last call.
  std::vector<OutboxId> take_settled() { return std::exchange(settled_, {}); }

  bool has_settled() const { return !settled_.empty(); }
  bool contains(OutboxId id) const { return entries_.contains(id); }
  bool is_reporting(OutboxId id) const { return contains(id) && entries_.at(id).result; }
  /// Returns the tasks with this name whose attempts have neither ended nor timed out.
  const std::set<OutboxId>& running(const std::string& name) { return running_[name]; }
  SlotUsage usage(const std::string& name, ReadyQueueId queue) { return usage_[name][queue]; }

  void work(const cluster::TaskClaims& claims) override;
  base::Time deadline() const override;
  void add_to(cluster::TaskClaims& own) const override;
  bool is_busy() const override;

 private:
  struct Entry {
    std::string task_id;
    std::string name;
    std::uint32_t number;
    ReadyQueueId queue;
    base::Time began;
    std::optional<TaskResult> result{};  // nullopt while it runs
    base::Time due = base::kNever;       // its timeout, or when the report is sent
    std::uint64_t report = 0;            // the request that is open for `result`, if any
    std::uint32_t failed_reports = 0;
    bool is_cancelled = false;
    std::shared_ptr<AdaptiveConcurrency> limit{};  // while it holds `slot`
    AdaptiveConcurrency::Slot slot{};
  };
  /// When the attempts of one partition are abandoned.
  struct TimeLimits {
    base::Time running{};
    base::Time reporting{};
  };

  Entry& add(OutboxId id, const TaskAttempt& attempt, ReadyQueueId queue = {});
  /// Returns whether the attempt was running.
  bool stop_running(OutboxId id, const Entry& entry);
  void set_due(OutboxId id, Entry& entry, base::Time due);
  void ended(OutboxId id, const TaskAttempt& attempt, TaskResult result);
  void set_result(OutboxId id, Entry& entry, TaskResult result);
  void return_slot(OutboxId id, Entry& entry);
  void report(OutboxId id, Entry& entry);
  void settle(OutboxId id);
  void abandon_late();

  const cluster::Relay::Parts box_;
  const std::shared_ptr<TaskRunner> runner_;
  PartitionCalls calls_{box_.calls, box_.agent};
  std::map<OutboxId, Entry> entries_;
  std::map<std::string, std::set<OutboxId>> running_;               // by name
  std::map<std::string, std::map<ReadyQueueId, SlotUsage>> usage_;  // by name
  std::set<std::pair<base::Time, OutboxId>> due_;
  std::vector<OutboxId> settled_;
  std::array<TimeLimits, kPartitions> limits_{};
  base::Time abandon_at_ = base::kNever;  // no later than any limit of an entry
  std::uint64_t last_report_ = 0;
  const std::shared_ptr<Attempts*> self_ = std::make_shared<Attempts*>(this);  // for the runner
};

}  // namespace ovid::entities
