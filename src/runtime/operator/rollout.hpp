#pragma once

// The decisions of a rollout, which `ovid status` makes for the script of `ovid deploy`: the order
// of the steps, whether a box may stop, and whether a problem is new.

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/entities/requests.hpp"
#include "ovid/config/configuration.hpp"
#include "runtime/operator/problems.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::app {

struct AgentCode {
  cluster::AgentVersion version = cluster::kFirstAgentVersion;
  std::uint64_t hash = 0;  ///< In a release, 0 matches any code with that version.

  auto operator<=>(const AgentCode&) const = default;
};
/// The keys are the names of agents.
using CodeByAgent = std::map<std::string, AgentCode>;

/// The state of a grid before a rollout.
struct Baseline {
  Problems problems{};
  CodeByAgent code{};             ///< The running code; hash 0 unless all leaders agree.
  std::set<std::string> mixed{};  ///< the agents of which the boxes have different code
};
Baseline baseline_of(const Survey& survey, Problems problems);

/// Returns a problem for each task function that has failed repeatedly in one of these open tasks.
/// Its count is the highest number of failures of one task.
Problems failing_tasks(const std::string& agent, const std::vector<entities::Item>& tasks);
/// Returns the problem that stands for the failing tasks of an agent if they cannot be listed.
Problem unlisted_tasks(const std::string& agent, const std::string& error);

/// What a rollout ships.
struct Release {
  config::Configuration file{};
  cluster::Spec spec{};  ///< of that file
  CodeByAgent code{};
};

struct RolloutStep {
  enum class Action : std::uint8_t {
    RequireIdle,  ///< The box must not be running, since nothing is known of its grid.
    Backup,
    TryBackup,  ///< A problem of the grid may prevent this backup.
    Start,      ///< The box is no running member, so it can be replaced without any check.
    Revive,     ///< A member is down. It is started, and then watched.
    Restart,
    Found,  ///< This waits until the started boxes are healthy.
    Apply,
  };
  Action action = Action::Apply;
  std::string subject{};  ///< a box or an agent

  bool operator==(const RolloutStep&) const = default;
};

struct RolloutPlan {
  rpc::Errors refusals{};  ///< If there are any, nothing may be done.
  std::vector<RolloutStep> steps{};
  std::vector<std::string> notes{};
  std::vector<std::string> irreversible{};
};

/// `applied` is the file that is in force, if the grid has one that this program can read.
RolloutPlan plan_rollout(const Survey& survey, const Problems& problems, const Release& release,
                         const std::optional<config::Configuration>& applied);

/// Returns which code each box has, and how to go back from there.
std::vector<std::string> describe_rollout(const Survey& survey, const Baseline& baseline,
                                          const CodeByAgent& release);

/// Judges a series of surveys. It passes once it has found no objection for the settling time.
class RolloutWatch {
 public:
  struct Goal {
    Baseline baseline{};
    CodeByAgent release{};                 ///< empty outside a rollout
    std::vector<std::string> restarted{};  ///< Boxes that must run the release and catch up.
    std::string stopping{};                ///< The grid must be able to do without this box.
    base::Time deadline{};                 ///< From then on, any objection is a failure.
    base::Duration settling{};
  };
  enum class Verdict : std::uint8_t { Pending, Passed, Failed };

  explicit RolloutWatch(Goal goal);

  Verdict review(const Survey& survey, const Problems& problems, base::Time now);
  /// These are from the latest review.
  const rpc::Errors& objections() const { return objections_; }
  /// Returns the box whose log may explain the first objection, or an empty string.
  const std::string& witness() const { return witness_; }

 private:
  void object(const std::string& text, const std::string& witness, bool is_final = false);
  void review_problems(const Survey& survey, const Problems& problems);
  void review_tasks(const Survey& survey, const Problems& problems);
  bool is_inherited(const Problem& problem, const CodeByAgent& leading) const;
  void review_restarted(const Survey& survey, const Problems& problems, const std::string& box);
  bool had(ProblemKind kind, const std::string& agent) const;

  const Goal goal_;
  std::map<ProblemId, std::uint64_t> tolerated_;
  /// A restarted replica has caught up once it has applied this much of its group's log.
  std::map<cluster::GroupId, std::uint64_t> marks_;
  std::map<std::string, std::uint64_t> incarnations_;  // of the restarted boxes
  std::set<std::string> counted_;  // the agents whose parked work an earlier review has seen
  rpc::Errors objections_;
  std::string witness_;
  bool is_final_ = false;  // Waiting cannot remove one of the objections.
  base::Time quiet_since_ = base::kNever;
};

}  // namespace ovid::app
