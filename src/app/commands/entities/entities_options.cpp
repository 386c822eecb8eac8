#include "app/commands/entities/entities_options.hpp"

#include <fmt/format.h>

#include "app/commands/entities/entities_command.hpp"
#include "app/commands/entities/entity_tables.hpp"

namespace ovid::app {

void declare_entities(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_entities);
  options.usage_error = entities_usage_error;
  add_text(command, "agent", "AGENT", options.agent, "the application").required();
  add(command, "action", "ACTION",
      take_choice(options.action, {{"keys", EntitiesAction::Keys},
                                   {"show", EntitiesAction::Show},
                                   {"parked", EntitiesAction::Parked},
                                   {"tasks", EntitiesAction::Tasks},
                                   {"sends", EntitiesAction::Sends},
                                   {"timers", EntitiesAction::Timers},
                                   {"workflows", EntitiesAction::Workflows},
                                   {"retry", EntitiesAction::Retry},
                                   {"refuse", EntitiesAction::Refuse},
                                   {"drop", EntitiesAction::Drop},
                                   {"terminate", EntitiesAction::Terminate},
                                   {"forget", EntitiesAction::Forget}}),
      "list keys, parked, tasks, sends, timers or workflows; show; retry; refuse a task; "
      "drop; terminate open workflows; forget finished ones")
      .required();
  add_text(command, "subject", "WHAT", options.subject, "TYPE, TYPE/KEY, or an id from a list");
  add_flag(command, "--all", options.all,
           "retry, refuse or drop for all entities; list open and finished workflows");
  add_text(command, "--status", "STATUS,...", options.status,
           "the workflows to list: open, finished, failed (any end without a result), completed, "
           "refused, cancelled, timed_out or terminated");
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
