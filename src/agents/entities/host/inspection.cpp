#include "agents/entities/host/inspection.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/host/decisions.hpp"
#include "agents/entities/host/task_steps.hpp"
#include "agents/entities/host/tombstones.hpp"
#include "agents/entities/json/parts.hpp"
#include "agents/entities/workflows/history_steps.hpp"
#include "agents/entities/workflows/workflow_steps.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {
namespace {

using Subject = Visit::Subject;
using Action = Visit::Action;

constexpr std::size_t kPageBytes = std::size_t{256} << 10;
constexpr int kRecordsPerPage = 4096;
/// A slow step leaves the changes after these to the next page.
constexpr std::size_t kChangesPerPageMin = 256;
constexpr std::size_t kReadBytesPerPage = std::size_t{16} << 20;
constexpr std::size_t kShownArgumentsBytes = 4096;
constexpr std::size_t kWrittenBytesPerPage = std::size_t{2} << 20;
constexpr std::size_t kAbridgedValueBytes = 256;
constexpr std::size_t kListedReasonBytes = 400;

/// A request may have any number for its action and its subject.
bool is_applicable(const Visit& visit) {
  const Action action = visit.action;
  switch (visit.subject) {
    case Subject::Entities:
      return action == Action::List ||
             (action == Action::Refuse && (visit.only_open || !visit.key.empty())) ||
             (action == Action::Forget && visit.only_finished && !visit.only_open);
    case Subject::Timers:
      return action == Action::List || action == Action::Drop;
    case Subject::Messages:
      return action == Action::List || action == Action::Drop || action == Action::Refuse;
    case Subject::Tasks:
      return action <= Action::Refuse;
    case Subject::Parked:
      return action == Action::List || action == Action::Drop || action == Action::Retry;
  }
  return false;
}

/// A timer has no sequence number, so it gets a hash of its key, which is higher than all of them.
std::uint64_t timer_sequence(std::string_view key) {
  constexpr std::uint64_t kLeast = std::uint64_t{1} << 48;
  return kLeast + base::text_hash(key) % kLeast;
}

/// Reads one record of the subject, with the stored names.
std::optional<Item> item_of(const table::Table& table, Subject subject, table::Table::Entry entry,
                            std::uint64_t code) {
  if (subject == Subject::Entities) {
    auto state = cluster::decode_stored<StoredState>(entry.value);
    const EntityId entity = entity_in(entry.key);
    return Item{.entity = entity,
                .json = std::move(state.json),
                .version = state.version,
                .is_parked = state.wait && table.first(prefix_of(Space::Parked, entity)),
                .wait = std::move(state.wait),
                .end = state.end.empty() ? std::nullopt : std::optional(state.end)};
  }
  if (subject == Subject::Timers) {
    const Event timer = timer_in(entry.key);
    return Item{.entity = timer.entity,
                .sequence = timer_sequence(entry.key),
                .method = timer.method,
                .json = timer.arguments,
                .unix_time = cluster::decode_stored<StoredTimer>(entry.value).unix_time};
  }
  if (subject == Subject::Parked) {
    const auto parked = cluster::decode_stored<Parked>(entry.value);
    const Event& event = parked.message.event;
    return Item{.entity = event.entity,
                .sequence = sequence_in(entry.key),
                .cause = event.cause,
                .peer = parked.message.from,
                .method = event.method,
                .json = event.arguments,
                .version = parked.message.version,
                .unix_time = parked.unix_time,
                .error = parked.error,
                .is_pending = parked.code == 0,
                .is_awaited = event.reply_to.has_value()};
  }
  const auto outgoing = cluster::decode_stored<Outgoing>(entry.value);
  if (const auto* message = std::get_if<Message>(&outgoing)) {
    if (subject != Subject::Messages) return std::nullopt;
    return Item{.entity = message->from,
                .sequence = message->sequence,
                .peer = message->event.entity,
                .method = message->event.method,
                .json = message->event.arguments,
                .version = message->version,
                .is_awaited = message->event.reply_to.has_value()};
  }
  if (subject != Subject::Tasks) return std::nullopt;
  const auto& open = std::get<OpenTask>(outgoing);
  const std::uint64_t sequence = sequence_in(entry.key);
  const TaskProgress progress =
      read_record<TaskProgress>(table, task_key(open.entity, sequence)).value_or(TaskProgress{});
  const auto waiting = [&](const std::optional<Continuation>& next) {
    return next && !progress.is_orphan && !is_hidden(next->method) ? next->method : "";
  };
  return Item{
      .entity = open.entity,
      .sequence = sequence,
      .method = open.task.name,
      .json = open.task.arguments,
      .unix_time = open.unix_time,
      .task_id = open.id,
      .failures = progress.failures,
      .error = progress.error,
      .is_parked = progress.is_parked(code),
      .then = waiting(open.task.then),
      .otherwise = waiting(open.task.otherwise),
      .is_awaited = open.task.then && is_hidden(open.task.then->method) && !progress.is_orphan};
}

/// The code may have lost a type of which entities or parked events remain.
bool has_records_of(const table::Table& table, const std::string& type) {
  for (std::size_t each = 0; each < kPartitions; ++each)
    for (const Space space : {Space::Entity, Space::Parked})
      if (table.first(prefix_of(space, static_cast<Partition>(each)) + type + '\0')) return true;
  return false;
}

EntryPage entries_of(const Tables& tables, const EntrySelection& selection) {
  Tables::Range range = Tables::Range::of_prefix(entry_name(selection.table, {}));
  EntryPage page{.count = tables.count(range)};
  range.from = entry_name(selection.table, selection.from);
  if (!selection.before.empty()) range.before = entry_name(selection.table, selection.before);
  std::size_t bytes = 0;
  tables.visit(range, selection.reverse, [&](const Tables::Entry& each) {
    if (page.entries.size() == selection.limit) return false;
    bytes += each.key.size() + each.value.json.size();
    page.is_cut = !page.entries.empty() &&
                  (bytes > kPageBytes || std::ssize(page.entries) == kRecordsPerPage);
    if (!page.is_cut) page.entries.emplace_back(each.key, each.value);
    return !page.is_cut;
  });
  return page;
}

/// With its reserve or its history, a workflow can be larger than a reply.
void fit_into_reply(Item& shown) {
  const auto excess = [&] {
    return std::max(cluster::encode(shown).size(), kJsonBytesMax) - kJsonBytesMax;
  };
  const auto abridge_history = [&] {
    if (!shown.history || excess() == 0) return;
    const std::size_t bytes = cluster::encode(*shown.history).size();
    shown.history->abridge(bytes - std::min(bytes, excess()));
  };
  if (shown.end) abridge_history();
  if (excess() > 0) shown.workflow.value().abridge(kAbridgedValueBytes);
  abridge_history();
  if (excess() > 0) shown.json = "{}";
  if (excess() > 0) shown.history.reset();
}

class Visitor {
 public:
  Visitor(ShardStep& step, const Visit& visit)
      : step_(step),
        records_(step.records()),
        visit_(visit),
        schema_(step.records().schema()),
        type_(visit.type) {
    if (const Schema::Type* known = schema_.type_named(type_)) type_ = known->stored_name;
  }

  Page run() {
    const bool has_one_partition = !visit_.key.empty() || visit_.sequence != 0;
    const std::size_t end = has_one_partition ? visit_.partition + std::size_t{1} : kPartitions;
    for (std::size_t at = visit_.partition; at < end && !page_.partition; ++at) {
      const auto partition = static_cast<Partition>(at);
      if (!records_.serves(partition))
        page_.partition = partition;
      else if (visit_.entries && !visit_.key.empty())
        page_.table = entries_of(tables_of(records_.table(), {type_, visit_.key}), *visit_.entries);
      else
        scan_partition(partition, at == visit_.partition ? visit_.from : std::string());
    }
    if (visit_.subject == Subject::Parked && visit_.action != Action::List && !page_.items.empty())
      records_.review_parked();
    return std::move(page_);
  }

 private:
  bool is_indexed() const { return visit_.subject == Subject::Entities && visit_.only_open; }

  /// With both a cursor and a sequence, a visit selects the tasks from the one up to the other.
  bool is_range() const {
    return visit_.subject == Subject::Tasks && visit_.sequence != 0 && !visit_.from.empty();
  }

  std::string prefix(Partition partition) const {
    constexpr std::array kSpaces{Space::Entity, Space::Timer, Space::Outbox, Space::Outbox,
                                 Space::Parked};
    const Space space =
        is_indexed() ? Space::OpenWorkflow : kSpaces.at(static_cast<std::size_t>(visit_.subject));
    std::string bytes = prefix_of(space, partition);
    if (space == Space::Outbox && visit_.sequence != 0 && !is_range())
      return outbox_key(partition, visit_.sequence);
    if (space == Space::Outbox || type_.empty()) return bytes;
    (bytes += type_) += '\0';
    if (!visit_.key.empty()) (bytes += visit_.key) += '\0';
    return bytes;
  }

  /// A search for finished workflows skips the types of plain entities.
  void scan_partition(Partition partition, std::string from) {
    const std::string all = prefix(partition);
    if (visit_.subject != Subject::Entities || !visit_.only_finished || !type_.empty())
      return scan(all, from);
    while (!page_.partition) {
      const auto next = records_.table().first(all, from);
      if (!next) return;
      const std::string type = entity_in(next->key).type;
      const std::string of_type = all + type + '\0';
      if (may_be_workflow(type)) scan(of_type, from);
      from = after_prefix(of_type);
    }
  }

  void scan(const std::string& key_prefix, const std::string& from) {
    const table::Table table = records_.table();  // a copy, because the actions change it
    table.scan(key_prefix, from, [&](table::Table::Entry entry) {
      if (is_range() && sequence_in(entry.key) > visit_.sequence) return false;
      // Dropping a `#forget` also removes the other parked timers and results of its workflow.
      if (visit_.subject == Subject::Parked && !records_.table().find(entry.key)) return true;
      if (++visited_ > kRecordsPerPage || is_page_full()) {
        page_.partition = partition_in(entry.key);
        page_.from = entry.key;
        if (visit_.action == Action::Drop && visit_.subject == Subject::Parked)
          hold_back(table, entry);
        return false;
      }
      if (is_indexed()) {
        // A salvage may have kept a key of the index without its state.
        const auto state = table.find(prefix_of(Space::Entity, entity_in(entry.key)));
        if (!state) return true;
        entry.value = *state;
      }
      read_ += entry.key.size() + entry.value.size();
      auto item = item_of(table, visit_.subject, entry, records_.host().code);
      if (visit_.subject == Subject::Entities && (visit_.only_finished || !visit_.key.empty()))
        read_end(item.value());
      if (!item || !matches(*item)) return true;
      Item shown = with_current_names(*item);
      if (!has_method(shown, visit_.method)) return true;
      if (is_kept(table, *item)) {
        ++page_.kept;
        return true;
      }
      if (visit_.action != Action::List) act(entry, *item);
      if (visit_.subject == Subject::Entities && !visit_.key.empty() && !type_.empty())
        read_workflow(*item, shown);
      if (shown.wait) shown.wait->text = current_wait_text(*item);
      add(std::move(shown));
      return true;
    });
  }

  bool is_page_full() const {
    return bytes_ >= kPageBytes || read_ >= kReadBytesPerPage ||
           records_.written_bytes() >= kWrittenBytesPerPage ||
           (visit_.action != Action::List && page_.items.size() >= kChangesPerPageMin &&
            records_.access().is_overdue());
  }

  /// The event on which a page ends may now be first in its queue, and must not run before the next
  /// page drops it.
  void hold_back(const table::Table& table, table::Table::Entry entry) {
    auto parked = cluster::decode_stored<Parked>(entry.value);
    const Event& event = parked.message.event;
    if (parked.code != 0 || visit_.sequence != 0 ||
        is_needed(table, {.entity = event.entity, .method = event.method}))
      return;
    parked.code = records_.host().code;
    parked.error = "the command that drops it has not finished";
    records_.put(std::string(entry.key), parked);
  }

  /// Returns whether a workflow might wait for ever, or never be forgotten, without this item. A
  /// pending call cannot be answered instead, because it may have taken effect.
  bool is_needed(const table::Table& table, const Item& item) const {
    if (visit_.subject == Subject::Tasks) return false;
    const bool is_open = table.find(prefix_of(Space::OpenWorkflow, item.entity)).has_value();
    if (visit_.subject == Subject::Parked) return is_hidden(item.method) && is_open;
    return is_hidden(item.method) || (item.is_awaited && is_open);
  }

  /// Returns whether the action has to leave the item as it is.
  bool is_kept(const table::Table& table, const Item& item) const {
    if (visit_.action == Action::Forget)
      return forgets_too_early(records_, {Event::Cause::Timer, item.entity, kForgetMethod}) ||
             (visit_.key.empty() && keeps_its_key(records_, item.entity));
    return (visit_.action == Action::Drop ||
            (visit_.action == Action::Refuse && visit_.subject == Subject::Messages)) &&
           is_needed(table, item);
  }

  std::string current_wait_text(const Item& open) const {
    // Most workflows are in no `gather`, and a list need not parse their journals.
    if (open.json.find(R"("gather")") == std::string::npos) return open.wait.value().text;
    std::string state = open.json;
    WorkflowRecord record = take_workflow_record(state).value_or(WorkflowRecord{});
    record.use_current_names(schema_, open.entity.type);
    return record.current_wait_text(open.wait.value().text);
  }

  void read_workflow(const Item& stored, Item& shown) const {
    shown.workflow = take_workflow_record(shown.json);
    if (!shown.workflow) return;
    shown.workflow->use_current_names(schema_, stored.entity.type);
    const auto timer = records_.get<StoredTimer>(timer_key(stored.entity, kForgetMethod, "[]"));
    if (timer) shown.unix_time = timer->unix_time;
    records_.table().scan(prefix_of(Space::WaitingSignal, stored.entity), {},
                          [&](table::Table::Entry) { return ++shown.waiting_signals != 0; });
    // An item with a wait has a stored history if this visit has terminated it.
    shown.history = records_.get<WorkflowHistory>(prefix_of(Space::History, stored.entity));
    if (!shown.history && stored.wait)
      shown.history = history_so_far(records_, stored.entity, *shown.workflow);
    if (shown.history) shown.history->run.use_current_names(schema_, stored.entity.type);
    fit_into_reply(shown);
  }

  bool may_be_workflow(const std::string& stored_type) const {
    const Schema::Type* const type = schema_.stored_type(stored_type);
    return !type || type->is_workflow;
  }

  /// Leaves `end` with a value exactly if this is a finished workflow.
  void read_end(Item& item) const {
    if (!may_be_workflow(item.entity.type)) return item.end.reset();
    if (!item.end && !item.wait && OpenWait(item.json).has_ended())
      item.end = {workflow_outcome_in(item.json)};
    if (item.end && item.end->outcome != WorkflowOutcome::Returned)
      item.error = base::truncated(json_string(workflow_refusal(item.json)), kListedReasonBytes);
  }

  bool is_selected(const WorkflowEnd& end) const {
    return (visit_.outcomes.empty() || std::ranges::count(visit_.outcomes, end.outcome) > 0) &&
           end.unix_time >= visit_.ended_from &&
           end.unix_time < visit_.ended_before.value_or(base::Duration::max());
  }

  bool matches(const Item& item) const {
    // New code may have made a plain entity of a workflow, whose wait remains until its next step.
    if (is_indexed() && !(item.wait && is_open_workflow(item.json))) return false;
    const bool releases =
        visit_.subject == Subject::Entities && visit_.action == Action::Refuse && !is_indexed();
    if ((releases || visit_.only_finished) && !(item.end && is_selected(*item.end))) return false;
    if (releases && !keeps_its_key(records_, item.entity)) return false;
    if (visit_.subject == Subject::Messages && visit_.action == Action::Refuse) {
      const Schema::Method* const method = schema_.stored_method(item.peer.type, item.method);
      if (item.peer.type != item.entity.type || !method || !method->starts_workflow) return false;
    }
    if (visit_.subject == Subject::Tasks && !item.is_parked &&
        (visit_.only_parked || visit_.action == Action::Retry))
      return false;
    return (type_.empty() || item.entity.type == type_) &&
           (visit_.key.empty() || item.entity.key == visit_.key) &&
           (visit_.sequence == 0 || is_range() || item.sequence == visit_.sequence);
  }

  void act(table::Table::Entry entry, const Item& item) {
    std::string key(entry.key);
    if (visit_.action == Action::Forget) return forget_workflow(step_, item.entity);
    if (visit_.subject == Subject::Entities)
      return is_indexed() ? terminate_workflow(step_, item.entity, visit_.reason)
                          : release_key(step_, item.entity);
    if (visit_.subject == Subject::Messages)
      return drop_send(records_, step_.output(),
                       std::get<Message>(cluster::decode_stored<Outgoing>(entry.value)));
    if (visit_.subject == Subject::Timers) {
      bytes_ += key.size();
      records_.remove_timer(key);
      return step_.output().observe(
          {Observation::Kind::Dropped, {.event = timer_in(key), .from = item.entity}});
    }
    if (visit_.subject == Subject::Tasks) {
      const auto open = std::get<OpenTask>(cluster::decode_stored<Outgoing>(entry.value));
      if (visit_.action == Action::Drop) return drop_task(step_, open, item.sequence);
      if (visit_.action == Action::Retry) return retry_task(step_, open, item.sequence);
      bytes_ += entry.value.size() + visit_.reason.size();
      return refuse_task(step_, open, item.sequence, visit_.reason);
    }
    auto parked = cluster::decode_stored<Parked>(entry.value);
    if (visit_.action == Action::Drop) {
      records_.erase(std::move(key));
      step_.output().observe({Observation::Kind::Dropped, parked.message});
      step_.renew_expected_calls(item.entity);
      if (item.is_awaited) refuse_dropped_call(step_, parked.message);
      if (item.method == kForgetMethod) forget_workflow(step_, item.entity);
    } else if (std::exchange(parked.code, 0) != 0) {
      bytes_ += entry.value.size();
      records_.put(std::move(key), parked);
    }
  }

  /// Only the journal has the members of a `first`, and a long list cannot afford to parse it.
  std::string hidden_text(const Item& item) const {
    const auto position = item.method == kTimeoutMethod && !visit_.key.empty()
                              ? position_in(item.json)
                              : std::nullopt;
    auto state = position ? records_.state_of(item.entity) : std::nullopt;
    auto record = state ? take_workflow_record(state->json) : std::nullopt;
    if (!position || !record || *position >= record->journal.size() ||
        record->journal[*position].kind != "first")
      return hidden_invocation_text(item.method, item.json);
    record->use_current_names(schema_, item.entity.type);
    return fmt::format("the wait for {} times out",
                       record->members_text(record->journal[*position].name));
  }

  Item with_current_names(Item item) const {
    const EntityId& receiver = visit_.subject == Subject::Messages ? item.peer : item.entity;
    item.is_hidden = is_hidden(item.method);
    if (item.is_hidden)
      item.method = base::truncated(hidden_text(item), kShownArgumentsBytes);
    else if (visit_.subject == Subject::Tasks)
      item.method = schema_.shown_task(item.method);
    else
      item.method = schema_.shown_method(receiver.type, item.method);
    if (item.is_hidden) item.json.clear();
    for (std::string* next : {&item.then, &item.otherwise})
      *next = schema_.shown_method(item.entity.type, *next);
    item.entity = schema_.shown(std::move(item.entity));
    item.peer = schema_.shown(std::move(item.peer));
    return item;
  }

  void add(Item item) {
    if (visit_.subject != Subject::Entities)
      item.json = base::truncated(item.json, kShownArgumentsBytes);
    else if (visit_.key.empty() || type_.empty())
      item.json.clear();
    bytes_ += cluster::encode(item).size();
    page_.items.push_back(std::move(item));
  }

  ShardStep& step_;
  ShardRecords& records_;
  const Visit& visit_;
  const Schema& schema_;
  std::string type_;  // its stored name
  Page page_;
  int visited_ = 0;
  std::size_t bytes_ = 0;  // that the step returns or writes
  std::size_t read_ = 0;
};

}  // namespace

Reply visit_records(ShardStep& step, const Visit& visit) {
  if (!is_applicable(visit))
    return {Status::Invalid, "this action does not apply to these records"};
  if (visit.action != Action::List && visit.subject == Subject::Messages &&
      !step.records().rules().has_tombstones)
    return {Status::Unavailable,
            fmt::format("dropping sends needs level {}, and the shard is at level {}; run `ovid "
                        "upgrade` once every box has this release",
                        agent::kTombstoneLevel, step.records().access().level())};
  const Schema& schema = step.records().schema();
  // Other shards may have records of a removed type, so a wider visit just finds nothing here.
  if (!visit.key.empty() && !schema.type_named(visit.type) &&
      !has_records_of(step.records().table(), visit.type))
    return std::get<Reply>(event_of({{visit.type, visit.key}}, schema));
  if (visit.action == Action::Retry && visit.subject == Subject::Parked) step.reset_breakers();
  return {Status::Ok, cluster::encode(Visitor(step, visit).run())};
}

}  // namespace ovid::entities
