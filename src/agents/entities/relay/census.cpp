#include "agents/entities/relay/census.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/entities/workflows/workflow_record.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::entities {
namespace {

constexpr int kSliceRecordsMax = 1024;
constexpr std::size_t kSliceBytesMax = std::size_t{1} << 20;
constexpr base::Duration kSliceInterval = std::chrono::milliseconds(10);
constexpr base::Duration kCensusInterval = std::chrono::seconds(1);
/// A shard may stay nearly full for good, so it rests so many times as long as a census has taken.
constexpr int kDataPauseFactor = 9;
constexpr std::size_t kOriginsMax = 32;
constexpr std::size_t kSharesMax = 3;
/// An entity is named if it has started at least one in so many of a share's sends or tasks.
constexpr std::uint64_t kNamedOriginOdds = 10;

}  // namespace

void Census::set_wanted(bool is_wanted, base::Time now) {
  if (is_wanted == (due_ != base::kNever)) return;
  due_ = is_wanted ? now : base::kNever;
  from_.clear();
  tallies_.clear();
  complete_.reset();
}

void Census::work(const table::Table& committed, base::Time now) {
  if (now < due_) return;
  int records = 0;
  std::size_t read = 0;
  const std::string from = std::exchange(from_, {});
  if (from.empty()) began_ = now;
  const bool is_of_backlog = subject_ == Subject::Backlog;
  committed.scan(is_of_backlog ? prefix_of(Space::Outbox) : "", from,
                 [&](table::Table::Entry entry) {
                   if (++records > kSliceRecordsMax || read >= kSliceBytesMax) {
                     from_ = entry.key;
                     return false;
                   }
                   const std::size_t bytes =
                       table::Sequence::kEntryBytes + entry.key.size() + entry.value.size();
                   read += bytes;
                   if (is_of_backlog)
                     add_outgoing(entry.value, bytes);
                   else
                     add_data(entry, bytes);
                   return true;
                 });
  const base::Duration pause =
      kCensusInterval + (is_of_backlog ? 0 : kDataPauseFactor) * (now - began_);
  due_ = now + (from_.empty() ? pause : kSliceInterval);
  if (!from_.empty()) return;
  complete_ = largest();
  tallies_.clear();
}

void Census::add_outgoing(std::string_view value, std::size_t bytes) {
  const auto outgoing = cluster::decode_stored<Outgoing>(value);
  if (const auto* send = std::get_if<Message>(&outgoing))
    add({false, type_and_method(schema_, send->event.entity.type, send->event.method)}, send->from,
        bytes);
  else if (const auto* open = std::get_if<OpenTask>(&outgoing))
    add({true, schema_.shown_task(open->task.name)}, open->entity, bytes);
}

void Census::add_data(table::Table::Entry entry, std::size_t bytes) {
  const auto add_of_entity = [&](const char* kind) {
    const EntityId entity = entity_in(entry.key);
    add({false, fmt::format("{} of {}", kind, schema_.shown(entity).type)}, entity, bytes);
  };
  const auto space = static_cast<Space>(table::space_of(entry.key));
  if (space == Space::Entity) {
    const auto state = cluster::decode_stored<StoredState>(entry.value);
    const Schema::Type* const type = schema_.stored_type(entity_in(entry.key).type);
    const bool is_finished =
        type && type->is_workflow && !state.wait && OpenWait(state.json).has_ended();
    add_of_entity(state.wait ? "open workflows" : is_finished ? "finished workflows" : "entities");
  }
  if (space == Space::Entry) add_of_entity("table entries");
  if (space == Space::Timer) add_of_entity("timers");
  if (space == Space::Parked) add_of_entity("parked events");
  if (space == Space::WaitingSignal) add_of_entity("waiting signals");
  if (space == Space::Outbox) add({false, "sends and tasks"}, {}, bytes);
}

void Census::add(const Name& name, const EntityId& origin, std::size_t bytes) {
  Tally& tally = tallies_[name];
  ++tally.count;
  tally.bytes += bytes;
  ++tally.origins[origin];
  if (tally.origins.size() <= kOriginsMax) return;
  for (auto& [entity, count] : tally.origins) --count;
  std::erase_if(tally.origins, [](const auto& each) { return each.second == 0; });
}

std::vector<cluster::BacklogShare> Census::largest() const {
  std::vector<cluster::BacklogShare> all;
  for (const auto& [name, tally] : tallies_) {
    const auto top =
        std::ranges::max_element(tally.origins, {}, [](const auto& each) { return each.second; });
    const bool stands_out = subject_ == Subject::Backlog && top != tally.origins.end() &&
                            top->second * kNamedOriginOdds >= tally.count;
    all.push_back({name.first, name.second, stands_out ? path_of(schema_.shown(top->first)) : "",
                   tally.count, tally.bytes});
  }
  std::ranges::stable_sort(all, std::greater(), &cluster::BacklogShare::bytes);
  all.resize(std::min(all.size(), kSharesMax));
  return all;
}

}  // namespace ovid::entities
