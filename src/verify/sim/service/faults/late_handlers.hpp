#pragma once

// Stands in for the worker processes in which a box runs handlers. With the fault `pause`, in every
// second seed, the box's own supervision (workers/supervision) runs simulated processes. In them a
// handler may be late, a process may die or fail to start, and a handler that would throw
// kExpectedException may hang or crash instead. The first worker of a box may take seconds to
// start. In the other seeds, handlers run within their steps.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

/// By these two texts, checkers recognize the replies that a simulated worker has caused.
inline constexpr const char* kWorkerOutage = "the worker is restarting";
inline constexpr const char* kSuspensionMark = " (suspended)";

/// It must come after the plugins that replace a box's kinds.
std::unique_ptr<Plugin> make_late_handlers(ServiceRun& run);
/// Returns whether any of these faults has begun.
bool has_had_worker_fault(const ServiceRun& run);
/// Returns whether the latest process of this box could run a handler now.
bool has_worker(const ServiceRun& run, cluster::BoxNumber box);
/// Returns when a worker has last ended, or has ended a slow start.
base::Time last_worker_change(const ServiceRun& run);

}  // namespace ovid::service_sim
