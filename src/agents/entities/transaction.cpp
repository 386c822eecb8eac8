#include "agents/entities/transaction.hpp"

#include <algorithm>
#include <utility>

#include "agents/entities/rules.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {

const table::Table& Transaction::table() const {
  if (writes_.empty() && erased_ranges_.empty()) return access_->table();
  if (!changed_) {
    changed_ = access_->table();
    for (const std::string& prefix : erased_ranges_) changed_->erase_range(prefix);
    for (const auto& [key, value] : writes_) changed_->put(key, value);
  }
  return *changed_;
}

std::optional<std::string_view> Transaction::find(std::string_view key) const {
  const auto written = writes_.find(key);
  if (written != writes_.end()) return written->second;
  const auto has_erased = [key](const std::string& prefix) { return key.starts_with(prefix); };
  if (std::ranges::any_of(erased_ranges_, has_erased)) return std::nullopt;
  return access_->table().find(key);
}

bool Transaction::has_written(std::string_view prefix) const {
  const auto written = writes_.lower_bound(prefix);
  return written != writes_.end() && written->first.starts_with(prefix);
}

std::optional<table::Table::Entry> Transaction::first(std::string_view prefix) const {
  const bool is_unchanged = erased_ranges_.empty() && !has_written(prefix);
  return (is_unchanged ? access_->table() : table()).first(prefix);
}

void Transaction::write(std::string key, std::optional<std::string> value) {
  if (changed_) changed_->put(key, value);
  written_bytes_ += key.size() + (value ? value->size() : 0);
  writes_.insert_or_assign(std::move(key), std::move(value));
}

void Transaction::erase_all(const std::string& prefix) {
  while (const auto entry = first(prefix)) erase(std::string(entry->key));
}

void Transaction::erase_range(std::string prefix) {
  base::check(rules_of(access_->level()).has_tables, "the log can erase a range");
  if (changed_) changed_->erase_range(prefix);
  writes_.erase(writes_.lower_bound(prefix), writes_.lower_bound(after_prefix(prefix)));
  written_bytes_ += prefix.size();
  if (std::ranges::count(erased_ranges_, prefix) == 0) erased_ranges_.push_back(std::move(prefix));
}

agent::StepTime Transaction::ask_time() {
  has_asked_time_ = true;
  return effects_->step_time();
}

base::Duration Transaction::now(Partition partition) {
  ask_time();
  return stale_now(partition);
}

base::Duration Transaction::stale_now(Partition partition) {
  std::string key = prefix_of(Space::Header, partition);
  const auto header = get<PartitionHeader>(key);
  // Without a header, a move would not carry the time over.
  if (!header) put(std::move(key), PartitionHeader{});
  return access_->peek_time().elapsed + header.value_or(PartitionHeader{}).clock_offset;
}

std::uint64_t Transaction::take_sequences(Partition partition, std::uint64_t count) {
  std::string key = prefix_of(Space::Header, partition);
  PartitionHeader header = get<PartitionHeader>(key).value_or(PartitionHeader{});
  const std::uint64_t last = std::exchange(header.sequence, header.sequence + count);
  put(std::move(key), header);
  return last + 1;
}

void Transaction::commit() {
  for (const std::string& prefix : erased_ranges_) access_->erase_range(prefix);
  for (const auto& [key, value] : writes_) access_->put(key, value);
}

}  // namespace ovid::entities
