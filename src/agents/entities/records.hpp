#pragma once

// What an application stores in its table (core/table/table.hpp). All of it is a stored format.
//
// Keys hash to 256 partitions. Each lies in one hash slot, and so moves as a whole. Each ordered
// pair of partitions has a lane: the sender numbers its messages and keeps them until they are
// acknowledged, and the receiver accepts only the next number.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include "agents/entities/call.hpp"
#include "core/table/table.hpp"

namespace ovid::entities {

using Partition = std::uint8_t;
inline constexpr std::size_t kPartitions = 256;
inline constexpr std::uint16_t kSlotsPerPartition = agent::kHashSlots / kPartitions;

/// Only the key counts, so that routing does not depend on the code of a box.
inline Partition partition_of(std::string_view key) {
  return static_cast<Partition>(agent::hash_slot(key) / kSlotsPerPartition);
}
inline std::uint16_t slot_of(Partition partition) {
  return static_cast<std::uint16_t>(partition * kSlotsPerPartition);
}
inline Partition partition_in(std::string_view record_key) {
  return static_cast<Partition>(table::slot_of(record_key) / kSlotsPerPartition);
}

/// The comments give the rest of the key, and the value. `entity` is its type and key, each
/// followed by a NUL. Times and sequence numbers in keys have eight bytes, in big-endian order.
enum class Space : table::Space {
  Header,      ///< nothing: PartitionHeader
  Entity,      ///< entity: StoredState
  Timer,       ///< entity, method, NUL, arguments: StoredTimer
  TimerIndex,  ///< deadline, and the rest of a timer's key: nothing
  Outbox,      ///< sequence: Outgoing
  Sent,        ///< the receiving partition: the number of the lane's last message
  Received,    ///< the sending partition: the number of the last message that was accepted
  TaskIndex,   ///< entity, sequence: TaskProgress
  Parked,      ///< entity, queue, sequence: Parked
  Reply,       ///< entity, idempotency key: RecordedReply
  ReplyIndex,  ///< deadline, and the rest of a reply's key: nothing
  // Level 5 adds the following spaces. The first two replace Reply and ReplyIndex.
  CompactReply,     ///< a digest of the entity and the idempotency key: CompactReply
  ReplyGeneration,  ///< deadline, GenerationId: ReplyGeneration
  Dropped,          ///< sequence: Tombstone
  Entry,            ///< entity, the name of an entry of its tables (tables.hpp): StoredEntry
  OpenWorkflow,     ///< an entity whose state has a Wait: nothing
  // Level 6 adds this one.
  WaitingSignal,  ///< entity, method, NUL, sequence: Parked
  // Level 7 adds the following ones.
  Timeline,      ///< entity: Timeline; entity, the number of a chunk: a list of TimelineMark
  History,       ///< entity: WorkflowHistory (history.hpp)
  HistoryIndex,  ///< HistoryRank, Unix time, entity: nothing
  EndCount,      ///< the type of a workflow: OutcomeCounts
  Provisional,   ///< entity: ProvisionalDeadlines
};

/// A partition has none until it needs a sequence number or the time.
struct PartitionHeader {
  std::uint64_t sequence = 0;  ///< the last of a message, a task, a parked event or a revision
  /// The time of the partition is the elapsed time of its shard plus this. A move changes only this
  /// offset, so deadlines stay valid, and so do the times that entities have stored.
  base::Duration clock_offset{};

  static auto fields(auto& self) { return std::tie(self.sequence, self.clock_offset); }
};

struct StoredTimer {
  base::Duration deadline{};   ///< in the time of the partition
  base::Duration unix_time{};  ///< The date of the deadline.
  TraceParent trace{};

  static auto fields(auto& self) { return std::tie(self.deadline, self.unix_time); }
  static auto added(auto& self) { return std::tie(self.trace); }
};

/// An event, with its origin.
struct Message {
  static constexpr std::string_view kName = "message";
  Event event{};
  EntityId from{};             ///< For a timer or a result, this is the entity itself.
  std::uint64_t sequence = 0;  ///< of the send or the task, in the partition of `from`
  std::uint64_t number = 0;    ///< of a send in its lane, from 1
  std::uint32_t version = 0;   ///< of the sender's code; older code must not receive it
  /// For a call, a reply or a forwarded cancellation, this names the run of the calling workflow.
  std::uint64_t run = 0;
  TraceParent trace{};

  static auto fields(auto& self) {
    return std::tie(self.event, self.from, self.sequence, self.number, self.version);
  }
  static auto added(auto& self) { return std::tie(self.run, self.trace); }
};

struct OpenTask {
  static constexpr std::string_view kName = "task";
  EntityId entity{};
  Task task{};
  std::string id{};
  base::Duration unix_time{};  ///< of the step that has started it
  TraceParent trace{};

  static auto fields(auto& self) {
    return std::tie(self.entity, self.task, self.id, self.unix_time);
  }
  static auto added(auto& self) { return std::tie(self.trace); }
};

using Outgoing = std::variant<Message, OpenTask>;

/// Keeps the number of a send that an operator has dropped, until its receiver has skipped it.
struct Tombstone {
  Partition from = 0;
  Partition to = 0;
  std::uint64_t number = 0;

  static auto fields(auto& self) { return std::tie(self.from, self.to, self.number); }
};

/// A leader of 0.5.0 drops the added members, and then repeats a parked task.
struct TaskProgress {
  /// A task is parked once it has crashed this many workers with the same code.
  static constexpr std::uint32_t kCrashesMax = 3;

  bool is_orphan = false;      ///< Its entity was deleted, and so does not get the result.
  std::uint32_t failures = 0;  ///< the attempts that count towards Schema::Task::attempts
  std::string error{};         ///< of the latest attempt that has ended
  std::uint32_t attempts = 0;  ///< the highest number of an attempt that has ended
  std::uint32_t crashes = 0;
  std::uint64_t crashed_code = 0;     ///< the HostState::code that `crashes` refers to
  std::uint32_t crashed_attempt = 0;  ///< the number of the latest one that has crashed
  bool is_unstorable = false;         ///< It has returned a result that cannot be stored.
  // These two are in the time of the partition.
  std::optional<base::Duration> since{};     ///< Schema::Task::give_up_after counts from here.
  std::optional<base::Duration> retry_at{};  ///< No attempt begins earlier.

  bool is_parked(std::uint64_t code) const {
    return is_unstorable || (crashed_code == code && crashes >= kCrashesMax);
  }
  static auto fields(auto& self) { return std::tie(self.is_orphan, self.failures, self.error); }
  static auto added(auto& self) {
    return std::tie(self.attempts, self.crashes, self.crashed_code, self.crashed_attempt,
                    self.is_unstorable, self.since, self.retry_at);
  }
};

/// The deadlines of one entity that have yet to be stamped (provisional_deadlines.hpp).
struct ProvisionalDeadlines {
  std::optional<std::uint64_t> first_task{};  ///< The first sequence of those that are meant.
  std::optional<base::Duration> retention{};  ///< The delay of its `#forget` timer.

  bool has_task(std::uint64_t sequence) const { return first_task && sequence >= *first_task; }
  static auto fields(auto& self) { return std::tie(self.first_task, self.retention); }
};

/// An event whose handler has failed, a send that waits behind such a one, or a waiting signal.
struct Parked {
  /// No code has this number, so every search for parked events tries such an event again.
  static constexpr std::uint64_t kNotRun = 1;
  /// `error` begins with this after a refusal.
  static constexpr std::string_view kRefusalPrefix = "refused: ";

  Message message{};
  std::uint64_t code = 0;  ///< the HostState::code that has failed on it; 0 if it may run
  std::string error{};     ///< empty if it has never run
  base::Duration unix_time{};
  std::string task{};                ///< for a result, a digest of its task's name and arguments
  std::optional<bool> is_refused{};  ///< It has a value in every decoded record.

  void decoded() { is_refused = is_refused.value_or(error.starts_with(kRefusalPrefix)); }
  static auto fields(auto& self) {
    return std::tie(self.message, self.code, self.error, self.unix_time);
  }
  static auto added(auto& self) { return std::tie(self.task, self.is_refused); }
};

struct TimelineMark {
  enum class Kind : std::uint8_t {
    Advance,  ///< The function has come to a new await, and its journal has `position` entries.
    End,      ///< The task, call or child at `position` has ended. A later mark overrides this.
  };
  Kind kind = Kind::Advance;
  std::uint64_t position = 0;
  base::Duration unix_time{};
  std::uint32_t attempts = 0;
  std::string error{};

  static auto fields(auto& self) {
    return std::tie(self.kind, self.position, self.unix_time, self.attempts, self.error);
  }
};

/// The times and attempts of an open workflow's run. Its times are Unix times, and 0 if unknown.
struct Timeline {
  base::Duration created{};  ///< Its time in Space::HistoryIndex.
  base::Duration started{};
  base::Duration restarted{};
  std::uint64_t entries = 0;  ///< of the journal
  std::uint64_t chunks = 0;   ///< So many records of their own have the earlier marks.
  std::vector<TimelineMark> marks{};

  static auto fields(auto& self) {
    return std::tie(self.created, self.started, self.restarted, self.entries, self.chunks,
                    self.marks);
  }
};

enum class HistoryRank : std::uint8_t { Successful, Open, Unsuccessful };
/// The numbers of ends, indexed by WorkflowOutcome.
using OutcomeCounts = std::vector<std::uint64_t>;

struct RecordedReply {
  std::uint64_t request = 0;  ///< a hash of the method and the arguments
  Status status = Status::Ok;
  std::string text{};

  static auto fields(auto& self) { return std::tie(self.request, self.status, self.text); }
};

/// The second of its partition's time at which a generation ends, modulo 2^32.
using GenerationId = std::uint32_t;

/// The replies that a partition has recorded in one span of time, which expire together. The
/// deadline in its key is the end of that span while it is open, and afterwards their expiry.
struct ReplyGeneration {
  base::Duration lifetime{};  ///< the longest that was configured during one of its calls
  bool is_closed = false;
  std::string sweep_from{};  ///< None of its replies remains before this key.

  static auto fields(auto& self) {
    return std::tie(self.lifetime, self.is_closed, self.sweep_from);
  }
};

/// There are millions of these, so they have an encoding of their own:
///
///   value = generation request status text   ; 4, 8 and 1 bytes, little-endian, and the rest
struct CompactReply {
  GenerationId generation = 0;
  RecordedReply reply{};

  std::string encode() const;
  static CompactReply decode(std::string_view value);
  static GenerationId generation_of(std::string_view value);
};

std::string prefix_of(Space space);
std::string prefix_of(Space space, Partition partition);
/// For the spaces whose keys begin with an entity.
std::string prefix_of(Space space, const EntityId& entity);
const table::Table::Usage& usage_of(const table::Table& table, Space space);
/// Returns a copy of the entity's tables, in constant time.
Tables tables_of(const table::Table& table, const EntityId& entity);

std::string outbox_key(Partition partition, std::uint64_t sequence);
std::string tombstone_key(Partition partition, std::uint64_t sequence);
/// For Space::Sent and Space::Received.
std::string lane_key(Space space, Partition own, Partition other);
std::string timer_key(const EntityId& entity, std::string_view method, std::string_view arguments);
std::string task_key(const EntityId& entity, std::uint64_t sequence);
/// Returns the prefix of the parked events that must run in order with this one: the sends of one
/// sender to one entity. Each timer and each result has a queue of its own.
std::string queue_of(const Message& message);
std::string waiting_signal_key(const Event& signal, std::uint64_t arrival);
/// Returns the prefix of an entity's parked events with this cause.
std::string parked_prefix(const EntityId& entity, Event::Cause cause);
/// Returns the key in `index` that orders a timer or a recorded reply by this deadline.
std::string index_key(Space index, std::string_view key, base::Duration deadline);
/// Returns the key in Space::CompactReply that stands for this key in Space::Reply.
std::string compact_reply_key(std::string_view reply_key);
std::string generation_key(Partition partition, GenerationId id, base::Duration deadline);
std::string with_sequence(std::string prefix, std::uint64_t sequence);

// These take keys apart.
std::uint64_t sequence_in(std::string_view key);
std::string_view without_sequence(std::string_view key);
EntityId entity_in(std::string_view key);
Event timer_in(std::string_view key);
base::Duration deadline_in(std::string_view index_key);
GenerationId generation_in(std::string_view key);
/// Returns the key in `space` to which a key of its index refers.
std::string indexed_key(Space space, std::string_view index_key);

}  // namespace ovid::entities
