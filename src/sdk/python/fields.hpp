#pragma once

// Reads the attributes of a Python agent for the guided search. That happens after most steps, so
// it runs no Python code.

#include <vector>

#include "sdk/python/reference.hpp"
#include "verify/explore/language.hpp"

namespace ovid::python {

/// Call it with the GIL. The result does not depend on the address of any object.
void append_fields(py::handle agent, std::vector<explore::Field>& fields);

}  // namespace ovid::python
