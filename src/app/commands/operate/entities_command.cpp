#include "app/commands/operate/entities_command.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "app/commands/operate/delivery_pause.hpp"
#include "app/commands/operate/entity_pages.hpp"
#include "app/commands/operate/progress.hpp"
#include "cli/results.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "drivers/net/now.hpp"
#include "entities/requests.hpp"
#include "server/service/call_client.hpp"

namespace ovid::app {
namespace {

using entities::Item;
using entities::Visit;
using ItemJson = nlohmann::ordered_json;

constexpr std::chrono::seconds kRetryPatience{10};
constexpr std::chrono::milliseconds kRetryPollInterval{50};
constexpr std::size_t kInspectedItemsMax = 1000;
/// A shard serves nothing while a handler hangs, and a drop has to outlast that.
constexpr std::chrono::minutes kDropTimeout{2};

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

std::string id_of(const Item& item) {
  if (item.sequence == 0) return {};  // A box of 0.5.0 gives its timers none.
  return fmt::format("{}-{}", entities::partition_of(item.entity.key), item.sequence);
}

std::string date_of(base::Duration unix_time) {
  const std::time_t seconds = std::chrono::floor<std::chrono::seconds>(unix_time).count();
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(seconds));
}

std::string cause_of(const Item& parked) {
  using Cause = entities::Event::Cause;
  return parked.cause == Cause::Send ? "send" : parked.cause == Cause::Timer ? "timer" : "result";
}

ItemJson text_or_null(const std::string& text) {
  return text.empty() ? ItemJson() : ItemJson(text);
}

ItemJson json_of(const entities::EntityId& entity) {
  return {{"type", entity.type}, {"key", entity.key}};
}

ItemJson json_of(Visit::Subject subject, const Item& item) {
  if (subject == Visit::Subject::Entities) return json_of(item.entity);
  ItemJson json = ItemJson::object();
  json["id"] = text_or_null(id_of(item));
  json["entity"] = json_of(item.entity);
  json[subject == Visit::Subject::Tasks ? "task" : "method"] = item.method;
  json["arguments"] = item.json;
  if (subject == Visit::Subject::Timers) json["due"] = date_of(item.unix_time);
  if (subject == Visit::Subject::Messages) json["to"] = json_of(item.peer);
  if (subject == Visit::Subject::Tasks)
    json.update({{"task_id", item.task_id}, {"failures", item.failures}});
  if (subject == Visit::Subject::Parked)
    json.update(
        {{"cause", cause_of(item)},
         {"from", item.cause == entities::Event::Cause::Send ? json_of(item.peer) : ItemJson()}});
  if (subject == Visit::Subject::Tasks || subject == Visit::Subject::Parked)
    json.update({{"since", date_of(item.unix_time)}, {"error", text_or_null(item.error)}});
  return json;
}

std::string line_of(Visit::Subject subject, const Item& item) {
  const std::string entity = entities::path_of(item.entity);
  const std::string date = date_of(item.unix_time);
  switch (subject) {
    case Visit::Subject::Entities:
      return entity;
    case Visit::Subject::Timers:
      return fmt::format("{}  {}/{} {}, due {}", id_of(item), entity, item.method, item.json, date);
    case Visit::Subject::Messages:
      return fmt::format("{}  {}/{} {}, from {}", id_of(item), entities::path_of(item.peer),
                         item.method, item.json, entity);
    case Visit::Subject::Tasks:
      return fmt::format(
          "{}  {} {} of {}, since {}{}", id_of(item), item.method, item.json, entity, date,
          item.failures == 0
              ? ""
              : fmt::format(", after {}: {}", base::counted(item.failures, "attempt"), item.error));
    case Visit::Subject::Parked:
      break;
  }
  const bool is_send = item.cause == entities::Event::Cause::Send;
  return fmt::format("{}  {}/{} {}, a {}{}, since {}: {}", id_of(item), entity, item.method,
                     item.json, cause_of(item),
                     is_send ? " from " + entities::path_of(item.peer) : "", date,
                     item.error.empty() ? "waits behind an earlier one" : item.error);
}

std::string dumped(const ItemJson& json) {
  return json.dump(-1, ' ', false, ItemJson::error_handler_t::replace);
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
      case EntitiesAction::Retry:
        return retry();
      case EntitiesAction::Drop:
        if (options_.sends || options_.timers) return drop_pending(options_.timers, options_.sends);
        return filter_.sequence == 0 ? drop() : drop_by_id();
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
    // The state stays a string, because parsing it would round large integers.
    if (shows_entity)
      for (const Item& stored : items(Visit::Subject::Entities))
        json.update({{"state", stored.json}, {"version", stored.version}});
    for (const ItemList& list : kItemLists)
      if (shows_entity || list.subject == listed)
        for (const Item& item : items(list.subject))
          json[list.name].push_back(json_of(list.subject, item));
    return dumped(json);
  }

 private:
  /// The work that a drop is meant to stop may keep the shard too busy for the first attempts.
  cluster::Result call(const std::string& text) {
    if (options_.action != EntitiesAction::Drop) return client_.call(options_.agent, text);
    for (const base::Time end = net::now() + kRetryPatience;;) {
      if (pause_) pause_->renew();
      cluster::Result result = client_.call(options_.agent, text, kDropTimeout);
      if (result.outcome != cluster::Outcome::NotExecuted || net::now() >= end) return result;
      std::this_thread::sleep_for(kRetryPollInterval);
    }
  }

  std::optional<PageError> walk(const Visit& request,
                                const std::function<bool(entities::Page&)>& take) {
    return walk_pages(
        request, [this](const std::string& text, entities::Partition) { return call(text); }, take);
  }

  void visit(const Visit& request, const std::function<void(Item&)>& take) {
    std::size_t count = 0;
    const auto error = walk(request, [&](entities::Page& page) {
      for (Item& item : page.items) {
        if (!has_method(item, request.method)) continue;  // A box of 0.5.0 does not select.
        take(item);
        if (++count == items_max_) return false;
      }
      return true;
    });
    if (!error) return;
    if (error->is_rejection) throw base::CannotStart(error->text);
    throw base::CannotStart((request.action == Visit::Action::List
                                 ? "the list is incomplete: "
                                 : "the work may be incomplete: ") +
                            error->text);
  }

  void visit(Visit::Subject subject, Visit::Action action, const std::function<void(Item&)>& take) {
    Visit request = filter_;
    request.subject = subject;
    request.action = action;
    request.method = options_.method;
    visit(request, take);
  }

  std::vector<Item> items(Visit::Subject subject, Visit::Action action = Visit::Action::List) {
    std::vector<Item> all;
    visit(subject, action, [&](Item& item) { all.push_back(std::move(item)); });
    return all;
  }

  std::size_t count_of(Visit::Subject subject) {
    std::size_t count = 0;
    visit(subject, Visit::Action::List, [&](const Item&) { ++count; });
    return count;
  }

  /// Prints the items as they arrive, because there may be millions. Returns their number.
  std::size_t print_items(Visit::Subject subject, Visit::Action action) {
    const std::size_t before = printed_;
    const std::string verb = action == Visit::Action::Drop ? "dropped " : "";
    visit(subject, action, [&](const Item& item) {
      print_result(options_.json ? (printed_ == 0 ? "[\n" : ",\n") + dumped(json_of(subject, item))
                                 : verb + base::on_one_line(line_of(subject, item)) + "\n");
      ++printed_;
    });
    return printed_ - before;
  }

  int end_items() const {
    if (options_.json) print_result(printed_ == 0 ? "[]\n" : "\n]\n");
    return 0;
  }

  int list(Visit::Subject subject) {
    print_items(subject, Visit::Action::List);
    return end_items();
  }

  int show() {
    const std::vector<Item> stored = items(Visit::Subject::Entities);
    const std::string state = stored.empty() ? "null" : stored[0].json;
    ItemJson json = json_of({filter_.type, filter_.key});
    json["version"] = stored.empty() ? ItemJson() : ItemJson(stored[0].version);
    std::string text = stored.empty() ? "" : "state: " + base::on_one_line(state) + "\n";
    for (const auto& [subject, list, label] : kItemLists) {
      json[list] = ItemJson::array();
      for (const Item& item : items(subject)) {
        json[list].push_back(json_of(subject, item));
        text += fmt::format("{}: {}\n", label, base::on_one_line(line_of(subject, item)));
      }
    }
    if (text.empty()) throw base::CannotStart(base::shown(options_.subject) + " does not exist");
    // The state is not parsed, which would round large integers.
    if (options_.json) text = dumped(json).insert(1, "\"state\":" + state + ",") + "\n";
    print_result(text);
    return 0;
  }

  int retry() {
    const std::size_t released = items(Visit::Subject::Parked, Visit::Action::Retry).size();
    if (released == 0 && !options_.all) throw base::CannotStart(nothing_found());
    std::vector<Item> left = items(Visit::Subject::Parked);
    for (const base::Time end = net::now() + kRetryPatience; has_runnable(left) && net::now() < end;
         left = items(Visit::Subject::Parked))
      std::this_thread::sleep_for(kRetryPollInterval);
    ItemJson json{{"retried", released}, {"parked", ItemJson::array()}};
    std::string text;
    for (const Item& item : left) {
      json["parked"].push_back(json_of(Visit::Subject::Parked, item));
      text += base::on_one_line(line_of(Visit::Subject::Parked, item)) + "\n";
    }
    text += fmt::format("retried {}; {} still parked{}\n", base::counted(released, "event"),
                        left.size(), has_runnable(left) ? ", of which some have yet to run" : "");
    print_result(options_.json ? dumped(json) + "\n" : text);
    return left.empty() ? 0 : 1;
  }

  int drop() {
    std::vector<Visit::Subject> subjects{Visit::Subject::Parked};
    if (filter_.sequence != 0) {
      subjects.push_back(Visit::Subject::Tasks);
    } else if (!options_.yes) {
      if (const std::size_t count = items(Visit::Subject::Parked).size(); count > 0)
        require_confirmation(
            fmt::format("Drop {} for good?", base::counted(count, "parked event")));
    }
    ItemJson json = ItemJson::array();
    for (const Visit::Subject subject : subjects)
      visit(subject, Visit::Action::Drop, [&](const Item& item) {
        json.push_back(json_of(subject, item));
        if (!options_.json)
          print_result("dropped " + base::on_one_line(line_of(subject, item)) + "\n");
      });
    if (const std::size_t tasks = filter_.sequence == 0 ? items(Visit::Subject::Tasks).size() : 0)
      print_error(fmt::format("warning: keeping {}; drop a task by its id\n",
                              base::counted(tasks, "open task")));
    if (json.empty() && !options_.all) throw base::CannotStart(nothing_found());
    if (options_.json)
      print_result(dumped(json) + "\n");
    else if (json.empty())
      print_result("nothing is parked\n");
    return 0;
  }

  int drop_by_id() {
    const bool is_timer = count_of(Visit::Subject::Timers) > 0;
    if (is_timer || count_of(Visit::Subject::Messages) > 0)
      return drop_pending(is_timer, !is_timer);
    return drop();
  }

  int drop_pending(bool timers, bool sends) {
    if (filter_.sequence == 0 && !options_.yes) {
      const std::size_t due = timers ? count_of(Visit::Subject::Timers) : 0;
      const std::size_t unsent = sends ? count_of(Visit::Subject::Messages) : 0;
      // What arises after the count has not been confirmed.
      if (due + unsent == 0) return end_drop(timers, sends);
      require_confirmation(fmt::format("Drop {}{}{} for good, and any that arise meanwhile?",
                                       timers ? base::counted(due, "timer") : "",
                                       timers && sends ? " and " : "",
                                       sends ? base::counted(unsent, "send") : ""));
    }
    if (sends && timers) require_droppable_sends();
    if (sends) pause_.emplace(client_, options_.agent);
    // Timers go first, because one that fires meanwhile may send.
    if (timers) print_items(Visit::Subject::Timers, Visit::Action::Drop);
    if (sends && print_items(Visit::Subject::Messages, Visit::Action::Drop) > 0)
      print_error("warning: a send that had arrived, or was in flight, may still take effect\n");
    pause_.reset();
    if (sends && filter_.sequence == 0)
      if (const std::size_t left = count_of(Visit::Subject::Messages); left > 0)
        print_error(fmt::format("warning: {} arose meanwhile; if a loop survives, drop again\n",
                                base::counted(left, "matching send")));
    return end_drop(timers, sends);
  }

  /// Drops a send that cannot exist, which fails below level 5 before any timer is gone.
  void require_droppable_sends() {
    const auto error = walk({.subject = Visit::Subject::Messages,
                             .action = Visit::Action::Drop,
                             .sequence = std::uint64_t{1} << 47},
                            [](const entities::Page&) { return false; });
    if (error && error->is_rejection) throw base::CannotStart(error->text);
  }

  int end_drop(bool timers, bool sends) const {
    if (printed_ > 0) return end_items();
    const char* const what = timers && sends ? "timer or send" : timers ? "timer" : "send";
    if (!options_.all)
      throw base::CannotStart(fmt::format(
          "no pending {} matches; if its handler has failed, see `ovid entities FILE {} parked`",
          what, options_.agent));
    if (!options_.json) print_result(fmt::format("no pending {} matches\n", what));
    return end_items();
  }

  std::string nothing_found() const {
    const std::string subject = base::shown(options_.subject);
    if (options_.action != EntitiesAction::Drop) return "no parked event matches " + subject;
    if (filter_.sequence != 0) return "no parked event, task, send or timer matches " + subject;
    return fmt::format("no parked event matches {}; --sends and --timers drop those", subject);
  }

  const OperatorOptions& options_;
  CallClient client_;
  const Visit filter_;
  std::size_t items_max_ = std::numeric_limits<std::size_t>::max();  // of one visit
  std::size_t printed_ = 0;
  std::optional<DeliveryPause> pause_;
};

}  // namespace

std::string entities_usage_error(const OperatorOptions& options) {
  const auto parsed = filter_of(options.subject);
  if (const auto* error = std::get_if<std::string>(&parsed)) return *error;
  const Visit& filter = std::get<Visit>(parsed);
  const bool changes =
      options.action == EntitiesAction::Retry || options.action == EntitiesAction::Drop;
  const bool drops_pending = options.sends || options.timers;
  if (drops_pending && options.action != EntitiesAction::Drop)
    return "--sends and --timers apply only to drop";
  if (!options.method.empty() && !drops_pending && options.action != EntitiesAction::Sends &&
      options.action != EntitiesAction::Timers)
    return "--method applies only to sends, timers, drop --sends and drop --timers";
  if (changes && (options.subject.empty() ? !options.all && options.method.empty() : options.all))
    return "name an id, TYPE/KEY or TYPE, or else pass --all";
  if (!changes && options.all) return "--all applies only to retry and drop";
  if (options.action == EntitiesAction::Show && filter.key.empty()) return "show needs TYPE/KEY";
  if (options.action == EntitiesAction::Keys && filter.sequence != 0) return "keys takes a TYPE";
  return {};
}

int run_entities(const OperatorOptions& options) {
  return EntitiesCommand(options).run();
}

std::string inspect_entities(const OperatorOptions& options) {
  return EntitiesCommand(options).inspect();
}

}  // namespace ovid::app
