#include "agents/kvs/key_slot.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <limits>
#include <string>
#include <tuple>
#include <utility>

#include "agents/kvs/key_table.hpp"
#include "core/base/prefetch.hpp"

namespace ovid::agents {
namespace {

constexpr std::size_t kPageBytes = 4096;  // A larger page has only one hash.
constexpr std::size_t kPageGrowthBytes = 256;
constexpr std::size_t kChildrenMax = 16;

using KeyNodes = std::vector<KeyNode>;

[[gnu::always_inline]] inline void prefetch_contents(const KeyNode& node) {
  const std::size_t size = node.is_branch ? node.children().size_bytes() : node.size;
  base::prefetch(node.owned.get(), std::min(size, kPageBytes));
}

std::size_t child_index(const KeyNode& branch, std::uint32_t hash) {
  std::size_t index = 0;
  for (const KeyNode& child : branch.children().subspan(1)) index += child.first_hash <= hash;
  return index;
}

const KeyNode& page_of(const KeyNode& node, std::uint32_t hash) {
  return node.is_branch ? page_of(node.children()[child_index(node, hash)], hash) : node;
}

/// Says where a key is in its page, or where it belongs.
struct EntryPlace {
  std::size_t offset = 0;
  std::ptrdiff_t large_before = 0;
  std::optional<Value> value{};
};

EntryPlace seek_entry(const KeyNode& page, std::uint32_t hash, std::string_view key) {
  // Each entry leads to the next, so its cache misses would otherwise come one after the other.
  prefetch_contents(page);
  const std::string_view entries = page.entries();
  const bool has_large = page.large != nullptr;
  std::size_t offset = 0;
  std::ptrdiff_t large = 0;
  while (offset < entries.size()) {
    const PageEntry entry(&entries[offset]);
    if (entry.hash() > hash) break;
    if (entry.hash() == hash && entry.key() >= key) {
      if (entry.key() != key) break;
      Value value = entry.value();
      if (entry.is_large()) value.sequence = page.large->data() + large;
      return {offset, large, value};
    }
    large += has_large && entry.is_large();
    offset += entry.size();
  }
  return {offset, large};
}

void add_deadline(KeyNode& node, Deadline deadline) {
  const auto clock = static_cast<std::size_t>(deadline.clock);
  if (!std::exchange(node.has_deadline[clock], true) || deadline.ms < node.earliest_ms[clock])
    node.earliest_ms[clock] = deadline.ms;
}

/// Computes what the parent of a node depends on.
void summarize(KeyNode& node) {
  node.has_deadline = {};
  if (node.is_branch) {
    node.first_hash = node.children().front().first_hash;
    for (const KeyNode& child : node.children())
      for (const Clock clock : {Clock::Elapsed, Clock::Unix})
        if (const auto ms = child.earliest(clock)) add_deadline(node, {clock, *ms});
    return;
  }
  node.first_hash = PageEntry(node.entries().data()).hash();
  for (std::string_view left = node.entries(); !left.empty();)
    if (const auto deadline = PageEntry::take(left).value().deadline) add_deadline(node, *deadline);
}

/// Makes room for `added` bytes in place of `removed` bytes, and returns it.
char* splice_page(KeyNode& page, std::size_t offset, std::size_t removed, std::size_t added) {
  const std::string_view entries = page.entries();
  const std::string_view tail = entries.substr(offset + removed);
  page.size = static_cast<std::uint32_t>(entries.size() - removed + added);
  char* buffer = static_cast<char*>(page.owned.get());
  if (page.size > page.capacity || page.size + 2 * kPageGrowthBytes < page.capacity ||
      page.owned.use_count() > 1) {
    page.capacity = page.size | std::uint32_t{kPageGrowthBytes - 1};
    auto copy = std::make_shared_for_overwrite<char[]>(std::size_t{page.capacity} + 1);
    buffer = copy.get();
    buffer[0] = '\0';
    entries.copy(buffer + 1, offset);
    tail.copy(buffer + 1 + offset + added, tail.size());
    page.owned = std::move(copy);
  } else if (added != removed) {
    std::memmove(buffer + 1 + offset + added, tail.data(), tail.size());
  }
  return buffer + 1 + offset;
}

/// Inserts, replaces or removes a large collection.
void splice_large(KeyNode& page, std::ptrdiff_t rank, bool removes, const Sequence* added) {
  using Sequences = std::vector<Sequence>;
  if (!removes && !added) return;
  if (page.large.use_count() != 1)
    page.large = std::make_shared<Sequences>(page.large ? *page.large : Sequences());
  const auto at = page.large->begin() + rank;
  if (removes && added)
    *at = *added;
  else
    removes ? page.large->erase(at) : page.large->insert(at, *added);
  if (page.large->empty()) page.large.reset();
}

KeyNode make_page(std::string_view entries, std::span<const Sequence> large) {
  KeyNode page;
  entries.copy(splice_page(page, 0, 0, entries.size()), entries.size());
  if (!large.empty())
    page.large = std::make_shared<std::vector<Sequence>>(large.begin(), large.end());
  summarize(page);
  return page;
}

/// Moves the children out of the span.
KeyNode make_branch(std::span<KeyNode> children) {
  if (children.size() <= 1) return children.empty() ? KeyNode() : std::move(children.front());
  KeyNode branch{.owned = std::make_shared<KeyNode[]>(children.size()),
                 .size = static_cast<std::uint32_t>(children.size()),
                 .is_branch = true};
  std::ranges::move(children, branch.children().begin());
  summarize(branch);
  return branch;
}

/// Moves the excess of a page into new pages at the front of `following`.
void split_page(KeyNode& page, KeyNodes& following) {
  const std::string_view entries = page.entries();
  if (entries.size() <= kPageBytes) return;
  std::size_t cut = 0;
  std::size_t large_before = 0;
  std::uint32_t previous = page.first_hash;
  for (std::size_t offset = 0, seen = 0; offset < entries.size() && cut < entries.size() / 2;) {
    const PageEntry entry(&entries[offset]);
    if (std::exchange(previous, entry.hash()) != entry.hash()) {
      cut = offset;
      large_before = seen;
    }
    seen += entry.is_large();
    offset += entry.size();
  }
  if (cut == 0) return;
  const auto large = page.large ? std::span(*page.large) : std::span<Sequence>();
  KeyNode upper = make_page(entries.substr(cut), large.subspan(large_before));
  page = make_page(entries.substr(0, cut), large.first(large_before));
  split_page(upper, following);
  following.insert(following.begin(), std::move(upper));
  split_page(page, following);
}

/// Inserts `following` after a child, and removes that child if it is empty. If the branch then
/// has to be split, its upper half is left in `following`.
void rebuild_branch(KeyNode& branch, const KeyNode& changed, KeyNodes& following) {
  KeyNodes all;
  all.reserve(branch.size + following.size());
  for (KeyNode& child : branch.children()) {
    const bool is_changed = &child == &changed;
    if (child.size > 0) all.push_back(std::move(child));
    if (is_changed) std::ranges::move(following, std::back_inserter(all));
  }
  following.clear();
  const std::size_t kept = all.size() > kChildrenMax ? all.size() / 2 : all.size();
  branch = make_branch(std::span(all).first(kept));
  if (kept < all.size()) following.push_back(make_branch(std::span(all).subspan(kept)));
}

void edit_below(KeyNode& node, std::uint32_t hash, KeyNodes& following, const auto& change) {
  if (!node.is_branch) return change(node);
  if (node.owned.use_count() > 1) {
    KeyNodes copies(node.children().begin(), node.children().end());
    node = make_branch(copies);
  }
  KeyNode& child = node.children()[child_index(node, hash)];
  const std::tuple before(child.first_hash, child.has_deadline, child.earliest_ms);
  edit_below(child, hash, following, change);
  if (child.size == 0 || !following.empty())
    rebuild_branch(node, child, following);
  else if (before != std::tie(child.first_hash, child.has_deadline, child.earliest_ms))
    summarize(node);
}

bool scan_below(const KeyNode& node, std::uint32_t from, const KeySlot::Visitor& visitor) {
  if (!node.is_branch)
    return node.visit([&](PageEntry entry, const Value& value) {
      return entry.hash() < from || visitor(entry, value);
    });
  for (const KeyNode& child : node.children().subspan(child_index(node, from)))
    if (!scan_below(child, from, visitor)) return false;
  return true;
}

bool scan_due_below(const KeyNode& node, Deadline latest, const KeySlot::Visitor& visitor) {
  if (const auto ms = node.earliest(latest.clock); !ms || *ms > latest.ms) return true;
  prefetch_contents(node);
  if (!node.is_branch)
    return node.visit([&](PageEntry entry, const Value& value) {
      return !value.deadline || value.deadline->clock != latest.clock ||
             value.deadline->ms > latest.ms || visitor(entry, value);
    });
  for (const KeyNode& child : node.children())
    if (!scan_due_below(child, latest, visitor)) return false;
  return true;
}

}  // namespace

void KeySlot::prefetch() const {
  prefetch_contents(root_);
}

std::optional<Value> KeySlot::find(std::string_view key) const {
  const std::uint32_t hash = key_hash(key);
  return seek_entry(page_of(root_, hash), hash, key).value;
}

std::optional<RetainedValue> KeySlot::retain(std::string_view key) const {
  const auto value = find(key);
  if (!value) return std::nullopt;
  RetainedValue retained{.type = value->type, .deadline = value->deadline};
  const std::string_view bytes = value->is_collection() ? value->packed : value->string;
  if (value->sequence)
    retained.sequence = *value->sequence;
  else if (bytes.size() < kPageBytes)
    retained.bytes = base::Bytes::of(std::string(bytes));
  else
    retained.bytes = base::Bytes(page_of(root_, key_hash(key)).owned, bytes);
  return retained;
}

bool KeySlot::scan(std::uint32_t from, const Visitor& visitor) const {
  return scan_below(root_, from, visitor);
}

void KeySlot::scan_due(Deadline latest, const Visitor& visitor) const {
  scan_due_below(root_, latest, visitor);
}

void KeySlot::account(std::string_view key, const Value& value, bool is_added) {
  const auto change = [is_added](auto& sum, auto by) { sum = is_added ? sum + by : sum - by; };
  change(usage_.keys, 1U);
  change(usage_.deadlines, value.deadline ? 1U : 0U);
  change(usage_.bytes, KeyTable::bytes_of(key, value));
  change(usage_.piece_bytes, PageEntry::size_of(key, value));
  const std::size_t header = kCollectionHeaderBytes + key.size();
  if (value.sequence)
    change(usage_.piece_bytes, header + value.sequence->page_bytes());
  else if (value.is_collection())
    change(usage_.unpacking_bytes, header + packed::page_bytes(value.packed) - value.packed.size());
}

void KeySlot::edit(std::uint32_t hash, const auto& change) {
  KeyNodes following;
  edit_below(root_, hash, following, [&](KeyNode& page) {
    usage_.piece_bytes -= page.size > 0;  // Each page has a tag.
    change(page, following);
    split_page(page, following);
    usage_.piece_bytes += (page.size > 0) + following.size();
  });
  if (following.empty()) return;
  if (root_.size > 0) following.insert(following.begin(), std::move(root_));
  root_ = make_branch(following);
}

Value KeySlot::assign_in(KeyNode& page, std::uint32_t hash, std::string_view key,
                         const Value* value) {
  const auto [offset, large_before, old] = seek_entry(page, hash, key);
  if (!old && !value) return {};
  const std::size_t removed = old ? PageEntry::size_of(key, *old) : 0;
  const std::size_t added = value ? PageEntry::size_of(key, *value) : 0;
  if (old) account(key, *old, false);
  if (value) account(key, *value, true);
  const Value was = old ? Value{.type = old->type, .deadline = old->deadline} : Value{};
  if (page.size + added == removed) {
    page = {};
    return was;
  }
  splice_large(page, large_before, old && old->sequence, value ? value->sequence : nullptr);
  char* const to = splice_page(page, offset, removed, added);
  if (value) PageEntry::write(to, hash, key, *value);
  page.first_hash = PageEntry(page.entries().data()).hash();
  if (value && value->deadline == was.deadline) return was;
  if (was.deadline && page.earliest(was.deadline->clock) == was.deadline->ms)
    summarize(page);
  else if (value && value->deadline)
    add_deadline(page, *value->deadline);
  return was;
}

Value KeySlot::assign(std::string_view key, const Value* value) {
  if (value && value->sequence) {
    if (const std::string bytes = packed::pack(value->type, *value->sequence); !bytes.empty()) {
      const Value small{.type = value->type, .deadline = value->deadline, .packed = bytes};
      return assign(key, &small);
    }
  }
  const std::uint32_t hash = key_hash(key);
  Value was;
  edit(hash, [&](KeyNode& page, KeyNodes& following) {
    if (!value || page.size <= kPageBytes || page.first_hash == hash) {
      was = assign_in(page, hash, key, value);
      return;
    }
    // The key gets a page of its own, so that its large neighbour is not copied.
    assign_in(following.emplace_back(), hash, key, value);
    if (hash < page.first_hash) std::swap(page, following.front());
  });
  return was;
}

void KeySlot::load(std::string_view entries) {
  KeyNode added = make_page(entries, {});
  const bool is_last = scan(added.first_hash, [](PageEntry, const Value&) { return false; });
  added.visit([&](PageEntry entry, const Value& value) {
    if (is_last)
      account(entry.key(), value, true);
    else
      assign(entry.key(), &value);
    return true;
  });
  if (!is_last) return;
  edit(std::numeric_limits<std::uint32_t>::max(), [&](KeyNode& /*last*/, KeyNodes& following) {
    split_page(added, following);
    following.insert(following.begin(), std::move(added));
  });
}

}  // namespace ovid::agents
