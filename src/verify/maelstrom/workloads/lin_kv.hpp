#pragma once

// The workload lin-kv: each key must be a linearizable register.

#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {

std::unique_ptr<Workload> make_lin_kv(const TestOptions& options);

}  // namespace ovid::maelstrom
