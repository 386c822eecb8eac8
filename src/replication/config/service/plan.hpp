#pragma once
// What the transformations make of a service file, as `ovid plan` shows it.

#include <string>

#include "ovid/config/configuration.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::config {

/// Tables of the groups, routes and gateways, and of the parts on each box.
std::string table_of(const Configuration& service, const cluster::Layout& layout);

/// A column for each box and a row for each gateway, proxy and group. Arrows show the messages.
std::string svg_of(const Configuration& service, const cluster::Layout& layout);

}  // namespace ovid::config
