#pragma once

// The sends that have found the signal queue of their workflow full. They wait in the receiver's
// partition, outside their lanes, and in the order of their arrivals (event_order.hpp). Only the
// signal that the workflow awaits passes earlier ones.

#include <cstdint>
#include <set>
#include <span>
#include <string>

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

bool has_waiting_signal(const ShardStep& step, const EntityId& entity);
/// Returns whether a waiting signal is one of these members, and has come before this arrival.
bool has_earlier_signal(const ShardStep& step, const EntityId& entity,
                        std::span<const std::string> members, std::uint64_t arrival);
/// Returns whether the sender of this send has a waiting signal with a higher arrival.
bool has_later_signal_of_sender(const ShardStep& step, const Message& send, std::uint64_t arrival);
/// Returns member_of() each waiting signal, but for the one with this arrival.
std::set<std::string> waiting_members(const ShardStep& step, const EntityId& entity,
                                      std::uint64_t except);
/// Returns whether a new event would end the wait, although a waiting signal could.
bool passes_awaited_signal(const ShardStep& step, const Event& event);
/// Returns whether the event is a signal that has to let a waiting one go first.
bool follows_waiting_signal(const ShardStep& step, const Event& event, std::uint64_t arrival);
/// Sets the timer that admits the entity's waiting signals, if it has any.
void schedule_admission(ShardStep& step, const EntityId& entity);
/// Does the work of that timer: it runs the waiting signals until one finds no room.
void admit_signals(ShardStep& step, const EntityId& entity);
/// Runs the oldest waiting signal of the leftmost member of the wait that has one.
Retried admit_awaited_signal(ShardStep& step, const EntityId& entity);

}  // namespace ovid::entities
