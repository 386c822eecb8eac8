#pragma once

// Checks what one shard of an application accepts at its limits. It judges by the requests, the
// replies and the sizes of records, and shares no logic with the host's admission.

#include <optional>
#include <string_view>
#include <vector>

#include "agents/entities/limits.hpp"
#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::service_sim {

/// Returns the bytes that count towards `capacity`.
std::size_t counted_bytes(const table::Table& table, const entities::Limits& limits);
bool is_at_end_of_margin(const table::Table& table, const entities::Limits& limits);

/// It borrows its arguments, and lives for one step. Each check throws an EntityViolation.
class AdmissionChecker {
 public:
  using Offer = EntityModel::Offer;

  /// `frozen_until` is in the time of the shard, and is kept from one of its steps to the next.
  AdmissionChecker(const EntityModel::Step& step, const entities::Schema& schema,
                   const entities::Limits& limits, base::Duration& frozen_until)
      : step_(step), schema_(schema), limits_(limits), frozen_until_(frozen_until) {}

  /// Checks that each refusal has a cause, and returns the events that the request has brought.
  std::vector<Offer> check_request(std::string_view text, const entities::Reply& reply);
  /// Checks that the step has not grown a shard without room. Call it after check_request().
  void check_growth() const;

 private:
  std::vector<Offer> check_call(const entities::Event& call, const entities::Reply& reply);
  std::vector<Offer> check_delivery(const entities::Deliver& deliver, std::size_t accepted);
  std::vector<Offer> check_finish(const entities::Finish& finish,
                                  const entities::Reply& reply) const;
  /// Returns whether other events had to run first, and so may have used up the step.
  bool was_busy_with(const entities::EntityId& entity) const;
  void require_end_of_margin(const entities::Event& refused) const;

  const EntityModel::Step& step_;
  const entities::Schema& schema_;
  const entities::Limits& limits_;
  base::Duration& frozen_until_;
  bool is_new_work_ = false;
  std::size_t delivered_ = 0;
  std::size_t freed_bytes_ = 0;  // of the delivered sends that are still in this shard's outbox
};

}  // namespace ovid::service_sim
