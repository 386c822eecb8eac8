#include "app/commands/status/rollout_status.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <thread>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/kinds/service_spec.hpp"
#include "app/commands/entities/entity_pages.hpp"
#include "app/commands/operate/file_differences.hpp"
#include "app/commands/operate/progress.hpp"
#include "core/base/base64.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/zeromq/now.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/config/registry.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/service/gateway_settings.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kBaselineBytesMax = std::size_t{64} << 20;
/// These limit the load that a rollout puts on an application with a large backlog.
constexpr std::size_t kRolloutItemsMax = 10'000;
constexpr std::chrono::seconds kTaskListingInterval{1};
constexpr std::uint32_t kRolloutListingTimeoutMs = 3000;

/// For each RolloutStep::Action, this has the word for the script and the sentence for people.
constexpr std::array<std::pair<const char*, const char*>, 8> kRolloutActions{{
    {"require-idle", ""},
    {"backup", "back up {}, and try the new code on the backup"},
    {"try-backup", "back up {} if possible, and try the new code on the backup"},
    {"start", "install and start box {}"},
    {"revive", "install and start box {}, which is down"},
    {"restart", "install and restart box {}"},
    {"found", "wait until the service is healthy"},
    {"apply", "apply the service file"},
}};

Baseline read_baseline(const std::string& path, const std::string& service) try {
  std::string text;
  if (const std::string error = read_file(path, text, kBaselineBytesMax); !error.empty())
    throw base::CannotStart(fmt::format("cannot read {}: {}", path, error));
  const StatusJson status = StatusJson::parse(text);
  if (status.at("name").get<std::string>() != service)
    throw base::CannotStart(fmt::format("{} is the status of another service", path));
  Baseline baseline;
  for (const StatusJson& each : status.at("baseline").at("problems")) {
    const auto field = [&each](const char* name) { return each.at(name).get<std::string>(); };
    const auto* const name = std::ranges::find(kProblemKindNames, field("kind"));
    if (name == kProblemKindNames.end()) continue;  // A later version has written it.
    const auto kind = static_cast<ProblemKind>(name - kProblemKindNames.begin());
    baseline.problems.push_back({.id = {kind, field("box"), field("agent"), field("part")},
                                 .count = each.at("count").get<std::uint64_t>()});
  }
  for (const StatusJson& each : status.at("baseline").at("code")) {
    const auto agent = each.at("agent").get<std::string>();
    baseline.code[agent] = {each.at("version").get<cluster::AgentVersion>(),
                            each.at("hash").get<std::uint64_t>()};
    if (each.at("mixed").get<bool>()) baseline.mixed.insert(agent);
  }
  return baseline;
} catch (const StatusJson::exception&) {
  throw base::CannotStart(
      fmt::format("{} is no baseline; expected the output of this version's status --json", path));
}

Release load_release(const OperatorOptions& options) {
  auto file = read_configuration(options.file, options.kinds);
  auto* service = std::get_if<config::Configuration>(&file);
  if (!service) throw base::CannotStart("cannot use " + options.file);
  Release release{*service, spec_of(*service, options.kinds)};
  for (const auto& [id, agent] : service->agents) {
    const AgentKind& kind = kind_of(options.kinds, agent);
    // The hash of other agents is that of a program which each host may have built for itself.
    const bool is_shipped = kind.application || agent.type.starts_with("python:");
    release.code[agent.name] = {std::max(kind.version, cluster::kFirstAgentVersion),
                                is_shipped ? kind.code_hash : 0};
  }
  return release;
}

void print_rollout_lines(const char* prefix, const std::vector<std::string>& lines,
                         const OperatorOptions& options) {
  for (const std::string& line : lines)
    print_result(with_complete_commands(prefix + base::on_one_line(line) + "\n", options));
}

struct RolloutListing {
  std::vector<entities::Item> items{};
  std::optional<PageError> error{};
};

/// Lists nothing unless all shards of the application serve, and one of them has tasks or parked
/// events. It uses the connections of `grid`, because a key on standard input can be read only
/// once.
RolloutListing list_for_rollout(GridClient& grid, const Survey& survey, const std::string& agent,
                                entities::Visit::Subject subject) {
  std::uint64_t held = 0;
  for (const auto& [group, plan] : survey.layout.groups) {
    if (plan.agent != agent) continue;
    const auto status = keyed_status(survey.health(), group);
    if (!status) return {};
    held += subject == entities::Visit::Subject::Tasks ? status->tasks : status->parked;
  }
  const auto member = std::ranges::find_if(survey.replies, [&](const auto& each) {
    return each.second.layout.grid == survey.layout.grid &&
           survey.layout.spec.boxes.contains(each.first);
  });
  if (held == 0 || member == survey.replies.end()) return {};
  const auto call = [&](const std::string& text, entities::Partition) -> cluster::Result {
    const auto response = grid.ask(member->first, rpc::Call{agent, text, kRolloutListingTimeoutMs},
                                   std::chrono::milliseconds(2 * kRolloutListingTimeoutMs));
    if (response.reply) return *response.reply;
    return {cluster::Outcome::Unknown, response.error};
  };
  RolloutListing listing;
  listing.error = walk_pages(entities::Visit{.subject = subject}, call, [&](entities::Page& page) {
    for (entities::Item& item : page.items) {
      item.json.clear();
      listing.items.push_back(std::move(item));
    }
    return listing.items.size() < kRolloutItemsMax;
  });
  return listing;
}

Problems task_problems(GridClient& grid, const Survey& survey) {
  Problems problems;
  for (const auto& [agent, spec] : survey.layout.spec.agents) {
    const auto [tasks, error] =
        list_for_rollout(grid, survey, agent, entities::Visit::Subject::Tasks);
    for (const Problem& each : failing_tasks(agent, tasks)) problems.push_back(each);
    if (error) problems.push_back(unlisted_tasks(agent, error->text));
  }
  return problems;
}

Problems rollout_problems(const GridClient& grid, const Survey& survey, const Problems& of_tasks,
                          const OperatorOptions& options) {
  Problems problems = status_report(grid, survey, options).problems;
  problems.insert(problems.end(), of_tasks.begin(), of_tasks.end());
  return problems;
}

/// Returns a line about the parked event or task that began last, if one can be listed.
std::vector<std::string> latest_parked(GridClient& grid, const Survey& survey,
                                       const std::string& agent) {
  using Subject = entities::Visit::Subject;
  std::optional<entities::Item> latest;
  for (const Subject subject : {Subject::Parked, Subject::Tasks})
    for (const entities::Item& item : list_for_rollout(grid, survey, agent, subject).items)
      if ((subject == Subject::Parked || item.is_parked) && !item.error.empty() &&
          (!latest || latest->unix_time < item.unix_time))
        latest = item;
  if (!latest) return {};
  return {fmt::format("the latest is {} of {}: {}", latest->method,
                      entities::path_of(latest->entity), latest->error)};
}

void print_rollout_baseline(GridClient& grid, const OperatorOptions& options) {
  const Survey survey = grid.survey(kStatusTimeout);
  const Problems problems = rollout_problems(grid, survey, task_problems(grid, survey), options);
  const StatusJson json{{"name", grid.service().name},
                        {"baseline", baseline_json(baseline_of(survey, problems))}};
  print_result(json.dump(2, ' ', false, StatusJson::error_handler_t::replace) + "\n");
}

/// A line that begins with `say` is for the operator, and the one with `applied` is for
/// credential_query.hpp. Any other is a step for the script.
void print_rollout_plan(GridClient& grid, const Release& release, const OperatorOptions& options) {
  const Survey survey = grid.survey(kStatusTimeout);
  if (!survey.key_rejected_by.empty() && survey.layout.grid == 0) refuse_on({survey.obstacle()});
  const Problems problems = rollout_problems(grid, survey, task_problems(grid, survey), options);
  std::optional<config::Configuration> applied;
  std::vector<std::string> changes;
  if (survey.layout.grid != 0) {
    if (const std::string why = file_objection({release.file}, survey.layout.level); !why.empty())
      refuse_on({why});
    if (!survey.layout.change)
      changes = cluster::describe(survey.layout, cluster::plan_change(survey.layout, release.spec));
    for (config::Configuration& file : parse_applied({survey.layout.spec.file})) {
      for (const std::string& each : file_differences(file, release.file)) changes.push_back(each);
      applied = std::move(file);
    }
  }
  const RolloutPlan plan = plan_rollout(survey, problems, release, applied);
  refuse_on(plan.refusals);
  if (applied) print_result(fmt::format("applied {}\n", base::in_base64(applied->text)));
  print_result(fmt::format("say The rollout of {} will:\n", release.spec.name));
  for (const RolloutStep& step : plan.steps) {
    const auto [word, sentence] = kRolloutActions.at(static_cast<std::size_t>(step.action));
    print_result(fmt::format("{} {}\n", word, step.subject));
    if (*sentence != '\0')
      print_rollout_lines("say   ", {fmt::format(fmt::runtime(sentence), step.subject)}, options);
    if (step.action == RolloutStep::Action::Apply)
      print_rollout_lines("say     ", changes, options);
  }
  print_rollout_lines("say Note: ", plan.notes, options);
  if (survey.layout.grid != 0 && !problems.empty()) {
    print_result("say The service has these problems now:\n");
    for (const Problem& each : problems) print_rollout_lines("say   ", {each.text}, options);
  }
  print_result("say This cannot be undone:\n");
  print_rollout_lines("say   ", plan.irreversible, options);
}

/// Prints the objections after `say`, and the box whose log may explain them after `log`.
int watch_rollout(GridClient& grid, const Release& release, const OperatorOptions& options) {
  RolloutWatch::Goal goal = watch_goal(grid, options);
  goal.release = release.code;
  RolloutWatch watch(std::move(goal));
  Problems of_tasks;
  base::Time listing_due = net::now();
  for (;; std::this_thread::sleep_for(kGridPollInterval)) {
    const Survey survey = grid.survey(kStatusTimeout);
    if (net::now() >= listing_due) {
      of_tasks = task_problems(grid, survey);
      listing_due = net::now() + kTaskListingInterval;
    }
    const Problems problems = rollout_problems(grid, survey, of_tasks, options);
    const auto verdict = watch.review(survey, problems, net::now());
    if (verdict == RolloutWatch::Verdict::Pending) continue;
    for (const std::string& objection : watch.objections()) {
      print_rollout_lines("say ", {objection}, options);
      for (const Problem& each : problems)
        if (each.id.kind == ProblemKind::Parked && each.text == objection)
          print_rollout_lines("say   ", latest_parked(grid, survey, each.id.agent), options);
    }
    if (!watch.witness().empty()) print_rollout_lines("log ", {watch.witness()}, options);
    return verdict == RolloutWatch::Verdict::Passed ? 0 : 1;
  }
}

}  // namespace

std::string rollout_usage_error(const OperatorOptions& options) {
  const bool is_rollout = options.rollout != RolloutQuery::None;
  if ((is_rollout || !options.baseline.empty()) && (options.serve || !options.box.empty()))
    return "--baseline and --rollout exclude --serve and --box";
  if (is_rollout && options.json) return "--rollout and --json are mutually exclusive";
  if (options.baseline.empty() && options.settle_seconds > 0) return "--settle needs --baseline";
  if (options.baseline.empty() &&
      (options.rollout == RolloutQuery::Watch || options.rollout == RolloutQuery::Report))
    return "--rollout watch and --rollout report need --baseline";
  if (options.rollout != RolloutQuery::Watch &&
      (!options.restarted.empty() || !options.stopping.empty()))
    return "--restarted and --stopping need --rollout watch";
  return {};
}

StatusJson baseline_json(const Baseline& baseline) {
  StatusJson problems = StatusJson::array();
  for (const Problem& each : baseline.problems)
    problems.push_back(
        {{"kind", std::string(kProblemKindNames.at(static_cast<std::size_t>(each.id.kind)))},
         {"box", each.id.box},
         {"agent", each.id.agent},
         {"part", each.id.part},
         {"count", each.count}});
  StatusJson code = StatusJson::array();
  for (const auto& [agent, own] : baseline.code)
    code.push_back({{"agent", agent},
                    {"version", own.version},
                    {"hash", own.hash},
                    {"mixed", baseline.mixed.contains(agent)}});
  return {{"problems", problems}, {"code", code}};
}

RolloutWatch::Goal watch_goal(const GridClient& grid, const OperatorOptions& options) {
  return {.baseline = read_baseline(options.baseline, grid.service().name),
          .restarted = options.restarted,
          .stopping = options.stopping,
          .deadline = net::now() + from_seconds(options.wait_seconds),
          .settling = from_seconds(options.settle_seconds)};
}

int answer_rollout(GridClient& grid, const OperatorOptions& options) {
  if (options.rollout == RolloutQuery::Record) {
    print_rollout_baseline(grid, options);
    return 0;
  }
  const Release release = load_release(options);
  if (options.rollout == RolloutQuery::Watch) return watch_rollout(grid, release, options);
  if (options.rollout == RolloutQuery::Plan) {
    print_rollout_plan(grid, release, options);
  } else {
    const Baseline baseline = read_baseline(options.baseline, grid.service().name);
    print_rollout_lines("", describe_rollout(grid.survey(kStatusTimeout), baseline, release.code),
                        options);
  }
  return 0;
}

}  // namespace ovid::app
