#pragma once

// The clients of the workload kafka, a set of append-only logs.

#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {

std::unique_ptr<Workload> make_kafka(const TestOptions& options);

}  // namespace ovid::maelstrom
