#pragma once

// A keyed agent keeps all of its state in a table that its group owns. The log holds the changes to
// that table, so only the leader runs the agent, and a step may depend on what only the leader
// knows. The group takes snapshots of the table, and moves its slots, by itself.

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string_view>

#include "core/agent/level.hpp"
#include "core/base/log_fields.hpp"
#include "core/table/table.hpp"
#include "ovid/agent/effects.hpp"

namespace ovid::table {

/// Effects::reply to this client describes a step to checkers and traces, and has no other effect.
inline constexpr base::ClientId kObservers{std::numeric_limits<std::uint64_t>::max() - 1};

/// A second base class of the Effects that a keyed agent gets.
class Access {
 public:
  virtual ~Access() = default;
  /// Returns the table as it was before the step. It may hold slots that the group does not serve.
  virtual const Table& table() const = 0;
  /// Takes effect after the step. A value of nullopt erases the key.
  virtual void put(std::string_view key, std::optional<std::string_view> value) = 0;
  /// Like put(), for Table::erase_range(). It needs level 5.
  virtual void erase_range(std::string_view prefix) = 0;
  /// Like Effects::note(). It needs level 7.
  virtual void note_with_fields(base::Severity severity, std::string_view text,
                                const base::LogFields& fields) = 0;
  /// A step may change only the slots that the group serves, and those that it imports.
  virtual bool serves(std::uint16_t slot) const = 0;
  /// Returns the level of the group's log. A step must store nothing that a later level has added.
  virtual agent::Level level() const = 0;
  /// A read bypasses the log. If it asks for the time, it is discarded and repeated as a write.
  virtual bool is_read() const = 0;
  /// Returns whether somebody reads what the agent replies to kObservers.
  virtual bool is_observed() const = 0;
  /// Returns whether a shard of the agent has reported that too much work is waiting.
  virtual bool is_backlogged() const = 0;
  /// Returns whether the step has taken so long that it should leave further work to the next one.
  virtual bool is_overdue() const = 0;
  /// Returns the requests that are likely to follow this one at once, and at the same time.
  virtual std::span<const std::string_view> upcoming_requests() const { return {}; }
  /// Returns what Effects::step_time() would, but does not count as a use of the time.
  virtual agent::StepTime peek_time() const = 0;
  /// Returns whether that time comes from a round of clock readings that began after the step's
  /// input had arrived. A deadline may then count from it. Otherwise it can be late by any amount.
  virtual bool has_fresh_time() const = 0;
  /// Returns whether the time is stale, and Keyed::awaits_round() would get the step a fresh one.
  virtual bool can_await_round() const = 0;
  /// Undoes all effects that the step has had so far.
  virtual void discard_effects() = 0;
  /// Ends a step for a call or a timer without any effects. The group takes no further step while
  /// the agent is_waiting(), and then repeats this one first, at the same time. A read is repeated
  /// as a write, unless the group is paused.
  virtual void postpone() = 0;
};

/// A second base class of a keyed agent. The group replaces the agent whenever it discards steps,
/// so the agent may remember what its own steps have done, but must be able to do without.
class Keyed {
 public:
  virtual ~Keyed() = default;
  /// The group has merged a page of another shard into the table. `shift` converts the elapsed time
  /// of that shard to this one's.
  virtual void imported(std::string_view page, base::Duration shift, agent::Effects& effects) = 0;
  /// Returns whether what a postponed step needs is still missing. The box asks in each turn.
  virtual bool is_waiting() const = 0;
  /// Returns whether the last step was postponed for a fresh time. The group then repeats it after
  /// a round of clock readings, and does not count its use of the stale time.
  virtual bool awaits_round() const = 0;
};

}  // namespace ovid::table
