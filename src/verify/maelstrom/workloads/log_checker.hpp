#pragma once

// Checks a history of the workload kafka.

#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {

void check_logs(const History& history, Findings& findings);

}  // namespace ovid::maelstrom
