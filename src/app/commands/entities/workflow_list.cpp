#include "app/commands/entities/workflow_list.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <set>
#include <tuple>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/entities/dates.hpp"
#include "app/commands/entities/open_workflows.hpp"
#include "app/commands/entities/shard_client.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

using entities::kWorkflowOutcomeNames;
using entities::WorkflowOutcome;

struct WorkflowSelection {
  std::set<OpenState> open{};
  std::set<WorkflowOutcome> outcomes{};
  Period period{};

  /// Returns false for an unknown word.
  bool add_status(std::string_view word) {
    bool is_known = false;
    for (const OpenState state : {OpenState::Stuck, OpenState::Retrying, OpenState::Waiting})
      if (word == open_status_name(state) || word == "open") {
        open.insert(state);
        is_known = true;
      }
    for (std::size_t i = 0; i < kWorkflowOutcomeNames.size(); ++i) {
      const auto outcome = static_cast<WorkflowOutcome>(i);
      if (word == kWorkflowOutcomeNames[i] || word == "finished" ||
          (word == "failed" && outcome != WorkflowOutcome::Returned)) {
        outcomes.insert(outcome);
        is_known = true;
      }
    }
    return is_known;
  }
};

/// Returns the selection, or a usage error.
std::variant<WorkflowSelection, std::string> workflow_selection_of(const OperatorOptions& options) {
  if (options.all && !options.status.empty()) return "pass either --all or --status";
  const bool has_period = !options.since.empty() || !options.until.empty();
  std::string_view words = options.status;
  if (words.empty()) words = options.all ? "open,finished" : has_period ? "finished" : "open";
  WorkflowSelection selection;
  while (!words.empty()) {
    const auto [word, rest] = base::halves_of(words, ',');
    if (!selection.add_status(word))
      return fmt::format(
          "unknown status `{}`; expected open, stuck, retrying, finished, failed, {}",
          base::shown(word), fmt::join(kWorkflowOutcomeNames, ", "));
    words = rest;
  }
  if (!selection.open.empty() && (has_period || options.limit))
    return "--since, --until and --limit select only finished workflows; pass --status finished";
  const auto period = parse_period(options.since, options.until);
  if (const auto* error = std::get_if<std::string>(&period)) return *error;
  selection.period = std::get<Period>(period);
  return selection;
}

/// A list may hold millions of these, so it keeps no whole items. The newest sorts first.
struct FinishedWorkflow {
  entities::EntityId entity;
  entities::WorkflowEnd end;
  std::string reason;

  bool operator<(const FinishedWorkflow& other) const {
    return std::tie(other.end.unix_time, entity) < std::tie(end.unix_time, other.entity);
  }
  ItemJson json() const {
    return {{"entity", entity_json(entity)},
            {"outcome", workflow_outcome_name(end.outcome)},
            {"ended_at", text_or_null(precise_date_of(end.unix_time))},
            {"reason", end.outcome == WorkflowOutcome::Returned ? ItemJson() : ItemJson(reason)}};
  }
  std::string line() const {
    return base::on_one_line(fmt::format(
        "{}  {} at {}{}", entities::path_of(entity), workflow_outcome_name(end.outcome),
        end.unix_time == base::Duration() ? "an unknown time" : precise_date_of(end.unix_time),
        reason.empty() ? "" : ": " + reason));
  }
};

/// Shards list by key. Once `limit` workflows are known, each further page omits the older ones.
std::set<FinishedWorkflow> newest_finished(ShardClient& shards, const WorkflowSelection& selection,
                                           std::size_t limit) {
  entities::Visit request = shards.request_for(entities::Visit::Subject::Entities);
  request.only_finished = true;
  request.outcomes.assign(selection.outcomes.begin(), selection.outcomes.end());
  request.ended_from = selection.period.since.value_or(base::Duration());
  request.ended_before = selection.period.until;
  std::set<FinishedWorkflow> newest;
  if (selection.outcomes.empty() || limit == 0) return newest;
  for (;;) {
    entities::Page page = shards.first_page(request);
    for (entities::Item& item : page.items) {
      if (!item.end)
        throw base::CannotStart(
            "listing finished workflows needs Ovid 0.8.0 on all boxes; finish the upgrade");
      newest.insert({std::move(item.entity), *item.end, std::move(item.error)});
      if (newest.size() > limit) newest.erase(std::prev(newest.end()));
    }
    if (!page.partition) return newest;
    request.partition = *page.partition;
    request.from = std::move(page.from);
    if (newest.size() == limit) request.ended_from = newest.rbegin()->end.unix_time;
  }
}

/// A shard's failure is ignored, because a hint must not decide the exit status.
void hint_if_finished(const OperatorOptions& options, ShardClient& shards) {
  if (shards.filter().key.empty()) return;
  shards.walk(shards.request_for(entities::Visit::Subject::Entities), [&](entities::Page& page) {
    if (!page.items.empty() && page.items[0].end)
      print_error(with_complete_commands(
          fmt::format("note: {} has finished; pass --all, or run `ovid entities FILE {} show {}`\n",
                      base::shown(options.subject), options.agent,
                      shell_word(entities::path_of(page.items[0].entity))),
          options));
    return false;
  });
}

/// A stuck workflow has no use for its wait, which the parked event may already have ended.
std::string line_of_open(const entities::Item& item, const WorkflowFailure& failure) {
  const std::string error = base::on_one_line(failure.error);
  if (failure.state == OpenState::Stuck)
    return fmt::format("{}  stuck: {}", entities::path_of(item.entity),
                       error.empty() ? "some of its work is parked" : error);
  return open_workflow_line(item) +
         (failure.state == OpenState::Retrying ? "; retrying: " + error : "");
}

void list_open(const OperatorOptions& options, const std::set<OpenState>& states,
               ShardClient& shards, ItemPrinter& printer) {
  const FailingWorkflows failing = failing_workflows(options);
  shards.visit(shards.open_workflows(), [&](const entities::Item& item) {
    const auto found = failing.failures.find(item.entity);
    WorkflowFailure failure = found == failing.failures.end() ? WorkflowFailure() : found->second;
    if (item.is_parked && failure.state != OpenState::Stuck) failure = {OpenState::Stuck};
    if (!states.contains(failure.state)) return;
    ItemJson json = open_workflow_json(item);
    json["error"] = text_or_null(failure.error);
    printer.print(json, line_of_open(item, failure));
  });
  if (!failing.is_complete && !states.contains(OpenState::Waiting))
    print_error("warning: the list may be incomplete; `parked` and `tasks` list all failed work\n");
}

/// An exception leaves its workflow open, so a list of failed workflows lacks it.
void note_failing(const OperatorOptions& options) {
  const FailingWorkflows failing = failing_workflows(options);
  const auto note = [&](OpenState state, const char* predicate, const char* action) {
    const auto count = static_cast<std::size_t>(std::ranges::count_if(
        failing.failures, [&](const auto& each) { return each.second.state == state; }));
    if (count == 0) return;
    print_error(with_complete_commands(
        fmt::format("note: {}{} {} {}; see `ovid entities FILE {} {}`\n",
                    failing.is_complete ? "" : "at least ", base::counted(count, "open workflow"),
                    count == 1 ? "is" : "are", predicate, options.agent, action),
        options));
  };
  note(OpenState::Stuck, "stuck", "parked");
  note(OpenState::Retrying, "retrying a failed task", "tasks");
}

}  // namespace

base::Error workflow_selection_error(const OperatorOptions& options) {
  if (options.action != EntitiesAction::Workflows) {
    if (!options.status.empty() || !options.since.empty())
      return base::Error("--status and --since apply only to the action `workflows`");
    if (!options.until.empty() && options.action != EntitiesAction::Timers)
      return base::Error("--until applies only to the actions `workflows` and `timers`");
    const auto period = parse_period(options.since, options.until);
    const auto* error = std::get_if<std::string>(&period);
    return error ? base::Error(*error) : base::Error();
  }
  const auto selection = workflow_selection_of(options);
  const auto* error = std::get_if<std::string>(&selection);
  return error ? base::Error(*error) : base::Error();
}

int list_workflows(const OperatorOptions& options) {
  const auto selection = std::get<WorkflowSelection>(workflow_selection_of(options));
  ShardClient shards(options);
  ItemPrinter printer(options.json);
  if (!selection.open.empty()) list_open(options, selection.open, shards, printer);
  const auto limit =
      static_cast<std::size_t>(options.limit.value_or(std::numeric_limits<int>::max()));
  for (const FinishedWorkflow& each : newest_finished(shards, selection, limit))
    printer.print(each.json(), each.line());
  printer.end();
  if (printer.count() == 0) {
    shards.warn_of_unknown_type();
    if (options.status.empty() && selection.outcomes.empty()) hint_if_finished(options, shards);
  }
  if (selection.open.empty() && !selection.outcomes.contains(WorkflowOutcome::Returned))
    note_failing(options);
  return 0;
}

ItemJson inspect_workflows(const OperatorOptions& options, std::size_t items_max) {
  const auto selection = std::get<WorkflowSelection>(workflow_selection_of(options));
  ShardClient shards(options, items_max);
  ItemJson json{{"items_max", items_max}};
  if (selection.open.contains(OpenState::Waiting))
    for (const entities::Item& item : shards.items(shards.open_workflows()))
      json["workflows"].push_back(open_workflow_json(item));
  for (const FinishedWorkflow& each : newest_finished(shards, selection, items_max))
    json["finished"].push_back(each.json());
  return json;
}

}  // namespace ovid::app
