#pragma once
// The calls in the recordings of a service, as a history.

#include <set>
#include <string>

#include "analysis/history/operation.hpp"
#include "core/record/agent_events.hpp"

namespace ovid::app {

struct RecordedCalls {
  history::History history;
  /// Left out, because calls that the checker has no model for may have changed them.
  std::set<std::string> skipped_keys;
};

/// `agents` form one store, and are separated by commas; it may be empty if only one was called.
/// Throws base::CannotStart if the calls are incomplete, or none is understood.
RecordedCalls calls_of(const record::AgentEvents& events, const std::string& agents);

}  // namespace ovid::app
