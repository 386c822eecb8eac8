#pragma once

// The workloads broadcast and g-set: every element must reach every node.

#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {

std::unique_ptr<Workload> make_set(const TestOptions& options);

}  // namespace ovid::maelstrom
