#include "app/commands/entities/entity_views.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "app/commands/entities/dates.hpp"
#include "app/commands/entities/entity_items.hpp"
#include "app/commands/entities/entity_tables.hpp"
#include "app/commands/entities/shard_client.hpp"
#include "app/commands/entities/workflow_actions.hpp"
#include "app/commands/entities/workflow_list.hpp"
#include "app/commands/entities/workflow_report.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"

namespace ovid::app {
namespace {

using entities::Item;
using entities::Visit;

constexpr std::size_t kInspectedItemsMax = 1000;
constexpr std::size_t kLeadingErrorsMax = 3;

struct ItemList {
  Visit::Subject subject;
  EntitiesAction action;
  const char* name;   // in JSON
  const char* label;  // of each line
};
constexpr std::array<ItemList, 4> kItemLists{
    {{Visit::Subject::Timers, EntitiesAction::Timers, "timers", "timer"},
     {Visit::Subject::Messages, EntitiesAction::Sends, "sends", "send"},
     {Visit::Subject::Tasks, EntitiesAction::Tasks, "tasks", "task"},
     {Visit::Subject::Parked, EntitiesAction::Parked, "parked", "parked"}}};

/// A parked task is among the tasks and among the parked work. People see only the latter entry.
bool is_listed_twice(Visit::Subject subject, const Item& item) {
  return subject == Visit::Subject::Tasks && item.is_parked;
}

/// The distinct errors with which the view of an entity begins. Those of parked work come first.
class LeadingErrors {
 public:
  void add_end(const WorkflowReport& report) {
    for (const std::string& error : report.errors) add({{"error", error}}, false);
  }
  void add_item(Visit::Subject subject, const Item& item) {
    if (has_failed(subject, item)) add(item_json(subject, item), subject == Visit::Subject::Parked);
  }

  /// Each has the member `error`, and those of the item that has failed, if there is one.
  std::vector<ItemJson> items() const {
    std::vector<ItemJson> all = errors_;
    all.resize(std::min(all.size(), kLeadingErrorsMax));
    return all;
  }
  std::string lines() const {
    std::string text;
    for (const ItemJson& each : items())
      text += "error: " + base::on_one_line(each["error"].get<std::string>()) + "\n";
    return text;
  }

 private:
  void add(ItemJson item, bool is_parked) {
    const auto end = is_parked ? errors_.begin() + parked_ : errors_.end();
    const auto is_same = [&](const ItemJson& each) { return each["error"] == item["error"]; };
    if (end - errors_.begin() >= std::ptrdiff_t{kLeadingErrorsMax} ||
        std::any_of(errors_.begin(), end, is_same))
      return;
    std::erase_if(errors_, is_same);
    errors_.insert(is_parked ? errors_.begin() + parked_++ : errors_.end(), std::move(item));
  }

  std::vector<ItemJson> errors_;
  std::ptrdiff_t parked_ = 0;
};

class EntityViews {
 public:
  explicit EntityViews(const OperatorOptions& options) : options_(options), shards_(options) {}
  EntityViews(const OperatorOptions& options, std::size_t items_max)
      : options_(options), shards_(options, items_max) {}

  std::string inspect() {
    const bool shows_entity = options_.action == EntitiesAction::Show;
    ItemJson json{{"items_max", kInspectedItemsMax}};
    std::vector<Item> parked_calls;
    LeadingErrors errors;
    // The state stays a string, because parsing it would round large integers.
    if (shows_entity)
      for (const Item& stored : shards_.items(Visit::Subject::Entities)) {
        json.update({{"entity", entity_json(stored.entity)},
                     {"state", stored.json},
                     {"version", stored.version},
                     {"tables", tables_in(stored.json).lines}});
        parked_calls = parked_calls_of(stored, shards_.caller());
        if (!stored.workflow) continue;
        WorkflowReport report = workflow_of(stored, parked_calls);
        errors.add_end(report);
        json["workflow"] = std::move(report.json);
      }
    for (const ItemList& list : kItemLists)
      if (shows_entity || list.action == options_.action)
        for (const Item& item :
             options_.until.empty() ? shards_.items(list.subject, parked_calls) : due_timers()) {
          if (shows_entity && is_listed_twice(list.subject, item)) continue;
          json[list.name].push_back(item_json(list.subject, item));
          errors.add_item(list.subject, item);
        }
    if (shows_entity) json["errors"] = errors.items();
    return dumped_items(json);
  }

  int list(Visit::Subject subject) {
    const auto until = std::get<Period>(parse_period(options_.since, options_.until)).until;
    shards_.visit_list(subject, [&](const Item& item) {
      if (until && item.unix_time >= *until) return;
      printer_.print(item_json(subject, item), item_line(subject, item));
    });
    printer_.end();
    if (printer_.count() == 0) shards_.warn_of_unknown_type();
    return 0;
  }

  int show() {
    const std::vector<Item> stored = shards_.items(Visit::Subject::Entities);
    const std::string state = stored.empty() ? "null" : stored[0].json;
    const std::string absence = base::shown(options_.subject) + " does not exist";
    const bool shows_all = options_.table.empty();
    if (stored.empty() && !shows_all) throw base::CannotStart(absence);
    const ShownTables tables = tables_in(state);
    ItemJson json = entity_json({filter_.type, filter_.key});
    // The state and the entries are not parsed, which would round their numbers.
    const std::string entries = "\"tables\":" + tables.json + ",";
    if (!shows_all) {
      print_result(options_.json ? dumped_items(json).insert(1, entries) + "\n" : tables.lines);
      return 0;
    }
    json["version"] = stored.empty() ? ItemJson() : ItemJson(stored[0].version);
    std::string text = stored.empty() ? "" : "state: " + base::on_one_line(state) + "\n";
    text += tables.lines;
    std::vector<Item> parked_calls;
    LeadingErrors errors;
    if (!stored.empty() && stored[0].workflow) {
      parked_calls = parked_calls_of(stored[0], shards_.caller());
      WorkflowReport report = workflow_of(stored[0], parked_calls);
      text += report.lines;
      errors.add_end(report);
      json["workflow"] = std::move(report.json);
    }
    for (const auto& [subject, action, list, label] : kItemLists) {
      json[list] = ItemJson::array();
      for (const Item& item : shards_.items(subject, parked_calls)) {
        json[list].push_back(item_json(subject, item));
        if (is_listed_twice(subject, item)) continue;
        text += fmt::format("{}: {}\n", label, item_line(subject, item));
        errors.add_item(subject, item);
      }
    }
    if (text.empty()) throw base::CannotStart(absence);
    text.insert(0, errors.lines());
    if (options_.json)
      text = dumped_items(json).insert(1, "\"state\":" + state + "," + entries) + "\n";
    if (state.size() > entities::kLargeStateBytes)
      print_error(fmt::format("warning: {} {}\n", base::shown(options_.subject),
                              entities::large_state_warning(state.size())));
    print_result(text);
    return 0;
  }

 private:
  std::vector<Item> due_timers() {
    const auto until = std::get<Period>(parse_period(options_.since, options_.until)).until;
    std::vector<Item> due;
    const auto error =
        shards_.walk(shards_.request_for(Visit::Subject::Timers), [&](entities::Page& page) {
          for (Item& timer : page.items)
            if (timer.unix_time < until && due.size() < kInspectedItemsMax)
              due.push_back(std::move(timer));
          return due.size() < kInspectedItemsMax;
        });
    if (error) throw base::CannotStart(error->text);
    return due;
  }

  WorkflowReport workflow_of(const Item& stored, const std::vector<Item>& parked_calls) {
    return report_workflow(stored, !shards_.items(Visit::Subject::Parked, parked_calls).empty());
  }

  ShownTables tables_in(const std::string& state) {
    return show_tables(options_, state, [this](const entities::EntrySelection& selection) {
      Visit request = filter_;
      request.entries = selection;
      std::optional<entities::EntryPage> found;
      const auto error = shards_.walk(request, [&found](entities::Page& page) {
        found = std::move(page.table);
        return true;
      });
      if (error) throw base::CannotStart(error->text);
      return found;
    });
  }

  const OperatorOptions& options_;
  ShardClient shards_;
  const Visit& filter_ = shards_.filter();
  ItemPrinter printer_{options_.json};
};

}  // namespace

int list_items(const OperatorOptions& options, Visit::Subject subject) {
  return EntityViews(options).list(subject);
}

int show_entity(const OperatorOptions& options) {
  return EntityViews(options).show();
}

std::string inspect_entities(const OperatorOptions& options) {
  if (options.action == EntitiesAction::Workflows)
    return dumped_items(inspect_workflows(options, kInspectedItemsMax));
  return EntityViews(options, kInspectedItemsMax).inspect();
}

}  // namespace ovid::app
