#include "core/table/sequence.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/prefetch.hpp"

namespace ovid::table {
namespace {

constexpr std::size_t kLeafBytesMax = 1024;  // only a page with a single entry is larger
constexpr std::size_t kFanOutMax = 16;

char* write_leb128(char* to, std::size_t number) {
  for (; number >= 128; number >>= 7) *to++ = static_cast<char>(number | 128);
  *to++ = static_cast<char>(number);
  return to;
}

std::string sizes_of(Sequence::Entry entry) {
  std::array<char, 20> sizes{};
  return {sizes.data(), Sequence::write_sizes(sizes.data(), entry.key.size(), entry.value.size())};
}

std::size_t take_leb128(const char*& at) {
  std::size_t number = 0;
  for (unsigned shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*at++);
    number |= std::size_t{byte & 127U} << shift;
    if (byte < 128) return number;
  }
}

inline Sequence::Entry read_entry(const char*& at) {
  const std::size_t key_size = take_leb128(at);
  const std::size_t value_size = take_leb128(at);
  const char* const key = std::exchange(at, at + key_size + value_size);
  return {{key, key_size}, {key + key_size, value_size}};
}

void require_well_formed_page(bool holds) {
  if (!holds) throw std::runtime_error("malformed page in a snapshot");
}

/// Whether `bytes` begin with a whole entry.
bool begins_with_entry(std::string_view bytes) {
  const char* at = bytes.data();
  const char* const end = at + bytes.size();
  std::size_t size = 0;
  for (int field = 0; field < 2; ++field) {
    const char* const limit = at + std::min<std::ptrdiff_t>(end - at, 4);
    if (std::none_of(at, limit, [](char byte) { return (byte & 128) == 0; })) return false;
    size += take_leb128(at);
  }
  return size <= static_cast<std::size_t>(end - at);
}

const char* skip_entries(std::string_view page, std::size_t count) {
  const char* at = page.data() + 1;
  for (; count > 0; --count) read_entry(at);
  return at;
}

std::string_view first_key(std::string_view page) {
  const char* at = page.data() + 1;
  return read_entry(at).key;
}

std::size_t counted_bytes(Sequence::Entry entry) {
  return Sequence::kEntryBytes + entry.key.size() + entry.value.size();
}

/// The first eight bytes, as a number that orders as they do.
std::uint64_t key_prefix(std::string_view key) {
  std::uint64_t prefix = 0;
  for (std::size_t i = 0; i < 8; ++i)
    prefix = prefix << 8 | (i < key.size() ? static_cast<unsigned char>(key[i]) : 0U);
  return prefix;
}

/// The index of the child that holds `rank`, which becomes relative to it.
std::size_t child_at(const auto& children, std::size_t& rank) {
  std::size_t index = 0;
  while (index + 1 < children.size() && rank >= children[index].count)
    rank -= children[index++].count;
  return index;
}

auto iterator_at(auto& nodes, std::size_t index) {
  return nodes.begin() + static_cast<std::ptrdiff_t>(index);
}

}  // namespace

Sequence::Sequence(const std::vector<Entry>& entries) {
  std::string page(1, kPageTag);
  for (const Entry& entry : entries) {
    if (page.size() > 1 && page.size() + counted_bytes(entry) > kLeafBytesMax) {
      load_page(page);
      page.resize(1);
    }
    page.append(sizes_of(entry)).append(entry.key).append(entry.value);
  }
  if (page.size() > 1) load_page(page);
}

Sequence::Extent Sequence::measure(std::string_view entries) {
  Extent extent;
  for (const char* entry = entries.data(); entry != entries.end(); ++extent.count) {
    require_well_formed_page(begins_with_entry({entry, entries.end()}));
    extent.bytes += counted_bytes(read_entry(entry));
  }
  return extent;
}

Sequence Sequence::of_page(std::initializer_list<std::string_view> parts, Extent extent) {
  Sequence sequence;
  sequence.root_ = make_leaf(parts, extent);
  return sequence;
}

Sequence::Entry Sequence::take_entry(const char*& at) {
  return read_entry(at);
}

char* Sequence::write_sizes(char* to, std::size_t key_size, std::size_t value_size) {
  return write_leb128(write_leb128(to, key_size), value_size);
}

Sequence::Node Sequence::make_leaf(std::initializer_list<std::string_view> parts, Extent extent) {
  std::size_t size = 1;
  for (const std::string_view part : parts) size += part.size();
  std::shared_ptr<char[]> buffer = std::make_shared_for_overwrite<char[]>(size);
  const std::string_view page(buffer.get(), size);
  char* to = buffer.get();
  *to++ = kPageTag;
  for (const std::string_view part : parts) to += part.copy(to, part.size());
  return {std::move(buffer), page, key_prefix(first_key(page)), extent.count, extent.bytes, size};
}

Sequence::Node Sequence::make_branch(Nodes children) {
  Node branch{.owned = std::make_shared<Nodes>(std::move(children))};
  summarize(branch);
  return branch;
}

void Sequence::summarize(Node& branch) {
  Extent sum;
  std::size_t page_bytes = 0;
  for (const Node& child : branch.children()) {
    sum = {sum.count + child.count, sum.bytes + child.bytes};
    page_bytes += child.page_bytes;
  }
  branch.count = sum.count;
  branch.bytes = sum.bytes;
  branch.page_bytes = page_bytes;
  if (branch.count == 0) return;
  const Node& first = branch.children().front();
  branch.page = first.page;
  branch.prefix = first.prefix;
  branch.height = static_cast<std::uint8_t>(first.height + 1);
}

void Sequence::divide(Node leaf, Nodes& leaves) {
  if (leaf.page.size() <= kLeafBytesMax || leaf.count == 1)
    return leaves.push_back(std::move(leaf));
  const char* const begin = leaf.page.data() + 1;
  const char* cut = begin;
  Extent lower;
  for (; lower.count + 1 < leaf.count && cut < begin + leaf.page.size() / 2; ++lower.count)
    lower.bytes += counted_bytes(read_entry(cut));
  const Extent upper{leaf.count - lower.count, leaf.bytes - lower.bytes};
  divide(make_leaf({std::string_view(begin, cut)}, lower), leaves);
  divide(make_leaf({std::string_view(cut, leaf.page.end())}, upper), leaves);
}

/// Removes, splits or merges the branch at `index`, which has just changed and is not shared.
void Sequence::rebalance(Nodes& siblings, std::size_t index) {
  Nodes& own = siblings[index].children();
  if (own.empty()) {
    siblings.erase(iterator_at(siblings, index));
  } else if (own.size() > kFanOutMax) {
    Nodes upper(iterator_at(own, own.size() / 2), own.end());
    own.resize(own.size() / 2);
    own.shrink_to_fit();
    summarize(siblings[index]);
    siblings.insert(iterator_at(siblings, index + 1), make_branch(std::move(upper)));
  } else if (own.size() < kFanOutMax / 4 && siblings.size() > 1) {
    const std::size_t other = index == 0 ? 1 : index - 1;
    const Nodes& added = siblings[other].children();
    own.insert(other < index ? own.begin() : own.end(), added.begin(), added.end());
    summarize(siblings[index]);
    siblings.erase(iterator_at(siblings, other));
    rebalance(siblings, std::min(index, other));
  }
}

void Sequence::replace_below(Node& branch, std::size_t rank, Nodes& leaves) {
  if (branch.owned.use_count() > 1) branch.owned = std::make_shared<Nodes>(branch.children());
  Nodes& children = branch.children();
  const std::size_t index = child_at(children, rank);
  if (branch.height > 1) {
    replace_below(children[index], rank, leaves);
    rebalance(children, index);
  } else if (leaves.size() == 1) {
    children[index] = std::move(leaves.front());
  } else {
    children.insert(children.erase(iterator_at(children, index)),
                    std::make_move_iterator(leaves.begin()), std::make_move_iterator(leaves.end()));
  }
  summarize(branch);
}

std::size_t Sequence::remove_below(Node& branch, std::size_t rank, std::size_t limit) {
  if (branch.owned.use_count() > 1) branch.owned = std::make_shared<Nodes>(branch.children());
  Nodes& children = branch.children();
  const std::size_t index = child_at(children, rank);
  std::size_t removed = children[index].count;
  if (rank == 0 && removed <= limit) {
    children.erase(iterator_at(children, index));
  } else {
    base::check(branch.height > 1, "only whole pages are removed");
    removed = remove_below(children[index], rank, limit);
    rebalance(children, index);
  }
  summarize(branch);
  return removed;
}

std::size_t Sequence::remove_pages(std::size_t first, std::size_t end) {
  if (end - first == size()) return std::exchange(root_, {}).count;
  std::size_t offset = first;
  if (const Node& leaf = find_leaf(offset); offset > 0) first += leaf.count - offset;
  offset = end;
  if (const Node& leaf = find_leaf(offset); offset < leaf.count) end -= offset;
  if (first >= end) return 0;
  for (std::size_t left = end - first; left > 0;) {
    left -= remove_below(root_, first, left);
    while (root_.height > 0 && root_.children().size() == 1) root_ = Node(root_.children().front());
  }
  join_at(first);
  return end - first;
}

void Sequence::replace_leaf(std::size_t rank, Nodes leaves) {
  if (root_.height > 0) {
    replace_below(root_, rank, leaves);
    if (root_.children().size() > kFanOutMax) {
      leaves = {std::move(root_)};
      rebalance(leaves, 0);
      root_ = make_branch(std::move(leaves));
    }
  } else if (leaves.size() > 1) {
    root_ = make_branch(std::move(leaves));
  } else {
    root_ = leaves.empty() ? Node{} : std::move(leaves.front());
  }
  while (root_.height > 0 && root_.children().size() == 1) root_ = Node(root_.children().front());
}

const Sequence::Node& Sequence::find_leaf(std::size_t& rank) const {
  const Node* node = &root_;
  while (node->height > 0) node = &node->children()[child_at(node->children(), rank)];
  return *node;
}

Sequence::Entry Sequence::at(std::size_t rank) const {
  base::check(rank < size(), "a rank is within its sequence");
  const Node& leaf = find_leaf(rank);
  const char* entry = skip_entries(leaf.page, rank);
  return read_entry(entry);
}

std::size_t Sequence::lower_bound(std::string_view key) const {
  if (size() == 0) return 0;
  const std::uint64_t prefix = key_prefix(key);
  const auto begins_by_key = [&](const Node& node) {
    return node.prefix != prefix ? node.prefix < prefix : first_key(node.page) <= key;
  };
  std::size_t rank = 0;
  const Node* node = &root_;
  while (node->height > 0) {
    const Node* const last = &node->children().back();
    for (node = node->children().data(); node != last && begins_by_key(node[1]); ++node)
      rank += node->count;
  }
  // Each entry leads to the next, so its cache misses would otherwise come one after the other.
  base::prefetch(node->page.data(), std::min(node->page.size(), kLeafBytesMax));
  const char* entry = node->page.data() + 1;
  while (entry != node->page.end() && read_entry(entry).key < key) ++rank;
  return rank;
}

void Sequence::visit(std::size_t first, std::size_t end, bool reverse,
                     const Visitor& visitor) const {
  base::check(end <= size(), "a range is within its sequence");
  std::vector<Entry> entries;
  while (first < end) {
    std::size_t offset = reverse ? end - 1 : first;
    const Node& leaf = find_leaf(offset);
    const std::size_t count = std::min(end - first, reverse ? offset + 1 : leaf.count - offset);
    const char* next = skip_entries(leaf.page, reverse ? offset + 1 - count : offset);
    entries.resize(count);
    for (std::size_t i = 0; i < count; ++i) entries[reverse ? count - 1 - i : i] = read_entry(next);
    for (const Entry& entry : entries)
      if (!visitor(entry)) return;
    reverse ? end -= count : first += count;
  }
}

std::size_t Sequence::splice(std::size_t rank, std::size_t removed, const Entry* added) {
  std::size_t offset = rank;
  const Node& leaf = find_leaf(offset);
  const std::string_view page = leaf.count == 0 ? std::string_view(&kPageTag, 1) : leaf.page;
  removed = std::min(removed, leaf.count - offset);
  const char* const cut = skip_entries(page, offset);
  const char* rest = cut;
  std::size_t bytes = leaf.bytes;
  for (std::size_t i = 0; i < removed; ++i) bytes -= counted_bytes(read_entry(rest));
  const Entry entry = added ? *added : Entry{};
  const std::string sizes = added ? sizes_of(entry) : std::string();
  if (added) bytes += counted_bytes(entry);
  const std::size_t count = leaf.count - removed + (added ? 1 : 0);
  const std::size_t grown = page.size() + sizes.size() + entry.key.size() + entry.value.size();
  Nodes leaves;
  if (removed == 0 && leaf.count > 0 && offset % leaf.count == 0 && grown > kLeafBytesMax) {
    // Pushes leave full pages behind them, and a large neighbour is not copied.
    leaves = {make_leaf({sizes, entry.key, entry.value}, {1, counted_bytes(entry)}), leaf};
    if (offset > 0) std::swap(leaves[0], leaves[1]);
  } else if (count > 0) {
    const std::string_view before(page.data() + 1, cut);
    const std::string_view after(rest, page.end());
    divide(make_leaf({before, sizes, entry.key, entry.value, after}, {count, bytes}), leaves);
  }
  const bool has_small_page =
      leaves.size() != 1 || (removed > 0 && leaves[0].page.size() < kLeafBytesMax / 4);
  replace_leaf(rank, std::move(leaves));
  if (has_small_page) {
    join_at(rank - offset + count);
    join_at(rank - offset);
  }
  return removed;
}

void Sequence::join_at(std::size_t rank) {
  if (rank == 0 || rank == size()) return;
  std::size_t left_offset = rank - 1;
  std::size_t right_offset = rank;
  const Node& left = find_leaf(left_offset);
  const Node& right = find_leaf(right_offset);
  if (right_offset > 0 || left.page.size() + right.page.size() > kLeafBytesMax * 3 / 4) return;
  Node joined = make_leaf({left.page.substr(1), right.page.substr(1)},
                          {left.count + right.count, left.bytes + right.bytes});
  replace_leaf(rank, {});
  replace_leaf(rank - 1, {std::move(joined)});
}

void Sequence::insert(std::size_t rank, Entry entry) {
  base::check(rank <= size(), "an insertion is within its sequence");
  splice(rank, 0, &entry);
}

void Sequence::replace(std::size_t rank, Entry entry) {
  base::check(rank < size(), "a rank is within its sequence");
  splice(rank, 1, &entry);
}

void Sequence::erase(std::size_t first, std::size_t end) {
  base::check(end <= size(), "a range is within its sequence");
  if (first + 1 < end) end -= remove_pages(first, end);
  while (first < end) end -= splice(first, end - first, nullptr);
}

base::PieceStream Sequence::stream() const {
  if (size() == 0) return {};
  auto next = [unread = Nodes{root_}]() mutable -> std::optional<base::Bytes> {
    while (!unread.empty()) {
      Node node = std::move(unread.back());
      unread.pop_back();
      if (node.height == 0) return base::Bytes(std::move(node.owned), node.page);
      unread.insert(unread.end(), node.children().rbegin(), node.children().rend());
    }
    return std::nullopt;
  };
  return {std::move(next), page_bytes()};
}

void Sequence::load_page(std::string_view bytes) {
  require_well_formed_page(bytes.size() > 1 && bytes.front() == kPageTag);
  const Extent extent = measure(bytes.substr(1));
  Nodes leaves;
  if (std::size_t end = size(); end > 0) leaves.push_back(find_leaf(end));
  leaves.push_back(make_leaf({bytes.substr(1)}, extent));
  replace_leaf(size(), std::move(leaves));
}

}  // namespace ovid::table
