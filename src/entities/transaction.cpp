#include "entities/transaction.hpp"

#include <utility>

namespace ovid::entities {

void Transaction::write(std::string key, std::optional<std::string> value) {
  if (!changed_) changed_ = access_->table();
  changed_->put(key, value);
  written_bytes_ += key.size() + (value ? value->size() : 0);
  writes_.insert_or_assign(std::move(key), std::move(value));
}

void Transaction::erase_all(const std::string& prefix) {
  while (const auto entry = table().first(prefix)) erase(std::string(entry->key));
}

base::Duration Transaction::now(Partition partition) {
  std::string key = prefix_of(Space::Header, partition);
  const auto header = get<PartitionHeader>(key);
  // Without a header, a move would not carry the time over.
  if (!header) put(std::move(key), PartitionHeader{});
  return effects_->step_time().elapsed + header.value_or(PartitionHeader{}).clock_offset;
}

std::uint64_t Transaction::take_sequences(Partition partition, std::uint64_t count) {
  std::string key = prefix_of(Space::Header, partition);
  PartitionHeader header = get<PartitionHeader>(key).value_or(PartitionHeader{});
  const std::uint64_t first = std::exchange(header.sequence, header.sequence + count) + 1;
  put(std::move(key), header);
  return first;
}

void Transaction::commit() {
  for (const auto& [key, value] : writes_) access_->put(key, value);
}

}  // namespace ovid::entities
