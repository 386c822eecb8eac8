#pragma once

// The workloads txn-rw-register and txn-list-append.

#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {

std::unique_ptr<Workload> make_txn(const TestOptions& options);

}  // namespace ovid::maelstrom
