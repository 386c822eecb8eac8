#pragma once

// The sends that have found the signal queue of their workflow full. They wait in the receiver's
// partition, outside their lanes, and in the order of their arrivals (event_order.hpp). Only the
// signal that the workflow awaits passes earlier ones.

#include <cstdint>

#include "agents/entities/shard_step.hpp"

namespace ovid::entities {

/// Returns whether a waiting signal has come before this arrival. With a wait, only those that
/// could end it count.
bool has_earlier_signal(const ShardStep& step, const EntityId& entity, const OpenWait* wait,
                        std::uint64_t arrival);
/// Returns whether the event is a signal that has to let a waiting one go first.
bool follows_waiting_signal(const ShardStep& step, const Event& event, std::uint64_t arrival);
/// Sets the timer that admits the entity's waiting signals, if it has any.
void schedule_admission(ShardStep& step, const EntityId& entity);
/// Does the work of that timer: it runs the waiting signals until one finds no room.
void admit_signals(ShardStep& step, const EntityId& entity);
/// Runs the oldest waiting signal that the workflow awaits. Returns false if there is none.
bool admit_awaited_signal(ShardStep& step, const EntityId& entity);

}  // namespace ovid::entities
