#include "verify/sim/service/checkers/table_model.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "agents/entities/images.hpp"
#include "agents/entities/table_messages.hpp"
#include "agents/entities/transaction.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/service/checkers/task_model.hpp"

namespace ovid::service_sim {
namespace {

using entities::EntityId;
using entities::Space;
using entities::StoredEntry;

constexpr std::size_t kSampledEntries = 32;

std::uint64_t entry_hash(std::string_view table, std::string_view key, const StoredEntry& entry,
                         std::uint64_t seed = 0) {
  return base::text_hash(entry.json,
                         base::text_hash(key, base::text_hash(table, seed + entry.version)));
}

std::pair<std::string, std::string> entry_name_in(std::string_view key) {
  key.remove_prefix(prefix_of(Space::Entry, entities::entity_in(key)).size());
  const std::size_t split = key.find('\0');
  return {std::string(key.substr(0, split)), std::string(key.substr(split + 1))};
}

std::string entry_key(const EntityId& entity, const std::string& table, const std::string& key) {
  return prefix_of(Space::Entry, entity) + table + '\0' + key;
}

std::string stored_entry_text(const std::optional<StoredEntry>& entry) {
  if (!entry) return "absent";
  return fmt::format("{} from version {}", base::truncated(entry->json, 100), entry->version);
}

void check_salvaged_partition(const table::Table& damaged, const table::Table& repaired,
                              entities::Partition partition) {
  TableModel(damaged, partition).check_all(repaired, partition);
  const auto header = entities::read_record<entities::PartitionHeader>(
      repaired, prefix_of(Space::Header, partition));
  repaired.scan(prefix_of(Space::Entry, partition), {}, [&](table::Table::Entry record) {
    const EntityId entity = entities::entity_in(record.key);
    const auto state =
        entities::read_record<entities::StoredState>(repaired, prefix_of(Space::Entity, entity));
    if (!state || state->revision == 0)
      throw EntityViolation("a salvage would hide the entries of " + text_of(entity));
    if (!header || header->sequence < state->revision)
      throw EntityViolation("a salvage would repeat a revision of " + text_of(entity));
    return true;
  });
}

}  // namespace

TableModel::TableModel(const table::Table& table, entities::Partition partition) {
  table.scan(prefix_of(Space::Entry, partition), {}, [this](table::Table::Entry record) {
    put(entities::entity_in(record.key), entry_name_in(record.key),
        cluster::decode_stored<StoredEntry>(record.value));
    return true;
  });
}

void TableModel::put(const EntityId& entity, Name name, StoredEntry entry) {
  Entries& entries = entities_[entity];
  entries.digest += entry_hash(name.first, name.second, entry);
  entries.by_name.emplace(std::move(name), std::move(entry));
}

void TableModel::apply(const EntityId& entity, const entities::TableChange& change,
                       std::uint32_t version) {
  const Name name(change.table, change.key);
  auto& [by_name, sum] = entities_[entity];
  for (auto each = by_name.lower_bound(name);
       each != by_name.end() &&
       (change.key.empty() ? each->first.first == change.table : each->first == name);
       each = by_name.erase(each)) {
    sum -= entry_hash(change.table, each->first.second, each->second);
    changed_.push_back(entry_key(entity, change.table, each->first.second));
  }
  if (change.value) {
    put(entity, name, {version, *change.value});
    changed_.push_back(entry_key(entity, change.table, change.key));
  }
  if (by_name.empty()) entities_.erase(entity);
}

void TableModel::remove(const EntityId& entity) {
  const auto removed = entities_.extract(entity);
  if (!removed) return;
  for (const auto& [name, entry] : removed.mapped().by_name)
    changed_.push_back(entry_key(entity, name.first, name.second));
}

void TableModel::check_record(const table::Table& table, std::string_view key) const {
  const EntityId entity = entities::entity_in(key);
  const Name name = entry_name_in(key);
  std::optional<StoredEntry> expected;
  if (const auto own = entities_.find(entity); own != entities_.end())
    if (const auto found = own->second.by_name.find(name); found != own->second.by_name.end())
      expected = found->second;
  const auto stored = entities::read_record<StoredEntry>(table, std::string(key));
  if (stored == expected) return;
  throw EntityViolation(fmt::format("the entry {} of {} is {}; expected: {}",
                                    base::shown(entities::entry_text(name.first, name.second)),
                                    text_of(entity), stored_entry_text(stored),
                                    stored_entry_text(expected)));
}

void TableModel::check_changes(const table::Table& table, entities::Partition partition) {
  for (const std::string& key : std::exchange(changed_, {})) check_record(table, key);
  std::size_t expected = 0;
  for (const auto& [entity, entries] : entities_) expected += entries.by_name.size();
  const std::string prefix = prefix_of(Space::Entry, partition);
  const std::size_t stored = table.entries().lower_bound(entities::after_prefix(prefix)) -
                             table.entries().lower_bound(prefix);
  if (stored != expected)
    throw EntityViolation(fmt::format("the tables of partition {} have {} entries; expected {}",
                                      partition, stored, expected));
}

void TableModel::check_all(const table::Table& table, entities::Partition partition) {
  for (const auto& [entity, entries] : entities_)
    for (const auto& [name, entry] : entries.by_name)
      check_record(table, entry_key(entity, name.first, name.second));
  check_changes(table, partition);
}

void TableModel::check_revision(const EntityId& entity, std::uint64_t revision) {
  if (revision == 0 && !has_entries(entity)) return;
  const std::uint64_t current = has_entries(entity) ? entities_.at(entity).digest : 0;
  const Revision before = std::exchange(revisions_[entity], {revision, current});
  if (revision < before.number || (revision == before.number && current != before.digest))
    throw EntityViolation(
        fmt::format("the tables of {} have changed, but their revision has gone from {} to {}",
                    text_of(entity), before.number, revision));
}

std::uint64_t TableModel::digest() const {
  std::uint64_t sum = 0;
  for (const auto& [entity, entries] : entities_)
    sum += base::text_hash(entity.key, base::text_hash(entity.type, entries.digest));
  return sum;
}

std::uint64_t TableModel::sample(const EntityId& entity) const {
  if (!has_entries(entity)) return 0;
  const auto& by_name = entities_.at(entity).by_name;
  std::uint64_t hash = by_name.size();
  const auto add_from = [&](auto each) {
    for (std::size_t left = std::min(by_name.size(), kSampledEntries); left > 0; --left, ++each)
      hash = entry_hash(each->first.first, each->first.second, each->second, hash);
  };
  add_from(by_name.begin());
  add_from(by_name.rbegin());
  return hash;
}

std::uint64_t sample_of(const entities::Tables& tables) {
  std::uint64_t hash = tables.count({});
  if (hash == 0) return 0;
  for (const bool reverse : {false, true}) {
    std::size_t left = kSampledEntries;
    tables.visit({}, reverse, [&](const entities::Tables::Entry& each) {
      hash = entry_hash(each.table, each.key, each.value, hash);
      return --left > 0;
    });
  }
  return hash;
}

bool check_salvage_of_tables(std::vector<cluster::Image> images, std::uint64_t seed) {
  sim::SeededRandom random(seed);
  std::vector<table::Table> damaged;
  bool has_entries = false;
  for (cluster::Image& image : images) {
    const table::Table intact(image.values);
    has_entries |= usage_of(intact, Space::Entry).entries > 0;
    table::Table& table = damaged.emplace_back(intact);
    for (const Space space : {Space::Header, Space::Entity, Space::Entry})
      intact.scan(prefix_of(space), {}, [&](table::Table::Entry record) {
        if (random.below(3) == 0) table.put(record.key, std::nullopt);
        return true;
      });
    image.values = table.pages();
  }
  if (!has_entries) return false;
  entities::repair_images(images);
  for (std::size_t i = 0; i < images.size(); ++i) {
    const table::Table repaired(images[i].values);
    for (std::size_t each = 0; each < entities::kPartitions; ++each) {
      const auto partition = static_cast<entities::Partition>(each);
      const std::uint16_t slot = entities::slot_of(partition);
      if (cluster::covers(images[i].slots, {slot, static_cast<std::uint16_t>(slot + 1)}))
        check_salvaged_partition(damaged[i], repaired, partition);
    }
  }
  return true;
}

}  // namespace ovid::service_sim
