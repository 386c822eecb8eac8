#include "agents/kvs/stream.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "agents/kvs/rules.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents::redis::collections {
namespace {

constexpr std::size_t kWordBytes = 8;

std::string packed(auto... numbers) {
  std::string bytes;
  for (const std::uint64_t each : {static_cast<std::uint64_t>(numbers)...})
    for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(each >> shift);
  return bytes;
}

template <typename Number = std::uint64_t>
Number unpacked(std::string_view bytes, std::size_t position) {
  std::uint64_t number = 0;
  for (const char each : bytes.substr(position * kWordBytes, kWordBytes))
    number = number << 8 | static_cast<unsigned char>(each);
  return static_cast<Number>(number);
}

std::string id_bytes(StreamId id) {
  return packed(id.ms, id.sequence);
}

std::string group_prefix(char tag, const Stream::Group& group) {
  return tag + packed(group.name.size()) + group.name;
}

std::string pending_prefix(const Stream::Group& group,
                           std::optional<std::string_view> consumer = {}) {
  return consumer ? (group_prefix('q', group) + packed(consumer->size())).append(*consumer)
                  : group_prefix('p', group);
}

}  // namespace

std::optional<StreamId> StreamId::try_parse(std::string_view text, std::uint64_t missing_sequence) {
  const auto [left, right] = base::halves_of(text, '-');
  const auto first = base::numbers::whole<std::uint64_t>(left);
  const auto second = left == text ? missing_sequence : base::numbers::whole<std::uint64_t>(right);
  return first && second ? std::optional(StreamId{*first, *second}) : std::nullopt;
}

StreamId StreamId::parse(std::string_view text, std::uint64_t missing_sequence) {
  if (const auto id = try_parse(text, missing_sequence)) return *id;
  refuse("Invalid stream ID specified as stream command argument");
}

StreamId StreamId::parse_bound(std::string_view text, bool is_end) {
  if (text == "-" || text == "+") return text == "+" ? kLastStreamId : StreamId();
  const bool excludes = text.starts_with('(');
  const StreamId id = parse(text.substr(excludes ? 1 : 0), is_end ? UINT64_MAX : 0);
  if (!excludes) return id;
  if (id == (is_end ? StreamId() : kLastStreamId))
    refuse(fmt::format("invalid {} ID for the interval", is_end ? "end" : "start"));
  return is_end ? StreamId{id.ms - (id.sequence == 0 ? 1 : 0), id.sequence - 1} : *id.next();
}

StreamId StreamId::of(Entry entry) {
  const std::string_view bytes = entry.key.substr(entry.key.size() - 2 * kWordBytes);
  return {unpacked(bytes, 0), unpacked(bytes, 1)};
}

std::string StreamId::text() const {
  return fmt::format("{}-{}", ms, sequence);
}

std::optional<StreamId> StreamId::next() const {
  if (*this == kLastStreamId) return std::nullopt;
  return StreamId{ms + (sequence == UINT64_MAX ? 1 : 0), sequence + 1};
}

Ranks limited(Ranks ranks, std::size_t count) {
  return {ranks.first, count == 0 ? ranks.end : ranks.first + std::min(ranks.size(), count)};
}

std::size_t entry_count(const Call& call, std::size_t index) {
  return static_cast<std::size_t>(std::max<std::int64_t>(call.integer(index), 0));
}

Stream::Stream(Call& call, std::string_view key)
    : call_(&call), items_(call, ValueType::Stream, key) {
  if (!exists()) return;
  const std::string_view totals = items_.at(items_.lower_bound("m")).value;
  last_id = {unpacked(totals, 0), unpacked(totals, 1)};
  greatest_deleted_id = {unpacked(totals, 2), unpacked(totals, 3)};
  entries_added = unpacked<std::int64_t>(totals, 4);
}

void Stream::save() {
  set("m", id_bytes(last_id) + id_bytes(greatest_deleted_id) + packed(entries_added));
  items_.save();
}

Ranks Stream::with_prefix(std::string prefix) const {
  const std::size_t first = items_.lower_bound(prefix);
  prefix.resize(prefix.find_last_not_of('\xff') + 1);
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return {first, items_.lower_bound(prefix)};
}

Ranks Stream::ids_in(const std::string& prefix, StreamId first, StreamId last) const {
  if (first > last) return {};
  return {items_.lower_bound(prefix + id_bytes(first)),
          items_.lower_bound(prefix + id_bytes(last) + '\0')};
}

Ranks Stream::locate(const std::string& key) const {
  return {items_.lower_bound(key), items_.lower_bound(key + '\0')};
}

void Stream::set(const std::string& key, std::string_view value) {
  call_->txn.check_size(key.size());
  const Ranks place = locate(key);
  if (place.size() == 0)
    items_.insert(place.first, {key, value});
  else if (items_.at(place.first).value != value)
    items_.replace(place.first, {key, value});
}

void Stream::append(StreamId id, const resp::Arguments& fields) {
  items_.insert(length(), {"e" + id_bytes(id), resp::command(fields)});
  last_id = id;
  entries_added = saturated_sum(entries_added, 1);
}

void Stream::reply_entries(Ranks ranks, bool reverse) const {
  items_.for_each(ranks, reverse, [this](Entry entry) {
    call_->txn.reply_array(2);
    call_->txn.reply_value(StreamId::of(entry).text());
    call_->txn.reply(entry.value);
  });
}

Stream::Group Stream::group_at(std::size_t rank) const {
  const auto [key, value] = items_.at(rank);
  return {std::string(key.substr(1)),
          {unpacked(value, 0), unpacked(value, 1)},
          unpacked<std::int64_t>(value, 2)};
}

std::optional<Stream::Group> Stream::find_group(std::string_view name) const {
  const Ranks place = locate("g" + std::string(name));
  return place.size() > 0 ? std::optional(group_at(place.first)) : std::nullopt;
}

void Stream::put(const Group& group) {
  set("g" + group.name, id_bytes(group.last) + packed(group.entries_read));
}

void Stream::remove(const Group& group) {
  erase(locate("g" + group.name));
  for (const char tag : {'n', 'p', 'q'}) erase(with_prefix(group_prefix(tag, group)));
}

bool Stream::has_deletions_from(StreamId id) const {
  return greatest_deleted_id != StreamId() && id <= greatest_deleted_id && length() > 0 &&
         first_id() <= greatest_deleted_id;
}

/// Of all that were ever added. As in Redis, that is only known at the two ends.
std::int64_t Stream::entries_up_to(StreamId id) const {
  if (entries_added == 0 || id == last_id || (id < last_id && length() == 0)) return entries_added;
  if (id > first_id() || greatest_deleted_id >= first_id()) return kUnknown;
  return entries_added - static_cast<std::int64_t>(length()) + (id == first_id() ? 1 : 0);
}

void Stream::advance(Group& group, StreamId id) const {
  group.entries_read = group.entries_read == kUnknown || has_deletions_from(id)
                           ? entries_up_to(id)
                           : saturated_sum(group.entries_read, 1);
  group.last = id;
}

bool Stream::corrects_counters() const {
  return redis::rules_of(call_->txn.settings().level).corrects_group_counters &&
         entries_added > static_cast<std::int64_t>(length());
}

void Stream::count_skipped(Group& group) const {
  if (corrects_counters() && group.entries_read != kUnknown && !has_deletions_from(group.last))
    group.entries_read = entries_added - static_cast<std::int64_t>(after(group.last).size());
}

std::optional<std::int64_t> Stream::lag_of(const Group& group) const {
  const std::int64_t read =
      entries_added == 0 || group.entries_read == kUnknown || has_deletions_from(group.last)
          ? entries_up_to(group.last)
          : group.entries_read;
  if (read == kUnknown) return std::nullopt;
  return corrects_counters() ? static_cast<std::int64_t>(after(group.last).size())
                             : entries_added - read;
}

Ranks Stream::consumers(const Group& group) const {
  return with_prefix(group_prefix('n', group));
}

Stream::Consumer Stream::consumer_at(const Group& group, std::size_t rank) const {
  const auto [key, value] = items_.at(rank);
  return {std::string(key.substr(1 + kWordBytes + group.name.size())),
          unpacked<std::int64_t>(value, 0)};
}

bool Stream::has_consumer(const Group& group, std::string_view name) const {
  return locate(group_prefix('n', group).append(name)).size() > 0;
}

void Stream::touch_consumer(const Group& group, std::string_view name) {
  set(group_prefix('n', group).append(name), packed(call_->txn.now().unix_ms));
}

void Stream::remove_consumer(const Group& group, std::string_view name) {
  const Ranks own = pending(group, name);
  for (std::size_t i = 0; i < own.size(); ++i)  // each removal moves the next one to this rank
    erase(locate(pending_prefix(group) + id_bytes(id_at(own.first))));
  erase(pending(group, name));
  erase(locate(group_prefix('n', group).append(name)));
}

Ranks Stream::pending(const Group& group, std::optional<std::string_view> consumer, StreamId first,
                      StreamId last) const {
  return ids_in(pending_prefix(group, consumer), first, last);
}

std::optional<Stream::Pending> Stream::find_pending(const Group& group, StreamId id) const {
  const Ranks place = pending(group, {}, id, id);
  if (place.size() == 0) return std::nullopt;
  const std::string_view value = items_.at(place.first).value;
  return Pending{id, std::string(value.substr(2 * kWordBytes)), unpacked<std::int64_t>(value, 0),
                 unpacked<std::int64_t>(value, 1)};
}

void Stream::put(const Group& group, const Pending& entry) {
  acknowledge(group, entry.id);
  set(pending_prefix(group) + id_bytes(entry.id),
      packed(entry.delivered_ms, entry.deliveries) + entry.consumer);
  set(pending_prefix(group, entry.consumer) + id_bytes(entry.id), {});
}

bool Stream::acknowledge(const Group& group, StreamId id) {
  const auto entry = find_pending(group, id);
  if (!entry) return false;
  erase(pending(group, {}, id, id));
  erase(pending(group, entry->consumer, id, id));
  return true;
}

}  // namespace ovid::agents::redis::collections
