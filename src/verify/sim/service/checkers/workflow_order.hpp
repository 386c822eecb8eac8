#pragma once

// Checks in which order a workflow gets its events. The host orders them by sequence numbers
// (agents/entities/timeout_order.hpp), and this model by the time of the partition.

#include <map>

#include "agents/entities/workflow_record.hpp"
#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::harness {

/// It borrows the partitions and the queues of an EntityModel.
class WorkflowOrder {
 public:
  using Step = EntityModel::Step;

  WorkflowOrder(std::map<entities::Partition, EntityPartition>& partitions,
                EntityModel::Queues& queues)
      : partitions_(partitions), queues_(queues) {}

  /// Notes the events that the step has parked or lets wait, and when they have arrived.
  void note_kept(const Step& step);
  /// Checks a handler that has returned, before the model has followed it.
  void check_timeout(const entities::Observation& seen, const Step& step);
  /// Returns whether a send may take effect before an earlier one of its sender.
  bool may_pass(const entities::Schema& schema, const entities::Observation& seen,
                const EntityPartition::Message& earlier, const Step& step);

 private:
  entities::OpenWait wait_of(const entities::EntityId& workflow);
  EntityPartition& partition_of(const entities::EntityId& entity) {
    return partitions_[entities::partition_of(entity.key)];
  }

  std::map<entities::Partition, EntityPartition>& partitions_;
  EntityModel::Queues& queues_;
};

}  // namespace ovid::harness
