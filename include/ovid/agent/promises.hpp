#pragma once
// What an agent promises to its clients, checked from outside by its events and effects. The
// simulator checks it in every run; a real node does not. New checkers derive from
// InvariantChecker (invariants.hpp), which offers this interface under the standard names.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "ovid/agent/effect.hpp"
#include "ovid/agent/event.hpp"

namespace ovid::agent {

/// Of one agent in one process of its node, or of several agents together. Shares no code with the
/// agents, so that it does not have the same bugs.
class Promises {
 public:
  virtual ~Promises() = default;

  /// Whose steps follow, by its id in the configuration; only for promises of several agents.
  virtual void turn_of(std::uint16_t) {}
  // A step: the event, the effects in their order, and its end.
  virtual void event(const Event& event) = 0;
  virtual void effect(const Effect& effect) = 0;
  virtual void stepped() = 0;
  /// No fault begins or ends from now on; some may last. Only for promises of several agents.
  virtual void calm() {}
  /// The run is over; only for promises of several agents.
  virtual void finish() {}

  /// Names the invariants for the simulator's summary, such as "mutual exclusion".
  virtual std::string invariant_names() const { return "invariants"; }
  /// Whether the invariants also cover this agent of another kind, such as a checked client's
  /// server. The summary lists the agents that nothing covers.
  virtual bool covers_agent(std::uint16_t /*agent*/) const { return false; }
  /// Whether the data of `agent` is redundant right now, given that all of `wiped` (which includes
  /// it) lose their disks. `--faults all` wipes only redundant data.
  virtual bool tolerates_wipe(std::uint16_t /*agent*/,
                              const std::set<std::uint16_t>& /*wiped*/) const {
    return false;
  }

  /// The first promise that was broken, as a text.
  const std::optional<std::string>& violation() const { return violation_; }

 protected:
  void broken(std::string what) {
    if (!violation_) violation_ = std::move(what);
  }
  /// Fails the run with this description. Only the first violation is kept.
  void report_violation(std::string description) { broken(std::move(description)); }

 private:
  std::optional<std::string> violation_;
};

}  // namespace ovid::agent
