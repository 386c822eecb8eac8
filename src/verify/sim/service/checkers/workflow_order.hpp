#pragma once

// Checks in which order a workflow gets its events. The host orders them by sequence numbers
// (agents/entities/workflows/event_order.hpp), and this model by the time of the partition.

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "agents/entities/workflows/workflow_record.hpp"
#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::service_sim {

/// It borrows the partitions and the queues of an EntityModel, and lives for one step.
class WorkflowOrder {
 public:
  using Step = EntityModel::Step;

  WorkflowOrder(std::map<entities::Partition, EntityPartition>& partitions,
                EntityModel::Queues& queues)
      : partitions_(partitions), queues_(queues) {}

  /// Notes the events that the step has parked or lets wait, and when they have arrived.
  void note_kept(const Step& step);
  /// Notes the events that the step has turned away, once the model has followed its handlers.
  void note_offers(const Step& step);
  /// Notes the timeouts that the step has put off, and returns whether there are any.
  bool note_held_timeouts(const Step& step);
  /// Checks a handler that has returned, before the model has followed it.
  void check(const entities::Observation& seen, const Step& step);
  /// Returns whether a send may take effect before an earlier one of its sender.
  bool may_pass(const entities::Schema& schema, const entities::Observation& seen,
                const EntityPartition::Message& earlier, const Step& step);

 private:
  /// An event that could end a wait, and has yet to take effect.
  struct Rival {
    entities::Event event;
    base::Duration since;  ///< The shard has kept it, or turned it away, at this time.
    bool is_kept = false;
    bool lacks_room = false;
  };

  std::vector<Rival> rivals_of(const entities::Message& message, const entities::OpenWait& wait,
                               const Step& step);
  void check_overtaking(const entities::Observation& seen, const entities::OpenWait& wait,
                        const Step& step);
  void check_lateness(const entities::Message& message, const Step& step);
  void forget_turned_away(const entities::EntityId& workflow);
  /// Notes that the workflow's timeout has not expired before this step, if it waits for its date.
  void note_wait_for_date(const entities::EntityId& workflow, const Step& step);
  /// These two return null if there is none.
  EntityPartition::Message* find_message(const entities::Message& message);
  EntityPartition::Timer* find_timeout(const entities::EntityId& workflow);
  entities::OpenWait wait_of(const entities::EntityId& workflow);
  EntityPartition& partition_of(const entities::EntityId& entity) {
    return partitions_[entities::partition_of(entity.key)];
  }

  std::map<entities::Partition, EntityPartition>& partitions_;
  EntityModel::Queues& queues_;
  std::set<entities::EntityId> restarted_;
  std::set<entities::EntityId> with_new_wait_;
};

}  // namespace ovid::service_sim
