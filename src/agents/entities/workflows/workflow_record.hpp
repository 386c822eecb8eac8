#pragma once

// The record that a library keeps in the state of a workflow (docs/internals/workflows.md), as far
// as the host and operators need it. Values stay JSON text, because parsing them would round their
// numbers.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::entities {

struct JournalEntry {
  std::string kind{};
  EntityId receiver{};  ///< of a call, a child or a send, whose `name` is then the method
  std::string name{};
  std::string outcome{};  ///< a JSON object; empty while there is none

  bool may_still_reply() const { return (kind == "call" || kind == "child") && outcome.empty(); }
  bool is_handle() const { return kind == "task" || kind == "call" || kind == "child"; }
  bool is_open_handle() const { return is_handle() && outcome.empty(); }
  bool is_wait() const { return kind == "sleep" || kind == "receive" || kind == "first"; }
  /// Returns a text such as "charge" or "Seats/LH1/reserve".
  std::string label() const;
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
  std::string end{};                  ///< an outcome; empty unless the workflow has finished
  std::vector<std::size_t> gather{};  ///< the positions for which an open `gather` still waits

  /// Translates the stored names in the record of a workflow of this stored type.
  void use_current_names(const Schema& schema, const std::string& type);
  /// Words the members of a `first`, such as "0,@paid", as "the task charge or the signal paid".
  std::string members_text(std::string_view members) const;
  /// Returns the text of a Wait without the members of a `gather` that have ended since it began.
  std::string current_wait_text(const std::string& first_text) const;
  /// Replaces the longer values by their sizes.
  void abridge(std::size_t value_bytes_max);
  static auto fields(auto& self) {
    return std::tie(self.arguments, self.version, self.parent, self.journal, self.signals,
                    self.is_cancelled, self.end);
  }
};

/// The sleep, receive or first of a workflow that has not ended, if there is one.
class OpenWait {
 public:
  /// Accepts any bytes.
  explicit OpenWait(std::string_view state);

  /// Returns the events that could end the wait, as member_of() names them, from left to right.
  const std::vector<std::string>& members() const { return members_; }
  bool may_end_with(std::string_view member) const;
  bool may_end_with(const Event& event) const;
  /// Returns whether this is a `first` of which a member is ready. It then waits only for a pending
  /// event further left.
  bool has_ready_member() const { return has_ready_member_; }
  /// Returns whether the whole workflow has finished.
  bool has_ended() const { return has_ended_; }

 private:
  std::vector<std::string> members_;
  bool has_ready_member_ = false;
  bool has_ended_ = false;
};

/// Names an event as a `first` does: "2" for a reply, "@cancel", or "@paid" for any other method.
std::string member_of(const Event& event);

/// Accepts any bytes.
WorkflowRecord workflow_record_of(std::string_view json);
/// Removes the record from a state, which then has only the author's fields. Accepts any bytes.
std::optional<WorkflowRecord> take_workflow_record(std::string& state);
/// Returns the state of a workflow that has these fields, and has ended with this refusal as JSON.
std::string refused_workflow_state(const std::string& fields, const std::string& reason);

}  // namespace ovid::entities
