#pragma once

// Stands in for the worker in which a box runs handlers, if the application can_be_late(). With the
// fault `pause`, in every second seed, a handler may outlast its step or lose its outcome, and the
// worker may be unavailable for a while.

#include <memory>

#include "entities/application.hpp"
#include "harness/service_run.hpp"

namespace ovid::harness {

std::unique_ptr<Plugin> make_late_handlers(ServiceRun& run);
/// Returns whether any of these faults has begun.
bool has_had_worker_fault(const ServiceRun& run);

/// Returns `code` with these faults, if `original` can have them. Borrows the run.
std::shared_ptr<entities::Application> with_late_handlers(
    ServiceRun& run, const entities::Application& original,
    std::shared_ptr<entities::Application> code);

}  // namespace ovid::harness
