#pragma once

// An application as its guarantees describe it: one place with all entities, their timers and
// tasks, and a queue for each pair of them. It follows the handlers that have committed, and knows
// nothing of shards, lanes or relays except how to read their records.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "cluster/layout/settings.hpp"
#include "entities/observation.hpp"
#include "harness/checkers/entity_partition.hpp"

namespace ovid::harness {

/// Each function throws a Violation if a guarantee is broken.
class EntityModel {
 public:
  struct Violation : std::runtime_error {
    using std::runtime_error::runtime_error;
  };
  using Images = std::vector<cluster::Image>;
  using Pair = std::pair<entities::EntityId, entities::EntityId>;  ///< The sender comes first.
  using Queues = std::map<Pair, std::deque<EntityPartition::Message>>;

  /// A committed step of a shard.
  struct Step {
    table::Table table;  ///< after it
    std::vector<entities::Observation> observations{};
    std::vector<std::string_view> written{};  ///< the keys that it has put
    std::vector<std::string_view> erased{};
    std::uint32_t version = 0;
    base::Duration elapsed{};    ///< in the time of the shard
    base::Time now{};            ///< This and the next one are true times.
    base::Time called{};         ///< no later than the call that it serves
    base::Duration tolerance{};  ///< how early wrong clocks may make a timer or an expiry
    bool is_paused = false;      ///< No relay has run since the last restore.
  };
  /// Returns the result that the outside world has given to the task with this id, or null.
  using ResultOf = std::function<const entities::TaskResult*(const std::string& id)>;

  /// The run does not wait for work that arises after `end`.
  EntityModel(base::Time end, ResultOf result_of) : end_(end), result_of_(std::move(result_of)) {}

  void follow(const Step& step);
  /// Checks the reply of a step that follow() has seen, to a call of a public method.
  void check_reply(const Step& step, const entities::Event& call, const std::string& key,
                   const entities::Reply& reply, base::Duration lifetime);
  /// Checks that the table has what the model has in these slots.
  void check_table(const table::Table& table, const cluster::SlotSet& slots);
  void check_attempt(const entities::TaskAttempt& attempt) const;
  void check_backup(const Images& images, base::Time began) const;
  /// No timer of the images may fire before its date. Their time must not go backwards, and must
  /// have advanced to the true time `aged_until`, if there is one.
  void restore(const Images& images, base::Time now, std::optional<base::Time> aged_until);

  std::map<entities::EntityId, entities::StoredState> states() const;
  const std::map<entities::Partition, EntityPartition>& partitions() const { return partitions_; }
  /// Returns the sends that have yet to take effect, by their sender and their receiver.
  const Queues& queues() const { return queues_; }
  /// Describes some work that the run waits for.
  std::optional<std::string> pending() const;

 private:
  using Work = EntityPartition::Work;

  /// These take what has caused a handler, and return the earliest time at which it has arisen.
  base::Time take_cause(const entities::Observation& seen, const Step& step);
  base::Time take_send(const entities::Observation& seen, const Step& step);
  base::Time take_timer(const entities::Observation& seen, const Step& step);
  base::Time take_result(const entities::Observation& seen);
  void drop(const entities::Message& dropped, const Step& step);
  void end_task(const entities::Message& ended, const Step& step);
  /// Follows the erasure of a record, if it is that of an idempotency key.
  void forget_reply(std::string_view key, const Step& step);
  void apply(const entities::Observation& seen, const Step& step, base::Time caused);
  void add_outgoing(const entities::Observation& seen, const Step& step);
  /// Returns the digest of the partition.
  std::uint64_t compare(const table::Table& table, entities::Partition partition);
  EntityPartition& partition_of(const entities::EntityId& entity) {
    return partitions_[entities::partition_of(entity.key)];
  }

  const base::Time end_;
  const ResultOf result_of_;
  std::map<entities::Partition, EntityPartition> partitions_;
  Queues queues_;   // none is empty
  Queues dropped_;  // They may have been in flight, and so may still take effect, in their turn.
  std::map<std::string, entities::OpenTask> started_;  // by id, also before restores
  /// The digests that each partition has had, and since when.
  std::map<entities::Partition, std::vector<std::pair<base::Time, std::uint64_t>>> history_;
};

}  // namespace ovid::harness
