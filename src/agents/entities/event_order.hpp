#pragma once

// The one rule that orders a workflow's timeout and its other events: a wait ends by its timeout
// exactly if no event that could end it has reached the shard before the deadline.
//
// An expired timeout fires before the shard accepts any further event for its workflow. Whatever
// cannot take effect at once is kept under a number from its partition's sequence, which is its
// *arrival*. So an event has come before the deadline exactly if its arrival is below that of the
// timeout, and no later step needs a clock to decide that.

#include <cstdint>
#include <string>

#include "agents/entities/shard_step.hpp"

namespace ovid::entities {

/// Does the work of the `#timeout` timer with this key, which is due. If the timer remains, the
/// step has either been interrupted, or has admitted a waiting signal instead.
void fire_timeout(ShardStep& step, const std::string& key);
/// Fires the entity's timeouts that have expired, if it is a workflow. Returns false if the step
/// cannot do that, and so must not accept an event for the entity.
bool fire_expired_timeouts(ShardStep& step, const EntityId& entity);
/// Like fire_expired_timeouts(), for a step that may run no handler.
void defer_expired_timeout(ShardStep& step, const EntityId& entity);
/// Returns why an event of a workflow cannot take effect yet; null if it can.
const char* order_objection(const ShardStep& step, const Event& event, std::uint64_t arrival);

}  // namespace ovid::entities
