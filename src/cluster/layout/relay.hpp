#pragma once

// A keyed agent (core/table/keyed.hpp) records in its table what is to happen outside its step. A
// relay does that work. One runs beside the leader of each shard, and sees only committed state.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "cluster/layout/calls.hpp"
#include "cluster/layout/report.hpp"
#include "ovid/base/severity.hpp"

namespace ovid::table {
class Table;
}

namespace ovid::cluster {

/// Owned by a box, which destroys it when it stops leading the shard. The box also does so before
/// it routes any call by a layout in which a restore has replaced the shard.
class Relay {
 public:
  struct Parts {
    Calls& calls;  ///< outlives the relay
    std::string agent;
    std::string type;
    std::function<base::Time()> now;
    std::function<void(base::Severity, const std::string&)> log;
  };

  virtual ~Relay() = default;
  /// Called after the commits of each turn.
  virtual void work(const table::Table& committed, const SlotSet& served) = 0;
  /// Returns the time at which work() is due, even without a commit.
  virtual base::Time deadline() const = 0;
  virtual KeyedStatus status(const table::Table& committed,
                             const config::Attributes& attributes) const = 0;
};
using MakeRelay = std::function<std::unique_ptr<Relay>(Relay::Parts)>;

}  // namespace ovid::cluster
