#pragma once

// What relays and operators ask of an application's shards. Such a request begins with an at sign,
// which no call of a client (call.hpp) does. Its reply has the same form as that of a call.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "agents/entities/records.hpp"
#include "agents/entities/tables.hpp"
#include "agents/entities/workflows/history.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::entities {

/// Offers messages to a partition, those of each lane in order. The reply is the number of leading
/// ones that the partition has accepted, now or earlier.
struct Deliver {
  static constexpr std::string_view kName = "deliver";
  Partition partition = 0;
  std::vector<std::string_view> messages{};  ///< each an encoded Outgoing or Tombstone
  /// After a delivery of which the partition has accepted nothing, these are messages for workflows
  /// that wait in the lanes, without their values. A box of 0.7.0 ignores them.
  std::vector<Message> waiting{};

  static auto fields(auto& self) { return std::tie(self.partition, self.messages); }
  static auto added(auto& self) { return std::tie(self.waiting); }
};

/// Removes accepted messages from their sender's outbox, or else their tombstones.
struct Acknowledge {
  static constexpr std::string_view kName = "acknowledge";
  Partition partition = 0;
  std::vector<std::uint64_t> sequences{};

  static auto fields(auto& self) { return std::tie(self.partition, self.sequences); }
};

/// Reports the end of an attempt. The first result or refusal ends the task (task_steps.hpp).
struct Finish {
  static constexpr std::string_view kName = "finish";
  Partition partition = 0;
  std::uint64_t sequence = 0;
  TaskResult result{};
  // A box of 0.5.0 neither sends nor reads these two.
  std::string task_id{};      ///< tells the task from one with the same sequence before a restore
  std::uint32_t attempt = 0;  ///< its number, so that a repeated report counts once

  static auto fields(auto& self) { return std::tie(self.partition, self.sequence, self.result); }
  static auto added(auto& self) { return std::tie(self.task_id, self.attempt); }
};

/// Makes the shard that has the partition refuse deliveries and acknowledgements for a while, so
/// that a backup finds all lanes consistent. A duration of 0 ends that, and so may a failover. The
/// reply is a Page without items, whose cursor names a partition of the next shard.
struct Freeze {
  static constexpr std::string_view kName = "freeze";
  Partition partition = 0;
  base::Duration duration{};

  static auto fields(auto& self) { return std::tie(self.partition, self.duration); }
};

/// Selects entries of one table. Its keys are stored ones (tables.hpp).
struct EntrySelection {
  std::string table{};
  std::string from{};
  std::string before{};  ///< empty: up to the end
  bool reverse = false;
  std::uint64_t limit = 0;

  static auto fields(auto& self) {
    return std::tie(self.table, self.from, self.before, self.reverse, self.limit);
  }
};

/// A workflow gets this reason for a task or a parked call that an operator has dropped.
inline constexpr std::string_view kDropReason = "dropped by an operator";

/// Visits records from a cursor on, as far as one shard and one step reach. The reply is a Page.
struct Visit {
  static constexpr std::string_view kName = "visit";
  enum class Subject : std::uint8_t { Entities, Timers, Messages, Tasks, Parked };
  /// Retry applies to parked events and parked tasks, and Drop to all but entities. Refuse applies
  /// to tasks and workflows: it terminates an open one, and lets a terminated one be forgotten.
  /// For messages, it drops only those by which a type starts its own workflows. Forget deletes
  /// finished workflows. They all list what they have changed. A box rejects an action that its
  /// release lacks.
  enum class Action : std::uint8_t { List, Retry, Drop, Refuse, Forget };
  Partition partition = 0;  ///< with `from`, the cursor
  std::string from{};
  Subject subject = Subject::Entities;
  Action action = Action::List;
  std::string type{};  ///< by either of its names; empty: all
  /// With a key or a sequence, the visit ends with `partition`, which must be theirs.
  std::string key{};
  std::uint64_t sequence = 0;  ///< With `from`, it ends a range of tasks, except in a box of 0.7.0.
  /// Selects timers and messages; see has_method(). A box of 0.5.0 ignores it, and drops neither.
  std::string method{};
  bool only_parked = false;  ///< Selects tasks. A box of 0.5.0 ignores it, and has no parked ones.
  std::string reason{};      ///< of a refusal
  /// Asks for entries of the entity instead of items. A box of 0.5.0 ignores it, and has no tables.
  std::optional<EntrySelection> entries{};
  bool only_open = false;      ///< Selects open workflows. A box of 0.5.0 ignores it, and has none.
  bool only_finished = false;  ///< Selects finished workflows. A box of 0.6.0 ignores it.
  // These three select among the finished workflows. A box of 0.7.0 ignores them.
  std::vector<WorkflowOutcome> outcomes{};  ///< empty: all
  base::Duration ended_from{};
  std::optional<base::Duration> ended_before{};

  static auto fields(auto& self) {
    return std::tie(self.partition, self.from, self.subject, self.action, self.type, self.key,
                    self.sequence);
  }
  static auto added(auto& self) {
    return std::tie(self.method, self.only_parked, self.reason, self.entries, self.only_open,
                    self.only_finished, self.outcomes, self.ended_from, self.ended_before);
  }
};

/// A record as operators see it, with the current names of types, methods and tasks.
struct Item {
  EntityId entity{};           ///< the one that has the timer, has sent the message, and so on
  std::uint64_t sequence = 0;  ///< identifies it in its partition; a hash for a timer
  Event::Cause cause = Event::Cause::Call;  ///< of a parked event
  EntityId peer{};       ///< the receiver of a message, or the sender of a parked one
  std::string method{};  ///< or the name of the task
  /// The arguments, shortened if they are long; or the state, if the visit names a key.
  std::string json{};
  std::uint32_t version = 0;  ///< of the code that has written the state or the message
  /// When the timer is due, the task was started, the event was parked, or the workflow is
  /// forgotten.
  base::Duration unix_time{};
  std::string task_id{};
  std::uint32_t failures = 0;
  std::string error{};      ///< empty for a send that only waits behind a parked one
  bool is_pending = false;  ///< A parked event will run as soon as it is first in its queue.
  /// A task gets no further attempt, and `error` says why; or an open workflow has a parked event.
  bool is_parked = false;
  /// The methods that wait for a task; empty if there is none, or its entity was deleted.
  std::string then{};
  std::string otherwise{};
  bool is_awaited = false;  ///< A workflow waits for the outcome of this task or call.
  bool is_hidden = false;   ///< It is for a hidden handler, so `method` has words for all of it.
  std::optional<Wait> wait{};
  std::optional<WorkflowRecord> workflow{};  ///< if the visit names its key; `json` has the fields
  std::uint64_t waiting_signals = 0;  ///< the sends that wait for room in that workflow's queue
  /// A finished workflow has this, with a time of 0 if it has ended below level 7. In a list of
  /// finished workflows, `error` is the shortened reason of one without a result.
  std::optional<WorkflowEnd> end{};
  /// The history of `workflow`, unless that has not started, or has finished and has none.
  std::optional<WorkflowHistory> history{};

  static auto fields(auto& self) {
    return std::tie(self.entity, self.sequence, self.cause, self.peer, self.method, self.json,
                    self.version, self.unix_time, self.task_id, self.failures, self.error,
                    self.is_pending);
  }
  static auto added(auto& self) {
    return std::tie(self.is_parked, self.then, self.otherwise, self.is_awaited, self.is_hidden,
                    self.wait, self.workflow, self.waiting_signals, self.end, self.history);
  }
};

/// Returns whether a timer or a message has this method, which is METHOD, TYPE.METHOD or empty.
inline bool has_method(const Item& item, std::string_view method) {
  const std::string& type = item.peer.type.empty() ? item.entity.type : item.peer.type;
  return method.empty() || method == item.method || method == type + '.' + item.method;
}

/// The first entries of a selection, as many as one step and one reply allow.
struct EntryPage {
  std::uint64_t count = 0;                                     ///< of the whole table
  std::vector<std::pair<std::string, StoredEntry>> entries{};  ///< by their stored keys
  bool is_cut = false;  ///< The selection has more of them, within its limit.

  static auto fields(auto& self) { return std::tie(self.count, self.entries, self.is_cut); }
};

struct Page {
  std::vector<Item> items{};
  std::optional<Partition> partition{};  ///< with `from`, the next cursor; nullopt at the end
  std::string from{};
  std::optional<EntryPage> table{};  ///< answers Visit::entries
  std::uint64_t kept = 0;            ///< what a drop has left, because workflows depend on it

  static auto fields(auto& self) { return std::tie(self.items, self.partition, self.from); }
  static auto added(auto& self) { return std::tie(self.table, self.kept); }
};

using Request = std::variant<Deliver, Acknowledge, Finish, Freeze, Visit>;
inline constexpr char kRequestMark = '@';

inline std::string text_of(const Request& request) {
  return kRequestMark + cluster::encode(request);
}
/// Accepts any bytes, and borrows from them.
inline std::optional<Request> parse_request(std::string_view text) {
  return text.starts_with(kRequestMark) ? cluster::decode<Request>(text.substr(1)) : std::nullopt;
}
inline Partition partition_of(const Request& request) {
  return std::visit([](const auto& each) { return each.partition; }, request);
}

}  // namespace ovid::entities
