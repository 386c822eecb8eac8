#pragma once

// Adapts the Application of ovid._applications to the interface through which entities run.

#include <memory>

#include "agents/entities/application.hpp"
#include "sdk/python/reference.hpp"
#include "sdk/python/watchdog.hpp"

namespace ovid::python {

/// Adds the enums that an application shares with C++ to the module; see ovid/_native.pyi.
void bind_entity_enums(py::module_& native);
/// Adds the classes through which Python reads and changes tables within this process.
void bind_tables(py::module_& native);

/// Call it with the GIL. The watchdog must outlive every step of the application.
std::shared_ptr<entities::Application> make_application(const py::object& application,
                                                        Watchdog& watchdog);

}  // namespace ovid::python
