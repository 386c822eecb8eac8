#pragma once

// The workers of a consumer group, one at each box's Redis gateway. They add jobs to a stream, take
// them with XREADGROUP, abandon some, and recover those with XAUTOCLAIM. The plugin checks that
//
// - the group delivers each job as a new one at most once,
// - an acknowledged job is never delivered or acknowledged again,
// - every job is done in the end, also if a reply to its worker was lost, and
// - a full store refuses no worker.

#include <memory>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

std::unique_ptr<Plugin> make_redis_workers(ServiceRun& run);

}  // namespace ovid::service_sim
