#include "app/commands/entities/entities_options.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/entities/entities_command.hpp"
#include "app/commands/entities/entity_tables.hpp"
#include "app/commands/operate/omitted_agent.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/help.hpp"
#include "platform/cli/suggestion.hpp"

namespace ovid::app {
namespace {

struct NamedAction {
  EntitiesAction action;
  const char* name;
  const char* description;
};
constexpr std::array<NamedAction, 12> kNamedActions{{
    {EntitiesAction::Workflows, "workflows", "list open workflows, or those with a --status"},
    {EntitiesAction::Show, "show", "print one workflow or entity, with its errors"},
    {EntitiesAction::Parked, "parked", "list stuck events and tasks, with their errors"},
    {EntitiesAction::Keys, "keys", "list entities"},
    {EntitiesAction::Tasks, "tasks", "list open tasks"},
    {EntitiesAction::Sends, "sends", "list unacknowledged sends"},
    {EntitiesAction::Timers, "timers", "list pending timers"},
    {EntitiesAction::Retry, "retry", "run parked events and tasks again"},
    {EntitiesAction::Refuse, "refuse", "end tasks with a refusal"},
    {EntitiesAction::Drop, "drop", "discard parked events, tasks, sends or timers"},
    {EntitiesAction::Terminate, "terminate", "end open workflows without compensation"},
    {EntitiesAction::Forget, "forget", "delete finished workflows"},
}};

const NamedAction* action_named(std::string_view word) {
  const auto* found = std::ranges::find(kNamedActions, word, &NamedAction::name);
  return found == kNamedActions.end() ? nullptr : found;
}

base::Error action_error(const std::string& word) {
  std::vector<std::string> names;
  for (const NamedAction& each : kNamedActions) names.emplace_back(each.name);
  return base::Error(fmt::format(
      "{}; expected one of {}",
      word.empty()
          ? "ACTION is required"
          : fmt::format("unknown action `{}`{}", base::shown(word), suggestion_for(word, names)),
      fmt::join(names, ", ")));
}

/// An agent may have the name of an action, so the first word is AGENT whenever it can be.
base::Error complete_entities(const CLI::App& command, OperatorOptions& options) {
  const bool lacks_agent = !action_named(options.text) && app::is_open(command, "subject") &&
                           !file_has_agent(options, options.agent);
  if (lacks_agent) options.subject = std::exchange(options.text, options.agent);
  const NamedAction* named = action_named(options.text);
  if (!named) return action_error(options.text);
  options.action = named->action;
  return lacks_agent ? use_only_application(options) : base::Error();
}

}  // namespace

void declare_entities(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_entities);
  options.usage_error = entities_usage_error;
  options.complete = complete_entities;
  add_text(command, "agent", "AGENT", options.agent, "the application")
      .shown_default("the file's only one");
  add_text(command, "action", "ACTION", options.text, "one of the actions below");
  for (const NamedAction& each : kNamedActions)
    add_help_entry(command, "Actions", each.name, each.description);
  add_text(command, "subject", "WHAT", options.subject, "TYPE, TYPE/KEY, or an id from a list");
  add_flag(command, "--all", options.all,
           "retry, refuse or drop for all entities; list open and finished workflows");
  add_text(command, "--status", "STATUS,...", options.status,
           "the workflows to list: open, stuck, retrying, finished, failed (any end without a "
           "result), completed, refused, cancelled, timed_out or terminated");
  add_text(command, "--since", "TIME", options.since,
           "list the workflows that have ended since this date or age, such as 2030-01-02 or 2h");
  add_text(command, "--until", "TIME", options.until,
           "list the workflows that have ended, or the timers that are due, before this date or "
           "age");
  add_text(command, "--reason", "TEXT", options.reason,
           "the reason for refusing a task, or for terminating a workflow");
  add_flag(command, "--sends", options.sends, "drop pending sends instead of parked events");
  add_flag(command, "--timers", options.timers, "drop pending timers instead of parked events");
  add_flag(command, "--tasks", options.tasks, "refuse or drop open tasks, parked or not");
  add_text(command, "--method", "NAME", options.method,
           "only the sends or timers of this METHOD or TYPE.METHOD, or the tasks of this name");
  add_text(command, "--table", "NAME", options.table, "show only this table of the entity");
  add_text(command, "--start", "KEY", options.start,
           "with --table: begin at this key, which is JSON or plain text");
  add(
      command, "--limit", fmt::format("0..{}", kShownEntriesMax),
      [&options](const std::string& called, const std::vector<std::string>& texts) {
        take_integer(options.limit.emplace(), 0, kShownEntriesMax)(called, texts);
      },
      "the most entries to show of a table, or finished workflows to list")
      .shown_default(
          fmt::format("{}; with --table, {}; all workflows", kFirstEntries, kEntriesPerPage));
  add_flag(command, "--reverse", options.reverse, "show tables in descending order");
  add_flag(command, "--json", options.json, "print JSON");
  add_flag(command, "-y,--yes", options.yes, "do not ask for confirmation");
}

}  // namespace ovid::app
