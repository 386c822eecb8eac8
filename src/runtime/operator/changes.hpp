#pragma once

// Submits a change to the controller and follows it, across failures of any box: `ovid apply`, its
// abort, and what a restore shares with them.

#include <functional>
#include <optional>
#include <string>

#include "runtime/operator/session.hpp"

namespace ovid::app {

using OnSurvey = OperatorSession::OnSurvey;
using OnLayout = std::function<void(const cluster::Layout&)>;
/// Gets a transient error, or an empty string.
using OnAttempt = std::function<void(const std::string& error)>;

/// Throws base::CannotStart if there are any.
void refuse_on(const rpc::Errors& objections);

/// Waits briefly for a grid that is starting or electing leaders. The survey has a layout.
void find_grid(OperatorSession& session, const OnSurvey& done);

/// Sends a request to the coordinating box, which runs the layout of the survey.
using SubmitChange = std::function<void(const Survey&, const std::string& box, const OnAttempt&)>;
/// Repeats `submit` until the change with this token has begun. Gives up if another one begins
/// after `compared`, the layout on which the operator has decided.
void begin_change(OperatorSession& session, const cluster::Layout& compared, std::uint64_t token,
                  const SubmitChange& submit, const OnLayout& begun);

/// Shows progress until the change of this layout has ended on every reachable box. Gives up, and
/// names the way out, if it cannot end by itself.
void follow_change(OperatorSession& session, const cluster::Layout& begun, const OnSurvey& ended);

enum class ApplyStart : std::uint8_t {
  Plan,     ///< no change is running
  Follow,   ///< this file is being applied
  Rebuild,  ///< the controller was lost during a change, which must be aborted first
};
/// Throws base::CannotStart if another change is in the way.
ApplyStart start_of_apply(const Survey& survey, const cluster::Spec& target);
/// Why the change must not begin; empty if it may.
rpc::Errors apply_objections(const Survey& survey, const cluster::Change& change, bool delete_data);

/// The layout of the final survey says whether the change was aborted.
void apply_file(OperatorSession& session, const cluster::Layout& compared,
                const cluster::Spec& target, bool delete_data, const OnSurvey& ended,
                bool rebalance = false);
/// The level that `ovid upgrade` raises the grid to; nullopt if no program supports a higher one.
/// Throws base::CannotStart if some do, and the grid cannot be raised now.
std::optional<cluster::Level> upgrade_target(const Survey& survey);

/// The layout of the final survey says whether the change was aborted.
void raise_level(OperatorSession& session, const cluster::Layout& compared, cluster::Level level,
                 const OnSurvey& ended);

/// Ends the pause of an application, unless another change has begun since `compared`.
void resume_agent(OperatorSession& session, const cluster::Layout& compared,
                  const std::string& agent, const OnSurvey& resumed);

/// Also rebuilds a lost controller. The change may still complete first.
void abort_change(OperatorSession& session, const cluster::Layout& running, const OnSurvey& ended);

inline constexpr const char* kChangeInProgress =
    "another change is in progress; wait for it, or stop it with `ovid apply --abort`";

}  // namespace ovid::app
