#include "entities/backlog_census.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>
#include <variant>

#include "cluster/layout/codec.hpp"

namespace ovid::entities {
namespace {

constexpr int kSliceRecordsMax = 1024;
constexpr std::size_t kSliceBytesMax = std::size_t{1} << 20;
constexpr base::Duration kSliceInterval = std::chrono::milliseconds(10);
constexpr base::Duration kCensusInterval = std::chrono::seconds(1);
constexpr std::size_t kOriginsMax = 32;
constexpr std::size_t kSharesMax = 3;
/// An entity is named if it has started at least one in so many of a share's sends or tasks.
constexpr std::uint64_t kNamedOriginOdds = 10;

}  // namespace

void BacklogCensus::set_wanted(bool is_wanted, base::Time now) {
  if (is_wanted == (due_ != base::kNever)) return;
  due_ = is_wanted ? now : base::kNever;
  from_.clear();
  tallies_.clear();
  complete_.reset();
}

void BacklogCensus::work(const table::Table& committed, base::Time now) {
  if (now < due_) return;
  int records = 0;
  std::size_t read = 0;
  const std::string from = std::exchange(from_, {});
  committed.scan(prefix_of(Space::Outbox), from, [&](table::Table::Entry entry) {
    if (++records > kSliceRecordsMax || read >= kSliceBytesMax) {
      from_ = entry.key;
      return false;
    }
    const std::size_t bytes = table::Sequence::kEntryBytes + entry.key.size() + entry.value.size();
    read += bytes;
    const auto outgoing = cluster::decode_stored<Outgoing>(entry.value);
    if (const auto* send = std::get_if<Message>(&outgoing))
      add({false, send->event.entity.type, send->event.method}, send->from, bytes);
    else if (const auto* open = std::get_if<OpenTask>(&outgoing))
      add({true, "", open->task.name}, open->entity, bytes);
    return true;
  });
  due_ = now + (from_.empty() ? kCensusInterval : kSliceInterval);
  if (!from_.empty()) return;
  complete_ = largest();
  tallies_.clear();
}

void BacklogCensus::add(const Name& name, const EntityId& origin, std::size_t bytes) {
  Tally& tally = tallies_[name];
  ++tally.count;
  tally.bytes += bytes;
  ++tally.origins[origin];
  if (tally.origins.size() <= kOriginsMax) return;
  for (auto& [entity, count] : tally.origins) --count;
  std::erase_if(tally.origins, [](const auto& each) { return each.second == 0; });
}

std::vector<cluster::BacklogShare> BacklogCensus::largest() const {
  std::vector<cluster::BacklogShare> all;
  for (const auto& [stored, tally] : tallies_) {
    const auto& [is_task, type, name] = stored;
    const auto top =
        std::ranges::max_element(tally.origins, {}, [](const auto& each) { return each.second; });
    const bool stands_out =
        top != tally.origins.end() && top->second * kNamedOriginOdds >= tally.count;
    all.push_back({is_task,
                   is_task ? schema_.shown_task(name) : type_and_method(schema_, type, name),
                   stands_out ? path_of(schema_.shown(top->first)) : "", tally.count, tally.bytes});
  }
  std::ranges::stable_sort(all, std::greater(), &cluster::BacklogShare::bytes);
  all.resize(std::min(all.size(), kSharesMax));
  return all;
}

}  // namespace ovid::entities
