#pragma once

// The sends that have found the signal queue of their workflow full. They wait in the receiver's
// partition, outside their lanes, and in the order of their arrivals (event_order.hpp). Only the
// signal that the workflow awaits passes earlier ones.

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "agents/entities/host/shard_records.hpp"

namespace ovid::entities {

/// The oldest waiting signal of one method.
struct SignalHead {
  std::string member;
  std::string key;
  std::uint64_t arrival;
};

/// Returns the heads in the order of their arrivals.
std::vector<SignalHead> signal_heads(const ShardRecords& records, const EntityId& entity);
bool has_waiting_signal(const ShardRecords& records, const EntityId& entity);
/// Returns whether a waiting signal is one of these members, and has come before this arrival.
bool has_earlier_signal(const ShardRecords& records, const EntityId& entity,
                        std::span<const std::string> members, std::uint64_t arrival);
/// Returns whether the sender of this send has a waiting signal with a higher arrival.
bool has_later_signal_of_sender(const ShardRecords& records, const Message& send,
                                std::uint64_t arrival);
/// Returns member_of() each waiting signal, but for the one with this arrival.
std::set<std::string> waiting_members(const ShardRecords& records, const EntityId& entity,
                                      std::uint64_t except);
/// Sets the timer that admits the entity's waiting signals, if it has any.
void schedule_admission(ShardRecords& records, const EntityId& entity);

}  // namespace ovid::entities
