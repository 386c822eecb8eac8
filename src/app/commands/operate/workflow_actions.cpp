#include "app/commands/operate/workflow_actions.hpp"

#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "app/commands/operate/workflow_report.hpp"
#include "cli/results.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr const char* kDefaultTermination = "terminated by an operator";
/// So many receivers of a workflow's open calls are asked whether they have parked them.
constexpr std::size_t kAskedReceiversMax = 32;

std::string no_open_workflow(const OperatorOptions& options) {
  return base::shown(options.subject) + " is not an open workflow";
}

void print_journal(const OperatorOptions& options, const entities::Item& stored,
                   const std::string& last_line) {
  const WorkflowReport report = report_workflow(stored, false);
  print_result(options.json ? dumped_items(report.json) + "\n" : report.lines + last_line);
}

/// Lets a workflow be forgotten that has kept its key when it was terminated.
void release_workflow_key(const OperatorOptions& options, entities::Visit request,
                          const VisitItems& items) {
  const std::vector<entities::Item> stored = items(request);
  if (stored.empty() || !stored[0].workflow || stored[0].workflow->end.empty() ||
      stored[0].unix_time != base::Duration())
    throw base::CannotStart(no_open_workflow(options));
  if (!options.yes)
    require_confirmation(fmt::format(
        "{} has ended. Have all its calls and children ended, so that it may be forgotten?",
        base::shown(options.subject)));
  request.action = entities::Visit::Action::Refuse;
  const std::vector<entities::Item> released = items(request);
  if (released.empty() || !released[0].workflow) throw base::CannotStart(no_open_workflow(options));
  print_journal(options, released[0], "");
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

void run_terminate(const OperatorOptions& options, const entities::Visit& listing,
                   const VisitItems& items) {
  const std::string subject = base::shown(options.subject);
  entities::Visit request = listing;
  request.only_open = true;
  const std::vector<entities::Item> before = items(request);
  if (before.empty() || !before[0].workflow) {
    release_workflow_key(options, listing, items);
    return;
  }
  if (!options.yes)
    require_confirmation(fmt::format("End {} for good, without its compensation?", subject));
  request.action = entities::Visit::Action::Refuse;
  request.reason = options.reason.empty() ? kDefaultTermination : options.reason;
  std::vector<entities::Item> ended;
  try {
    ended = items(request);
  } catch (const base::CannotStart&) {
    // The shard may have terminated it, and only the reply may be lost.
    print_journal(options, before[0], "");
    throw;
  }
  if (ended.empty() || !ended[0].workflow) throw base::CannotStart(no_open_workflow(options));
  print_journal(options, ended[0], "terminated " + subject + "\n");
  print_error("warning: nothing was undone, and its open tasks, calls and children go on\n");
  if (ended[0].unix_time == base::Duration())
    print_error(
        "warning: its key stays taken, because a new workflow could get the reply of an open "
        "call or child; once those have ended, terminate it again\n");
}

}  // namespace ovid::app
