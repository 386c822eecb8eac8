#pragma once

// Makes a supervisor that knows how much room its disk has, so that no snapshot of its own fills
// it.

#include <memory>

#include "replication/cluster/box/supervisor.hpp"
#include "replication/cluster/replica/disk_space.hpp"

namespace ovid::cluster {

std::unique_ptr<Supervisor> make_supervisor(Settings settings, DiskSpace space);

}  // namespace ovid::cluster
