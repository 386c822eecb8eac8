#pragma once

// Words the record and the history of one workflow for `ovid entities show` and the status page.

#include <string>
#include <vector>

#include "app/commands/entities/entity_items.hpp"

namespace ovid::app {

struct WorkflowReport {
  std::string lines;
  ItemJson json;
  std::vector<std::string> errors;  ///< The causes of an end without a result.
};

/// `entity` must have a `workflow`. `is_stuck` says whether any of its work is parked.
WorkflowReport report_workflow(const entities::Item& entity, bool is_stuck);

}  // namespace ovid::app
