#include "app/commands/status/status_page.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/entities/entities_command.hpp"
#include "app/commands/entities/entity_list.hpp"
#include "app/commands/entities/entity_views.hpp"
#include "app/commands/entities/open_workflows.hpp"
#include "app/commands/status/method_report.hpp"
#include "app/commands/status/status_report.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/interruption.hpp"
#include "platform/web/page_server.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/capacities.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::app {
namespace {

/// Per second.
struct RequestRate {
  double writes = 0;  ///< logged calls and messages
  double reads = 0;   ///< calls that were answered without the log
};

/// Derives the request rates of groups from the counters in consecutive surveys.
class RateMeter {
 public:
  /// Returns the rates since the previous survey, for the groups with a replica in both. Requests
  /// that cannot be dated, because a group had no leader or a box has restarted, are left out.
  std::map<cluster::GroupId, RequestRate> measure(const Survey& survey, base::Time now);

 private:
  struct Counters {
    bool has_leader = false;  // without one, `writes` may come from a replica that is far behind
    std::uint64_t writes = 0;
    std::map<std::string, std::uint64_t> reads{};  // of the process of each box
  };

  std::uint64_t grid_ = 0;
  base::Time measured_at_{};
  std::map<cluster::GroupId, Counters> groups_;
};

std::map<cluster::GroupId, RequestRate> RateMeter::measure(const Survey& survey, base::Time now) {
  auto earlier = std::exchange(groups_, {});
  if (std::exchange(grid_, survey.layout.grid) != survey.layout.grid) earlier.clear();
  const std::chrono::duration<double> elapsed = now - std::exchange(measured_at_, now);
  const auto rate_of = [&](std::uint64_t from, std::uint64_t to) {
    return to > from ? static_cast<double>(to - from) / elapsed.count() : 0;
  };
  std::map<cluster::GroupId, RequestRate> rates;
  for (const auto& [group, plan] : survey.layout.groups) {
    const auto* latest = cluster::most_advanced(survey.reports, group);
    if (!latest) continue;
    Counters& counters = groups_[group];
    counters = {cluster::leader_of(survey.reports, group).has_value(), latest->deliveries};
    for (const auto& [box, reply] : survey.replies)
      if (reply.layout.grid == grid_ && reply.reads.contains(group))
        counters.reads[box] = reply.reads.at(group);
    if (!earlier.contains(group)) continue;
    const Counters& before = earlier.at(group);
    RequestRate& rate = rates[group];
    if (before.has_leader) rate.writes = rate_of(before.writes, counters.writes);
    for (const auto& [box, reads] : counters.reads)
      if (before.reads.contains(box)) rate.reads += rate_of(before.reads.at(box), reads);
  }
  return rates;
}

constexpr std::chrono::seconds kPageSurveyInterval{1};
constexpr std::size_t kPageSamplesMax = 300;
/// Boxes give each other this long by default, so a slower one is in trouble anyway.
constexpr base::Duration kPageSurveyGrace = std::chrono::milliseconds(600);

std::string page_text_of(const StatusJson& json) {
  return json.dump(-1, ' ', false, StatusJson::error_handler_t::replace);
}

StatusJson page_json_of(const RequestRate& rate) {
  return {{"writes", std::round(10 * rate.writes) / 10},
          {"reads", std::round(10 * rate.reads) / 10}};
}

const char* stage_name(const cluster::Layout& layout) {
  if (layout.is_upgrading()) return "upgrade";
  switch (layout.change->stage) {
    case cluster::Stage::AdmitBoxes:
      return "prepare";
    case cluster::Stage::MoveReplicas:
    case cluster::Stage::Resume:
      return "replicas";
    case cluster::Stage::MoveSlots:
      return "slots";
    case cluster::Stage::Retire:
      return "retire";
    case cluster::Stage::Abort:
      break;
  }
  return "abort";
}

/// Returns the groups of agents that are paused or cannot execute calls. The others serve.
std::vector<std::string> stopped_groups(const GridHealth& health) {
  std::vector<std::string> names;
  for (const auto& [group, plan] : health.layout.groups) {
    if (plan.agent == cluster::kController) continue;
    const auto leader = cluster::leader_of(health.reports, group);
    const auto cause =
        leader ? cluster::status_of(health.reports, *leader, group)->cause : cluster::Cause::None;
    if (plan.paused || !health.group_outage(group).empty() ||
        cause == cluster::Cause::CannotStart || cause == cluster::Cause::HeldBack)
      names.push_back(health.layout.group_name(group));
  }
  return names;
}

/// Returns the types in the code of any box, by application.
std::map<std::string, std::set<std::string>> entity_types(const Survey& survey) {
  std::map<std::string, std::set<std::string>> types;
  for (const auto& [box, reply] : survey.replies)
    for (const auto& [agent, figures] : reply.traffic.applications)
      types[agent].insert(figures.types.begin(), figures.types.end());
  return types;
}

/// Returns, by the text of a finding, its `agent` and the `actions` that may list its cause.
/// A warning has no identity, so this reviews each application alone to learn which are its own.
std::map<std::string, StatusJson> lists_of_findings(const Survey& survey, base::Duration unix_now) {
  std::map<std::string, StatusJson> lists;
  for (const auto& [agent, spec] : survey.layout.spec.agents) {
    if (!is_application(survey.layout, agent)) continue;
    cluster::Layout alone = survey.layout;
    std::erase_if(alone.groups, [&](const auto& each) { return each.second.agent != agent; });
    const auto add = [&](const std::string& text, const std::vector<std::string>& actions) {
      lists[text] = {{"agent", agent}, {"actions", actions}};
    };
    Problems found;
    rpc::Errors delays;
    rpc::Errors shortages;
    review_applications({alone, survey.reports}, unix_now, found, delays);
    review_capacities({alone, survey.reports}, found, shortages);
    for (const Problem& each : found) {
      if (each.id.kind == ProblemKind::Parked) add(each.text, {"parked"});
      if (each.id.kind == ProblemKind::Capacity) shortages.push_back(each.text);
    }
    for (const std::string& each : delays) add(each, {"tasks", "timers"});
    for (const std::string& each : shortages) add(each, {"parked", "tasks", "sends"});
  }
  return lists;
}

/// Surveys the grid on one thread, and keeps the results for the threads of the server.
class StatusMonitor {
 public:
  explicit StatusMonitor(const OperatorOptions& options)
      : options_(options), grid_(std::make_unique<GridClient>(options.file, options.key)) {}

  /// Waits until the next survey is due, and makes it.
  void survey() {
    std::this_thread::sleep_for(surveyed_at_ + kPageSurveyInterval - net::now());
    follow_file();
    surveyed_at_ = net::now();
    // A silent box that its peers have given up does not get the whole grace period again.
    const Survey survey = grid_->survey(has_silent_box_ ? kSurveyGrace : kPageSurveyGrace);
    has_silent_box_ = net::now() >= surveyed_at_ + kSurveyGrace &&
                      survey.reports.size() < survey.layout.spec.boxes.size();
    StatusJson view = view_of(survey);
    const std::chrono::duration<double> time = surveyed_at_ - started_at_;
    StatusJson sample{{"time", time.count()},
                      {"healthy", view["healthy"]},
                      {"down", survey.layout.grid == 0 || !view["stopped"].empty()},
                      {"agents", measure_rates(survey, view["groups"])}};
    const std::lock_guard lock(mutex_);
    view_ = page_text_of(view);
    published_at_ = net::now();
    samples_.push_back(page_text_of(sample));
    if (samples_.size() > kPageSamplesMax) samples_.pop_front();
    ++surveys_;
  }

  /// Returns what is new to a page that has seen this many surveys.
  std::string news(std::size_t seen) const {
    const std::lock_guard lock(mutex_);
    const std::size_t missed = std::min(surveys_ - std::min(seen, surveys_), samples_.size());
    return fmt::format(
        R"({{"surveys":{},"age":{:.1f},"samples":[{}],"view":{}}})", surveys_,
        std::chrono::duration<double>(net::now() - published_at_).count(),
        fmt::join(samples_.end() - static_cast<std::ptrdiff_t>(missed), samples_.end(), ","),
        missed > 0 ? view_ : "null");
  }

 private:
  /// Reads the service file again after an edit. While it is unusable, the earlier text holds.
  void follow_file() {
    std::error_code ignored;
    const auto written = std::filesystem::last_write_time(options_.file, ignored);
    if (std::exchange(file_written_, written) == written && file_error_.empty()) return;
    try {
      grid_ = std::make_unique<GridClient>(options_.file, options_.key);
      file_error_.clear();
    } catch (const base::CannotStart& error) {
      file_error_ = error.what();
    }
  }

  /// Returns the JSON of `ovid status`, with what only the page shows.
  StatusJson view_of(const Survey& survey) {
    StatusReport report = status_report(*grid_, survey, options_);
    auto lists = lists_of_findings(survey, report.unix_time);
    StatusJson findings = StatusJson::array();
    const auto add = [&](const char* kind, const std::string& text) {
      const auto shown = [&](const std::string& line) {
        return with_complete_commands(base::printable_lines(line), options_);
      };
      findings.push_back({{"kind", kind},
                          {"text", shown(text)},
                          {"remedy", shown(report.remedies[text])},
                          {"lists", lists[text]}});
    };
    for (const StatusJson& each : report.json["problems"]) add("problem", each.get<std::string>());
    for (const StatusJson& each : report.json["warnings"]) add("warning", each.get<std::string>());
    if (!file_error_.empty()) add("warning", "the file has become unusable: " + file_error_);
    for (const std::string& each : status_notes(report.json)) add("note", each);
    std::vector<std::string> applications;
    for (const auto& [agent, spec] : survey.layout.spec.agents)
      if (is_application(survey.layout, agent)) applications.push_back(agent);
    StatusJson view = std::move(report.json);
    view["findings"] = std::move(findings);
    view["applications"] = applications;
    view["types"] = entity_types(survey);
    view["stopped"] = stopped_groups(survey.health());
    recent_calls_.measure(survey, surveyed_at_, view["methods"]);
    view["is_observer"] = is_observer();
    view["progress"] = change_progress(survey.layout);
    return view;
  }

  bool is_observer() const {
    const auto is_among = [&](const std::vector<std::string>& keys) {
      return grid_->key() && std::ranges::count(keys, grid_->key()->public_key) > 0;
    };
    return is_among(grid_->service().observer_keys) && !is_among(grid_->service().operator_keys);
  }

  StatusJson change_progress(const cluster::Layout& layout) {
    if (!layout.change) return {};
    std::size_t left = 0;
    for (const auto& [group, goal] : layout.change->goals)
      if (layout.groups.contains(group))
        left += cluster::count_of(cluster::without(goal.slots, layout.groups.at(group).slots));
    if (std::exchange(change_token_, layout.token) != layout.token) slots_to_move_ = 0;
    slots_to_move_ = std::max(slots_to_move_, left);
    return {{"stage", stage_name(layout)},
            {"slots_moved", slots_to_move_ - left},
            {"slots", slots_to_move_}};
  }

  /// Adds its rate to each of the groups, and returns the sums by agent.
  StatusJson measure_rates(const Survey& survey, StatusJson& groups) {
    const auto rates = meter_.measure(survey, surveyed_at_);
    std::map<std::string, RequestRate> sums;
    std::size_t index = 0;  // the groups are in the order of the layout
    for (const auto& [group, plan] : survey.layout.groups) {
      StatusJson& shown = groups.at(index++)["rate"];
      if (!rates.contains(group) || plan.agent == cluster::kController) continue;
      shown = page_json_of(rates.at(group));
      sums[plan.agent].writes += rates.at(group).writes;
      sums[plan.agent].reads += rates.at(group).reads;
    }
    StatusJson agents = StatusJson::object();
    for (const auto& [agent, sum] : sums) agents[agent] = page_json_of(sum);
    return agents;
  }

  const OperatorOptions& options_;
  std::unique_ptr<GridClient> grid_;
  std::filesystem::file_time_type file_written_{};
  std::string file_error_;
  const base::Time started_at_ = net::now();
  base::Time surveyed_at_ = started_at_ - kPageSurveyInterval;
  bool has_silent_box_ = false;
  RateMeter meter_;
  RecentCalls recent_calls_;
  std::uint64_t change_token_ = 0;
  std::size_t slots_to_move_ = 0;  // the most that the running change has had left

  mutable std::mutex mutex_;  // guards the rest
  std::size_t surveys_ = 0;
  base::Time published_at_ = started_at_;
  std::string view_;
  std::deque<std::string> samples_;  // of the latest surveys
};

OperatorOptions options_of_request(OperatorOptions options, const std::string& body) {
  const StatusJson request = StatusJson::parse(body, nullptr, false);
  if (!request.is_object()) throw std::invalid_argument("expected a JSON object");
  options.agent = request.value("agent", "");
  options.subject = request.value("subject", "");
  options.status = request.value("status", "");
  options.until = request.value("until", "");
  return options;
}

/// Handles a request of the page, which can name only the actions that read.
std::string inspect_for_page(const OperatorOptions& served, EntitiesAction action,
                             const std::string& body) {
  OperatorOptions options = options_of_request(served, body);
  options.action = action;
  if (const std::string error = entities_usage_error(options); !error.empty())
    throw std::invalid_argument(error);
  return inspect_entities(options);
}

}  // namespace

int serve_status(const OperatorOptions& options) {
  Interruption interruption;  // before any thread, because threads inherit the signal mask
  StatusMonitor monitor(options);
  web::Site site{.page = kStatusPage, .port = static_cast<std::uint16_t>(options.port)};
  site.handlers["/status"] = [&](const std::string& body) {
    return monitor.news(base::numbers::whole<std::size_t>(body).value_or(0));
  };
  for (const auto& [path, action] :
       {std::pair("/show", EntitiesAction::Show), std::pair("/parked", EntitiesAction::Parked),
        std::pair("/tasks", EntitiesAction::Tasks), std::pair("/sends", EntitiesAction::Sends),
        std::pair("/timers", EntitiesAction::Timers),
        std::pair("/workflows", EntitiesAction::Workflows)})
    site.handlers[path] = std::bind_front(inspect_for_page, options, action);
  site.handlers["/open"] = [&](const std::string& body) {
    return dumped_items(survey_open_workflows(options_of_request(options, body)));
  };
  site.handlers["/keys"] = std::bind_front(list_entities, options);
  site.announce = [](const std::string& address) {
    print_result(fmt::format("open {} in a browser; Ctrl-C stops the server\n", address));
    std::fflush(stdout);
  };
  site.work = [&] {
    monitor.survey();
    return !interruption.happened();
  };
  web::serve(site);
  return 0;
}

}  // namespace ovid::app
