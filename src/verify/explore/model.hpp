#pragma once

// A service file as the explorer sees it: agents, the channels between them, and callers. Boxes,
// replicas and shards do not appear.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "agents/entities/check/application_state.hpp"
#include "agents/entities/check/handler_coverage.hpp"
#include "agents/entities/check/settle.hpp"
#include "agents/entities/check/task_ends.hpp"
#include "agents/entities/story.hpp"
#include "core/base/finding.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "replication/cluster/layout/settings.hpp"
#include "verify/explore/language.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::explore {

class Handlers;

/// The index of an agent, a channel or a caller in its Model.
using Index = std::uint32_t;
inline constexpr Index kNone = ~Index{0};

inline constexpr std::uint32_t kDefaultAttempts = 2;
using entities::kAttemptsMax;
inline constexpr std::uint32_t kDefaultPreemptions = 1;
inline constexpr std::uint32_t kPreemptionsMax = 10;

/// A one-way connection between two agents. A route in either direction creates both channels.
struct Channel {
  Index from = 0;
  Index to = 0;
  Index reverse = 0;
  std::set<std::uint16_t> ports{};  ///< the receiver's ports on this channel
};

struct Target {
  Index channel = 0;
  std::uint16_t port = 0;
};

/// The code that an application ran before an upgrade.
struct Release {
  std::shared_ptr<entities::Application> application{};
  std::uint32_t version = 0;
  /// That code's own workload, or else empty.
  std::function<app::TerminalWorkload(const app::WorkloadContext&)> calls{};
};
/// By the name of the agent.
using Releases = std::map<std::string, Release>;

struct Actor {
  std::string name;
  config::PhysicalId id;
  const app::AgentKind* kind = nullptr;
  cluster::Kind factory{};
  cluster::GroupPlan plan{};
  std::map<std::uint16_t, std::vector<Target>> routes{};
  std::vector<Index> channels{};             ///< the outgoing channels
  std::set<std::uint16_t> reserved_ports{};  ///< Routes use these, so calls must not.
  std::vector<Index> callers{};
  std::shared_ptr<Handlers> handlers{};  ///< only of an application
  std::shared_ptr<Handlers> previous{};  ///< its code before the upgrade, if there is one
  std::function<app::TerminalWorkload(const app::WorkloadContext&)> previous_calls{};

  Handlers* code(bool is_old) const { return (is_old && previous ? previous : handlers).get(); }
};

/// A failure that settling has needed much of its fuel to establish.
struct Livelock {
  std::string violation{};   ///< empty if only timers have recurred
  std::string recurrence{};  ///< as in Execution

  static auto fields(auto& self) { return std::tie(self.violation, self.recurrence); }
};

/// What the schedules of a model have shown so far.
struct Coverage {
  std::map<std::string, bool> sometimes{};  ///< by name, whether each condition has held
  bool has_called = false;
  bool has_replied = false;
  std::set<base::Finding> warnings{};
  /// The first failure of an undeclared final check that held only after further calls.
  std::string needed_calls{};
  bool has_acted = false;  ///< an agent has got a message, a call or a timer
  /// These say whether a public method of an entity has ended so.
  bool has_refused = false;
  bool has_returned = false;
  bool has_read_clock = false;  ///< in an application
  /// By Handlers::label, this has what each application has run.
  std::map<std::string, entities::HandlerCoverage> handlers{};
  /// Maps each `sometimes` condition to the text of the first schedule in which it held.
  std::map<std::string, std::string> examples{};
  std::string nondeterminism{};  ///< the first that a handler of an application has shown
  /// By a hash of the schedule, this has the verdicts that no process needs to reach again.
  std::map<std::uint64_t, Livelock> livelocks{};
  std::map<Index, entities::StoryCoverage> followed{};  ///< for each of Model::followed
  /// A description of a run that Model::is_overdue has left without a verdict.
  std::string stopped_run{};

  static auto fields(auto& self) {
    return std::tie(self.sometimes, self.has_called, self.has_replied, self.warnings,
                    self.needed_calls, self.has_acted, self.examples, self.nondeterminism,
                    self.has_refused, self.has_returned, self.has_read_clock, self.handlers,
                    self.livelocks, self.followed, self.stopped_run);
  }
  void add(const Coverage& other);
  bool has_warning(std::string_view kind) const;
};

/// A Model is used by one thread. With a Language, only the newest Execution may take steps.
class Model {
 public:
  /// With `invents_calls`, applications get the default workload even if they have their own.
  Model(config::Configuration service, app::AgentKinds kinds, sim::Delivery on,
        int callers_per_agent, const Releases& previous = {}, bool invents_calls = false);
  Model(const Model&) = delete;

  /// These two lookups return kNone if they find nothing.
  Index agent_named(std::string_view name) const;
  Index channel_between(Index from, Index to) const;
  bool has_applications() const { return !walked_jumps.empty(); }
  bool has_only_applications() const;
  /// Returns whether a task of an application uses fakes of outside services.
  bool uses_fakes() const;
  /// Returns whether the caller calls an application that has no workload of its own.
  bool has_default_workload(Index caller, bool is_old = false) const;
  /// Returns null unless the caller follows a story. Only an application's first caller has calls
  /// in it.
  const entities::Story* story_of(Index caller, bool is_old = false) const {
    return (is_old ? previous_stories_ : stories_)[caller].get();
  }
  /// Returns whether the agent's current code has a story.
  bool has_story(const Actor& agent) const {
    return !agent.callers.empty() && story_of(agent.callers.front()) != nullptr;
  }
  /// Gives each application with a story a second caller, for the calls that `varies` adds. It has
  /// no workload, and comes after all other callers, so that those keep their names.
  void add_second_callers();
  bool is_second_caller(Index caller) const { return caller >= first_second_caller_; }
  /// Forgets which `sometimes` checks have held, but not their examples.
  void watch_sometimes() const;
  void note_sometimes(const std::string& name, bool holds) const;
  /// A check announces what it reads of an application during a search. If the result is false, the
  /// state lacks those items, and the search will start again: the check's verdict does not count,
  /// and its failure must not end the command.
  bool note_reading(const entities::Reading& reading) const;
  /// Returns whether states that differ in this call are different states.
  bool compares(const entities::ApplicationState::Item& call) const;

  const config::Configuration grid;
  const sim::Delivery network;
  std::vector<Actor> agents;
  std::vector<Channel> channels;
  std::vector<Index> callers;  ///< the agent that each caller calls
  Language* language = nullptr;
  /// Unless this is empty, searches follow one of these for each caller. An Execution still takes
  /// its further calls from the workloads.
  std::vector<entities::Story> followed;
  bool searches_final_checks = true;
  /// If set, the timers of one agent fire only in orders that their durations allow.
  bool orders_timers = false;
  /// This limits the attempts that a task makes against fakes, unless each of them must fail.
  std::uint32_t attempts = kDefaultAttempts;
  /// This limits how often other steps run between two calls that one attempt makes to fakes.
  std::uint32_t preemptions = kDefaultPreemptions;
  std::uint64_t fuel = entities::kDefaultFuel;
  /// A saved schedule may fire an entity's timers out of order, because release 0.6.0 did.
  bool is_replay = false;
  /// If false, a search of applications uses none of its reductions. They change no verdict.
  bool reduces = true;
  bool varies = false;    ///< Rollouts vary the stories, which needs add_second_callers().
  bool upgrades = false;  ///< Each schedule begins with the previous code of the applications.
  /// The seconds by which the clock may jump. Both lists are empty without an application.
  std::vector<std::uint32_t> searched_jumps;
  std::vector<std::uint32_t> walked_jumps;

  /// Called before each step of an agent; may be empty.
  std::function<void()> on_step;
  /// A run is settling for its final checks, and so gets more time than the limit.
  mutable bool is_concluding = false;
  bool is_overdue = false;  ///< Even that time is over, so settling throws Stop.
  mutable Coverage coverage;
  /// The calls that an application has had multiply its states, so a search tells states apart
  /// only by those that a check has read.
  mutable std::set<entities::Reading> compared_calls;
  /// That set has grown during the current search, which must therefore start again.
  mutable bool lacks_calls = false;
  /// This has all that checks have read since a search last cleared it.
  mutable std::set<entities::Reading> readings;
  /// The `sometimes` checks that have first held in the current move, and need it as an example.
  mutable std::vector<std::string> newly_held;

 private:
  Index add_channel(Index from, Index to);
  /// Appends the constants of both releases to `constants`.
  void add_application(Index agent, const Releases& previous, std::vector<double>& constants);
  void add_callers(Index agent, int callers_per_agent);

  const app::AgentKinds kinds_;
  const bool invents_calls_;
  Index first_second_caller_ = kNone;
  std::vector<std::shared_ptr<const entities::Story>> stories_, previous_stories_;  // by caller
  std::unique_ptr<Language> own_language_;  // may be null; it borrows from the kinds
};

/// Sets Model::is_concluding while it lives.
class Concluding {
 public:
  explicit Concluding(const Model& model) : model_(model) { model.is_concluding = true; }
  ~Concluding() { model_.is_concluding = false; }
  Concluding(const Concluding&) = delete;

 private:
  const Model& model_;
};

/// The requests of all callers without a story. They depend on the seed, but not on the schedule.
class Workloads {
 public:
  Workloads(const Model& model, std::uint64_t seed);
  Workloads(const Workloads&) = delete;

  /// Returns a caller's nth request, or null past the last one. It is valid until the next call.
  const std::string* request(Index caller, std::uint32_t number, bool is_old);
  bool awaits_replies(Index caller) const { return callers_[caller].awaits_replies; }
  /// Returns whether a C++ workload has drawn a random number.
  bool sampled() const { return sampled_; }

 private:
  struct Caller {
    std::function<std::optional<std::string>()> next;
    bool awaits_replies = true;
    std::vector<std::string> requests{};
  };

  /// The same seed gives both releases of an unchanged workload the same requests.
  Caller make_caller(const Model& model, Index caller, std::uint64_t seed, bool is_old);

  std::vector<Caller> callers_;
  std::vector<Caller> previous_;  // the same callers before the upgrade, if there is one
  bool sampled_ = false;
};

}  // namespace ovid::explore
