#include "agents/entities/tables.hpp"

#include <algorithm>
#include <cstring>
#include <vector>

#include "agents/entities/blake2b.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kPartEntriesMax = 1000;
constexpr std::size_t kPartBytesMax = std::size_t{1} << 20;

}  // namespace

std::string after_prefix(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();  // the first byte, a space, is lower
  prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  return prefix;
}

std::string entry_name(std::string_view table, std::string_view key) {
  return (std::string(table) += '\0') += key;
}

Tables::Range Tables::Range::of_prefix(std::string prefix) {
  std::string before = prefix.empty() ? "" : after_prefix(prefix);
  return {std::move(prefix), std::move(before)};
}

Tables::Range range_of(const TableChange& change) {
  std::string name = entry_name(change.table, change.key);
  if (change.key.empty()) return Tables::Range::of_prefix(std::move(name));
  return {name, name + '\0'};
}

std::pair<std::size_t, std::size_t> Tables::ranks_of(const Range& range) const {
  const std::size_t first = records_.lower_bound(prefix_ + range.from);
  if (!range.before.empty())
    return {first, std::max(first, records_.lower_bound(prefix_ + range.before))};
  return {first, prefix_.empty() ? records_.size() : records_.lower_bound(after_prefix(prefix_))};
}

bool Tables::empty() const {
  return count({}) == 0;
}

std::size_t Tables::count(const Range& range) const {
  const auto [first, end] = ranks_of(range);
  return end - first;
}

void Tables::visit(const Range& range, bool reverse, const Visitor& visitor) const {
  const auto [first, end] = ranks_of(range);
  records_.visit(first, end, reverse, [&](table::Sequence::Entry record) {
    const std::string_view name = record.key.substr(prefix_.size());
    const std::size_t split = name.find('\0');
    return visitor({name.substr(0, split), name.substr(split + 1),
                    cluster::decode_stored<StoredEntry>(record.value)});
  });
}

std::uint64_t Tables::digest(const Range& range) const {
  std::uint64_t sum = 0;
  visit(range, false, [&sum](const Entry& each) {
    const std::string hash =
        blake2b_128(cluster::encode(std::pair(entry_name(each.table, each.key), each.value)));
    std::uint64_t word = 0;
    std::memcpy(&word, hash.data(), sizeof word);
    sum += word;
    return true;
  });
  return sum;
}

void Tables::for_each_part(const std::function<bool(const Tables&)>& use) const {
  for (auto [first, end] = ranks_of({}); first < end;) {
    std::vector<table::Sequence::Entry> part;
    std::size_t bytes = 0;
    records_.visit(first, end, false, [&](table::Sequence::Entry record) {
      part.push_back(record);
      bytes += record.key.size() + record.value.size();
      return part.size() < kPartEntriesMax && bytes < kPartBytesMax;
    });
    first += part.size();
    if (!use(Tables(table::Sequence(part), prefix_))) return;
  }
}

void Tables::apply(const TableChange& change, std::uint32_t version) {
  const auto [first, end] = ranks_of(range_of(change));
  if (!change.value) return records_.erase(first, end);
  const std::string key = prefix_ + entry_name(change.table, change.key);
  const std::string value = cluster::encode(StoredEntry{version, *change.value});
  first < end ? records_.replace(first, {key, value}) : records_.insert(first, {key, value});
}

}  // namespace ovid::entities
