#pragma once

// The relay of an application's shard: it reads the committed outbox, delivers the messages
// (lanes.hpp) and runs the tasks (task_queue.hpp). It keeps nothing that a new leader would need.

#include <memory>

#include "agents/entities/task_runner.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::entities {

std::unique_ptr<cluster::Relay> make_relay(cluster::Relay::Parts box,
                                           std::shared_ptr<const Application> application,
                                           std::shared_ptr<TaskRunner> runner);

}  // namespace ovid::entities
