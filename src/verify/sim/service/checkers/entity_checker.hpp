#pragma once

// Checks the guarantees of every application against a model (entity_model.hpp), compares the
// explorer's model with the host (explorer_model.hpp), and shows the committed handlers to the
// application's own invariants. A handler that fails ends the run, unless its error ends with
// kExpectedException. So does work that never ends (lookahead.hpp).

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/check/handler_coverage.hpp"
#include "verify/sim/service/checkers/entity_model.hpp"
#include "verify/sim/service/checkers/explorer_model.hpp"
#include "verify/sim/service/checkers/lookahead.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

class FakeTasks;

/// Returns the kind as simulated boxes get it. An application runs each handler twice, and fails
/// the run if the outcomes differ.
cluster::Kind simulated_kind(ServiceRun& run, const app::AgentKind& kind);

base::Finding rejected_call_warning(const std::string& agent, const std::string& reason);

/// Needs the plugin FakeTasks.
class EntityChecker final : public Plugin {
 public:
  explicit EntityChecker(ServiceRun& run);

  /// Returns whether the agent is an application with tasks that only an operator may release.
  bool has_parked_tasks(const std::string& agent) const {
    return applications_.contains(agent) && model_of(agent).has_parked_tasks();
  }
  /// Returns the bytes in use of the agent's fullest shard at the end of its margin, or else 0.
  std::size_t bytes_at_end_of_margin(const std::string& agent) const;
  const EntityModel& model_of(const std::string& agent) const {
    return applications_.at(agent).model;
  }
  void backed_up(const std::string& agent, const EntityModel::Images& images, base::Time began);
  /// A handler runs with this input. Only its outcome may commit for that state and those tables.
  void note_input(const entities::Event& event, const entities::StoredState* state);
  /// From now on, the application may run again after its restore.
  void resuming(const std::string& agent) { applications_.at(agent).is_paused = false; }
  /// The default workload is about to make this call.
  void note_invented(const std::string& agent, std::string_view request);
  /// The final checks do not run if a permanent fault keeps a story from its end.
  void note_story(const std::string& agent, bool is_unfinished) {
    has_unfinished_story_[agent] = is_unfinished;
  }
  entities::StoryCoverage& story_coverage(const std::string& agent) {
    return applications_.at(agent).coverage.story;
  }
  /// Returns whether a plain entity has started a workflow.
  bool starts_workflows(const std::string& agent) const {
    return applications_.at(agent).starts_workflows;
  }
  /// Returns whether prepare_final_checks() would fire a timer of an application of this type.
  /// After that call, it returns false if the final checks cannot judge the application.
  bool has_remaining_timers(const std::string& type) const;
  /// Drops the final checks of each application that still has work which the run should wait for.
  /// The remaining timers of the others fire in a model.
  void prepare_final_checks();
  /// After that call, this has the words that follow the failure of a final check, if any.
  const std::string& recurrence() const { return recurrence_; }

  void stepped(SimulatedBox& box, const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override;
  void applied(const cluster::Machine& machine) override;
  void restoring(const std::string& agent, std::uint64_t token) override;
  void restored(const std::string& agent, std::uint64_t token,
                const EntityModel::Images& images) override;
  std::optional<std::string> pending() const override;
  std::string describe() const override;
  void finish() override;

 private:
  /// Counts the handlers of sends that have sent more.
  struct Forwarding {
    std::uint64_t count = 0;
    std::uint64_t looks_ahead_at = 0;
  };
  struct Checked {
    EntityModel model;
    const entities::Schema& schema;  // of the current release
    std::shared_ptr<agent::Promises> invariants;
    ExplorerModel explorer{};
    bool is_paused = false;
    bool is_unjudged = false;
    bool starts_workflows = false;
    std::optional<double> largest_invented{};  // unless its workload is the user's
    entities::HandlerCoverage coverage{};
    /// These are by Work::origin.
    std::map<std::uint64_t, Forwarding> forwarding{};
  };
  /// How far any replica of a group has come.
  struct Frontier {
    std::uint64_t steps = 0;
    cluster::Version layout = 0;
    base::Duration frozen_until = base::Duration::min();
    std::size_t bytes_at_end_of_margin = 0;
  };

  /// Fails the run if `check` throws a violation, or the application's invariants have one.
  template <typename Check>
  void guard(const std::string& agent, const Check& check);
  void follow(Checked& application, const cluster::Machine& machine, const cluster::Input& input,
              const cluster::Step& step);
  /// Checks the step against the shard's limits, and returns the events of its request.
  std::vector<EntityModel::Offer> check_limits(const Checked& application,
                                               const cluster::Wiring& wiring,
                                               const agent::Delivery* call,
                                               const cluster::Step& step,
                                               const EntityModel::Step& done);
  /// Checks a step, and shows it to the application's invariants.
  void show_step(Checked& application, const std::string& agent, const entities::Observation& seen,
                 std::uint32_t version);
  /// Throws a violation if the work never ends.
  LookaheadResult settle(Checked& application, const std::string& agent, entities::Timers timers,
                         const LookaheadWatcher& watcher, std::uint64_t fuel);
  LookaheadWatcher watcher_of(Checked& application, const std::string& agent);
  void run_aftermath(Checked& application, const std::string& agent);
  void check_loops(Checked& application, const std::string& agent);
  void show_calls(const std::string& agent, std::span<const entities::OutsideCall> calls);
  std::optional<std::string> pending_in(const std::string& agent) const;
  void check_call(Checked& application, const cluster::Wiring& wiring, std::string_view request,
                  const cluster::Step& step, const EntityModel::Step* logged);

  ServiceRun& run_;
  FakeTasks& tasks_;
  std::map<std::string, Checked> applications_;  // by agent
  std::map<cluster::GroupId, Frontier> groups_;
  /// The moment of each restore that must count the whole age of its images, by token.
  std::map<std::uint64_t, base::Time> exact_restores_;
  std::set<std::uint64_t> inputs_;                    // see EntityModel::Step
  std::map<std::string, bool> has_unfinished_story_;  // by agent
  std::string recurrence_;
  bool has_refused_ = false;
  bool has_returned_ = false;
};

}  // namespace ovid::service_sim
