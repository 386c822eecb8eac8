#pragma once

// A keyed agent (core/table/keyed.hpp) records in its table what is to happen outside its step. A
// relay does that work. One runs beside the leader of each shard, and sees only committed state.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "ovid/base/severity.hpp"
#include "replication/cluster/layout/calls.hpp"
#include "replication/cluster/layout/report.hpp"

namespace ovid::table {
class Table;
}

namespace ovid::cluster {

/// This attribute says for how long a box goes on with the tasks of a shard that it has lost.
inline constexpr const char* kDrainTimeAttribute = "drain_seconds";
/// The result of a task that ends just in time has this much longer to reach its shard.
inline constexpr base::Duration kDrainMargin = std::chrono::seconds(3);

inline base::Duration drain_time_of(const config::Attributes& attributes) {
  constexpr std::int64_t kDefaultSeconds = 20;
  return std::chrono::seconds(attributes.has(kDrainTimeAttribute)
                                  ? attributes.number(kDrainTimeAttribute)
                                  : kDefaultSeconds);
}
inline base::Duration with_drain_margin(base::Duration drain_time) {
  return drain_time == base::Duration() ? drain_time : drain_time + kDrainMargin;
}

/// Identifies the code of a keyed agent, which has a hash of 32 bits. It is never 0.
inline std::uint64_t code_id(AgentVersion version, std::uint64_t hash) {
  return std::uint64_t{version} << 32 | hash;
}

/// The attempts of tasks that a relay has begun, and whose results it has yet to deliver.
class Drain {
 public:
  virtual ~Drain() = default;
  /// Gets the claims of all boxes.
  virtual void work(const TaskClaims& claims) = 0;
  virtual base::Time deadline() const = 0;
  /// Adds the attempts whose tasks the relay has handed over.
  virtual void add_to(TaskClaims& own) const = 0;
  virtual bool is_busy() const = 0;
};

/// Owned by a box, which destroys it when it stops leading the shard. The box also does so before
/// it routes any call by a layout in which a restore has replaced the shard.
class Relay {
 public:
  struct Parts {
    Calls& calls;  ///< outlives the relay and its Drain
    std::string agent;
    std::string type;
    std::function<base::Time()> now;
    std::function<void(base::Severity, const std::string&)> log;
    std::uint64_t code = 1;  ///< see code_id()
    std::function<void(std::string_view)> count_state = [](std::string_view) {};
  };
  /// What the box knows of the shard in one turn.
  struct View {
    const table::Table& committed;
    const SlotSet& served;
    const TaskClaims& claims;  ///< of all boxes, and without slots
    base::Duration elapsed{};  ///< a lower bound on the shard's elapsed time
    base::Duration drain_time{};
    bool starts_tasks = true;     ///< False while `claims` may be incomplete.
    bool is_draining = false;     ///< The relay hands over all tasks, for good.
    Level level = 1;              ///< of the grid
    base::Duration wall_clock{};  ///< The box's own Unix time.
  };

  virtual ~Relay() = default;
  /// Called after the commits of each turn.
  virtual void work(const View& shard) = 0;
  /// Returns the time at which work() is due, even without a commit.
  virtual base::Time deadline() const = 0;
  virtual const Drain& attempts() const = 0;
  /// Hands over all tasks. The relay may only be destroyed afterwards.
  virtual std::unique_ptr<Drain> retire(base::Duration drain_time) = 0;
  /// Returns whether the shard serves this task's partition, and the task has left the outbox.
  virtual bool has_ended(OutboxId id, const table::Table& committed) const = 0;
  virtual KeyedStatus status(const table::Table& committed,
                             const config::Attributes& attributes) const = 0;
};
using MakeRelay = std::function<std::unique_ptr<Relay>(Relay::Parts)>;

}  // namespace ovid::cluster
