#pragma once

// The kinds of the `ovid` command that the Python package installs.

#include "ovid/app/agent_kinds.hpp"
#include "sdk/python/reference.hpp"

namespace ovid::python {

/// The built-in kinds, and the "python:" kinds that an ovid._command.runtime.Runtime loads. Call it
/// with the GIL, and destroy the result without.
app::AgentKinds kinds_with_python(const py::object& runtime);

}  // namespace ovid::python
