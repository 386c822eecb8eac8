#include "runtime/operator/changes.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/cannot_start.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/upgrade.hpp"
#include "runtime/operator/applications.hpp"

namespace ovid::app {
namespace {

using Again = OperatorSession::Next;

constexpr std::chrono::seconds kGridSettleTimeout{3};
constexpr std::chrono::seconds kControllerTimeout{60};
/// A loss must be reported for this long, because a report may predate a change of voters.
constexpr std::chrono::seconds kLossConfirmation{3};
/// After this long at one step, the progress line says how to stop waiting.
constexpr std::chrono::seconds kStallNotice{10};

/// Whether the connected boxes agree on the layout, and no election is pending.
bool is_settled(const Survey& survey) {
  const auto is_current = [&](const auto& report) {
    return report.second.version == survey.layout.version;
  };
  const auto is_decided = [&](const auto& group) {
    return cluster::leader_of(survey.reports, group.first) ||
           cluster::is_lost(survey.layout, survey.reports, group.first);
  };
  return survey.layout.grid != 0 && std::ranges::all_of(survey.layout.groups, is_decided) &&
         (survey.layout.change || std::ranges::all_of(survey.reports, is_current));
}

void settle(OperatorSession& session, const OnSurvey& done) {
  const base::Time deadline = session.now() + kGridSettleTimeout;
  session.poll([&session, deadline, done](const Survey& survey, const Again& again) {
    is_settled(survey) || session.now() >= deadline ? done(survey) : again();
  });
}

/// Why the controller cannot take a step; empty if it can.
std::string controller_outage(const Survey& survey) {
  const std::string outage = survey.health().group_outage(survey.layout.controller());
  return outage.empty() ? outage : outage + survey.disconnection();
}

/// Repeats `submit` until a survey is `accepted`.
void submit_until(OperatorSession& session, const SubmitChange& submit,
                  const std::function<bool(const Survey&)>& accepted, const OnLayout& done) {
  const auto retries = std::make_shared<RetryBudget>(session.transport(), kControllerTimeout);
  const auto has_failed = std::make_shared<bool>(false);  // the last attempt
  session.poll(
      [retries, has_failed, submit, accepted, done](const Survey& survey, const Again& again) {
        const std::string outage = survey.obstacle().empty() ? controller_outage(survey) : "";
        const OnAttempt retry = [retries, has_failed, again, outage](const std::string& failure) {
          const std::string& error = failure.empty() ? outage : failure;
          // A long upload may succeed after the limit. The next survey shows whether it was
          // accepted.
          if (std::exchange(*has_failed, !failure.empty()) && failure.empty()) return again();
          retries->failed("the request is not confirmed yet and may still take effect" +
                          (error.empty() ? "" : ": " + error));
          again();
        };
        if (const std::string error = survey.obstacle(); !error.empty()) return retry(error);
        if (accepted(survey)) return done(survey.layout);
        if (const auto box = survey.health().coordinator())
          return submit(survey, survey.layout.box_name(*box), retry);
        retry(outage);
      });
}

template <typename Sent>
void send_change(OperatorSession& session, const std::string& box, Sent request,
                 const OnAttempt& done) {
  const auto on_response = [done](const rpc::Response<Sent>& response) {
    if (response.reply) refuse_on(*response.reply);
    done(response.error);
  };
  session.ask(box, std::move(request), on_response, kStatusTimeout);
}

/// What follow_change() remembers between surveys.
struct Following {
  RetryBudget contact;
  RetryBudget loss;
  std::string step{};
  base::Time step_began{};

  void show(Transport& transport, const Survey& survey) {
    const std::string outage = controller_outage(survey);
    std::string line = cluster::progress_of(survey.layout, survey.reports);
    if (std::exchange(step, line) != line) step_began = transport.now();
    const bool is_stalled = transport.now() >= step_began + kStallNotice;
    if (is_stalled && !survey.layout.aborted && line.find("--abort") == std::string::npos)
      line += "; `ovid apply --abort` ends the change";
    if (is_stalled) line += survey.disconnection();
    transport.show(outage.empty() ? line : outage);
  }
};

}  // namespace

void refuse_on(const rpc::Errors& objections) {
  if (!objections.empty())
    throw base::CannotStart(fmt::format("refused: {}", fmt::join(objections, "\n  ")));
}

void find_grid(OperatorSession& session, const OnSurvey& done) {
  settle(session, [done](const Survey& survey) {
    if (survey.layout.grid == 0) throw base::CannotStart(survey.obstacle());
    done(survey);
  });
}

void begin_change(OperatorSession& session, const cluster::Layout& compared, std::uint64_t token,
                  const SubmitChange& submit, const OnLayout& begun) {
  const auto guarded = [submit, version = compared.version, previous = compared.token](
                           const Survey& survey, const std::string& box, const OnAttempt& done) {
    if (survey.layout.version < version) return done("the reachable boxes are out of date");
    if (survey.layout.token != previous)
      refuse_on({"another change has begun in the meantime; see `ovid status`"});
    submit(survey, box, done);
  };
  submit_until(
      session, guarded, [token](const Survey& survey) { return survey.layout.token == token; },
      begun);
}

void follow_change(OperatorSession& session, const cluster::Layout& begun, const OnSurvey& ended) {
  const auto state = std::make_shared<Following>(Following{
      {session.transport(), kControllerTimeout}, {session.transport(), kLossConfirmation}});
  session.poll([&session, state, ended, grid = begun.grid, version = begun.version,
                token = begun.token](const Survey& survey, const Again& again) {
    const cluster::Layout& layout = survey.layout;
    if (layout.grid != grid || layout.version < version) {
      state->contact.failed(
          fmt::format("lost contact with the grid ({}); the change remains in progress",
                      summarize(survey.errors)));
      return again();
    }
    state->contact.reset();
    if (layout.token != token)
      throw base::CannotStart("the change has ended and another has begun; see `ovid status`");
    if (!layout.change)
      return settle(session, [ended, survey](const Survey& settled) {
        ended(settled.layout.version == survey.layout.version ? settled : survey);
      });
    if (const std::string impasse = survey.health().impasse(); impasse.empty())
      state->loss.reset();
    else
      state->loss.failed(impasse);
    state->show(session.transport(), survey);
    again();
  });
}

ApplyStart start_of_apply(const Survey& survey, const cluster::Spec& target) {
  const cluster::Layout& layout = survey.layout;
  if (!layout.change) return ApplyStart::Plan;
  if (survey.health().has_lost_controller()) return ApplyStart::Rebuild;
  if (layout.aborted)
    refuse_on(
        {"the previous change has not ended yet: " + cluster::progress_of(layout, survey.reports)});
  if (!layout.change->has_file || layout.change->target.file != target.file)
    refuse_on({kChangeInProgress});
  return ApplyStart::Follow;
}

rpc::Errors apply_objections(const Survey& survey, const cluster::Change& change,
                             bool delete_data) {
  rpc::Errors found = cluster::objections(survey.layout, change, survey.reports, delete_data);
  if (found.empty() && !survey.health().coordinator()) found.push_back(controller_outage(survey));
  if (found.empty() && survey.health().has_lost_controller())
    return cluster::rebuild_objections(survey.layout, survey.reports);
  return found;
}

void apply_file(OperatorSession& session, const cluster::Layout& compared,
                const cluster::Spec& target, bool delete_data, const OnSurvey& ended,
                bool rebalance) {
  const std::uint64_t token = session.new_token();
  const auto submit = [&session, target, delete_data, token, rebalance](
                          const Survey& survey, const std::string& box, const OnAttempt& done) {
    // Not the compared version, because rebuilding the controller advances it.
    send_change(session, box,
                rpc::Apply{target, survey.layout.version, delete_data, token, rebalance}, done);
  };
  begin_change(session, compared, token, submit, [&session, ended](const cluster::Layout& begun) {
    follow_change(session, begun, ended);
  });
}

std::optional<cluster::Level> upgrade_target(const Survey& survey) {
  const cluster::Layout& layout = survey.layout;
  cluster::Level highest = cluster::kLevels.max;
  for (const auto& [box, report] : survey.reports) highest = std::max(highest, report.levels.max);
  if (highest <= layout.level) return std::nullopt;
  const cluster::Level common =
      std::min(cluster::common_level(survey.reports), cluster::kLevels.max);
  const cluster::Level level = common > layout.level ? common : highest;
  rpc::Errors found = cluster::upgrade_objections(layout, survey.reports, level);
  if (level > cluster::kLevels.max)
    found.push_back(
        fmt::format("this command does not support level {}; upgrade Ovid here", level));
  if (const std::string outage = survey.health().group_outage(layout.controller());
      found.empty() && !outage.empty())
    found.push_back(outage);
  refuse_on(found);
  return level;
}

void raise_level(OperatorSession& session, const cluster::Layout& compared, cluster::Level level,
                 const OnSurvey& ended) {
  const std::uint64_t token = session.new_token();
  const auto submit = [&session, level, token](const Survey& survey, const std::string& box,
                                               const OnAttempt& done) {
    send_change(session, box, rpc::Upgrade{level, survey.layout.version, token}, done);
  };
  begin_change(session, compared, token, submit, [&session, ended](const cluster::Layout& begun) {
    follow_change(session, begun, ended);
  });
}

void resume_agent(OperatorSession& session, const cluster::Layout& compared,
                  const std::string& agent, const OnSurvey& resumed) {
  const auto submit = [&session, agent, version = compared.version, token = compared.token](
                          const Survey& survey, const std::string& box, const OnAttempt& done) {
    if (survey.layout.version < version) return done("the reachable boxes are out of date");
    if (survey.layout.token != token || survey.layout.change) refuse_on({kChangeInProgress});
    send_change(session, box, rpc::Resume{agent, survey.layout.version}, done);
  };
  const auto is_running = [agent, version = compared.version](const Survey& survey) {
    return survey.layout.version > version && !awaits_resumption(survey.layout, agent);
  };
  submit_until(session, submit, is_running,
               [&session, resumed](const cluster::Layout&) { settle(session, resumed); });
}

void abort_change(OperatorSession& session, const cluster::Layout& running, const OnSurvey& ended) {
  const auto submit = [&session, token = running.token](const Survey&, const std::string& box,
                                                        const OnAttempt& done) {
    send_change(session, box, rpc::Abort{token}, done);
  };
  const auto accepted = [version = running.version, token = running.token](const Survey& survey) {
    const cluster::Layout& now = survey.layout;
    return now.version >= version && (!now.change || now.token != token ||
                                      (now.aborted && !survey.health().has_lost_controller()));
  };
  submit_until(session, submit, accepted, [&session, running, ended](const cluster::Layout&) {
    follow_change(session, running, ended);
  });
}

}  // namespace ovid::app
