#include "app/commands/entities/entities_command.hpp"

#include <variant>

#include <fmt/format.h>

#include "app/commands/entities/entity_views.hpp"
#include "app/commands/entities/shard_client.hpp"
#include "app/commands/entities/work_actions.hpp"
#include "app/commands/entities/workflow_actions.hpp"
#include "app/commands/entities/workflow_list.hpp"

namespace ovid::app {
namespace {

using entities::Visit;

constexpr std::size_t kRefusalBytesMax = 4096;

}  // namespace

std::string entities_usage_error(const OperatorOptions& options) {
  const auto parsed = filter_of(options.subject);
  if (const auto* error = std::get_if<std::string>(&parsed)) return *error;
  const Visit& filter = std::get<Visit>(parsed);
  const bool refuses = options.action == EntitiesAction::Refuse;
  const bool changes =
      refuses || options.action == EntitiesAction::Retry || options.action == EntitiesAction::Drop;
  const bool terminates = options.action == EntitiesAction::Terminate;
  if (!refuses && !terminates && !options.reason.empty())
    return "--reason applies only to refuse and terminate";
  if ((terminates || options.action == EntitiesAction::Forget) && filter.type.empty())
    return fmt::format("{} needs TYPE or TYPE/KEY", terminates ? "terminate" : "forget");
  if (options.reason.size() > kRefusalBytesMax)
    return fmt::format("--reason has {} bytes; the limit is {}", options.reason.size(),
                       kRefusalBytesMax);
  const bool drops_pending = options.sends || options.timers;
  if (drops_pending && options.action != EntitiesAction::Drop)
    return "--sends and --timers apply only to drop";
  if (options.tasks && !refuses && options.action != EntitiesAction::Drop)
    return "--tasks applies only to refuse and drop";
  const bool lists_methods = options.action == EntitiesAction::Sends ||
                             options.action == EntitiesAction::Timers ||
                             options.action == EntitiesAction::Tasks;
  if (!options.method.empty() && !drops_pending && !options.tasks && !lists_methods)
    return "--method applies only to sends, timers, tasks, --sends, --timers and --tasks";
  if (changes && (options.subject.empty() ? !options.all && options.method.empty() : options.all))
    return "name an id, TYPE/KEY or TYPE, or else pass --all";
  const bool lists_workflows = options.action == EntitiesAction::Workflows;
  if (!changes && !lists_workflows && options.all)
    return "--all applies only to workflows, retry, refuse and drop";
  if (options.action == EntitiesAction::Show && filter.key.empty()) return "show needs TYPE/KEY";
  if (options.action != EntitiesAction::Show &&
      (!options.table.empty() || !options.start.empty() || options.reverse))
    return "--table, --start and --reverse apply only to show";
  if (options.action != EntitiesAction::Show && !lists_workflows && options.limit)
    return "--limit applies only to show and workflows";
  if (!options.start.empty() && options.table.empty()) return "--start needs --table";
  if (options.action == EntitiesAction::Keys && filter.sequence != 0) return "keys takes a TYPE";
  if (lists_workflows && filter.sequence != 0) return "workflows takes a TYPE or TYPE/KEY";
  return workflow_selection_error(options).text_or_empty();
}

int run_entities(const OperatorOptions& options) {
  switch (options.action) {
    case EntitiesAction::Keys:
      return list_items(options, Visit::Subject::Entities);
    case EntitiesAction::Parked:
      return list_items(options, Visit::Subject::Parked);
    case EntitiesAction::Tasks:
      return list_items(options, Visit::Subject::Tasks);
    case EntitiesAction::Sends:
      return list_items(options, Visit::Subject::Messages);
    case EntitiesAction::Timers:
      return list_items(options, Visit::Subject::Timers);
    case EntitiesAction::Workflows:
      return list_workflows(options);
    case EntitiesAction::Terminate:
      return run_terminate(options);
    case EntitiesAction::Forget:
      return run_forget(options);
    case EntitiesAction::Retry:
    case EntitiesAction::Drop:
    case EntitiesAction::Refuse:
      return resolve_work(options);
    case EntitiesAction::Show:
      break;
  }
  return show_entity(options);
}

}  // namespace ovid::app
