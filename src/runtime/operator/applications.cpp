#include "runtime/operator/applications.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "agents/entities/requests.hpp"
#include "core/base/counted.hpp"

namespace ovid::app {
namespace {

constexpr std::int64_t kOldTaskSeconds = 60;
constexpr std::uint32_t kFreezeTimeoutMs = 3000;

void freeze_from(OperatorSession& session, const std::string& box, const std::string& agent,
                 entities::Freeze freeze, const std::function<void(const std::string&)>& done) {
  const auto on_response = [=, &session](const rpc::Response<rpc::Call>& response) {
    if (!response.reply) return done(response.error);
    const auto reply = response.reply->outcome == cluster::Outcome::Replied
                           ? entities::parse_reply(response.reply->text)
                           : std::nullopt;
    const auto page = reply ? cluster::decode<entities::Page>(reply->text) : std::nullopt;
    if (!page) return done(response.reply->text);
    if (!page->partition) return done({});
    freeze_from(session, box, agent, {*page->partition, freeze.duration}, done);
  };
  session.ask(box, rpc::Call{agent, entities::text_of(entities::Request(freeze)), kFreezeTimeoutMs},
              on_response, std::chrono::milliseconds(2 * kFreezeTimeoutMs));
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
  return leader ? cluster::status_of(health.reports, *leader, group)->keyed : std::nullopt;
}

std::int64_t oldest_task_seconds(const cluster::KeyedStatus& status, base::Duration unix_now) {
  if (status.oldest_task == base::Duration() || status.oldest_task > unix_now) return 0;
  return std::chrono::floor<std::chrono::seconds>(unix_now - status.oldest_task).count();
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
          fmt::format("a task of {0} has been open for {1} s; see `ovid entities FILE {0} tasks`",
                      agent, task_age));
  }
}

void freeze_shards(OperatorSession& session, const std::string& box, const std::string& agent,
                   base::Duration duration, const std::function<void(const std::string&)>& done) {
  freeze_from(session, box, agent, {0, duration}, done);
}

}  // namespace ovid::app
