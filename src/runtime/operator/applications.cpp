#include "runtime/operator/applications.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "agents/entities/requests.hpp"
#include "core/agent/level.hpp"
#include "core/base/counted.hpp"
#include "core/base/error.hpp"

namespace ovid::app {
namespace {

constexpr std::int64_t kOldTaskSeconds = 60;
constexpr std::uint64_t kLateTimerSeconds = 30;
constexpr std::uint32_t kFreezeTimeoutMs = 3000;

/// Rounds down to the unit that the status page would choose.
std::string rounded_duration(std::uint64_t seconds) {
  if (seconds < 120) return fmt::format("{} s", seconds);
  return seconds < 7200 ? fmt::format("{} min", seconds / 60) : fmt::format("{} h", seconds / 3600);
}

/// Returns an error unless the shard has executed the request.
base::Error freeze_error(const rpc::Response<rpc::Call>& response) {
  if (!response.reply) return base::Error(response.error);
  const auto reply = response.reply->outcome == cluster::Outcome::Replied
                         ? entities::parse_reply(response.reply->text)
                         : std::nullopt;
  if (reply && cluster::decode<entities::Page>(reply->text)) return {};
  return base::Error(response.reply->text);
}

/// Returns the partition that the shard is likely to have for the longest time.
std::optional<entities::Partition> lasting_partition(const cluster::Layout& layout,
                                                     cluster::GroupId group) {
  std::optional<entities::Partition> last;
  for (std::size_t each = 0; each < entities::kPartitions; ++each) {
    const std::uint16_t first = entities::slot_of(static_cast<entities::Partition>(each));
    const agent::SlotRange slot{first, static_cast<std::uint16_t>(first + 1)};
    if (!cluster::covers(layout.groups.at(group).slots, slot)) continue;
    last = static_cast<entities::Partition>(each);
    if (layout.is_departing(group)) continue;
    if (!layout.change || cluster::covers(layout.change->goals.at(group).slots, slot)) break;
  }
  return last;
}

}  // namespace

bool is_application(const cluster::Layout& layout, const std::string& agent) {
  const auto found = layout.spec.agents.find(agent);
  return found != layout.spec.agents.end() && found->second.logging == cluster::Logging::Keyed;
}

bool awaits_resumption(const cluster::Layout& layout, const std::string& agent) {
  return is_application(layout, agent) && std::ranges::any_of(layout.groups, [&](const auto& each) {
           return each.second.agent == agent && each.second.paused && !each.second.restored;
         });
}

std::optional<cluster::KeyedStatus> keyed_status(const GridHealth& health, cluster::GroupId group) {
  const auto leader = cluster::leader_of(health.reports, group);
  auto status = leader ? cluster::status_of(health.reports, *leader, group)->keyed : std::nullopt;
  // Below that level nothing is counted, and zeros would say that no workflow has failed.
  if (status && health.layout.level < agent::kHistoryLevel) status->ends = {};
  return status;
}

std::int64_t oldest_task_seconds(const cluster::KeyedStatus& status, base::Duration unix_now) {
  if (status.oldest_task == base::Duration() || status.oldest_task > unix_now) return 0;
  return std::chrono::floor<std::chrono::seconds>(unix_now - status.oldest_task).count();
}

std::map<std::string, std::uint64_t> by_workflow_outcome(const std::vector<std::uint64_t>& counts) {
  std::map<std::string, std::uint64_t> named;
  for (std::size_t i = 0; i < std::min(counts.size(), entities::kWorkflowOutcomeNames.size()); ++i)
    named.emplace(entities::kWorkflowOutcomeNames[i], counts[i]);
  return named;
}

std::string parked_work(std::uint64_t events, std::uint64_t tasks) {
  const std::string of_events = base::counted(events, "parked event");
  const std::string of_tasks = base::counted(tasks, "parked task");
  return tasks == 0 ? of_events : events == 0 ? of_tasks : of_events + " and " + of_tasks;
}

void review_applications(const GridHealth& health, base::Duration unix_now, Problems& problems,
                         rpc::Errors& warnings) {
  for (const auto& [agent, spec] : health.layout.spec.agents) {
    if (awaits_resumption(health.layout, agent))
      problems.push_back(
          {{ProblemKind::Paused, {}, agent},
           fmt::format(
               "{0} is paused since its restore; inspect it, and then run `ovid resume FILE {0}`",
               agent)});
    std::uint64_t events = 0;
    std::uint64_t tasks = 0;
    std::int64_t task_age = 0;
    for (const auto& [group, plan] : health.layout.groups) {
      const auto status = plan.agent == agent ? keyed_status(health, group) : std::nullopt;
      if (!status) continue;
      events += status->parked - std::min(status->parked, status->parked_tasks);
      tasks += status->parked_tasks;
      task_age = std::max(task_age, oldest_task_seconds(*status, unix_now));
      if (status->timer_lag_seconds >= kLateTimerSeconds)
        warnings.push_back(fmt::format(
            "a timer of {} is {} overdue; see `ovid entities FILE {} timers --until 0s`",
            health.layout.group_name(group), rounded_duration(status->timer_lag_seconds), agent));
      for (const auto& [task, limit] : status->throttled_tasks)
        warnings.push_back(fmt::format(
            "{} throttles task {} after timeouts, to {} new tasks and {} retries at a time",
            health.layout.group_name(group), task, limit.new_tasks, limit.retries));
    }
    // These are warnings, because their remedy may be a rollout that waits for a healthy grid.
    if (events + tasks > 0)
      problems.push_back({.id = {ProblemKind::Parked, {}, agent},
                          .text = fmt::format("{0} has {1}; see `ovid entities FILE {0} parked`",
                                              agent, parked_work(events, tasks)),
                          .is_warning = true,
                          .count = events + tasks});
    if (task_age >= kOldTaskSeconds)
      warnings.push_back(
          fmt::format("a task of {0} has been open for {1}; see `ovid entities FILE {0} tasks`",
                      agent, rounded_duration(static_cast<std::uint64_t>(task_age))));
  }
}

ShardContacts shard_contacts(const Survey& survey, const std::string& agent) {
  std::string fallback;  // It forwards the calls for leaders that the command has not reached.
  for (const auto& [number, report] : survey.reports)
    if (survey.replies.contains(report.box)) fallback = report.box;
  ShardContacts contacts;
  for (const auto& [group, plan] : survey.layout.groups) {
    if (plan.agent != agent || plan.restored) continue;
    const auto leader = cluster::leader_of(survey.reports, group);
    const auto partition = lasting_partition(survey.layout, group);
    if (!leader || !partition) continue;
    const std::string box = survey.layout.box_name(*leader);
    contacts[*partition] = survey.replies.contains(box) || fallback.empty() ? box : fallback;
  }
  return contacts;
}

void freeze_shards(OperatorSession& session, const ShardContacts& shards, const std::string& agent,
                   base::Duration duration, const std::function<void(const std::string&)>& done) {
  BoxRequests<rpc::Call> calls;
  for (const auto& [partition, box] : shards) {
    const entities::Request freeze = entities::Freeze{partition, duration};
    calls.emplace_back(box, rpc::Call{agent, entities::text_of(freeze), kFreezeTimeoutMs});
  }
  const auto on_responses = [calls, done](const std::vector<rpc::Response<rpc::Call>>& responses) {
    for (std::size_t i = 0; i < responses.size(); ++i)
      if (const base::Error error = freeze_error(responses[i]))
        return done(fmt::format("box {}: {}", calls[i].first, error.text()));
    done({});
  };
  session.ask_all(calls, on_responses, std::chrono::milliseconds(2 * kFreezeTimeoutMs));
}

}  // namespace ovid::app
