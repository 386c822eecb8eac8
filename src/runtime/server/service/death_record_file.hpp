#pragma once

#include <memory>
#include <string>

#include "replication/cluster/machine/quarantine.hpp"

namespace ovid::app {

/// Maps the record in a box's directory, so that it survives the process without a system call for
/// each step. Null if that fails. Releasing it counts as a planned exit.
std::shared_ptr<cluster::DeathRecord> map_death_record(const std::string& box_directory);

}  // namespace ovid::app
