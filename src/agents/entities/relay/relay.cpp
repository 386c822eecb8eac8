#include "agents/entities/relay/relay.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>

#include "agents/entities/host/admission.hpp"
#include "agents/entities/relay/census.hpp"
#include "agents/entities/relay/lanes.hpp"
#include "agents/entities/relay/task_queue.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/history_steps.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {
namespace {

/// A new leader may find a large outbox, and must not stall its box.
constexpr int kRecordsPerTurn = 4096;
/// Counting the ends of workflows reads a record for each partition and type.
constexpr base::Duration kEndCountInterval = std::chrono::milliseconds(50);
/// Finding the earliest timer takes a search in each partition.
constexpr base::Duration kTimerLagInterval = std::chrono::milliseconds(500);

class ShardRelay final : public cluster::Relay {
 public:
  ShardRelay(Parts box, std::shared_ptr<const Application> application,
             std::shared_ptr<TaskRunner> runner)
      : box_(std::move(box)),
        application_(std::move(application)),
        attempts_(std::make_unique<Attempts>(box_, std::move(runner))) {}

  void work(const View& shard) override {
    const table::Table& committed = shard.committed;
    if (shard.served != served_ || shard.is_draining != is_draining_) follow(shard);
    const std::uint64_t changes = usage_of(committed, Space::Outbox).changes;
    has_unread_ |= std::exchange(changes_, changes) != changes;
    if (has_unread_) read_outbox(committed);
    if (box_.now() >= measures_timer_lag_at_) measure_timer_lag(shard);
    lanes_.work(committed);
    attempts_->work(shard.claims);
    // The tasks that a former leader runs take up room, but only once they have been read.
    View for_tasks = shard;
    for_tasks.starts_tasks &= !has_unread_ || shard.claims.running.empty();
    tasks_.work(for_tasks);
    backlog_.work(committed, box_.now());
    data_.work(committed, box_.now());
  }

  base::Time deadline() const override {
    if (has_unread_) return box_.now();
    return std::min({lanes_.deadline(), attempts_->deadline(), tasks_.deadline(),
                     backlog_.deadline(), data_.deadline()});
  }

  const cluster::Drain& attempts() const override { return *attempts_; }

  std::unique_ptr<cluster::Drain> retire(base::Duration drain_time) override {
    for (std::size_t each = 0; each < kPartitions; ++each)
      attempts_->hand_over(static_cast<Partition>(each), drain_time);
    return std::move(attempts_);
  }

  bool has_ended(OutboxId id, const table::Table& committed) const override {
    if (!serves(id.partition) || committed.find(outbox_key(id.partition, id.sequence)))
      return false;
    // A leader that has been deposed without knowing it lacks the latest tasks.
    const auto header =
        read_record<PartitionHeader>(committed, prefix_of(Space::Header, id.partition));
    return header && id.sequence <= header->sequence;
  }

  cluster::KeyedStatus status(const table::Table& committed,
                              const config::Attributes& attributes) const override {
    const Limits limits(attributes);
    const ShardUsage usage = ShardUsage::of(committed, limits);
    const table::Table::Usage& outbox = usage_of(committed, Space::Outbox);
    const std::size_t tasks =
        std::min(usage_of(committed, Space::TaskIndex).entries, outbox.entries);
    cluster::KeyedStatus status{
        .entities = usage_of(committed, Space::Entity).entries,
        .timers = usage_of(committed, Space::Timer).entries,
        .messages = outbox.entries - tasks,
        .tasks = tasks,
        .parked = usage_of(committed, Space::Parked).entries + tasks_.parked(),
        .backlog_bytes = outbox.bytes,
        .oldest_task = tasks_.oldest(committed),
        .is_backlogged = usage.backlog >= limits.backlog,
        .exhausted = reached_limits(limits, usage),
        .parked_tasks = tasks_.parked(),
        .throttled_tasks = tasks_.throttled(),
        .ends = ends_in(committed),
        .histories = {history_bytes(committed), limits.histories},
        .timer_lag_seconds = static_cast<std::uint64_t>(timer_lag_ / std::chrono::seconds(1))};
    status.capacities = {{Limits::kCapacity, {usage.data, limits.capacity}},
                         {Limits::kBacklog, {usage.backlog, limits.backlog}},
                         {Limits::kParked, {usage.parked, limits.parked}},
                         {Limits::kReplies, {usage.replies, limits.replies}}};
    // A census begins well before operators are warned, so that it has a result by then.
    backlog_.set_wanted(2 * outbox.bytes >= limits.backlog, box_.now());
    data_.set_wanted(usage.data >= limits.capacity / 4 * 3, box_.now());
    backlog_.work(committed, box_.now());
    data_.work(committed, box_.now());
    status.backlog_shares = backlog_.shares();
    status.data_shares = data_.shares();
    return status;
  }

 private:
  struct CountedEnds {
    cluster::EndCounts counts;
    std::uint64_t changes;  // of their space
    base::Time at;
  };

  bool serves(Partition partition) const {
    const std::uint16_t slot = slot_of(partition);
    return cluster::covers(served_, {slot, static_cast<std::uint16_t>(slot + 1)});
  }

  const cluster::EndCounts& ends_in(const table::Table& committed) const {
    const std::uint64_t changes = usage_of(committed, Space::EndCount).changes;
    if (!ends_ || (ends_->changes != changes && box_.now() >= ends_->at + kEndCountInterval))
      ends_ = {count_ends(committed, served_, application_->schema()), changes, box_.now()};
    return ends_->counts;
  }

  /// A timer that the host holds back has a new deadline, and a parked one is not in the index.
  void measure_timer_lag(const View& shard) {
    measures_timer_lag_at_ = box_.now() + kTimerLagInterval;
    timer_lag_ = {};
    const std::string space = prefix_of(Space::TimerIndex);
    for (std::string from; const auto first = shard.committed.first(space, from);) {
      const Partition partition = partition_in(first->key);
      from = after_prefix(prefix_of(Space::TimerIndex, partition));
      const auto header =
          read_record<PartitionHeader>(shard.committed, prefix_of(Space::Header, partition));
      if (header && serves(partition))
        timer_lag_ =
            std::max(timer_lag_, shard.elapsed + header->clock_offset - deadline_in(first->key));
    }
  }

  void follow(const View& shard) {
    ends_.reset();
    served_ = shard.served;
    is_draining_ = shard.is_draining;
    has_unread_ = true;
    for (std::size_t each = 0; each < kPartitions; ++each) {
      const auto partition = static_cast<Partition>(each);
      if (serves(partition) && !is_draining_) {
        attempts_->keep(partition);
        continue;
      }
      attempts_->hand_over(partition, shard.drain_time);
      tasks_.forget(partition);
      if (!serves(partition) && std::exchange(read_[partition], 0) != 0) lanes_.forget(partition);
    }
  }

  void read_outbox(const table::Table& committed) {
    int left = kRecordsPerTurn;
    for (const Space space : {Space::Outbox, Space::Dropped}) read_space(committed, space, left);
    has_unread_ = left == 0;
  }

  /// Skips from the unread records of one partition to those of the next.
  void read_space(const table::Table& committed, Space space, int& left) {
    for (std::string from; left > 0;) {
      const auto first = committed.first(prefix_of(space), from);
      if (!first) return;
      const Partition partition = partition_in(first->key);
      if (sequence_in(first->key) <= read_[partition]) {
        from = with_sequence(prefix_of(space, partition), read_[partition] + 1);
        continue;
      }
      from = after_prefix(prefix_of(space, partition));
      if (serves(partition)) read_partition(committed, partition, left);
    }
  }

  /// Merges the outbox and the tombstones, because a lane needs its numbers in order.
  void read_partition(const table::Table& committed, Partition partition, int& left) {
    std::uint64_t& last = read_[partition];
    const std::string outbox = prefix_of(Space::Outbox, partition);
    for (; left > 0; --left) {
      const auto dropped =
          committed.first(prefix_of(Space::Dropped, partition), tombstone_key(partition, last + 1));
      committed.scan(outbox, outbox_key(partition, last + 1), [&](table::Table::Entry entry) {
        const std::uint64_t sequence = sequence_in(entry.key);
        if (dropped && sequence >= sequence_in(dropped->key)) return false;
        base::check(sequence > last, "a relay reads each record of the outbox once");
        last = sequence;
        add({partition, last}, entry.value);
        return --left > 0;
      });
      if (!dropped || left == 0) return;
      last = sequence_in(dropped->key);
      lanes_.add({partition, last}, cluster::decode_stored<Tombstone>(dropped->value).to);
    }
  }

  std::uint64_t topic_of(const Event& event) const {
    if (!may_end_a_wait(application_->schema(), event)) return 0;
    return base::text_hash(member_of(event), base::text_hash(text_of(event.entity))) | 1;
  }

  void add(OutboxId id, std::string_view record) {
    base::check(serves(id.partition), "a relay acts only for partitions that its shard serves");
    const auto outgoing = cluster::decode_stored<Outgoing>(record);
    if (const auto* message = std::get_if<Message>(&outgoing))
      return lanes_.add(id, partition_of(message->event.entity.key), topic_of(message->event));
    if (!is_draining_) tasks_.add(id, std::get<OpenTask>(outgoing));
  }

  const Parts box_;
  const std::shared_ptr<const Application> application_;
  std::unique_ptr<Attempts> attempts_;
  PartitionCalls calls_{box_.calls, box_.agent};
  Lanes lanes_{box_, calls_};
  TaskQueue tasks_{box_, calls_, application_->schema(), *attempts_};
  // Only status() knows the limits from which these two are wanted.
  mutable Census backlog_{application_->schema(), Census::Subject::Backlog};
  mutable Census data_{application_->schema(), Census::Subject::Data};
  mutable std::optional<CountedEnds> ends_;
  base::Duration timer_lag_{};
  base::Time measures_timer_lag_at_{};
  cluster::SlotSet served_;
  std::array<std::uint64_t, kPartitions> read_{};  // the last sequence number, by partition
  std::uint64_t changes_ = 0;                      // of the outbox, when it was last read
  bool has_unread_ = false;
  bool is_draining_ = false;
};

}  // namespace

std::unique_ptr<cluster::Relay> make_relay(cluster::Relay::Parts box,
                                           std::shared_ptr<const Application> application,
                                           std::shared_ptr<TaskRunner> runner) {
  return std::make_unique<ShardRelay>(std::move(box), std::move(application), std::move(runner));
}

}  // namespace ovid::entities
