#pragma once
// Optional capabilities for `ovid explore`. Random walks need none of them.

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/promises.hpp"

namespace ovid::agent {

/// A second base class of an Agent or an invariant checker, with which an exhaustive search merges
/// equal states. Without it, two objects are equal only if they have had the same events.
class Comparable {
 public:
  virtual ~Comparable() = default;
  /// Returns bytes that are equal only for objects that will behave alike. Timers and saved values
  /// need not be included. The search calls this between steps.
  virtual std::string comparable_state() const = 0;
};

/// Whether P and Q of "P leads to Q" hold now.
struct LeadsTo {
  bool p = false;
  bool q = false;

  auto operator<=>(const LeadsTo&) const = default;
};

/// A second base class of an invariant checker. The search evaluates it after each step.
class SearchConditions {
 public:
  virtual ~SearchConditions() = default;
  /// An exhaustive search checks a state that is out of bounds, but neither counts nor expands it.
  virtual bool in_bounds() const { return true; }
  /// Returns whether each named condition holds now. Exploration fails if one never does.
  virtual std::map<std::string, bool> sometimes() const { return {}; }
  /// Evaluates each named property; the names must not change. A search fails if a fair behaviour
  /// has a state with P, and from there on none with Q.
  virtual std::map<std::string, LeadsTo> leads_to() const { return {}; }
  /// Returns whether callers may make further calls so that the final checks hold. With nullopt
  /// they may, but a search that needs such calls is not exhaustive.
  virtual std::optional<bool> allows_further_calls() const { return std::nullopt; }
  /// Announces that the agent with this id in the configuration has crashed (`--crashes`).
  virtual void crashed_permanently(std::uint16_t /*agent*/) {}
};

/// Invariants that read the C++ agents of a service file, in `ovid explore` and in `ovid sim`. All
/// its functions may read them, also those of further base classes. It must keep no pointer to one.
class Inspector : public Promises {
 public:
  using Agents = std::map<std::string, const Agent*>;

  /// Runs after each step of any agent, once all have started, and may call report_violation().
  virtual void check() = 0;

  void event(const Event& /*event*/) override {}
  void effect(const Effect& /*effect*/) override {}
  void stepped() override {}
  /// The host calls this to provide the agents that agents() returns.
  void show(Agents shown) { agents_ = std::move(shown); }

 protected:
  /// Returns the agents of this class by name, except those that have crashed permanently.
  template <typename Type>
  std::map<std::string, const Type*> agents() const {
    std::map<std::string, const Type*> found;
    for (const auto& [name, each] : agents_)
      if (const auto* typed = dynamic_cast<const Type*>(each)) found[name] = typed;
    return found;
  }

 private:
  Agents agents_;
};

}  // namespace ovid::agent
