#include "agents/kvs/key_table.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "agents/kvs/key_slot.hpp"
#include "core/base/check.hpp"
#include "core/base/prefetch.hpp"

namespace ovid::agents {

KeyTable::KeyTable() = default;
KeyTable::KeyTable(KeyTable&&) noexcept = default;
KeyTable& KeyTable::operator=(KeyTable&&) noexcept = default;
KeyTable::~KeyTable() = default;

const KeySlot* KeyTable::find_slot(std::size_t number) const {
  if (blocks_.empty()) return nullptr;
  const std::vector<KeySlot>& block = blocks_[number / kBlockSlots];
  if (block.empty()) return nullptr;
  const KeySlot& slot = block[number % kBlockSlots];
  return slot.root().size == 0 ? nullptr : &slot;
}

void KeyTable::prefetch(std::uint16_t soon, std::uint16_t later) const {
  if (blocks_.empty() || std::max(soon, later) >= agent::kHashSlots) return;
  if (const std::vector<KeySlot>& block = blocks_[later / kBlockSlots]; !block.empty()) {
    base::prefetch(&block[later % kBlockSlots].root());
    base::prefetch(&block[later % kBlockSlots].usage());
  }
  if (const KeySlot* const slot = find_slot(soon)) slot->prefetch();
}

void KeyTable::edit_slot(std::size_t number, const auto& change) {
  if (blocks_.empty()) blocks_.resize(agent::kHashSlots / kBlockSlots);
  std::vector<KeySlot>& block = blocks_[number / kBlockSlots];
  if (block.empty()) block.resize(kBlockSlots);
  KeySlot& slot = block[number % kBlockSlots];
  const std::array before{slot.root().earliest(Clock::Elapsed), slot.root().earliest(Clock::Unix)};
  bytes_ -= slot.usage().bytes;
  change(slot);
  bytes_ += slot.usage().bytes;
  for (std::size_t clock = 0; clock < before.size(); ++clock) {
    const auto after = slot.root().earliest(static_cast<Clock>(clock));
    if (after == before[clock]) continue;
    if (before[clock]) deadlines_[clock].erase({*before[clock], number});
    if (after) deadlines_[clock].emplace_hint(deadlines_[clock].end(), *after, number);
  }
}

std::size_t KeyTable::next_slot(std::size_t from, std::size_t end) const {
  if (empty()) return end;
  while (from < std::min<std::size_t>(end, agent::kHashSlots) && !find_slot(from))
    from += blocks_[from / kBlockSlots].empty() ? kBlockSlots - from % kBlockSlots : 1;
  return from < agent::kHashSlots ? from : end;
}

std::optional<Value> KeyTable::find(std::string_view key) const {
  const KeySlot* slot = find_slot(agent::hash_slot(key));
  return slot ? slot->find(key) : std::nullopt;
}

std::optional<RetainedValue> KeyTable::retain(std::string_view key) const {
  const KeySlot* slot = find_slot(agent::hash_slot(key));
  return slot ? slot->retain(key) : std::nullopt;
}

Value KeyTable::assign(std::string_view key, const Value* value) {
  Value was;
  edit_slot(agent::hash_slot(key), [&](KeySlot& slot) { was = slot.assign(key, value); });
  return was;
}

void KeyTable::move_slots(agent::SlotRange slots, KeyTable& to) {
  if (slots == agent::SlotRange{}) return std::swap(*this, to);
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end))
    edit_slot(at, [&](KeySlot& source) {
      to.edit_slot(at, [&](KeySlot& target) { target = std::exchange(source, {}); });
    });
}

KeyTable::Counts KeyTable::count(agent::SlotRange slots) const {
  Counts counts;
  visit_slots(slots, [&](const KeySlot& slot) {
    counts.keys += slot.usage().keys;
    counts.deadlines += slot.usage().deadlines;
  });
  return counts;
}

std::size_t KeyTable::count_expired(agent::SlotRange slots, StoreTime now) const {
  std::size_t expired = 0;
  for (const Clock clock : {Clock::Elapsed, Clock::Unix}) {
    for (const auto& [ms, slot] : deadlines_[static_cast<std::size_t>(clock)]) {
      if (ms >= now.on(clock)) break;
      if (!slots.contains(static_cast<std::uint16_t>(slot))) continue;
      find_slot(slot)->scan_due({clock, now.on(clock) - 1}, [&](PageEntry, const Value&) {
        ++expired;
        return true;
      });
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
  base::check(first_deadline(clock).has_value(), "a key has a deadline");
  const auto [ms, slot] = *deadlines_[static_cast<std::size_t>(clock)].begin();
  std::string first;
  find_slot(slot)->scan_due({clock, ms}, [&](PageEntry entry, const Value&) {
    first = entry.key();
    return false;
  });
  return first;
}

void KeyTable::scan(agent::SlotRange slots, Position from, const Visitor& visit) const {
  for (std::size_t at = next_slot(std::max(slots.first, slot_of(from)), slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end)) {
    const auto number = static_cast<std::uint16_t>(at);
    const auto hash = static_cast<std::uint32_t>(number == slot_of(from) ? from : 0);
    const auto visit_entry = [&](PageEntry entry, const Value& value) {
      return visit(start_of(number) | entry.hash(), entry.key(), value);
    };
    if (!find_slot(at)->scan(hash, visit_entry)) return;
  }
}

void KeyTable::visit_slots(agent::SlotRange slots,
                           const std::function<void(const KeySlot&)>& visit) const {
  for (std::size_t at = next_slot(slots.first, slots.end); at < slots.end;
       at = next_slot(at + 1, slots.end))
    visit(*find_slot(at));
}

void KeyTable::scan_page(std::string_view bytes, const Visitor& visit) {
  for (std::string_view left = PageEntry::validated(bytes); !left.empty();) {
    const PageEntry entry = PageEntry::take(left);
    if (!visit(start_of(agent::hash_slot(entry.key())) | entry.hash(), entry.key(), entry.value()))
      return;
  }
}

void KeyTable::load_page(std::string_view bytes, const Rebase& rebase) {
  std::string kept;
  kept.reserve(bytes.size());
  for (std::string_view left = PageEntry::validated(bytes); !left.empty();) {
    const PageEntry entry = PageEntry::take(left);
    if (entry.is_large()) continue;
    Value value = entry.value();
    if (value.deadline && rebase) value.deadline = rebase(*value.deadline);
    entry.append_to(kept, value);
  }
  if (kept.empty()) return;
  edit_slot(agent::hash_slot(PageEntry(kept.data()).key()),
            [&](KeySlot& slot) { slot.load(kept); });
}

}  // namespace ovid::agents
