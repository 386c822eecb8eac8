#pragma once

// Connects the simulator's hooks to invariants and workloads that are written in Python.

#include "ovid/app/agent_kinds.hpp"
#include "sdk/python/reference.hpp"

namespace ovid::python {

/// `runtime` is an ovid._command.runtime.Runtime. The kind keeps its own invariants, and its own
/// workload unless Python has one.
void add_python_checks(app::AgentKind& kind, const Reference& runtime);

}  // namespace ovid::python
