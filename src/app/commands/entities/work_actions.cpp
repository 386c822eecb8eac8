#include "app/commands/entities/work_actions.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "app/commands/entities/entity_items.hpp"
#include "app/commands/entities/shard_client.hpp"
#include "app/commands/operate/progress.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/operator/applications.hpp"

namespace ovid::app {
namespace {

using entities::Item;
using entities::Visit;

constexpr const char* kDefaultRefusal = "refused by an operator";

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

class WorkActions {
 public:
  explicit WorkActions(const OperatorOptions& options) : options_(options), shards_(options) {}

  int run() {
    if (options_.action == EntitiesAction::Retry) return retry();
    if (options_.action == EntitiesAction::Refuse) return refuse_tasks();
    if (options_.sends || options_.timers || options_.tasks)
      return drop_pending(options_.timers, options_.sends);
    return filter_.sequence == 0 ? drop_parked() : drop_by_id();
  }

 private:
  bool selects_open_tasks() const { return options_.tasks || filter_.sequence != 0; }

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

  void print_item(Visit::Subject subject, const Item& item, const char* verb = "") {
    printer_.print(item_json(subject, item), verb + item_line(subject, item));
  }

  /// Drops or refuses items, and prints them. Returns their number.
  std::size_t discard(const Visit& request) {
    const std::size_t before = printer_.count();
    const bool is_refusal = request.action == Visit::Action::Refuse;
    shards_.visit(request, [&](const Item& item) {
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

  /// The outcome of a retry so far.
  struct Remainder {
    std::vector<Item> events{};  // The parked events.
    std::vector<Item> tasks{};   // The parked tasks.
    std::vector<Item> open{};    // the retried tasks that have not ended, and are not parked
  };

  Remainder remainder(const std::set<std::string>& retried) {
    Remainder left;
    // The tasks come first, because one that ends meanwhile may leave a parked result.
    shards_.visit(
        retried.empty() ? shards_.parked_tasks() : shards_.request_for(Visit::Subject::Tasks),
        [&](Item& task) {
          if (task.is_parked || retried.contains(task.task_id))
            (task.is_parked ? left.tasks : left.open).push_back(std::move(task));
        });
    left.events = shards_.items(shards_.request_for(Visit::Subject::Parked));
    return left;
  }

  int retry() {
    const std::vector<Item> tasks = shards_.items(shards_.parked_tasks());
    if (!tasks.empty()) {
      print_error(
          "warning: a parked task runs again from its start; if it was parked for its result, "
          "its work was done and is now repeated\n");
      if (filter_.sequence == 0 && !options_.yes && is_interactive())
        require_confirmation(fmt::format("Retry {}?", parked_work(0, tasks.size())));
    }
    const std::size_t events =
        shards_.items(shards_.request_for(Visit::Subject::Parked, Visit::Action::Retry)).size();
    std::set<std::string> retried;
    for (const Item& task : tasks)
      shards_.visit(request_for(task, Visit::Action::Retry),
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
    const std::vector<Item> tasks = shards_.items(shards_.parked_tasks());
    if (const std::size_t events = options_.yes ? 0 : shards_.count_of(Visit::Subject::Parked);
        !options_.yes && events + tasks.size() > 0)
      require_confirmation(fmt::format("Drop {} for good?", parked_work(events, tasks.size())));
    discard(shards_.request_for(Visit::Subject::Parked, Visit::Action::Drop));
    for (const Item& task : tasks) discard(request_for(task, Visit::Action::Drop));
    if (const std::size_t open = shards_.count_of(Visit::Subject::Tasks); open > 0)
      print_error(
          fmt::format("warning: keeping {}; refuse or drop a task by its id, or all with --tasks\n",
                      base::counted(open, "open task")));
    return end_discarding();
  }

  int drop_by_id() {
    const bool is_timer = shards_.count_of(Visit::Subject::Timers) > 0;
    if (is_timer || shards_.count_of(Visit::Subject::Messages) > 0)
      return drop_pending(is_timer, !is_timer);
    if (!options_.yes && is_interactive())
      for (const Item& task : shards_.items(Visit::Subject::Tasks)) {
        if (task.otherwise.empty()) continue;
        const std::string entity = base::on_one_line(entities::path_of(task.entity));
        if (confirms(fmt::format("{} waits for this task. Refuse it instead, which calls `{}`?",
                                 entity, base::on_one_line(task.otherwise))))
          return refuse_tasks();
        require_confirmation(fmt::format("Drop it without telling {}?", entity));
      }
    for (const Visit::Subject subject : {Visit::Subject::Parked, Visit::Subject::Tasks})
      discard(shards_.request_for(subject, Visit::Action::Drop));
    return end_discarding();
  }

  int refuse_tasks() {
    const std::vector<Item> tasks = shards_.items(
        selects_open_tasks() ? shards_.request_for(Visit::Subject::Tasks) : shards_.parked_tasks());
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
    if (const std::size_t left = options_.tasks ? shards_.count_of(Visit::Subject::Tasks) : 0;
        left > 0)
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
    if (shards_.kept() > 0) return end_keeping();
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
        base::counted(shards_.kept(), "event"), options_.agent);
    if (printer_.count() == 0) throw base::CannotStart(text);
    print_error("warning: " + with_complete_commands(text, options_) + "\n");
    return end_items();
  }

  /// Returns false if there is nothing to ask about. Throws unless the operator agrees.
  bool confirm_drop(bool timers, bool sends, const std::vector<Item>& tasks) {
    const std::size_t due = timers ? shards_.count_of(Visit::Subject::Timers) : 0;
    const std::size_t unsent = sends ? shards_.count_of(Visit::Subject::Messages) : 0;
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
    const auto tasks = options_.tasks ? shards_.items(Visit::Subject::Tasks) : std::vector<Item>();
    // What arises after an empty count has not been confirmed.
    if (filter_.sequence == 0 && !options_.yes && !confirm_drop(timers, sends, tasks))
      return end_drop(timers, sends);
    if (sends && timers) require_droppable_sends();
    if (sends) shards_.pause(true);
    // Timers go first, because one that fires meanwhile may send.
    if (timers) discard(shards_.request_for(Visit::Subject::Timers, Visit::Action::Drop));
    if (sends && discard(shards_.request_for(Visit::Subject::Messages, Visit::Action::Drop)) > 0)
      print_error(
          "warning: a send that had arrived, or was in flight, may still take effect; check its "
          "receiver\n");
    shards_.pause(false);
    if (sends && filter_.sequence == 0 && shards_.kept() == 0)
      if (const std::size_t left = shards_.count_of(Visit::Subject::Messages); left > 0)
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
    const auto error = shards_.walk({.subject = Visit::Subject::Messages,
                                     .action = Visit::Action::Drop,
                                     .sequence = std::uint64_t{1} << 47},
                                    [](const entities::Page&) { return false; });
    if (error && error->rejection) throw base::CannotStart(error->text);
  }

  int end_drop(bool timers, bool sends) const {
    if (shards_.kept() > 0) return end_keeping();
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
  ShardClient shards_;
  const Visit& filter_ = shards_.filter();
  ItemPrinter printer_{options_.json};
  std::size_t answered_ = 0;       // the dropped tasks and calls that workflows awaited
  std::set<std::string> stopped_;  // the ids of the refused and dropped tasks
  Unanswered unanswered_;
};

}  // namespace

int resolve_work(const OperatorOptions& options) {
  return WorkActions(options).run();
}

}  // namespace ovid::app
