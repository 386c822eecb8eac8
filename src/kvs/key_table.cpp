#include "kvs/key_table.hpp"

#include <algorithm>
#include <cstring>
#include <stdexcept>
#include <string>
#include <utility>

#include "core/base/little_endian.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::agents {
namespace {

constexpr std::size_t kPageBytes = 4096;  // larger pages are split
constexpr std::size_t kPageGrowthBytes = 256;
constexpr std::size_t kEntryHeaderBytes = 12;

/// 64-bit FNV-1a, folded.
std::uint32_t key_hash(std::string_view key) {
  const std::uint64_t hash = base::fnv1a(key);
  return static_cast<std::uint32_t>(hash ^ (hash >> 32));
}

std::uint32_t load_u32(const char* from) {
  return base::get<std::uint32_t>(from);
}

char* store_u32(char* to, std::size_t number) {
  base::put(to, static_cast<std::uint32_t>(number));
  return to + 4;
}

struct PageEntry {
  const char* at;

  std::uint32_t hash() const { return load_u32(at); }
  std::size_t size() const { return kEntryHeaderBytes + load_u32(at + 4) + load_u32(at + 8); }
  std::string_view key() const { return {at + kEntryHeaderBytes, load_u32(at + 4)}; }
  std::string_view value() const {
    return {at + kEntryHeaderBytes + load_u32(at + 4), load_u32(at + 8)};
  }
};

/// The offset at which the key belongs, and whether it is there.
std::pair<std::size_t, bool> seek_entry(std::string_view entries, std::uint32_t hash,
                                        std::string_view key) {
  // Each entry leads to the next, so its cache misses would otherwise come one after the other.
  for (std::size_t at = 0; at < std::min(entries.size(), kPageBytes); at += 64)
    __builtin_prefetch(&entries[at]);
  std::size_t offset = 0;
  while (offset < entries.size()) {
    const PageEntry entry{&entries[offset]};
    if (entry.hash() > hash) break;
    if (entry.hash() == hash && entry.key() >= key) return {offset, entry.key() == key};
    offset += entry.size();
  }
  return {offset, false};
}

std::size_t charged_bytes(std::size_t entry_size) {
  return entry_size == 0 ? 0 : entry_size - kEntryHeaderBytes + KeyTable::kEntryBytes;
}

}  // namespace

KeyTable::Page::Page(std::string_view entries, std::size_t reserve)
    : size(entries.size()),
      capacity(std::max(size, reserve) | (kPageGrowthBytes - 1)),
      buffer(std::make_shared<char[]>(capacity + 1)) {
  entries.copy(buffer.get() + 1, size);
  if (size > 0) first_hash = PageEntry{entries.data()}.hash();
}

char* KeyTable::Page::splice(std::size_t offset, std::size_t removed, std::size_t added) {
  const std::string_view tail = entries().substr(offset + removed);
  const std::size_t needed = size - removed + added;
  if (needed > capacity || needed + 2 * kPageGrowthBytes < capacity) {
    Page copy(entries().substr(0, offset), needed);
    tail.copy(copy.buffer.get() + 1 + offset + added, tail.size());
    *this = std::move(copy);
  } else if (added != removed) {
    std::memmove(buffer.get() + 1 + offset + added, tail.data(), tail.size());
  }
  size = needed;
  return buffer.get() + 1 + offset;
}

std::size_t KeyTable::Slot::page_of(std::uint32_t hash) const {
  const auto after = std::partition_point(
      pages.begin() + 1, pages.end(), [hash](const Page& page) { return page.first_hash <= hash; });
  return static_cast<std::size_t>(after - pages.begin()) - 1;
}

void KeyTable::Slot::split(std::size_t index) {
  const std::string_view entries = pages[index].entries();
  if (entries.size() <= kPageBytes) return;
  std::size_t cut = 0;
  std::uint32_t previous = pages[index].first_hash;
  for (std::size_t offset = 0; offset < entries.size() && cut < entries.size() / 2;) {
    const PageEntry entry{&entries[offset]};
    if (std::exchange(previous, entry.hash()) != entry.hash()) cut = offset;
    offset += entry.size();
  }
  if (cut == 0) return;
  pages.emplace(pages.begin() + static_cast<std::ptrdiff_t>(index) + 1, entries.substr(cut));
  pages[index] = Page(entries.substr(0, cut));
  split(index + 1);
  split(index);
}

const KeyTable::Slot* KeyTable::find_slot(std::size_t number) const {
  const std::vector<Slot>& block = blocks_[number / kBlockSlots];
  return block.empty() || block[number % kBlockSlots].keys == 0 ? nullptr
                                                                : &block[number % kBlockSlots];
}

KeyTable::Slot& KeyTable::slot_at(std::size_t number) {
  std::vector<Slot>& block = blocks_[number / kBlockSlots];
  block.resize(kBlockSlots);
  return block[number % kBlockSlots];
}

std::size_t KeyTable::next_slot(std::size_t from, std::size_t end) const {
  while (from < std::min<std::size_t>(end, agent::kHashSlots) && !find_slot(from))
    from += blocks_[from / kBlockSlots].empty() ? kBlockSlots - from % kBlockSlots : 1;
  return from < agent::kHashSlots ? from : end;
}

std::optional<std::string_view> KeyTable::find(std::string_view key) const {
  const Slot* slot = find_slot(agent::hash_slot(key));
  if (!slot) return std::nullopt;
  const std::uint32_t hash = key_hash(key);
  const std::string_view entries = slot->pages[slot->page_of(hash)].entries();
  const auto [offset, found] = seek_entry(entries, hash, key);
  if (!found) return std::nullopt;
  return PageEntry{&entries[offset]}.value();
}

std::optional<base::Bytes> KeyTable::retain(std::string_view key) const {
  const auto value = find(key);
  if (!value) return std::nullopt;
  if (value->size() < kPageBytes) return base::Bytes::of(std::string(*value));
  const Slot& slot = *find_slot(agent::hash_slot(key));
  const Page& page = slot.pages[slot.page_of(key_hash(key))];
  page.capacity = 0;
  return base::Bytes(page.buffer, *value);
}

void KeyTable::assign(std::string_view key, std::optional<std::string_view> value) {
  Slot& slot = slot_at(agent::hash_slot(key));
  if (slot.pages.empty()) slot.pages.emplace_back("");
  const std::uint32_t hash = key_hash(key);
  const std::size_t index = slot.page_of(hash);
  Page& page = slot.pages[index];
  const auto [offset, found] = seek_entry(page.entries(), hash, key);
  const std::size_t removed = found ? PageEntry{&page.entries()[offset]}.size() : 0;
  const std::size_t added = value ? kEntryHeaderBytes + key.size() + value->size() : 0;
  slot.keys = slot.keys + (value ? 1 : 0) - (found ? 1 : 0);
  slot.bytes = slot.bytes + charged_bytes(added) - charged_bytes(removed);
  bytes_ = bytes_ + charged_bytes(added) - charged_bytes(removed);
  if (page.size + added == removed) {
    slot.pages.erase(slot.pages.begin() + static_cast<std::ptrdiff_t>(index));
    return;
  }
  char* to = page.splice(offset, removed, added);
  if (value) {
    to = store_u32(store_u32(store_u32(to, hash), key.size()), value->size());
    value->copy(to + key.copy(to, key.size()), value->size());
  }
  page.first_hash = PageEntry{page.entries().data()}.hash();
  slot.split(index);
}

void KeyTable::drop(agent::SlotRange slots) {
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end))
    bytes_ -= std::exchange(slot_at(at), {}).bytes;
}

std::size_t KeyTable::count(agent::SlotRange slots) const {
  std::size_t keys = 0;
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end))
    keys += find_slot(at)->keys;
  return keys;
}

void KeyTable::scan(agent::SlotRange slots, Position from, const Visitor& visit) const {
  for (std::size_t at = next_slot(std::max(slots.first, slot_of(from)), slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end)) {
    const auto number = static_cast<std::uint16_t>(at);
    const Slot& slot = *find_slot(at);
    const auto hash = static_cast<std::uint32_t>(number == slot_of(from) ? from : 0);
    for (std::size_t index = slot.page_of(hash); index < slot.pages.size(); ++index) {
      for (std::string_view left = slot.pages[index].entries(); !left.empty();) {
        const PageEntry entry{left.data()};
        const Position position = start_of(number) | entry.hash();
        if (position >= from && !visit(position, entry.key(), entry.value())) return;
        left.remove_prefix(entry.size());
      }
    }
  }
}

base::Rope KeyTable::share_pages(agent::SlotRange slots) const {
  base::Rope pages;
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end))
    for (const Page& page : find_slot(at)->pages) {
      page.capacity = 0;
      pages.emplace_back(page.buffer, std::string_view(page.buffer.get(), page.size + 1));
    }
  return pages;
}

void KeyTable::load_page(std::string_view bytes) {
  const std::string_view entries = bytes.substr(1);
  std::size_t keys = 0;
  std::size_t charged = 0;
  for (std::string_view left = entries; keys == 0 || !left.empty(); ++keys) {
    const PageEntry entry{left.data()};
    if (left.size() < kEntryHeaderBytes || left.size() < entry.size())
      throw std::runtime_error("malformed page in a snapshot of kvs");
    charged += charged_bytes(entry.size());
    left.remove_prefix(entry.size());
  }
  const PageEntry first{entries.data()};
  Slot& slot = slot_at(agent::hash_slot(first.key()));
  slot.pages.emplace(std::ranges::upper_bound(slot.pages, first.hash(), {}, &Page::first_hash),
                     entries);
  slot.keys += keys;
  slot.bytes += charged;
  bytes_ += charged;
}

}  // namespace ovid::agents
