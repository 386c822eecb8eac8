#pragma once

// Tells a supervisor how much room its disk has, so that a purge never fills it.

#include <cstdint>
#include <functional>
#include <memory>

#include "replication/cluster/box/supervisor.hpp"

namespace ovid::cluster {

/// Returns the bytes that the box may still write. An empty function stands for an unlimited disk.
using ReadFreeSpace = std::function<std::uint64_t()>;

std::unique_ptr<Supervisor> make_supervisor(Settings settings, ReadFreeSpace free_space);

}  // namespace ovid::cluster
