#pragma once
// Publishes the statistics of the replicas in a box, for `ovid top` and `ovid metrics`.

#include "core/observe/stream.hpp"
#include "replication/cluster/box/supervisor.hpp"

namespace ovid::app {

/// Call once a second. Does nothing without a subscriber.
void publish_group_figures(const cluster::Supervisor& supervisor, cluster::BoxNumber self,
                           observe::Stream& stream);

}  // namespace ovid::app
