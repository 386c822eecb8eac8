#include "agents/entities/images.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agents/entities/call.hpp"
#include "agents/entities/host/replies.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/history_store.hpp"
#include "agents/entities/workflows/lost_replies.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

using Record = table::Table::Entry;

bool has_slot(const cluster::SlotSet& slots, std::uint16_t slot) {
  return cluster::covers(slots, {slot, static_cast<std::uint16_t>(slot + 1)});
}

Space space_in(std::string_view key) {
  return static_cast<Space>(table::space_of(key));
}

/// Rebuilds the header and the indexes of one partition from its other records.
class PartitionRepair {
 public:
  PartitionRepair(table::Table& table, Partition partition, const agent::StepTime& time)
      : table_(table), before_(table), partition_(partition), time_(time) {}

  void run(std::vector<std::string>& warnings) {
    const std::string key = prefix_of(Space::Header, partition_);
    const auto stored = read_record<PartitionHeader>(before_, key);
    header_ = stored.value_or(PartitionHeader{});
    repair_timers(!stored);
    repair_outbox(!stored);
    repair_replies();
    has_records_ |=
        repair_generations(table_, partition_, time_.elapsed + header_.clock_offset, !stored);
    for (const Space space : {Space::Parked, Space::Dropped, Space::WaitingSignal})
      for_each(space, [this](Record record) { note_sequence(sequence_in(record.key)); });
    repair_revisions(warnings);
    repair_histories(table_, partition_);
    if (stored || has_records_) table_.put(key, cluster::encode(header_));
  }

 private:
  template <typename Visit>
  void for_each(Space space, const Visit& visit) {
    before_.scan(prefix_of(space, partition_), {}, [&](Record record) {
      has_records_ = true;
      visit(record);
      return true;
    });
  }
  void note_sequence(std::uint64_t sequence) {
    header_.sequence = std::max(header_.sequence, sequence);
  }

  void repair_timers(bool lacks_clock) {
    for_each(Space::Timer, [&](Record record) {
      const auto timer = cluster::decode_stored<StoredTimer>(record.value);
      // A timer has its deadline on both clocks, which gives the time of the partition.
      if (std::exchange(lacks_clock, false))
        header_.clock_offset = timer.deadline - (timer.unix_time - time_.unix_time) - time_.elapsed;
      const std::string key = without_numbers(record.key);
      if (key != record.key) {
        table_.put(record.key, std::nullopt);
        table_.put(index_key(Space::TimerIndex, record.key, timer.deadline), std::nullopt);
        if (table_.find(key)) return;
        table_.put(key, record.value);
      }
      table_.put(index_key(Space::TimerIndex, key, timer.deadline), "");
    });
  }

  void repair_outbox(bool lacks_clock) {
    for_each(Space::TaskIndex, [this](Record index) {
      if (!before_.find(outbox_key(partition_, sequence_in(index.key))))
        table_.put(index.key, std::nullopt);
    });
    for_each(Space::Outbox, [&](Record record) {
      note_sequence(sequence_in(record.key));
      const auto outgoing = cluster::decode_stored<Outgoing>(record.value);
      const auto* open = std::get_if<OpenTask>(&outgoing);
      if (!open) return;
      const std::string index = task_key(open->entity, sequence_in(record.key));
      const auto stored = read_record<TaskProgress>(before_, index);
      if (stored && !lacks_clock) return;
      // The task's date may be stale, and its times may be those of a lost clock, so its deadline
      // begins again.
      TaskProgress progress = stored.value_or(TaskProgress{});
      progress.since = time_.elapsed + header_.clock_offset;
      progress.retry_at.reset();
      table_.put(index, cluster::encode(progress));
    });
  }

  void repair_replies() {
    std::set<std::string, std::less<>> indexed;
    for_each(Space::ReplyIndex,
             [&](Record index) { indexed.insert(indexed_key(Space::Reply, index.key)); });
    const base::Duration deadline = time_.elapsed + header_.clock_offset + std::chrono::hours(1);
    for_each(Space::Reply, [&](Record reply) {
      if (!indexed.contains(reply.key))
        table_.put(index_key(Space::ReplyIndex, reply.key, deadline), "");
    });
  }

  /// Call it once the other sequence numbers are noted.
  void repair_revisions(std::vector<std::string>& warnings) {
    before_.scan(prefix_of(Space::Entity, partition_), {}, [this](Record record) {
      const auto state = cluster::decode_stored<StoredState>(record.value);
      note_sequence(state.revision);
      if (state.wait) table_.put(prefix_of(Space::OpenWorkflow, entity_in(record.key)), "");
      return true;
    });
    const std::string space = prefix_of(Space::Entry, partition_);
    for (std::string from; const auto entry = before_.first(space, from);) {
      const EntityId entity = entity_in(entry->key);
      from = after_prefix(prefix_of(Space::Entry, entity));
      const std::string key = prefix_of(Space::Entity, entity);
      if (const auto stored = read_record<StoredState>(before_, key)) {
        // Only a deletion resets a revision, so these entries are from before a lost one.
        if (stored->revision == 0) table_.erase_range(prefix_of(Space::Entry, entity));
        continue;
      }
      // Without a state, the entries would stay hidden until the next write revived them.
      StoredState state = state_around(tables_of(before_, entity));
      state.revision = ++header_.sequence;
      table_.put(key, cluster::encode(state));
      warnings.push_back(path_of(entity) + " has lost its fields, but keeps entries of its tables");
    }
    has_records_ |= header_.sequence != 0;
  }

  /// Returns a state that has these tables, and otherwise the defaults.
  static StoredState state_around(const Tables& tables) {
    StoredState state;
    nlohmann::json markers = nlohmann::json::object();
    tables.visit({}, false, [&](const Tables::Entry& each) {
      state.version = std::max(state.version, each.value.version);
      nlohmann::json& marker = markers[std::string(each.table)];
      if (marker.is_null()) marker = nlohmann::json::parse(kTableMarker);
      return true;
    });
    state.json = markers.dump();
    return state;
  }

  table::Table& table_;
  const table::Table before_;
  const Partition partition_;
  const agent::StepTime time_;
  PartitionHeader header_;
  bool has_records_ = false;
};

/// Renumbers the messages that remain in the outbox, so that the receiver finds no gap among them.
void repair_lane(LaneAudit::LaneId id, const LaneAudit::Lane& lane, table::Table& sender,
                 table::Table& receiver) {
  const auto [from, to] = id;
  std::uint64_t number = lane.received + lane.lost();
  receiver.put(lane_key(Space::Received, to, from), cluster::encode(number));
  for (auto each = lane.outbox.upper_bound(lane.received); each != lane.outbox.end(); ++each) {
    const std::string key = outbox_key(from, each->second);
    ++number;
    if (auto outgoing = read_record<Outgoing>(sender, key)) {
      std::get<Message>(*outgoing).number = number;
      sender.put(key, cluster::encode(*outgoing));
    }
    if (const std::string dropped = tombstone_key(from, each->second); sender.find(dropped))
      sender.put(dropped, cluster::encode(Tombstone{from, to, number}));
  }
  base::check(number == std::max(lane.sent, lane.received), "a repair only raises counters");
  sender.put(lane_key(Space::Sent, from, to), cluster::encode(number));
}

/// Counts the records that the code cannot read, and keeps an example for each method, task or
/// type.
class DecodingFailures {
 public:
  void add(std::string kind, const std::string& example) {
    ++count_;
    if (examples_.size() < kExamplesMax && kinds_.insert(std::move(kind)).second)
      examples_.push_back(base::on_one_line(base::truncated(example, kExampleBytesMax)));
  }
  /// Returns an empty string if there are none.
  std::string text(std::string_view what) const {
    if (count_ == 0) return {};
    return fmt::format("this code cannot read {} of {}, such as {}", count_, what,
                       fmt::join(examples_, "; and "));
  }

 private:
  static constexpr std::size_t kExamplesMax = 10;
  static constexpr std::size_t kExampleBytesMax = 2000;

  std::uint64_t count_ = 0;
  std::set<std::string> kinds_;
  std::vector<std::string> examples_;
};

class ImageDecoder {
 public:
  explicit ImageDecoder(Application& application)
      : application_(application), schema_(application.schema()) {}

  void read(const table::Table& table, Record record) {
    const Space space = space_in(record.key);
    if (space == Space::Entity) {
      const EntityId entity = entity_in(record.key);
      auto state = cluster::decode_stored<StoredState>(record.value);
      state.tables = tables_of(table, entity);
      const std::string error = decoding_error_in_parts(application_, entity, std::move(state));
      if (!error.empty()) pending_.add(entity.type, path_of(schema_.shown(entity)) + ": " + error);
    } else if (space == Space::Timer) {
      if (const Event timer = timer_in(record.key);
          timer.method != kAdmitMethod && timer.method != kExpectMethod)
        read_event(timer, pending_);
    } else if (space == Space::Parked || space == Space::WaitingSignal) {
      const auto parked = cluster::decode_stored<Parked>(record.value);
      const bool has_failed = !parked.error.empty() && parked.code != Parked::kNotRun;
      read_event(parked.message.event, has_failed ? failed_ : pending_);
    } else if (space == Space::Outbox) {
      const auto outgoing = cluster::decode_stored<Outgoing>(record.value);
      if (const auto* open = std::get_if<OpenTask>(&outgoing))
        return read_task(*open, read_record<TaskProgress>(
                                    table, task_key(open->entity, sequence_in(record.key))));
      read_event(std::get<Message>(outgoing).event, pending_);
    }
  }

  DecodingReport report() {
    DecodingReport report{pending_.text("the entities, timers, sends and tasks")};
    if (const std::string text = failed_.text("the parked events"); !text.empty())
      report.warnings.push_back(text);
    // A program that checks arguments rejects a nameless method; an older library accepts anything.
    if (has_arguments_ && application_.arguments_error({.json = "[]"}).empty())
      report.warnings.emplace_back(
          "the arguments of timers, sends and tasks were not checked, because the program cannot "
          "do that; renew its copy of Ovid's library with `ovid new --update`");
    return report;
  }

 private:
  using Use = StoredArguments::Use;

  void read_event(const Event& event, DecodingFailures& failures) {
    read_arguments(event.entity, {Use::Method, event.entity.type, event.method, event.arguments},
                   failures);
  }

  void read_task(const OpenTask& open, const std::optional<TaskProgress>& progress) {
    const auto& [name, arguments, then, otherwise] = open.task;
    if (!read_arguments(open.entity, {Use::Task, {}, name, arguments}, pending_)) return;
    if (progress && progress->is_orphan) return;
    for (const auto* next : {&then, &otherwise})
      if (*next &&
          !read_arguments(open.entity,
                          {Use::Continuation, open.entity.type, (*next)->method, (*next)->context},
                          pending_))
        return;
  }

  /// Returns whether the code can read them.
  bool read_arguments(const EntityId& entity, const StoredArguments& arguments,
                      DecodingFailures& failures) {
    has_arguments_ = true;
    const std::string error =
        arguments.use == Use::Task ? task_error(arguments) : method_error(arguments);
    if (!error.empty())
      failures.add(arguments.type + "/" + arguments.name,
                   path_of(schema_.shown(entity)) + ": " + error);
    return error.empty();
  }

  std::string task_error(const StoredArguments& arguments) {
    if (!schema_.stored_task(arguments.name))
      return "it waits for a task that is stored as " + arguments.name;
    const std::string error = application_.arguments_error(arguments);
    if (error.empty()) return {};
    return fmt::format("the stored arguments of its task {} do not fit: {}",
                       schema_.shown_task(arguments.name), error);
  }

  std::string method_error(const StoredArguments& arguments) {
    const Schema::Type* type = schema_.stored_type(arguments.type);
    if (!type ||
        std::ranges::count(type->methods, arguments.name, &Schema::Method::stored_name) == 0)
      return is_hidden(arguments.name)
                 ? "its pending work needs a workflow that is stored as " + arguments.type
                 : "its pending work needs a method that is stored as " + arguments.name;
    const std::string error = application_.arguments_error(arguments);
    if (error.empty()) return {};
    if (is_hidden(arguments.name))
      return fmt::format("{} does not fit: {}", hidden_invocation_text(arguments.name), error);
    return fmt::format("the stored arguments of its method {} do not fit: {}",
                       schema_.shown_method(arguments.type, arguments.name), error);
  }

  Application& application_;
  const Schema& schema_;
  DecodingFailures pending_;
  DecodingFailures failed_;  // The events that are parked, and have run before.
  bool has_arguments_ = false;
};

}  // namespace

std::uint64_t LaneAudit::Lane::lost() const {
  if (received >= sent) return 0;
  return sent - received -
         static_cast<std::uint64_t>(std::distance(outbox.upper_bound(received), outbox.end()));
}

void LaneAudit::add(std::string_view page, const cluster::SlotSet& slots) {
  table::Table::scan_page(page, [&](Record record) {
    if (!has_slot(slots, table::slot_of(record.key))) return true;
    const Space space = space_in(record.key);
    const Partition own = partition_in(record.key);
    const auto other = static_cast<Partition>(record.key.back());
    if (space == Space::Received) {
      lanes_[{other, own}].received = cluster::decode_stored<std::uint64_t>(record.value);
    } else if (space == Space::Sent) {
      Lane& lane = lanes_[{own, other}];
      lane.sent = std::max(lane.sent, cluster::decode_stored<std::uint64_t>(record.value));
    } else if (space == Space::Dropped) {
      const auto tombstone = cluster::decode_stored<Tombstone>(record.value);
      Lane& lane = lanes_[{own, tombstone.to}];
      lane.outbox[tombstone.number] = sequence_in(record.key);
      lane.sent = std::max(lane.sent, tombstone.number);
    } else if (space == Space::Outbox) {
      const auto outgoing = cluster::decode_stored<Outgoing>(record.value);
      if (const auto* message = std::get_if<Message>(&outgoing)) {
        Lane& lane = lanes_[{own, partition_of(message->event.entity.key)}];
        lane.outbox[message->number] = sequence_in(record.key);
        lane.sent = std::max(lane.sent, message->number);  // Damage may have taken the counter.
      }
    }
    return true;
  });
}

void LaneAudit::add(const std::vector<cluster::Image>& images) {
  for (const cluster::Image& image : images)
    for (const base::Bytes& page : image.values) add(page.view(), image.slots);
}

std::string LaneAudit::objection() const {
  std::uint64_t lost = 0;
  std::uint64_t repeatable = 0;
  for (const auto& [id, lane] : lanes_) {
    lost += lane.lost();
    repeatable += lane.repeatable();
  }
  if (lost + repeatable == 0) return {};
  return fmt::format("the shards do not fit together: {} would be lost, and {} could be repeated",
                     base::counted(lost, "send"), repeatable);
}

std::vector<std::string> repair_images(std::vector<cluster::Image>& images) {
  LaneAudit audit;
  audit.add(images);
  std::vector<table::Table> tables;
  for (const cluster::Image& image : images) tables.emplace_back(image.values);
  const auto owner_of = [&](Partition partition) {
    const auto found = std::ranges::find_if(images, [&](const cluster::Image& each) {
      return has_slot(each.slots, slot_of(partition));
    });
    base::check(found != images.end(), "the images cover all slots");
    return static_cast<std::size_t>(found - images.begin());
  };
  std::vector<std::string> warnings;
  std::vector<table::Table*> by_partition;
  for (std::size_t each = 0; each < kPartitions; ++each) {
    const auto partition = static_cast<Partition>(each);
    const std::size_t owner = owner_of(partition);
    PartitionRepair(tables[owner], partition, images[owner].time).run(warnings);
    by_partition.push_back(&tables[owner]);
  }
  for (const auto& [id, lane] : audit.lanes()) {
    repair_lane(id, lane, tables[owner_of(id.first)], tables[owner_of(id.second)]);
    if (lane.lost() + lane.repeatable() == 0) continue;
    warnings.push_back(fmt::format(
        "from partition {} to {}: {}", id.first, id.second,
        lane.lost() > 0 ? base::counted(lane.lost(), "send") + " lost"
                        : base::counted(lane.repeatable(), "send") + " possibly repeated"));
  }
  std::ranges::move(give_up_lost_replies(by_partition), std::back_inserter(warnings));
  for (std::size_t i = 0; i < images.size(); ++i) images[i].values = tables[i].pages();
  return warnings;
}

DecodingReport decode_images(const std::vector<cluster::Image>& images, Application& application,
                             const cluster::LoadImage& load) {
  ImageDecoder decoder(application);
  for (const cluster::Image& image : images) {
    const table::Table table(load(image).values);
    table.scan({}, {}, [&](Record record) {
      if (has_slot(image.slots, table::slot_of(record.key))) decoder.read(table, record);
      return true;
    });
  }
  return decoder.report();
}

}  // namespace ovid::entities
