#pragma once

// A service file as the explorer sees it: agents, the channels between them, and callers. Boxes,
// replicas and shards do not appear.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "cluster/layout/settings.hpp"
#include "explore/language.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "sim/campaign.hpp"

namespace ovid::explore {

/// Of an agent, a channel or a caller in its Model.
using Index = std::uint32_t;
inline constexpr Index kNone = ~Index{0};

/// One direction between two agents. A route in either direction makes both.
struct Channel {
  Index from = 0;
  Index to = 0;
  Index reverse = 0;
  std::set<std::uint16_t> ports{};  ///< at which its messages arrive
};

struct Target {
  Index channel = 0;
  std::uint16_t port = 0;
};

struct Actor {
  std::string name;
  config::PhysicalId id;
  const app::AgentKind* kind = nullptr;
  cluster::Kind factory{};
  cluster::GroupPlan plan{};
  std::map<std::uint16_t, std::vector<Target>> routes{};
  std::vector<Index> channels{};             ///< that leave it
  std::set<std::uint16_t> reserved_ports{};  ///< by routes, so that no call may use them
  std::vector<Index> callers{};
};

/// What the schedules of a model have shown so far.
struct Coverage {
  std::map<std::string, bool> sometimes{};  ///< by name, whether each condition has held
  bool has_called = false;
  bool has_replied = false;
  std::set<std::string> warnings{};
  /// The first failure of a FinalChecks::Undeclared that only further calls have cured.
  std::string needed_calls{};
  bool has_acted = false;  ///< an agent has got a message, a call or a timer
  /// By name, the file of the first schedule in which a condition of `sometimes` has held.
  std::map<std::string, std::string> examples{};

  static auto fields(auto& self) {
    return std::tie(self.sometimes, self.has_called, self.has_replied, self.warnings,
                    self.needed_calls, self.has_acted, self.examples);
  }
  void add(const Coverage& other);
};

/// Used by one thread. With a Language, only the newest Execution of a process may take steps.
class Model {
 public:
  Model(config::Configuration service, app::AgentKinds kinds, sim::Delivery on,
        int callers_per_agent);
  Model(const Model&) = delete;

  /// kNone if there is none.
  Index agent_named(std::string_view name) const;
  Index channel_between(Index from, Index to) const;
  /// Forgets which `sometimes` checks have held, but not their examples.
  void watch_sometimes() const;
  void note_sometimes(const std::string& name, bool holds) const;

  const config::Configuration grid;
  const sim::Delivery network;
  std::vector<Actor> agents;
  std::vector<Channel> channels;
  std::vector<Index> callers;  ///< the agent of each
  Language* language = nullptr;
  bool orders_timers = false;  ///< those of one agent fire in an order that their durations allow

  /// Called before each step of an agent; may be empty.
  std::function<void()> on_step;
  mutable Coverage coverage;
  /// The `sometimes` checks that have first held in the current move, and need it as an example.
  mutable std::vector<std::string> newly_held;

 private:
  Index add_channel(Index from, Index to);

  const app::AgentKinds kinds_;
};

/// The requests of all callers. They depend on the seed, but not on the schedule.
class Workloads {
 public:
  Workloads(const Model& model, std::uint64_t seed);
  Workloads(const Workloads&) = delete;

  /// Null after the last one. Valid until the next call.
  const std::string* request(Index caller, std::uint32_t number);
  bool awaits_replies(Index caller) const { return callers_[caller].awaits_replies; }
  /// Whether a workload in C++ has drawn a random number.
  bool sampled() const { return sampled_; }

 private:
  struct Caller {
    std::function<std::optional<std::string>()> next;
    bool awaits_replies = true;
    std::vector<std::string> requests{};
  };

  std::vector<Caller> callers_;
  bool sampled_ = false;
};

}  // namespace ovid::explore
