#pragma once
// What the transformations make of a service file, as `ovid plan` shows it.

#include <string>

#include "cluster/layout/layout.hpp"

#include "wiring/config/picture.hpp"

namespace ovid::config {

/// Tables of the groups, routes and gateways, and of the parts on each box.
std::string table_of(const Configuration& service, const cluster::Layout& layout);

/// The path of a request while each group has its preferred leader.
Graph graph_of(const Configuration& service, const cluster::Layout& layout);

}  // namespace ovid::config
