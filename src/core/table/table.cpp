#include "core/table/table.hpp"

#include <algorithm>
#include <stdexcept>

#include "core/base/check.hpp"

namespace ovid::table {

std::string prefix_of(Space space, std::uint16_t slot) {
  return {static_cast<char>(space), static_cast<char>(slot >> 8), static_cast<char>(slot & 0xff)};
}

bool is_key(std::string_view key) {
  return key.size() >= kPrefixBytes && space_of(key) < kSpaces && slot_of(key) < agent::kHashSlots;
}

Space space_of(std::string_view key) {
  return static_cast<Space>(key[0]);
}

std::uint16_t slot_of(std::string_view key) {
  return static_cast<std::uint16_t>(static_cast<unsigned char>(key[1]) << 8 |
                                    static_cast<unsigned char>(key[2]));
}

Table::Table(const base::Rope& pages) {
  for (const base::Bytes& page : pages) load_page(page.view());
}

void Table::load_page(std::string_view page) {
  const std::size_t first = entries_.size();
  entries_.load_page(page);
  std::string_view previous = first == 0 ? "" : entries_.at(first - 1).key;
  entries_.visit(first, entries_.size(), false, [&](Entry entry) {
    if (!is_key(entry.key) || entry.key <= previous)
      throw std::runtime_error("the keys of a stored table are malformed or out of order");
    previous = entry.key;
    account(entry, true);
    return true;
  });
}

void Table::account(Entry entry, bool is_added) {
  Usage& usage = usage_.at(space_of(entry.key));
  const std::size_t bytes = Sequence::kEntryBytes + entry.key.size() + entry.value.size();
  usage.entries = is_added ? usage.entries + 1 : usage.entries - 1;
  usage.bytes = is_added ? usage.bytes + bytes : usage.bytes - bytes;
  ++usage.changes;
}

std::optional<std::string_view> Table::find(std::string_view key) const {
  const auto entry = first(key);
  return entry && entry->key == key ? std::optional(entry->value) : std::nullopt;
}

std::optional<Table::Entry> Table::first(std::string_view prefix, std::string_view from) const {
  const std::size_t rank = entries_.lower_bound(std::max(prefix, from));
  if (rank == entries_.size()) return std::nullopt;
  const Entry entry = entries_.at(rank);
  return entry.key.starts_with(prefix) ? std::optional(entry) : std::nullopt;
}

void Table::scan(std::string_view prefix, std::string_view from, const Visitor& visitor) const {
  entries_.visit(entries_.lower_bound(std::max(prefix, from)), entries_.size(), false,
                 [&](Entry entry) { return entry.key.starts_with(prefix) && visitor(entry); });
}

void Table::put(std::string_view key, std::optional<std::string_view> value) {
  base::check(is_key(key), "a key begins with its space and slot");
  const std::size_t rank = entries_.lower_bound(key);
  const Entry next = rank < entries_.size() ? entries_.at(rank) : Entry{};
  const bool exists = next.key == key;
  if (exists) account(next, false);
  if (value) {
    const Entry entry{key, *value};
    account(entry, true);
    exists ? entries_.replace(rank, entry) : entries_.insert(rank, entry);
  } else if (exists) {
    entries_.erase(rank, rank + 1);
  }
}

void Table::erase_range(std::string_view prefix) {
  base::check(is_key(prefix), "a range lies within one space and slot");
  const std::size_t first = entries_.lower_bound(prefix);
  std::size_t end = first;
  scan(prefix, {}, [&](Entry entry) {
    account(entry, false);
    ++end;
    return true;
  });
  entries_.erase(first, end);
}

void Table::merge(std::string_view page) {
  scan_page(page, [this](Entry entry) {
    put(entry.key, entry.value);
    return true;
  });
}

void Table::drop(agent::SlotRange slots) {
  for (Space space = 0; space < kSpaces; ++space) {
    const std::size_t first = entries_.lower_bound(prefix_of(space, slots.first));
    const std::size_t end = entries_.lower_bound(prefix_of(space, slots.end));
    const std::size_t bytes_before = bytes();
    entries_.erase(first, end);
    usage_[space].entries -= end - first;
    usage_[space].bytes -= bytes_before - bytes();
    usage_[space].changes += end - first;
  }
}

base::PieceStream Table::stream(agent::SlotRange slots) const {
  Table part = *this;
  if (slots.first > 0) part.drop({0, slots.first});
  if (slots.end < agent::kHashSlots) part.drop({slots.end, agent::kHashSlots});
  return part.entries_.stream();
}

void Table::scan_page(std::string_view page, const Visitor& visitor) {
  Sequence entries;
  entries.load_page(page);
  entries.visit(0, entries.size(), false, [&](Entry entry) {
    if (!is_key(entry.key)) throw std::runtime_error("a key of a stored table is malformed");
    return visitor(entry);
  });
}

}  // namespace ovid::table
