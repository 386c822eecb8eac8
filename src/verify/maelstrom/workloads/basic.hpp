#pragma once

// The workloads echo and unique-ids.

#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {

std::unique_ptr<Workload> make_echo(const TestOptions& options);
std::unique_ptr<Workload> make_unique_ids(const TestOptions& options);

}  // namespace ovid::maelstrom
