#pragma once

// An application as its guarantees describe it: one place with all entities, their tables,
// timers and tasks, and a queue for each pair of them. It follows the handlers that have committed,
// and knows nothing of shards, lanes or relays except how to read their records.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/observation.hpp"
#include "replication/cluster/layout/settings.hpp"
#include "verify/sim/service/checkers/entity_partition.hpp"

namespace ovid::service_sim {

/// Returns a hash of what a handler is shown. `sample` is sample_of() the state's tables.
std::uint64_t digest_of_input(const entities::Event& event, const entities::StoredState* state,
                              std::uint64_t sample);
/// Returns whether an operator has terminated or forgotten a workflow, which runs no handler.
inline bool is_by_operator(const entities::Observation& seen) {
  return seen.message.event.cause == entities::Event::Cause::Send &&
         seen.message.event.method.empty();
}

/// Each function throws a Violation if a guarantee is broken.
class EntityModel {
 public:
  using Violation = EntityViolation;
  using Images = std::vector<cluster::Image>;
  using Pair = std::pair<entities::EntityId, entities::EntityId>;  ///< The sender comes first.
  using Queues = std::map<Pair, std::deque<EntityPartition::Message>>;

  /// An event that a request has brought. A result is identified only by its task's sequence.
  struct Offer {
    entities::Message message;
    bool is_turned_away = false;  ///< The shard itself has refused it, and not its handler.
  };
  /// A committed step of a shard.
  struct Step {
    table::Table table;  ///< after it
    std::vector<entities::Observation> observations{};
    std::vector<std::string_view> written{};  ///< the keys that it has put
    std::vector<std::string_view> erased{};
    std::uint32_t version = 0;
    base::Duration elapsed{};  ///< in the time of the shard
    /// The shard's Unix time, unless the step is made up.
    std::optional<base::Duration> unix_time{};
    base::Time now{};            ///< The true time.
    base::Time called{};         ///< A true time, no later than the call that it serves.
    base::Duration tolerance{};  ///< how early wrong clocks may make a timer or an expiry
    bool is_paused = false;      ///< No relay has run since the last restore.
    /// The request of a relay or an operator that it has served.
    std::optional<entities::Request> request{};
    /// Unless this is null, it has digest_of_input() for every run of a handler so far, and the
    /// hash of each pending member with that digest as its seed.
    const std::set<std::uint64_t>* inputs = nullptr;
    table::Table before{};
    agent::Level level = agent::kFirstLevel;
    std::vector<Offer> offers{};
    bool has_fresh_time = true;
    bool asked_time = false;  ///< The group then never counts how stale the time was.

    bool may_start_deadlines() const { return has_fresh_time || asked_time; }
    /// Returns the version of the state that an observation stores.
    std::uint32_t version_of(const entities::Observation& seen) const;
  };
  /// Returns what has really become of the task with this id, or null.
  using FindTask = std::function<const FakedTask*(const std::string& id)>;

  /// The run waits for all work that arises before `end`, except for long timers. It also waits for
  /// what that work causes, but only for so many timers and tasks in a row.
  EntityModel(base::Time end, FindTask find_task, entities::Schema schema = {})
      : end_(end), find_task_(std::move(find_task)), schema_(std::move(schema)) {}

  void follow(const Step& step);
  /// Checks the reply of a step that follow() has seen, to a call of a public method.
  void check_reply(const Step& step, const entities::Event& call, const std::string& key,
                   const entities::Reply& reply, base::Duration lifetime);
  /// Checks that the table has what the model has in these slots. Returns whether that includes
  /// entries of tables.
  bool check_table(const table::Table& table, const cluster::SlotSet& slots);
  void check_backup(const Images& images, base::Time began) const;
  /// No timer of the images may fire before its date. Their time must not go backwards, and must
  /// have advanced to the true time `aged_until`, if there is one.
  void restore(const Images& images, base::Time now, std::optional<base::Time> aged_until);

  std::map<entities::EntityId, entities::StoredState> states() const;
  const std::map<entities::Partition, EntityPartition>& partitions() const { return partitions_; }
  /// Returns the sends that have yet to take effect, by their sender and their receiver.
  const Queues& queues() const { return queues_; }
  /// Returns nullopt unless a committed step has started this task, perhaps before a restore.
  std::optional<std::uint64_t> sequence_of(const entities::TaskAttempt& attempt) const;
  /// Returns null unless the task is open. sequence_of() must know it.
  const TaskModel* open_task(const entities::TaskAttempt& attempt) const;
  /// Returns when the task with this id has left the outbox, if it has.
  std::optional<base::Time> end_of(const std::string& id) const { return started_.at(id).ended; }
  /// Only the tasks that the run waits for count.
  bool has_parked_tasks() const;
  /// Returns when some work that the run waits for has last taken effect.
  base::Time progressed() const { return progressed_; }
  /// Returns the version of the code that has made the latest step.
  std::uint32_t version() const { return version_; }
  /// Returns the Work::origin of each send whose handler has sent more in the latest step.
  const std::vector<std::uint64_t>& forwarded() const { return forwarded_; }
  /// Describes some work that the run waits for.
  std::optional<std::string> pending() const;

 private:
  using Work = EntityPartition::Work;
  struct Started {
    entities::OpenTask open;
    std::uint64_t sequence;
    std::optional<base::Time> ended{};
  };

  /// Checks that the handler has run on the current state and tables, and knew the waiting signals.
  void check_input(const entities::Observation& seen, const Step& step);
  /// These take what has caused a handler, and return it.
  Work take_cause(const entities::Observation& seen, const Step& step);
  Work take_send(const entities::Observation& seen, const Step& step);
  Work take_timer(const entities::Observation& seen, const Step& step);
  Work take_result(const entities::Observation& seen);
  /// Returns the work of a timer with this delay, or of a task, that the step starts.
  Work delayed_work(const Work& cause, const Step& step, base::Duration delay) const;
  void drop(const entities::Message& dropped, const Step& step);
  /// Returns how the step's request must end a task, if it must.
  std::optional<entities::Observation::Kind> follow_request(const Step& step);
  void retry_task(std::string_view key, const Step& step);
  EntityPartition::Task remove_task(const entities::EntityId& entity, std::uint64_t sequence,
                                    const Step& step);
  void end_task(const entities::Observation& ended, const Step& step);
  void cancel_tasks(const entities::Observation& seen, const Step& step);
  /// Follows the erasure of a record, if it is that of an idempotency key.
  void forget_reply(std::string_view key, const Step& step);
  void apply(const entities::Observation& seen, const Step& step, const Work& cause);
  void add_outgoing(const entities::Observation& seen, const Step& step, const Work& cause);
  /// Compares the partitions that the step has changed. Its handlers have run in `touched`, and
  /// have made `outgoing` sends and tasks.
  void check_records(const Step& step, std::set<entities::Partition> touched, std::size_t outgoing);
  /// Returns the digest of the partition. Of its entries, it compares only the changed ones.
  std::uint64_t compare(const table::Table& table, entities::Partition partition);
  EntityPartition& partition_of(const entities::EntityId& entity) {
    return partitions_[entities::partition_of(entity.key)];
  }

  const base::Time end_;
  const FindTask find_task_;
  const entities::Schema schema_;
  std::map<entities::Partition, EntityPartition> partitions_;
  Queues queues_;   // none is empty
  Queues dropped_;  // They may have been in flight, and so may still take effect, in their turn.
  std::map<std::string, Started> started_;  // by id, also before restores
  std::uint64_t last_origin_ = 0;
  std::vector<std::uint64_t> forwarded_;
  base::Time progressed_{};
  std::uint32_t version_ = 0;
  /// The digests that each partition has had, and since when.
  std::map<entities::Partition, std::vector<std::pair<base::Time, std::uint64_t>>> history_;
};

}  // namespace ovid::service_sim
