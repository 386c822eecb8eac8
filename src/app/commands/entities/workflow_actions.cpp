#include "app/commands/entities/workflow_actions.hpp"

#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "app/commands/entities/shard_client.hpp"
#include "app/commands/entities/workflow_report.hpp"
#include "app/commands/operate/progress.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

constexpr const char* kDefaultTermination = "terminated by an operator";
/// So many receivers of a workflow's open calls are asked whether they have parked them.
constexpr std::size_t kAskedReceiversMax = 32;
/// Workflows that multiply may outrun a round, if a failover ends the pause of deliveries.
constexpr int kTerminationRoundsMax = 5;

std::string no_open_workflow(const OperatorOptions& options) {
  return base::shown(options.subject) + " is not an open workflow";
}

std::size_t count_items(ShardClient& shards, const entities::Visit& request) {
  std::size_t count = 0;
  shards.visit(request, [&](const entities::Item&) { ++count; });
  return count;
}

void print_journal(const OperatorOptions& options, const entities::Item& stored,
                   const std::string& last_line) {
  const WorkflowReport report = report_workflow(stored, false);
  print_result(options.json ? dumped_items(report.json) + "\n" : report.lines + last_line);
}

void warn_of_taken_key(const OperatorOptions& options) {
  print_error(with_complete_commands(
      fmt::format(
          "warning: its key stays taken, because a new workflow could get the reply of an "
          "open call or child; once those have ended, run `ovid entities FILE {} forget {}`\n",
          options.agent, base::on_one_line(options.subject)),
      options));
}

/// Counts what the recommended command would stop, which includes the tasks of ended workflows.
void warn_of_open_tasks(const OperatorOptions& options, entities::Visit selection,
                        ShardClient& shards) {
  selection.subject = entities::Visit::Subject::Tasks;
  selection.only_open = false;
  std::string tasks;
  try {
    const std::size_t count = count_items(shards, selection);
    if (count == 0) return;
    tasks = "has " + base::counted(count, "open task");
  } catch (const base::CannotStart&) {
    tasks = "may have open tasks";  // The count must not decide the exit status.
  }
  const std::string subject =
      selection.key.empty() ? selection.type : entities::path_of({selection.type, selection.key});
  print_error(with_complete_commands(
      fmt::format("warning: {} {}; tasks go on after a termination, and may still take effect, "
                  "unless you then run `ovid entities FILE {} drop --tasks {}`\n",
                  base::shown(subject), tasks, options.agent, shell_word(subject)),
      options));
}

entities::Visit termination_of(entities::Visit open, const OperatorOptions& options) {
  open.action = entities::Visit::Action::Refuse;
  open.reason = options.reason.empty() ? kDefaultTermination : options.reason;
  return open;
}

/// A script may repeat the command after a lost reply, so this changes nothing.
void report_ended(const OperatorOptions& options, const entities::Visit& listing,
                  ShardClient& shards) {
  const std::vector<entities::Item> stored = shards.items(listing);
  if (stored.empty() || !stored[0].workflow || stored[0].workflow->end.empty() ||
      stored[0].unix_time != base::Duration())
    throw base::CannotStart(no_open_workflow(options));
  print_journal(options, stored[0], "");
  warn_of_taken_key(options);
}

void terminate_one(const OperatorOptions& options, entities::Visit open, ShardClient& shards) {
  const std::string subject = base::shown(options.subject);
  const std::vector<entities::Item> before = shards.items(open);
  if (before.empty() || !before[0].workflow) {
    open.only_open = false;
    return report_ended(options, open, shards);
  }
  if (!options.yes) {
    warn_of_open_tasks(options, open, shards);
    require_confirmation(fmt::format("End {} for good, without its compensation?", subject));
  }
  std::vector<entities::Item> ended;
  try {
    ended = shards.items(termination_of(open, options));
  } catch (const base::CannotStart&) {
    // The shard may have terminated it, and only the reply may be lost.
    print_journal(options, before[0], "");
    throw;
  }
  if (ended.empty() || !ended[0].workflow) throw base::CannotStart(no_open_workflow(options));
  print_journal(options, ended[0], "terminated " + subject + "\n");
  print_error(
      "warning: nothing was undone, and its open tasks, calls and children go on; undo its steps "
      "by hand\n");
  warn_of_open_tasks(options, open, shards);
  if (ended[0].unix_time == base::Duration()) warn_of_taken_key(options);
}

int terminate_type(const OperatorOptions& options, const entities::Visit& open,
                   ShardClient& shards) {
  const std::string type = base::shown(options.subject);
  const entities::Visit starts{.subject = entities::Visit::Subject::Messages,
                               .action = entities::Visit::Action::Refuse,
                               .type = open.type};
  std::size_t left = count_items(shards, open);
  if (left == 0) throw base::CannotStart(type + " has no open workflow");
  if (!options.yes) {
    warn_of_open_tasks(options, open, shards);
    require_confirmation(fmt::format(
        "End {} of {} for good, and any that start meanwhile, without their compensation?",
        base::counted(left, "open workflow"), type));
  }
  ItemPrinter printer(options.json);
  for (int round = 0; left > 0 && round < kTerminationRoundsMax; ++round) {
    shards.pause(true);
    shards.visit(termination_of(open, options), [&](const entities::Item& item) {
      printer.print(open_workflow_json(item), "terminated " + open_workflow_line(item));
    });
    count_items(shards, starts);
    shards.pause(false);
    left = count_items(shards, open);
  }
  printer.end();
  print_error(
      "warning: nothing was undone, and their open tasks, calls and children of other types go "
      "on; undo their steps by hand\n");
  warn_of_open_tasks(options, open, shards);
  if (left == 0) return 0;
  print_error(
      fmt::format("ovid: {} of {} started meanwhile; stop what starts them, and terminate again\n",
                  base::counted(left, "workflow"), type));
  return 1;
}

}  // namespace

std::vector<entities::Item> parked_calls_of(const entities::Item& stored, const CallShard& call) {
  if (!stored.workflow) return {};
  std::set<entities::EntityId> receivers;
  for (const entities::JournalEntry& entry : stored.workflow->journal)
    if (entry.may_still_reply() && receivers.size() < kAskedReceiversMax)
      receivers.insert(entry.receiver);
  receivers.erase(stored.entity);
  std::vector<entities::Item> parked;
  for (const auto& [type, key] : receivers) {
    const entities::Visit request{.partition = entities::partition_of(key),
                                  .subject = entities::Visit::Subject::Parked,
                                  .type = type,
                                  .key = key};
    const auto error = walk_pages(request, call, [&](entities::Page& page) {
      for (entities::Item& item : page.items)
        if (item.is_awaited && item.peer == stored.entity) parked.push_back(std::move(item));
      return true;
    });
    // Each further receiver in an unavailable shard would take as long.
    if (error && !error->rejection) break;
  }
  return parked;
}

int run_terminate(const OperatorOptions& options) {
  ShardClient shards(options);
  const entities::Visit open = shards.open_workflows();
  if (open.key.empty()) return terminate_type(options, open, shards);
  terminate_one(options, open, shards);
  return 0;
}

int run_forget(const OperatorOptions& options) {
  ShardClient shards(options);
  const std::string subject = base::shown(options.subject);
  const bool is_single = !shards.filter().key.empty();
  entities::Visit finished = shards.request_for(entities::Visit::Subject::Entities);
  finished.only_finished = true;
  const std::size_t count = count_items(shards, finished);
  if (count == 0)
    throw base::CannotStart(
        subject + (is_single ? " is not a finished workflow" : " has no finished workflow"));
  if (!options.yes)
    require_confirmation(
        is_single ? fmt::format("Delete the fields, the result and the history of {}, so that its "
                                "key can be started again?",
                                subject)
                  : fmt::format("Delete the fields, results and histories of {} of {}, and of any "
                                "that finish meanwhile, so that their keys can be started again?",
                                base::counted(count, "finished workflow"), subject));
  finished.action = entities::Visit::Action::Forget;
  const std::size_t forgotten = count_items(shards, finished);
  const std::uint64_t kept = shards.kept();
  print_result(options.json ? dumped_items({{"forgotten", forgotten}, {"kept", kept}}) + "\n"
                            : fmt::format("forgot {}\n", base::counted(forgotten, "workflow")));
  if (kept > 0)
    print_error(with_complete_commands(
        fmt::format(
            "warning: keeping {}, because a parked send or a reply could reach the next run of its "
            "key; see `ovid entities FILE {} parked`, or forget a terminated workflow by its key\n",
            base::counted(kept, "workflow"), options.agent),
        options));
  return forgotten == 0 ? 1 : 0;
}

}  // namespace ovid::app
