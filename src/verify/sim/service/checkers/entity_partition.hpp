#pragma once

// The contents of one partition of an application, in the terms of its guarantees. The model
// (entity_model.hpp) derives them from what handlers have done, and they are also read from tables.

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/entities/records.hpp"
#include "verify/sim/service/checkers/table_model.hpp"
#include "verify/sim/service/checkers/task_model.hpp"

namespace ovid::service_sim {

/// A timer waits for its date for at most this long after its deadline.
inline constexpr base::Duration kDateWaitMax = std::chrono::seconds(1);

struct EntityPartition {
  /// Something that has yet to take effect.
  struct Work {
    base::Time not_before{};  ///< in true time
    bool is_awaited = true;   ///< The run must not end before it has.
    /// The timers and tasks in its chain of causes, and itself, that were late for the planned run.
    std::uint32_t overtime = 0;
    /// All sends that descend from one call, timer or result have the same number here.
    std::uint64_t origin = 0;
    /// These two are in the time of the receiver's partition. They say when a relay has first
    /// brought it a send or a result, and when it has last turned that away from an open workflow.
    std::optional<base::Duration> offered{};
    std::optional<base::Duration> turned_away{};
  };
  struct Timer : Work {
    base::Duration deadline{};  ///< in the time of the partition
    bool is_parked = false;
    /// The time up to which a timeout has waited for an expected event, or for its date.
    base::Duration held_until = base::Duration::min();
    /// It was set with a stale timestamp, and this delay has yet to count from a fresh one.
    std::optional<base::Duration> provisional_delay{};
    /// The Unix time of its step plus its delay; nullopt if that is unknown.
    std::optional<base::Duration> date{};
  };
  struct Task : Work, TaskModel {};
  /// A send, or the end of a task.
  struct Message : Work {
    entities::Message message{};
    bool was_parked = false;  ///< in the backup from which it was restored
    std::string task{};       ///< as in entities::Parked
    /// The time of the partition at which it has kept the message without an effect.
    std::optional<base::Duration> reached{};
    bool lacks_room = false;                             ///< It is a signal that waits.
    bool is_refused = false;                             ///< It is parked after a refusal.
    base::Duration waits_since = base::Duration::min();  ///< for room, in the same time
  };
  struct Reply {
    entities::RecordedReply reply{};
    base::Duration deadline{};  ///< in the time of the partition
    base::Time not_before{};    ///< the same in true time
  };

  /// Returns one sentence for each state, timer, task and result.
  std::set<std::string> facts() const;

  /// In the model, these have the revisions and the tables of entities::state_after(). The host's
  /// entries are compared only with `entries`.
  std::map<entities::EntityId, entities::StoredState> states{};
  TableModel entries{};
  std::map<entities::Event, Timer> timers{};
  std::map<std::uint64_t, Task> tasks{};        ///< by sequence
  std::map<std::uint64_t, Message> results{};   ///< by the sequence of their task
  std::map<std::string, Reply> replies{};       ///< by their key in Space::CompactReply
  base::Duration time = base::Duration::min();  ///< the latest that a handler has seen
  /// Work::turned_away for clients, by the workflow and the method.
  std::map<entities::EntityId, std::map<std::string, base::Duration>> turned_away_calls{};
};

/// Leaves out `entries` and the replies, which are many. Each state has its tables.
EntityPartition read_partition(const table::Table& table, entities::Partition partition);
void read_replies(const table::Table& table, entities::Partition partition, EntityPartition& into);
/// Returns the sends in a partition's outbox, or else those that are parked or wait in it.
std::vector<entities::Message> read_sends(const table::Table& table, entities::Partition partition,
                                          entities::Space space);
std::vector<entities::Tombstone> read_tombstones(const table::Table& table,
                                                 entities::Partition partition);
/// Returns the counters of a partition in Space::Sent or Space::Received, by the other partition.
std::map<entities::Partition, std::uint64_t> read_lanes(const table::Table& table,
                                                        entities::Partition partition,
                                                        entities::Space space);
base::Duration time_of(const table::Table& table, entities::Partition partition,
                       base::Duration elapsed);
entities::ProvisionalDeadlines provisional_in(const table::Table& table,
                                              const entities::EntityId& entity);
/// Returns whether the host has set this timer for itself. The model has no such timers.
bool is_host_timer(const entities::Event& timer);
bool has_expected_event(const table::Table& table, const entities::EntityId& workflow);
/// Returns the deadline of the workflow's timeout, unless it has none or that is parked.
std::optional<base::Duration> timeout_of(const table::Table& table,
                                         const entities::EntityId& workflow);

/// Returns "Order/17 place(item="tea")", with the stored names.
std::string event_text(const entities::Event& event);

}  // namespace ovid::service_sim
