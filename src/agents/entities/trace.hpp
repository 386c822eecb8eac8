#pragma once

// Shows the steps of an application in traces and diagrams. Each entity has a lifeline, each
// handler is a step, and each send is an arrow. Shards, relays and records do not appear.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/observation.hpp"
#include "core/observe/agent_event.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::entities {

/// Returns the step of one handler. `before` is the entity's earlier state as JSON, or empty.
std::vector<observe::AgentEvent> trace_handler(const Schema& schema, const Observation& handled,
                                               std::string_view before, const std::string& caller);

/// Returns a step for each handler that a shard's step has run, or for a call that has run none.
std::vector<observe::AgentEvent> trace_step(const Schema& schema, const cluster::KeyedStep& step);

/// Returns a step on the lifeline of a fake for each call, with an arrow from `entity` and back.
/// `fakes` has the states before the first call.
std::vector<observe::AgentEvent> trace_outside_calls(const std::string& entity,
                                                     std::span<const OutsideCall> calls,
                                                     FakeStates fakes);

/// Returns the step in which a simulation begins an attempt, followed by those of its calls.
std::vector<observe::AgentEvent> trace_attempt(const Schema& schema, const TaskAttempt& attempt,
                                               std::span<const OutsideCall> calls,
                                               const FakeStates& fakes);

/// Returns the names and values of an entity's fields. Both borrow from the state.
std::vector<JsonPart> fields_in(std::string_view state);

/// Returns "place(item="tea", cents=450)" for a name and its arguments as JSON. A hidden handler of
/// a workflow is worded by hidden_invocation_text().
std::string invocation_text(std::string_view name, std::string_view arguments);

/// Returns the subject of a sentence about the step of this event: `Order/17 place("tea")`, or
/// `Trip/a, when the wait for approve times out,`. Long arguments are cut.
std::string step_text(const Schema& schema, const Event& event);

}  // namespace ovid::entities
