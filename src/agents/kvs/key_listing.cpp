#include "agents/kvs/key_listing.hpp"

#include <iterator>
#include <utility>

#include "core/base/fields.hpp"

namespace ovid::agents {

void KeyListing::add(std::string_view key) {
  if ((end_ && key >= *end_) || !keys_.insert(key).second) return;
  bytes_ += key.size() + 1;
  // The limit includes "keys", but not the last separator.
  while (bytes_ + 3 > kBytesMax) truncate(std::string(*keys_.rbegin()));
}

void KeyListing::truncate(std::string first_omitted) {
  while (!keys_.empty() && *keys_.rbegin() >= first_omitted) {
    bytes_ -= keys_.rbegin()->size() + 1;
    keys_.erase(std::prev(keys_.end()));
  }
  if (!end_ || first_omitted < *end_) end_ = std::move(first_omitted);
}

KeyListing::KeyListing(Transaction& transaction, std::string_view prefix) {
  transaction.table().scan(transaction.slots(), 0,
                           [&](KeyTable::Position, std::string_view key, const Value& value) {
                             if (key.starts_with(prefix) && !transaction.has_expired(value))
                               add(key);
                             return true;
                           });
}

void KeyListing::add_part(std::string_view part) {
  std::string_view last;
  for (base::FieldReader from(part); from.more();) {
    const std::string_view key = from.string();
    if (!from.ok()) return truncate(std::string(last) + '\0');
    add(last = key);
  }
}

std::string KeyListing::reply() const {
  base::FieldWriter to;
  to.word("keys");
  for (const std::string_view key : keys_) to.word(key);
  if (end_) to.word("...");
  return to.take();
}

std::string KeyListing::part() const {
  base::FieldWriter to;
  std::size_t bytes = 0;
  for (const std::string_view key : keys_) {
    bytes += std::to_string(key.size()).size() + key.size() + 2;
    if (bytes > kBytesMax) return to.word("...").take();
    to.string(key);
  }
  if (end_) to.word("...");
  return to.take();
}

}  // namespace ovid::agents
