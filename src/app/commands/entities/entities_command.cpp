#include "app/commands/entities/entities_command.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/requests.hpp"
#include "app/commands/entities/delivery_pause.hpp"
#include "app/commands/entities/entity_items.hpp"
#include "app/commands/entities/entity_pages.hpp"
#include "app/commands/entities/entity_tables.hpp"
#include "app/commands/entities/workflow_actions.hpp"
#include "app/commands/entities/workflow_report.hpp"
#include "app/commands/operate/progress.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/server/service/call_client.hpp"

namespace ovid::app {
namespace {

using entities::Item;
using entities::Visit;

constexpr std::chrono::seconds kRetryPatience{10};
constexpr std::chrono::milliseconds kRetryPollInterval{50};
constexpr std::size_t kInspectedItemsMax = 1000;
/// A shard serves nothing while a handler hangs, and a drop has to outlast that.
constexpr std::chrono::minutes kDropTimeout{2};
constexpr std::size_t kRefusalBytesMax = 4096;
constexpr const char* kDefaultRefusal = "refused by an operator";

struct ItemList {
  Visit::Subject subject;
  const char* name;   // in JSON
  const char* label;  // of each line
};
constexpr std::array<ItemList, 4> kItemLists{{{Visit::Subject::Timers, "timers", "timer"},
                                              {Visit::Subject::Messages, "sends", "send"},
                                              {Visit::Subject::Tasks, "tasks", "task"},
                                              {Visit::Subject::Parked, "parked", "parked"}}};

/// Reads an id such as 17-4, TYPE/KEY, TYPE, or nothing. Returns the filter, or a usage error.
std::variant<Visit, std::string> filter_of(const std::string& subject) {
  const auto [partition, sequence] = base::halves_of(subject, '-');
  if (const auto first = base::numbers::whole<entities::Partition>(partition))
    if (const auto second = base::numbers::whole<std::uint64_t>(sequence); second && *second > 0)
      return Visit{.partition = *first, .sequence = *second};
  if (subject.find('/') == std::string::npos) return Visit{.type = subject};
  const auto parsed = entities::parse_call(subject + "/method");
  const auto* call = std::get_if<entities::Call>(&parsed);
  if (!call || call->entity.type.empty() || call->method != "method")
    return fmt::format("`{}` is not TYPE/KEY; in a key, write %2F for a slash and %20 for a space",
                       base::shown(subject));
  return Visit{.partition = entities::partition_of(call->entity.key),
               .type = call->entity.type,
               .key = call->entity.key};
}

/// A parked task is among the tasks and among the parked work. People see only the latter entry.
bool is_listed_twice(Visit::Subject subject, const Item& item) {
  return subject == Visit::Subject::Tasks && item.is_parked;
}

/// Returns whether a parked event is about to run, because it is released and first in its queue.
bool has_runnable(const std::vector<Item>& parked) {
  for (std::size_t i = 0; i < parked.size(); ++i) {
    const Item& item = parked[i];
    const bool follows =
        i > 0 && item.cause == entities::Event::Cause::Send &&
        std::tie(item.cause, item.entity, item.peer) ==
            std::tie(parked[i - 1].cause, parked[i - 1].entity, parked[i - 1].peer);
    if (item.is_pending && !follows) return true;
  }
  return false;
}

/// Collects the tasks and results that a command has discarded although a method waits for them.
class Unanswered {
 public:
  void add(const Item& item) {
    if (count_++ == 0) first_ = item;
  }

  void warn(const OperatorOptions& options) const {
    if (count_ == 0) return;
    std::string advice = "the task has no `otherwise` that a refusal could call";
    if (first_.cause == entities::Event::Cause::Result)
      advice = "`retry` instead of `drop` would have called `" + first_.method + "` again";
    else if (!first_.otherwise.empty())
      advice =
          fmt::format("`ovid entities FILE {} refuse {}` instead of `drop` would have called `{}`",
                      options.agent, item_id(first_), first_.otherwise);
    const std::string warning = fmt::format(
        "warning: {} will never learn how its task has ended, and may wait for ever; {}",
        entities::path_of(first_.entity), advice);
    print_error(base::on_one_line(with_complete_commands(warning, options)) + "\n");
    if (count_ > 1)
      print_error(fmt::format("warning: the entities of {} may wait for ever, too\n",
                              base::counted(count_ - 1, "further task")));
  }

 private:
  Item first_;
  std::size_t count_ = 0;
};

class EntitiesCommand {
 public:
  explicit EntitiesCommand(const OperatorOptions& options)
      : options_(options),
        client_(options.file, options.key),
        filter_(std::get<Visit>(filter_of(options.subject))) {
    const auto kind = client_.is_application(options.agent);
    if (const auto* error = std::get_if<std::string>(&kind)) throw base::CannotStart(*error);
    if (!std::get<bool>(kind)) throw base::CannotStart(options.agent + " is not an application");
  }

  int run() {
    switch (options_.action) {
      case EntitiesAction::Keys:
        return list(Visit::Subject::Entities);
      case EntitiesAction::Parked:
        return list(Visit::Subject::Parked);
      case EntitiesAction::Tasks:
        return list(Visit::Subject::Tasks);
      case EntitiesAction::Sends:
        return list(Visit::Subject::Messages);
      case EntitiesAction::Timers:
        return list(Visit::Subject::Timers);
      case EntitiesAction::Workflows:
        return list_workflows();
      case EntitiesAction::Terminate:
        return run_terminate(options_, request_for(Visit::Subject::Entities), workflow_shards());
      case EntitiesAction::Forget:
        return run_forget(options_, request_for(Visit::Subject::Entities), workflow_shards());
      case EntitiesAction::Retry:
        return retry();
      case EntitiesAction::Drop:
        if (options_.sends || options_.timers || options_.tasks)
          return drop_pending(options_.timers, options_.sends);
        return filter_.sequence == 0 ? drop_parked() : drop_by_id();
      case EntitiesAction::Refuse:
        return refuse_tasks();
      case EntitiesAction::Show:
        break;
    }
    return show();
  }

  std::string inspect() {
    items_max_ = kInspectedItemsMax;
    const bool shows_entity = options_.action == EntitiesAction::Show;
    const auto listed =
        options_.action == EntitiesAction::Tasks ? Visit::Subject::Tasks : Visit::Subject::Parked;
    ItemJson json{{"items_max", items_max_}};
    if (options_.action == EntitiesAction::Workflows) {
      for (const Item& item : items(open_workflows()))
        json["workflows"].push_back(open_workflow_json(item));
      return dumped_items(json);
    }
    std::vector<Item> parked_calls;
    // The state stays a string, because parsing it would round large integers.
    if (shows_entity)
      for (const Item& stored : items(Visit::Subject::Entities)) {
        json.update({{"state", stored.json},
                     {"version", stored.version},
                     {"tables", tables_in(stored.json).lines}});
        parked_calls = parked_calls_of(stored, caller());
        if (stored.workflow) json["workflow"] = workflow_of(stored, parked_calls).json;
      }
    for (const ItemList& list : kItemLists)
      if (shows_entity || list.subject == listed)
        for (const Item& item : items(list.subject, parked_calls))
          if (!shows_entity || !is_listed_twice(list.subject, item))
            json[list.name].push_back(item_json(list.subject, item));
    return dumped_items(json);
  }

 private:
  /// The work that a drop is meant to stop may keep the shard too busy for the first attempts.
  cluster::Result call(const std::string& text) {
    if (options_.action != EntitiesAction::Drop && options_.action != EntitiesAction::Refuse &&
        options_.action != EntitiesAction::Terminate && options_.action != EntitiesAction::Forget)
      return client_.call(options_.agent, text);
    for (const base::Time end = net::now() + kRetryPatience;;) {
      if (pause_) pause_->renew();
      cluster::Result result = client_.call(options_.agent, text, kDropTimeout);
      if (result.outcome != cluster::Outcome::NotExecuted || net::now() >= end) return result;
      std::this_thread::sleep_for(kRetryPollInterval);
    }
  }

  CallShard caller() {
    return [this](const std::string& text, entities::Partition) { return call(text); };
  }

  WorkflowShards workflow_shards() {
    return {[this](const Visit& request, const std::function<void(Item&)>& take) {
              visit(request, take);
              return std::exchange(kept_, 0);
            },
            [this](bool is_paused) {
              pause_.reset();
              if (is_paused) pause_.emplace(client_, options_.agent);
            }};
  }

  std::optional<PageError> walk(const Visit& request,
                                const std::function<bool(entities::Page&)>& take) {
    return walk_pages(request, caller(), take);
  }

  void visit(const Visit& request, const std::function<void(Item&)>& take) {
    std::size_t count = 0;
    const auto error = walk(request, [&](entities::Page& page) {
      kept_ += page.kept;
      for (Item& item : page.items) {
        // A box of 0.5.0 applies none of these filters.
        if (!has_method(item, request.method) || (request.only_parked && !item.is_parked) ||
            (request.only_open && !item.wait))
          continue;
        take(item);
        if (++count == items_max_) return false;
      }
      return true;
    });
    if (!error) return;
    if (error->rejection == entities::Status::Invalid && request.action >= Visit::Action::Refuse)
      throw base::CannotStart(
          request.subject == Visit::Subject::Tasks
              ? "refusing a task needs Ovid 0.6.0 on the box that leads its shard; upgrade that box"
              : "the work is incomplete, because it needs Ovid 0.7.0 on all boxes; finish the "
                "upgrade");
    if (error->rejection) throw base::CannotStart(error->text);
    throw base::CannotStart((request.action == Visit::Action::List
                                 ? "the list is incomplete: "
                                 : "the work may be incomplete: ") +
                            error->text + "; run the command again once `ovid status` is healthy");
  }

  Visit request_for(Visit::Subject subject, Visit::Action action = Visit::Action::List) const {
    Visit request = filter_;
    request.subject = subject;
    request.action = action;
    request.method = options_.method;
    return request;
  }

  bool selects_open_tasks() const { return options_.tasks || filter_.sequence != 0; }

  Visit parked_tasks() const {
    Visit request = request_for(Visit::Subject::Tasks);
    request.only_parked = true;
    return request;
  }

  Visit open_workflows() const {
    Visit request = request_for(Visit::Subject::Entities);
    request.only_open = true;
    return request;
  }

  /// Returns the request for one task. Each change of tasks names an id, because a box of 0.5.0
  /// would reject a request without one, or drop tasks that are not parked.
  Visit request_for(const Item& task, Visit::Action action) const {
    return {.partition = entities::partition_of(task.entity.key),
            .subject = Visit::Subject::Tasks,
            .action = action,
            .sequence = task.sequence,
            .only_parked = !selects_open_tasks(),
            .reason = options_.reason.empty() ? kDefaultRefusal : options_.reason};
  }

  /// Returns one request for each partition, which ends with the last of its listed tasks. A task
  /// that starts later, such as a refund, has a higher sequence.
  std::map<entities::Partition, Visit> ranges_of(const std::vector<Item>& tasks,
                                                 Visit::Action action) const {
    std::map<entities::Partition, Visit> ranges;
    for (const Item& task : tasks) {
      Visit range = request_for(task, action);
      range.from = entities::outbox_key(range.partition, task.sequence);
      range.type = filter_.type;
      range.key = filter_.key;
      range.method = options_.method;
      ranges.try_emplace(range.partition, range).first->second.sequence = task.sequence;
    }
    return ranges;
  }

  /// Visits one of the lists that operators see.
  void visit_list(Visit::Subject subject, const std::function<void(Item&)>& take) {
    visit(request_for(subject), take);
    if (subject == Visit::Subject::Parked) visit(parked_tasks(), take);
  }

  WorkflowReport workflow_of(const Item& stored, const std::vector<Item>& parked_calls) {
    return report_workflow(stored, !items(Visit::Subject::Parked, parked_calls).empty());
  }

  /// The calls of a workflow that their receivers have parked count among its own parked work.
  std::vector<Item> items(Visit::Subject subject, const std::vector<Item>& parked_calls = {}) {
    std::vector<Item> all;
    visit_list(subject, [&](Item& item) { all.push_back(std::move(item)); });
    if (subject == Visit::Subject::Parked)
      all.insert(all.end(), parked_calls.begin(), parked_calls.end());
    if (all.size() > items_max_) all.resize(items_max_);
    return all;
  }

  std::vector<Item> items(const Visit& request) {
    std::vector<Item> all;
    visit(request, [&](Item& item) { all.push_back(std::move(item)); });
    return all;
  }

  std::size_t count_of(Visit::Subject subject) {
    std::size_t count = 0;
    visit(request_for(subject), [&](const Item&) { ++count; });
    return count;
  }

  void print_item(Visit::Subject subject, const Item& item, const char* verb = "") {
    printer_.print(item_json(subject, item), verb + item_line(subject, item));
  }

  /// Drops or refuses items, and prints them. Returns their number.
  std::size_t discard(const Visit& request) {
    const std::size_t before = printer_.count();
    const bool is_refusal = request.action == Visit::Action::Refuse;
    visit(request, [&](const Item& item) {
      print_item(request.subject, item, is_refusal ? "refused " : "dropped ");
      if (request.subject == Visit::Subject::Tasks) stopped_.insert(item_id(item));
      const bool is_awaited = item.cause == entities::Event::Cause::Result || !item.then.empty() ||
                              !item.otherwise.empty();
      if (is_awaited && !item.is_hidden && (!is_refusal || item.otherwise.empty()))
        unanswered_.add(item);
      if (item.is_awaited && !is_refusal) ++answered_;
    });
    return printer_.count() - before;
  }

  int end_items() const {
    printer_.end();
    return 0;
  }

  int list(Visit::Subject subject) {
    visit_list(subject, [&](const Item& item) { print_item(subject, item); });
    return end_items();
  }

  int list_workflows() {
    visit(open_workflows(), [&](const Item& item) {
      printer_.print(open_workflow_json(item), open_workflow_line(item));
    });
    return end_items();
  }

  ShownTables tables_in(const std::string& state) {
    return show_tables(options_, state, [this](const entities::EntrySelection& selection) {
      Visit request = filter_;
      request.entries = selection;
      std::optional<entities::EntryPage> found;
      const auto error = walk(request, [&found](entities::Page& page) {
        found = std::move(page.table);
        return true;
      });
      if (error) throw base::CannotStart(error->text);
      return found;
    });
  }

  int show() {
    const std::vector<Item> stored = items(Visit::Subject::Entities);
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
    if (!stored.empty() && stored[0].workflow) {
      parked_calls = parked_calls_of(stored[0], caller());
      WorkflowReport report = workflow_of(stored[0], parked_calls);
      text += report.lines;
      json["workflow"] = std::move(report.json);
    }
    for (const auto& [subject, list, label] : kItemLists) {
      json[list] = ItemJson::array();
      for (const Item& item : items(subject, parked_calls)) {
        json[list].push_back(item_json(subject, item));
        if (!is_listed_twice(subject, item))
          text += fmt::format("{}: {}\n", label, item_line(subject, item));
      }
    }
    if (text.empty()) throw base::CannotStart(absence);
    if (options_.json)
      text = dumped_items(json).insert(1, "\"state\":" + state + "," + entries) + "\n";
    if (state.size() > entities::kLargeStateBytes)
      print_error(fmt::format("warning: {} {}\n", base::shown(options_.subject),
                              entities::large_state_warning(state.size())));
    print_result(text);
    return 0;
  }

  /// This is the outcome of a retry so far.
  struct Remainder {
    std::vector<Item> events{};  // that are parked
    std::vector<Item> tasks{};   // that are parked
    std::vector<Item> open{};    // the retried tasks that have not ended, and are not parked
  };

  Remainder remainder(const std::set<std::string>& retried) {
    Remainder left;
    // The tasks come first, because one that ends meanwhile may leave a parked result.
    visit(retried.empty() ? parked_tasks() : request_for(Visit::Subject::Tasks), [&](Item& task) {
      if (task.is_parked || retried.contains(task.task_id))
        (task.is_parked ? left.tasks : left.open).push_back(std::move(task));
    });
    left.events = items(request_for(Visit::Subject::Parked));
    return left;
  }

  int retry() {
    const std::vector<Item> tasks = items(parked_tasks());
    if (!tasks.empty()) {
      print_error(
          "warning: a parked task runs again from its start; if it was parked for its result, "
          "its work was done and is now repeated\n");
      if (filter_.sequence == 0 && !options_.yes && is_interactive())
        require_confirmation(fmt::format("Retry {}?", parked_work(0, tasks.size())));
    }
    const std::size_t events =
        items(request_for(Visit::Subject::Parked, Visit::Action::Retry)).size();
    std::set<std::string> retried;
    for (const Item& task : tasks)
      visit(request_for(task, Visit::Action::Retry),
            [&](const Item& item) { retried.insert(item.task_id); });
    if (events + retried.size() == 0 && !options_.all) throw base::CannotStart(nothing_found());
    Remainder left = remainder(retried);
    for (const base::Time end = net::now() + kRetryPatience;
         (has_runnable(left.events) || !left.open.empty()) && net::now() < end;
         left = remainder(retried))
      std::this_thread::sleep_for(kRetryPollInterval);
    return report_retry(events, retried.size(), left);
  }

  int report_retry(std::size_t events, std::size_t tasks, const Remainder& left) const {
    ItemJson json{{"retried", events + tasks}, {"parked", ItemJson::array()}};
    std::string text;
    const auto add = [&](const char* list, Visit::Subject subject, const std::vector<Item>& all) {
      for (const Item& item : all) {
        json[list].push_back(item_json(subject, item));
        text += item_line(subject, item) + "\n";
      }
    };
    if (tasks > 0) json["open"] = ItemJson::array();
    add("parked", Visit::Subject::Parked, left.events);
    add("parked", Visit::Subject::Parked, left.tasks);
    add("open", Visit::Subject::Tasks, left.open);
    const std::size_t parked = left.events.size() + left.tasks.size();
    text += fmt::format(
        "retried {}{}; {} still parked{}{}\n", base::counted(events, "event"),
        tasks > 0 ? " and " + base::counted(tasks, "task") : "", parked,
        has_runnable(left.events) ? ", of which some have yet to run" : "",
        left.open.empty() ? "" : "; " + base::counted(left.open.size(), "task") + " still open");
    print_result(options_.json ? dumped_items(json) + "\n" : text);
    const auto has_failed = [](const Item& task) { return task.failures > 0; };
    return parked > 0 || std::ranges::any_of(left.open, has_failed) ? 1 : 0;
  }

  int drop_parked() {
    const std::vector<Item> tasks = items(parked_tasks());
    if (const std::size_t events = options_.yes ? 0 : count_of(Visit::Subject::Parked);
        !options_.yes && events + tasks.size() > 0)
      require_confirmation(fmt::format("Drop {} for good?", parked_work(events, tasks.size())));
    discard(request_for(Visit::Subject::Parked, Visit::Action::Drop));
    for (const Item& task : tasks) discard(request_for(task, Visit::Action::Drop));
    if (const std::size_t open = count_of(Visit::Subject::Tasks); open > 0)
      print_error(
          fmt::format("warning: keeping {}; refuse or drop a task by its id, or all with --tasks\n",
                      base::counted(open, "open task")));
    return end_discarding();
  }

  int drop_by_id() {
    const bool is_timer = count_of(Visit::Subject::Timers) > 0;
    if (is_timer || count_of(Visit::Subject::Messages) > 0)
      return drop_pending(is_timer, !is_timer);
    if (!options_.yes && is_interactive())
      for (const Item& task : items(Visit::Subject::Tasks)) {
        if (task.otherwise.empty()) continue;
        const std::string entity = base::on_one_line(entities::path_of(task.entity));
        if (confirms(fmt::format("{} waits for this task. Refuse it instead, which calls `{}`?",
                                 entity, base::on_one_line(task.otherwise))))
          return refuse_tasks();
        require_confirmation(fmt::format("Drop it without telling {}?", entity));
      }
    for (const Visit::Subject subject : {Visit::Subject::Parked, Visit::Subject::Tasks})
      discard(request_for(subject, Visit::Action::Drop));
    return end_discarding();
  }

  int refuse_tasks() {
    const std::vector<Item> tasks =
        items(selects_open_tasks() ? request_for(Visit::Subject::Tasks) : parked_tasks());
    if (filter_.sequence == 0 && !options_.yes && !tasks.empty())
      require_confirmation(fmt::format("Refuse {}?", options_.tasks
                                                         ? base::counted(tasks.size(), "open task")
                                                         : parked_work(0, tasks.size())));
    stop_tasks(tasks, Visit::Action::Refuse);
    return end_discarding();
  }

  void stop_tasks(const std::vector<Item>& tasks, Visit::Action action) {
    if (options_.tasks)
      for (const auto& [partition, range] : ranges_of(tasks, action)) discard(range);
    // A box of 0.7.0 ends only the last task of a range.
    for (const Item& task : tasks)
      if (!stopped_.contains(item_id(task))) discard(request_for(task, action));
    if (!stopped_.empty())
      print_error(fmt::format(
          "warning: the work of a {} task may have happened, or may still happen; check the "
          "outside service\n",
          action == Visit::Action::Refuse ? "refused" : "dropped"));
    if (const std::size_t left = options_.tasks ? count_of(Visit::Subject::Tasks) : 0; left > 0)
      print_error(with_complete_commands(
          fmt::format("warning: keeping {} that started meanwhile, perhaps to compensate; see "
                      "`ovid entities FILE {} tasks`\n",
                      base::counted(left, "task"), options_.agent),
          options_));
  }

  void warn_of_waiting_entities() const {
    unanswered_.warn(options_);
    if (answered_ > 0)
      print_error(fmt::format(
          "warning: workflows awaited {} of these; a task raises GaveUp there, and a call is "
          "refused\n",
          answered_));
  }

  int end_discarding() const {
    warn_of_waiting_entities();
    if (kept_ > 0) return end_keeping();
    if (printer_.count() == 0 && !options_.all) throw base::CannotStart(nothing_found());
    if (printer_.count() == 0 && !options_.json)
      print_result(options_.tasks                              ? "no open task matches\n"
                   : options_.action == EntitiesAction::Refuse ? "no task is parked\n"
                                                               : "nothing is parked\n");
    return end_items();
  }

  /// A drop that has left what workflows depend on fails only if it has dropped nothing else.
  int end_keeping() const {
    const std::string text = fmt::format(
        "keeping {} that workflows depend on; correct their code, cancel them, or as a last resort "
        "run `ovid entities FILE {} terminate TYPE/KEY`",
        base::counted(kept_, "event"), options_.agent);
    if (printer_.count() == 0) throw base::CannotStart(text);
    print_error("warning: " + with_complete_commands(text, options_) + "\n");
    return end_items();
  }

  /// Returns false if there is nothing to ask about. Throws unless the operator agrees.
  bool confirm_drop(bool timers, bool sends, const std::vector<Item>& tasks) {
    const std::size_t due = timers ? count_of(Visit::Subject::Timers) : 0;
    const std::size_t unsent = sends ? count_of(Visit::Subject::Messages) : 0;
    if (due + unsent + tasks.size() == 0) return false;
    if (std::ranges::any_of(tasks, [](const Item& task) { return !task.otherwise.empty(); }))
      print_error("warning: a drop calls no `otherwise` method, but `refuse --tasks` does\n");
    const std::string open = base::counted(tasks.size(), "open task");
    if (timers || sends)
      require_confirmation(fmt::format("Drop {}{}{} for good, and any that arise meanwhile{}?",
                                       timers ? base::counted(due, "timer") : "",
                                       timers && sends ? " and " : "",
                                       sends ? base::counted(unsent, "send") : "",
                                       options_.tasks ? ", as well as " + open : ""));
    else
      require_confirmation(fmt::format("Drop {} for good?", open));
    return true;
  }

  int drop_pending(bool timers, bool sends) {
    const auto tasks = options_.tasks ? items(Visit::Subject::Tasks) : std::vector<Item>();
    // What arises after an empty count has not been confirmed.
    if (filter_.sequence == 0 && !options_.yes && !confirm_drop(timers, sends, tasks))
      return end_drop(timers, sends);
    if (sends && timers) require_droppable_sends();
    if (sends) pause_.emplace(client_, options_.agent);
    // Timers go first, because one that fires meanwhile may send.
    if (timers) discard(request_for(Visit::Subject::Timers, Visit::Action::Drop));
    if (sends && discard(request_for(Visit::Subject::Messages, Visit::Action::Drop)) > 0)
      print_error(
          "warning: a send that had arrived, or was in flight, may still take effect; check its "
          "receiver\n");
    pause_.reset();
    if (sends && filter_.sequence == 0 && kept_ == 0)
      if (const std::size_t left = count_of(Visit::Subject::Messages); left > 0)
        print_error(fmt::format("warning: {} arose meanwhile; if a loop survives, drop again\n",
                                base::counted(left, "matching send")));
    // Tasks go last, so that the sends and timers of a compensation remain.
    if (options_.tasks) {
      answered_ = 0;  // The awaited sends that were dropped had no open workflow.
      stop_tasks(tasks, Visit::Action::Drop);
      warn_of_waiting_entities();
    }
    return end_drop(timers, sends);
  }

  /// Drops a send that cannot exist, which fails below level 5 before any timer is gone.
  void require_droppable_sends() {
    const auto error = walk({.subject = Visit::Subject::Messages,
                             .action = Visit::Action::Drop,
                             .sequence = std::uint64_t{1} << 47},
                            [](const entities::Page&) { return false; });
    if (error && error->rejection) throw base::CannotStart(error->text);
  }

  int end_drop(bool timers, bool sends) const {
    if (kept_ > 0) return end_keeping();
    if (printer_.count() > 0) return end_items();
    if (!timers && !sends) return end_discarding();
    std::string what = timers && sends ? "timer or send" : timers ? "timer" : "send";
    if (options_.tasks) what += " or task";
    if (!options_.all)
      throw base::CannotStart(fmt::format(
          "no pending {} matches; if its handler has failed, see `ovid entities FILE {} parked`",
          what, options_.agent));
    if (!options_.json) print_result(fmt::format("no pending {} matches\n", what));
    return end_items();
  }

  std::string nothing_found() const {
    const std::string subject = base::shown(options_.subject);
    const bool has_id = filter_.sequence != 0;
    if (options_.action == EntitiesAction::Retry)
      return fmt::format("no parked event or task matches {}", subject);
    if (options_.tasks && !options_.method.empty())
      return fmt::format("no open task named {} matches", base::shown(options_.method));
    const bool refuses = options_.action == EntitiesAction::Refuse;
    if (options_.tasks || (refuses && has_id)) return "no open task matches " + subject;
    if (refuses)
      return fmt::format("no parked task matches {}; refuse another by its id, or all with --tasks",
                         subject);
    if (has_id) return "no task, send, timer or parked event matches " + subject;
    return fmt::format(
        "no parked event or task matches {}; to drop pending sends or timers, pass --sends or "
        "--timers, and for open tasks --tasks",
        subject);
  }

  const OperatorOptions& options_;
  CallClient client_;
  const Visit filter_;
  std::size_t items_max_ = std::numeric_limits<std::size_t>::max();  // of one visit
  ItemPrinter printer_{options_.json};
  std::size_t answered_ = 0;       // the dropped tasks and calls that workflows awaited
  std::uint64_t kept_ = 0;         // see Page::kept
  std::set<std::string> stopped_;  // the ids of the refused and dropped tasks
  Unanswered unanswered_;
  std::optional<DeliveryPause> pause_;
};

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
  if (!changes && options.all) return "--all applies only to retry, refuse and drop";
  if (options.action == EntitiesAction::Show && filter.key.empty()) return "show needs TYPE/KEY";
  if (options.action != EntitiesAction::Show &&
      (!options.table.empty() || !options.start.empty() || options.limit || options.reverse))
    return "--table, --start, --limit and --reverse apply only to show";
  if (!options.start.empty() && options.table.empty()) return "--start needs --table";
  if (options.action == EntitiesAction::Keys && filter.sequence != 0) return "keys takes a TYPE";
  if (options.action == EntitiesAction::Workflows && filter.sequence != 0)
    return "workflows takes a TYPE or TYPE/KEY";
  return {};
}

int run_entities(const OperatorOptions& options) {
  return EntitiesCommand(options).run();
}

std::string inspect_entities(const OperatorOptions& options) {
  return EntitiesCommand(options).inspect();
}

}  // namespace ovid::app
