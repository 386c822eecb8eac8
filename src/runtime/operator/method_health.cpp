#include "runtime/operator/method_health.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::app {
namespace {

using entities::HandlerRun;

constexpr std::size_t kFailingRunsMin = entities::kJudgedRuns / 2 + 1;
constexpr std::uint64_t kSuspectStreakMin = 10;

/// Returns the code of the leader of each shard that has one.
std::map<cluster::GroupId, const cluster::CodeStatus*> leading_code(const GridHealth& health,
                                                                    const std::string& agent) {
  std::map<cluster::GroupId, const cluster::CodeStatus*> code;
  for (const auto& [group, plan] : health.layout.groups)
    if (plan.agent == agent)
      if (const auto leader = cluster::leader_of(health.reports, group))
        code[group] = &cluster::status_of(health.reports, *leader, group)->code;
  return code;
}

/// Returns whether a box has a later version than a shard runs, or other code as the same version.
bool has_new_code(const Survey& survey, const std::string& agent, std::uint32_t latest_version) {
  for (const auto& [group, running] : leading_code(survey.health(), agent)) {
    if (latest_version > running->logged) return true;
    for (const auto& [box, report] : survey.reports)
      if (const auto* replica = cluster::status_of(survey.reports, box, group);
          replica && replica->epoch != 0 && replica->code.version == running->version &&
          replica->code.hash != running->hash)
        return true;
  }
  return false;
}

/// Returns the methods that hang on a leader of the application. The breakers of another box
/// refuse no call, and an operator's reset does not reach them.
std::set<std::string> methods_hanging_on_leaders(const Survey& survey, const std::string& agent) {
  std::set<std::string> hanging;
  for (const auto& [group, plan] : survey.layout.groups) {
    if (plan.agent != agent) continue;
    const auto leader = cluster::leader_of(survey.reports, group);
    if (!leader) continue;
    const auto reply = survey.replies.find(survey.reports.at(*leader).box);
    if (reply == survey.replies.end() || !reply->second.traffic.applications.contains(agent))
      continue;
    for (const auto& [name, figures] : reply->second.traffic.applications.at(agent).methods)
      if (figures.is_hanging) hanging.insert(name);
  }
  return hanging;
}

/// `runs` come from all boxes, and `streak` is the sum of their streaks.
MethodHealth::State judge_runs(std::vector<HandlerRun> runs, std::uint64_t streak,
                               std::uint64_t code) {
  std::erase_if(runs, [code](const HandlerRun& run) {
    return run.age >= kJudgedRunAgeMax || (run.code != 0 && code != 0 && run.code != code);
  });
  std::ranges::sort(runs, {}, &HandlerRun::age);
  std::multiset<std::uint16_t> failures;
  std::vector<std::uint16_t> successes;
  for (const HandlerRun& run : runs) {
    if (failures.size() + successes.size() == entities::kJudgedRuns) break;
    if (!run.has_failed)
      successes.push_back(run.entity);
    else if (failures.count(run.entity) < entities::kJudgedFailuresPerEntity)
      failures.insert(run.entity);
  }
  if (failures.size() >= kFailingRunsMin) return MethodHealth::State::Failing;
  const bool works_for_none =
      !runs.empty() && runs.front().has_failed &&
      std::ranges::all_of(successes, [&](std::uint16_t each) { return failures.contains(each); });
  return works_for_none && streak >= kSuspectStreakMin ? MethodHealth::State::Suspect
                                                       : MethodHealth::State::Working;
}

MethodHealth merge_figures(const std::vector<const entities::MethodFigures*>& boxes,
                           std::uint64_t code, bool is_hanging) {
  MethodHealth method;
  method.is_hanging = is_hanging;
  std::vector<HandlerRun> runs;
  std::uint64_t streak = 0;
  for (const entities::MethodFigures* box : boxes) {
    add_counts(method.counts, box->counts);
    runs.insert(runs.end(), box->runs.begin(), box->runs.end());
    streak += box->streak;
    if (!box->error.empty() && (method.error.empty() || box->error_age < method.error_age))
      std::tie(method.error, method.error_age) = std::tie(box->error, box->error_age);
  }
  method.state =
      method.is_hanging ? MethodHealth::State::Failing : judge_runs(std::move(runs), streak, code);
  return method;
}

}  // namespace

std::uint64_t running_code(const GridHealth& health, const std::string& agent) {
  // A set does not change when a shard loses its leader, or gets another one with the same code.
  std::set<std::pair<cluster::AgentVersion, std::uint64_t>> all;
  for (const auto& [group, code] : leading_code(health, agent))
    all.emplace(code->version, code->hash);
  return all.empty() ? 0 : base::text_hash(cluster::encode(all)) | 1;
}

void add_counts(entities::CallCounts& sum, const entities::CallCounts& more) {
  for (std::size_t i = 0; i < sum.outcomes.size(); ++i) sum.outcomes[i] += more.outcomes.at(i);
  for (std::size_t i = 0; i < sum.buckets.size(); ++i) sum.buckets[i] += more.buckets.at(i);
  sum.latency += more.latency;
}

std::vector<MethodHealth> review_methods(const Survey& survey) {
  std::vector<MethodHealth> methods;
  for (const auto& [agent, spec] : survey.layout.spec.agents) {
    std::map<std::string, std::vector<const entities::MethodFigures*>> by_method;
    std::uint32_t latest_version = 0;
    for (const auto& [box, reply] : survey.replies) {
      const auto own = reply.traffic.applications.find(agent);
      if (!survey.layout.spec.boxes.contains(box) || own == reply.traffic.applications.end())
        continue;
      latest_version = std::max(latest_version, own->second.version);
      for (const auto& [name, figures] : own->second.methods) by_method[name].push_back(&figures);
    }
    if (by_method.empty()) continue;
    const std::uint64_t code = running_code(survey.health(), agent);
    const bool awaits_new_code = has_new_code(survey, agent, latest_version);
    const std::set<std::string> hanging = methods_hanging_on_leaders(survey, agent);
    for (const auto& [name, boxes] : by_method) {
      MethodHealth& method =
          methods.emplace_back(merge_figures(boxes, code, hanging.contains(name)));
      method.agent = agent;
      method.method = name;
      method.awaits_new_code = awaits_new_code;
    }
  }
  return methods;
}

std::string complaint_about(const MethodHealth& method) {
  const char* const verdict =
      method.state == MethodHealth::State::Suspect ? "fails for the few entities that are called"
      : method.awaits_new_code                     ? "keeps failing while other code is rolled out"
      : method.is_hanging ? "keeps hanging, and so is suspended for all entities"
                          : "keeps failing";
  return fmt::format("{} of {} {}; its latest error, {} s ago: {}",
                     base::on_one_line(method.method), method.agent, verdict,
                     std::chrono::floor<std::chrono::seconds>(method.error_age).count(),
                     base::on_one_line(method.error));
}

}  // namespace ovid::app
