#pragma once

// Keeps the replies and the forwarded cancellations of one run of a workflow from reaching another.
// A run begins with each start and each restart. Its name travels beside the messages, and no
// handler sees it.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "agents/entities/host/shard_records.hpp"

namespace ovid::entities {

/// The end of a task has no name, so a salvage's reply has this for a run without one. Names are
/// odd.
inline constexpr std::uint64_t kUnnamedRun = 2;

/// The names that the outcome of one handler needs.
class RunNames {
 public:
  /// `wait` is that of the entity before the step. This borrows the message and the outcome.
  RunNames(const Message& message, const Outcome& outcome, const std::optional<Wait>& wait,
           const std::function<std::uint64_t()>& new_name);

  /// Returns Message::run for one of the outcome's sends.
  std::uint64_t of_send(std::size_t index) const;
  void store_in(Wait& wait) const;

 private:
  const Message& message_;
  const Outcome& outcome_;
  const bool starts_;
  std::uint64_t first_ = 0;  // the run in which the step has begun
  std::uint64_t last_ = 0;
  std::uint64_t parent_ = 0;
};

/// Returns whether this send of the outcome is the reply to the call that the handler has got.
bool answers_call(const Message& message, const Outcome& outcome, std::size_t index);
std::uint64_t new_run_name(ShardRecords& records, const EntityId& workflow);
/// Returns whether this is a reply or a forwarded cancellation for another run than the open one.
bool is_for_another_run(const Message& message, const std::optional<StoredState>& state);

}  // namespace ovid::entities
