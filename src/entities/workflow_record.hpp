#pragma once

// The record that a library keeps in the state of a workflow (docs/internals/workflows.md), as far
// as operators need it. Values stay JSON text, because parsing them would round their numbers.

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "entities/application.hpp"

namespace ovid::entities {

struct JournalEntry {
  std::string kind{};
  EntityId receiver{};  ///< of a call, a child or a send, whose `name` is then the method
  std::string name{};
  std::string outcome{};  ///< a JSON object; empty while there is none

  bool may_still_reply() const { return (kind == "call" || kind == "child") && outcome.empty(); }
  static auto fields(auto& self) {
    return std::tie(self.kind, self.receiver, self.name, self.outcome);
  }
};

struct WorkflowRecord {
  std::string arguments{};  ///< empty unless the workflow is open
  std::uint32_t version = 0;
  std::optional<ReplyAddress> parent{};
  std::vector<JournalEntry> journal{};
  std::vector<std::pair<std::string, std::string>> signals{};  ///< names and values
  bool is_cancelled = false;
  std::string end{};  ///< an outcome; empty unless the workflow has finished

  /// Translates the stored names in the record of a workflow of this stored type.
  void use_current_names(const Schema& schema, const std::string& type);
  static auto fields(auto& self) {
    return std::tie(self.arguments, self.version, self.parent, self.journal, self.signals,
                    self.is_cancelled, self.end);
  }
};

/// Removes the record from a state, which then has only the author's fields. Accepts any bytes.
std::optional<WorkflowRecord> take_workflow_record(std::string& state);
/// Returns the state of a workflow that has these fields, and has ended with this refusal as JSON.
std::string refused_workflow_state(const std::string& fields, const std::string& reason);

}  // namespace ovid::entities
