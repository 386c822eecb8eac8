#pragma once

// The workloads g-counter and pn-counter: the final reads must add up.

#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {

std::unique_ptr<Workload> make_counter(const TestOptions& options);

}  // namespace ovid::maelstrom
