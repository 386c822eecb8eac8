#include "agents/kvs/key_table.hpp"

#include <algorithm>
#include <cstring>
#include <stdexcept>
#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/little_endian.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::agents {
namespace {

constexpr std::size_t kPageBytes = 4096;  // larger pages are split
constexpr std::size_t kPageGrowthBytes = 256;
constexpr std::size_t kEntryHeaderBytes = 12;
constexpr std::size_t kDeadlineBytes = 8;
constexpr unsigned kKindShift = 24;
constexpr unsigned kTypeBits = 7;
constexpr unsigned kHasDeadline = 8;
constexpr unsigned kUnixDeadline = 16;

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
  std::size_t value_size() const { return load_u32(at + 8) & ((1U << kKindShift) - 1); }
  unsigned kind() const { return load_u32(at + 8) >> kKindShift; }
  std::size_t size() const { return kEntryHeaderBytes + load_u32(at + 4) + value_size(); }
  std::string_view key() const { return {at + kEntryHeaderBytes, load_u32(at + 4)}; }
  /// Without its collection.
  Value value() const {
    Value value{static_cast<ValueType>(kind() & kTypeBits),
                {at + kEntryHeaderBytes + load_u32(at + 4), value_size()}};
    if ((kind() & kHasDeadline) == 0) return value;
    value.deadline = {(kind() & kUnixDeadline) != 0 ? Clock::Unix : Clock::Elapsed,
                      static_cast<std::int64_t>(base::get<std::uint64_t>(value.string.data()))};
    value.string.remove_prefix(kDeadlineBytes);
    return value;
  }
};

std::size_t entry_size(std::string_view key, const Value& value) {
  return kEntryHeaderBytes + key.size() + (value.deadline ? kDeadlineBytes : 0) +
         value.string.size();
}

void write_entry(char* to, std::uint32_t hash, std::string_view key, const Value& value) {
  std::size_t kind = static_cast<std::size_t>(value.type);
  if (value.deadline)
    kind |= kHasDeadline | (value.deadline->clock == Clock::Unix ? kUnixDeadline : 0);
  const std::size_t value_size = entry_size({}, value) - kEntryHeaderBytes;
  to = store_u32(store_u32(store_u32(to, hash), key.size()), value_size | kind << kKindShift);
  to += key.copy(to, key.size());
  if (value.deadline) base::put(to, static_cast<std::uint64_t>(value.deadline->ms));
  value.string.copy(to + value_size - value.string.size(), value.string.size());
}

void prefetch_bytes(const void* first, std::size_t size) {
  constexpr std::size_t kCacheLineBytes = 64;
  for (std::size_t at = 0; at < std::min(size, kPageBytes); at += kCacheLineBytes)
    __builtin_prefetch(static_cast<const char*>(first) + at);
}

/// The offset at which the key belongs, and whether it is there.
std::pair<std::size_t, bool> seek_entry(std::string_view entries, std::uint32_t hash,
                                        std::string_view key) {
  // Each entry leads to the next, so its cache misses would otherwise come one after the other.
  prefetch_bytes(entries.data(), entries.size());
  std::size_t offset = 0;
  while (offset < entries.size()) {
    const PageEntry entry{&entries[offset]};
    if (entry.hash() > hash) break;
    if (entry.hash() == hash && entry.key() >= key) return {offset, entry.key() == key};
    offset += entry.size();
  }
  return {offset, false};
}

std::string_view checked_entries(std::string_view page) {
  std::string_view left = page.substr(1);
  do {
    const PageEntry entry{left.data()};
    if (left.size() < kEntryHeaderBytes || left.size() < entry.size() ||
        ((entry.kind() & kHasDeadline) != 0 && entry.value_size() < kDeadlineBytes))
      throw std::runtime_error("malformed page in a snapshot of kvs");
    left.remove_prefix(entry.size());
  } while (!left.empty());
  return page.substr(1);
}

}  // namespace

KeyTable::Page::Page(std::string_view entries, std::size_t reserve)
    : size(entries.size()),
      capacity(std::max(size, reserve) | (kPageGrowthBytes - 1)),
      buffer(std::make_shared_for_overwrite<char[]>(capacity + 1)) {
  buffer[0] = '\0';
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

void KeyTable::Pages::insert(std::size_t index, Page page) {
  if (size() == 0) {
    one_ = std::move(page);
    return;
  }
  if (many_.empty()) many_.push_back(std::exchange(one_, {}));
  many_.insert(many_.begin() + static_cast<std::ptrdiff_t>(index), std::move(page));
}

void KeyTable::Pages::erase(std::size_t index) {
  if (many_.empty())
    one_ = {};
  else
    many_.erase(many_.begin() + static_cast<std::ptrdiff_t>(index));
}

std::size_t KeyTable::Slot::page_of(std::uint32_t hash) const {
  const Page* const after = std::partition_point(
      pages.begin() + 1, pages.end(), [hash](const Page& page) { return page.first_hash <= hash; });
  return static_cast<std::size_t>(after - pages.begin()) - 1;
}

std::size_t KeyTable::Slot::page_for_writing(std::uint32_t hash) {
  std::size_t index = 0;
  if (pages.size() > 0) {
    index = page_of(hash);
    // A page that could not be split has only one hash.
    if (pages[index].size <= kPageBytes || pages[index].first_hash == hash) return index;
    if (pages[index].first_hash < hash) ++index;
  }
  pages.insert(index, Page(""));
  return index;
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
  pages.insert(index + 1, Page(entries.substr(cut)));
  pages[index] = Page(entries.substr(0, cut));
  split(index + 1);
  split(index);
}

const KeyTable::Slot* KeyTable::find_slot(std::size_t number) const {
  if (blocks_.empty()) return nullptr;
  const std::vector<Slot>& block = blocks_[number / kBlockSlots];
  return block.empty() || block[number % kBlockSlots].keys == 0 ? nullptr
                                                                : &block[number % kBlockSlots];
}

void KeyTable::prefetch(std::uint16_t soon, std::uint16_t later) const {
  if (blocks_.empty() || std::max(soon, later) >= agent::kHashSlots) return;
  if (const std::vector<Slot>& block = blocks_[later / kBlockSlots]; !block.empty())
    prefetch_bytes(&block[later % kBlockSlots], sizeof(Slot));
  const Slot* const slot = find_slot(soon);
  if (!slot) return;
  const Pages& pages = slot->pages;
  if (pages.size() == 1)
    prefetch_bytes(pages[0].buffer.get(), pages[0].size);
  else
    prefetch_bytes(pages.begin(), pages.size() * sizeof(Page));
}

KeyTable::Slot& KeyTable::slot_at(std::size_t number) {
  if (blocks_.empty()) blocks_.resize(agent::kHashSlots / kBlockSlots);
  std::vector<Slot>& block = blocks_[number / kBlockSlots];
  block.resize(kBlockSlots);
  return block[number % kBlockSlots];
}

std::size_t KeyTable::next_slot(std::size_t from, std::size_t end) const {
  if (empty()) return end;
  while (from < std::min<std::size_t>(end, agent::kHashSlots) && !find_slot(from))
    from += blocks_[from / kBlockSlots].empty() ? kBlockSlots - from % kBlockSlots : 1;
  return from < agent::kHashSlots ? from : end;
}

Value KeyTable::Slot::value_of(const char* entry) const {
  Value value = PageEntry{entry}.value();
  if (value.type != ValueType::String)
    value.collection = &collections->find(PageEntry{entry}.key())->second;
  return value;
}

std::optional<Value> KeyTable::find(std::string_view key) const {
  const Slot* slot = find_slot(agent::hash_slot(key));
  if (!slot) return std::nullopt;
  const std::uint32_t hash = key_hash(key);
  const std::string_view entries = slot->pages[slot->page_of(hash)].entries();
  const auto [offset, found] = seek_entry(entries, hash, key);
  if (!found) return std::nullopt;
  return slot->value_of(&entries[offset]);
}

std::optional<RetainedValue> KeyTable::retain(std::string_view key) const {
  const auto value = find(key);
  if (!value) return std::nullopt;
  RetainedValue retained{.type = value->type, .deadline = value->deadline};
  if (value->collection) {
    retained.collection = *value->collection;
  } else if (value->string.size() < kPageBytes) {
    retained.string = base::Bytes::of(std::string(value->string));
  } else {
    const Slot& slot = *find_slot(agent::hash_slot(key));
    const Page& page = slot.pages[slot.page_of(key_hash(key))];
    page.capacity = 0;
    retained.string = base::Bytes(page.buffer, value->string);
  }
  return retained;
}

void KeyTable::account(Slot& slot, Position at, std::string_view key, const Value& value,
                       bool added) {
  const auto change = [added](auto& count, auto by) { count = added ? count + by : count - by; };
  change(slot.keys, 1U);
  change(bytes_, bytes_of(key, value));
  if (value.deadline) {
    change(slot.deadlines, 1U);
    auto& index = deadlines_[static_cast<std::size_t>(value.deadline->clock)];
    const std::pair entry(value.deadline->ms, at);
    added ? index.insert(index.end(), entry) : index.erase(index.find(entry));
  }
  if (!value.collection) return;
  if (!slot.collections) slot.collections = std::make_unique<Collections>();
  Collections& all = *slot.collections;
  added ? all.emplace(key, *value.collection).first : all.erase(all.find(key));
  if (all.empty()) slot.collections.reset();
}

Value KeyTable::assign(std::string_view key, const Value* value) {
  const std::uint16_t number = agent::hash_slot(key);
  Slot& slot = slot_at(number);
  const std::uint32_t hash = key_hash(key);
  const std::size_t index = slot.page_for_writing(hash);
  Page& page = slot.pages[index];
  const auto [offset, found] = seek_entry(page.entries(), hash, key);
  const std::size_t removed = found ? PageEntry{&page.entries()[offset]}.size() : 0;
  const std::size_t added = value ? entry_size(key, *value) : 0;
  const Value old = found ? slot.value_of(&page.entries()[offset]) : Value{};
  if (found) account(slot, start_of(number) | hash, key, old, false);
  if (value) account(slot, start_of(number) | hash, key, *value, true);
  if (page.size + added == removed) {
    slot.pages.erase(index);
    return {.type = old.type, .deadline = old.deadline};
  }
  char* const to = page.splice(offset, removed, added);
  if (value) write_entry(to, hash, key, *value);
  page.first_hash = PageEntry{page.entries().data()}.hash();
  slot.split(index);
  return {.type = old.type, .deadline = old.deadline};
}

void KeyTable::move_slots(agent::SlotRange slots, KeyTable& to) {
  if (slots == agent::SlotRange{}) return std::swap(*this, to);
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end)) {
    Slot& source = slot_at(at);
    Slot& target = to.slot_at(at);
    target.pages = std::exchange(source.pages, {});
    for (const Page& page : target.pages) {
      for (std::string_view left = page.entries(); !left.empty();) {
        const PageEntry entry{left.data()};
        const Position position = start_of(static_cast<std::uint16_t>(at)) | entry.hash();
        const Value value = source.value_of(entry.at);
        to.account(target, position, entry.key(), value, true);
        account(source, position, entry.key(), value, false);
        left.remove_prefix(entry.size());
      }
    }
  }
}

KeyTable::Counts KeyTable::count(agent::SlotRange slots) const {
  Counts counts;
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end)) {
    counts.keys += find_slot(at)->keys;
    counts.deadlines += find_slot(at)->deadlines;
  }
  return counts;
}

std::size_t KeyTable::count_expired(agent::SlotRange slots, StoreTime now) const {
  std::size_t expired = 0;
  for (const Clock clock : {Clock::Elapsed, Clock::Unix}) {
    for (const auto& [ms, position] : deadlines_[static_cast<std::size_t>(clock)]) {
      if (ms >= now.on(clock)) break;
      if (slots.contains(slot_of(position))) ++expired;
    }
  }
  return expired;
}

std::optional<Deadline> KeyTable::first_deadline(Clock clock) const {
  const auto& index = deadlines_[static_cast<std::size_t>(clock)];
  if (index.empty()) return std::nullopt;
  return Deadline{clock, index.begin()->first};
}

std::string KeyTable::first_to_expire(Clock clock) const {
  const auto deadline = first_deadline(clock);
  base::check(deadline.has_value(), "a key has a deadline");
  std::string first;
  scan({}, deadlines_[static_cast<std::size_t>(clock)].begin()->second,
       [&](Position, std::string_view key, const Value& value) {
         first = key;
         return value.deadline != deadline;
       });
  return first;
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
        if (position >= from && !visit(position, entry.key(), slot.value_of(entry.at))) return;
        left.remove_prefix(entry.size());
      }
    }
  }
}

void KeyTable::scan_collections(agent::SlotRange slots, const Visitor& visit) const {
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end)) {
    if (!find_slot(at)->collections) continue;
    scan({static_cast<std::uint16_t>(at), static_cast<std::uint16_t>(at + 1)}, 0,
         [&](Position position, std::string_view key, const Value& value) {
           return !value.collection || visit(position, key, value);
         });
  }
}

void KeyTable::share_pages(agent::SlotRange slots, char tag, base::Rope& pieces) const {
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end)) {
    for (const Page& page : find_slot(at)->pages) {
      if (std::exchange(page.capacity, 0) != 0) page.buffer[0] = tag;
      if (page.buffer[0] == tag)
        pieces.emplace_back(page.buffer, std::string_view(page.buffer.get(), page.size + 1));
      else  // it was shared with another tag, before SWAPDB
        pieces.push_back(base::Bytes::of(tag + std::string(page.entries())));
    }
  }
}

void KeyTable::scan_page(std::string_view bytes, const Visitor& visit) {
  for (std::string_view left = checked_entries(bytes); !left.empty();) {
    const PageEntry entry{left.data()};
    if (!visit(start_of(agent::hash_slot(entry.key())) | entry.hash(), entry.key(), entry.value()))
      return;
    left.remove_prefix(entry.size());
  }
}

void KeyTable::load_page(std::string_view bytes, const Rebase& rebase) {
  const std::string_view entries = checked_entries(bytes);
  const std::uint16_t number = agent::hash_slot(PageEntry{entries.data()}.key());
  Slot& slot = slot_at(number);
  std::string strings(entries.size(), '\0');
  std::size_t size = 0;
  for (std::string_view left = entries; !left.empty();
       left.remove_prefix(PageEntry{left.data()}.size())) {
    const PageEntry entry{left.data()};
    Value value = entry.value();
    if (value.type != ValueType::String) continue;
    if (value.deadline && rebase) value.deadline = rebase(*value.deadline);
    account(slot, start_of(number) | entry.hash(), entry.key(), value, true);
    write_entry(&strings[size], entry.hash(), entry.key(), value);
    size += entry.size();
  }
  if (size == 0) return;
  const std::uint32_t first_hash = PageEntry{strings.data()}.hash();
  const Page* const after =
      std::upper_bound(slot.pages.begin(), slot.pages.end(), first_hash,
                       [](std::uint32_t hash, const Page& page) { return hash < page.first_hash; });
  slot.pages.insert(static_cast<std::size_t>(after - slot.pages.begin()),
                    Page(std::string_view(strings).substr(0, size)));
}

}  // namespace ovid::agents
