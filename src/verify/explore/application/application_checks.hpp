#pragma once

// The checks of an application whose code runs in another process. Each is a function of that one
// application's state, so it needs no memory and sees no other agent.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/check/application_state.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "verify/explore/language.hpp"

namespace ovid::explore {

/// A second base class of an entities::Application. It is used on one thread.
class ApplicationChecks {
 public:
  enum class Kind : std::uint8_t { Invariant, AtEnd, Eventually, Sometimes, Constraint, LeadsTo };
  struct Check {
    std::string name;  ///< unique within the application
    Kind kind = Kind::Invariant;
    std::optional<bool> allows_further_calls{};
    std::string place{};  ///< the file and line of its declaration, or empty
  };
  struct Verdict {
    bool holds = false;
    bool goal_holds = false;                    ///< Q of "P leads to Q"
    std::vector<entities::Reading> readings{};  ///< all that the verdict depends on
    std::string error{};
    std::string traceback{};
  };

  virtual ~ApplicationChecks() = default;
  /// `check` is an index into `checks`.
  virtual Verdict evaluate(std::size_t check, const entities::ApplicationState& state) = 0;
  /// Called at the end of each run, walk and search.
  virtual void end_run() = 0;
  /// Sets what a report of the latest run adds to its violation.
  virtual void set_traceback(const std::string& text) = 0;
  /// Ends the command with a failure that no schedule could show.
  [[noreturn]] virtual void give_up(const std::string& problem) = 0;

  std::vector<Check> checks;
  bool has_workload = false;
  /// The Language below sets these two. This model is told when a `sometimes` check holds.
  const Model* watcher = nullptr;
  bool is_searching = false;
};

/// Returns null unless the kind is an application with such checks.
ApplicationChecks* checks_of(const app::AgentKind& kind);

/// Returns the checker for all agents of this type, which borrows `checks`. It is null during a
/// search, where the Language runs the checks.
std::unique_ptr<agent::Promises> make_checker(ApplicationChecks& checks,
                                              const config::Configuration& grid,
                                              const std::string& type);

/// Returns a Language that runs the checks of the model's applications, and passes all else on to
/// `other`, which may be null. It borrows both. Returns null if no agent needs it.
std::unique_ptr<Language> with_application_checks(const Model& model, Language* other);

/// Returns the lines of a summary that say which checks this agent lacks, or does not run.
std::string skipped_checks_of(const app::AgentKind& kind, const std::string& agent,
                              bool is_exploring);

}  // namespace ovid::explore
