#pragma once

// A stream and its consumer groups, as one collection that is ordered by key. A stored format:
//
//   "e" id                   the fields and values, as a RESP array
//   "g" name                 a group: its last delivered id, and the entries that it has read
//   "m"                      the last id, the greatest deleted id, and the entries ever added
//   "n" group name           a consumer: when it was last seen
//   "p" group id             a pending entry: when and how often it was delivered, and to whom
//   "q" group consumer id    empty; each pending entry again
//
// Numbers have eight bytes, big-endian, and an id has two. A group or consumer begins with its
// size.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "agents/kvs/collection.hpp"

namespace ovid::agents::redis::collections {

struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t sequence = 0;

  /// "5-1", or "5" with this sequence number. Refuses anything else.
  static StreamId parse(std::string_view text, std::uint64_t missing_sequence = 0);
  static std::optional<StreamId> try_parse(std::string_view text,
                                           std::uint64_t missing_sequence = 0);
  /// The inclusive bound of a range. Also takes "-", "+", and "(5-1".
  static StreamId parse_bound(std::string_view text, bool is_end);
  /// With which the key of an entry ends.
  static StreamId of(Entry entry);

  std::string text() const;
  std::optional<StreamId> next() const;
  auto operator<=>(const StreamId&) const = default;
};
inline constexpr StreamId kLastStreamId{UINT64_MAX, UINT64_MAX};

/// A missing key is an empty stream, which save() creates.
class Stream {
 public:
  static constexpr std::int64_t kUnknown = -1;
  struct Group {
    std::string name;
    StreamId last{};
    std::int64_t entries_read = kUnknown;
  };
  struct Pending {
    StreamId id{};
    std::string consumer{};
    std::int64_t delivered_ms = 0;
    std::int64_t deliveries = 1;
  };
  struct Consumer {
    std::string name;
    std::int64_t seen_ms = 0;
  };

  Stream(Call& call, std::string_view key);
  bool exists() const { return !items_.empty(); }
  void save();

  // Entries; their ranks begin at 0.
  std::size_t length() const { return range().end; }
  Ranks range(StreamId first = {}, StreamId last = kLastStreamId) const {
    return ids_in("e", first, last);
  }
  Ranks after(StreamId id) const { return {range(id, id).end, length()}; }
  /// Also of a pending entry.
  StreamId id_at(std::size_t rank) const { return StreamId::of(items_.at(rank)); }
  /// 0-0 without entries.
  StreamId first_id() const { return length() > 0 ? id_at(0) : StreamId(); }
  void append(StreamId id, const resp::Arguments& fields);
  void erase(Ranks ranks) { items_.erase(ranks); }
  /// Without the header of an array.
  void reply_entries(Ranks ranks, bool reverse = false) const;

  // Groups.
  Ranks groups() const { return with_prefix("g"); }
  Group group_at(std::size_t rank) const;
  std::optional<Group> find_group(std::string_view name) const;
  void put(const Group& group);
  void remove(const Group& group);
  /// Moves it past this entry.
  void advance(Group& group, StreamId id) const;
  /// After advance(): counts the removed entries that the group has skipped as read.
  void count_skipped(Group& group) const;
  /// How many entries it has yet to read; unknown after deletions among those.
  std::optional<std::int64_t> lag_of(const Group& group) const;

  Ranks consumers(const Group& group) const;
  Consumer consumer_at(const Group& group, std::size_t rank) const;
  bool has_consumer(const Group& group, std::string_view name) const;
  /// Creates it if necessary.
  void touch_consumer(const Group& group, std::string_view name);
  void remove_consumer(const Group& group, std::string_view name);

  /// Of one consumer, or of all.
  Ranks pending(const Group& group, std::optional<std::string_view> consumer = {},
                StreamId first = {}, StreamId last = kLastStreamId) const;
  std::optional<Pending> find_pending(const Group& group, StreamId id) const;
  void put(const Group& group, const Pending& entry);
  bool acknowledge(const Group& group, StreamId id);

  StreamId last_id{};
  StreamId greatest_deleted_id{};
  std::int64_t entries_added = 0;

 private:
  Ranks with_prefix(std::string prefix) const;
  Ranks ids_in(const std::string& prefix, StreamId first, StreamId last) const;
  /// Empty, at the place where it belongs, if the key is absent.
  Ranks locate(const std::string& key) const;
  void set(const std::string& key, std::string_view value);
  /// Whether entries have been trimmed or deleted, and the level corrects counters for that.
  bool corrects_counters() const;
  bool has_deletions_from(StreamId id) const;
  std::int64_t entries_up_to(StreamId id) const;

  Call* call_;
  Collection items_;
};

/// The first `count`, or all if that is 0.
Ranks limited(Ranks ranks, std::size_t count);
/// A count of entries, of which a negative one is 0.
std::size_t entry_count(const Call& call, std::size_t index);

}  // namespace ovid::agents::redis::collections
