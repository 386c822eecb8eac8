#include "agents/kvs/collection.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <map>

#include <fmt/format.h>

#include "agents/kvs/command.hpp"
#include "agents/kvs/floats.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::agents::redis::collections {
namespace {

// Logged commands are replayed, so these costs are part of the stored format.
constexpr std::size_t kVisitWork = 16;
constexpr std::size_t kLookupWork = 96;
constexpr std::size_t kEditWork = 768;

constexpr std::uint64_t kPositions = std::uint64_t{1} << 31;
constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63;

std::size_t copy_work(Entry entry) {
  return (entry.key.size() + entry.value.size()) / 8;
}

std::string to_big_endian(std::uint64_t number, std::size_t size) {
  std::string bytes(size, '\0');
  for (; size > 0; number >>= 8) bytes[--size] = static_cast<char>(number);
  return bytes;
}

std::uint64_t from_big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

/// Small integers keep their order, because programs have come to expect that of Redis' sets.
std::uint64_t member_position(std::string_view member) {
  if (const auto number = resp::parse_integer(member.substr(0, 21)))
    if (const auto biased = static_cast<std::uint64_t>(*number) + kPositions / 2;
        biased < kPositions)
      return biased;
  const std::uint64_t hash = base::fnv1a(member);
  return (hash ^ hash >> 32) % kPositions;
}

}  // namespace

void refuse(std::string_view message) {
  throw Refusal{resp::error(fmt::format("ERR {}", message))};
}

void require_syntax(bool holds) {
  if (!holds) throw Refusal{std::string(resp::kSyntaxError)};
}

Ranks Ranks::of_indexes(std::int64_t start, std::int64_t stop, std::size_t size) {
  const auto length = static_cast<std::int64_t>(size);
  start = start < 0 ? std::max<std::int64_t>(start + length, 0) : start;
  stop = stop < 0 ? stop + length : std::min(stop, length - 1);
  if (start > stop) return {};
  return {static_cast<std::size_t>(start), static_cast<std::size_t>(stop) + 1};
}

Ranks Ranks::at_end(bool back, std::size_t count, std::size_t size) {
  count = std::min(count, size);
  return back ? Ranks{size - count, size} : Ranks{0, count};
}

bool Call::is(std::size_t index, std::string_view keyword) const {
  return index < args.size() && resp::is_keyword(args[index], keyword);
}

bool Call::choice(std::size_t index, std::string_view no, std::string_view yes) const {
  require_syntax(is(index, no) || is(index, yes));
  return is(index, yes);
}

std::int64_t Call::integer(std::size_t index) const {
  const auto number = resp::parse_integer(args[index]);
  if (!number) throw Refusal{std::string(resp::kNotAnInteger)};
  return *number;
}

std::int64_t Call::signed_count(std::size_t index) const {
  const std::int64_t number = integer(index);
  if (number < -kIntegerMax)
    refuse(fmt::format("value is out of range, value must between -{0} and {0}", kIntegerMax));
  return number;
}

std::size_t Call::at_least(std::int64_t min, std::size_t index, std::string_view error) const {
  const auto number = resp::parse_integer(args[index]);
  if (!number || *number < min) refuse(error);
  return static_cast<std::size_t>(*number);
}

std::optional<std::size_t> Call::pop_count() const {
  require_syntax(args.size() <= 3);
  if (args.size() == 2) return std::nullopt;
  return at_least(0, 2, "value is out of range, must be positive");
}

void Call::check_timeout(std::size_t index) const {
  const auto seconds = resp::parse_long_double(args[index]);
  if (!seconds) refuse("timeout is not a float or out of range");
  const long double milliseconds = std::ceil(*seconds * 1000);
  if (milliseconds < 0 || milliseconds > kIntegerMax) refuse("timeout is negative");
}

void Call::charge(std::size_t work) {
  txn.charge(work);
  if (txn.failed()) throw Refusal{};
}

void Call::reply_score(std::optional<double> score) {
  if (!score) return txn.reply_null();
  charge(96);
  const std::string text = resp::format_double(*score);
  txn.resp3() ? txn.reply(fmt::format(",{}\r\n", text)) : txn.reply_value(text);
}

Sequence Call::elements_of(const Value& value) {
  if (value.sequence) return *value.sequence;
  const Sequence elements = value.elements();
  return unpacked_.try_emplace(elements.only_page(), elements).first->second;
}

Collection::Collection(Call& call, ValueType type, const std::vector<Entry>& entries)
    : call_(&call), type_(type) {
  assign(entries);
}

Collection::Collection(Call& call, ValueType type, std::string_view key)
    : call_(&call), type_(type), key_(key) {
  call.charge(kLookupWork);
  const auto found = call.txn.find(key);
  if (!found) return;
  if (found->type != type) throw Refusal{std::string(resp::kWrongType)};
  entries_ = call.elements_of(*found);
}

Entry Collection::at(std::size_t rank) const {
  const Entry entry = entries_.at(rank);
  call_->charge(kLookupWork + copy_work(entry));
  return entry;
}

std::size_t Collection::lower_bound(std::string_view key) const {
  call_->charge(kLookupWork + key.size());
  return entries_.lower_bound(key);
}

void Collection::visit(Ranks ranks, bool reverse, const Sequence::Visitor& visitor) const {
  call_->charge(kLookupWork);
  entries_.visit(ranks.first, ranks.end, reverse, [&](Entry entry) {
    call_->charge(kVisitWork + copy_work(entry));
    return visitor(entry);
  });
}

void Collection::for_each(Ranks ranks, bool reverse,
                          const std::function<void(Entry)>& action) const {
  visit(ranks, reverse, [&](Entry entry) {
    action(entry);
    return true;
  });
}

void Collection::charge_edit(Entry entry) {
  call_->txn.check_size(entry.value.size());
  call_->charge(kEditWork + copy_work(entry));
  changed_ = true;
}

void Collection::insert(std::size_t rank, Entry entry) {
  charge_edit(entry);
  entries_.insert(rank, entry);
}

void Collection::replace(std::size_t rank, Entry entry) {
  charge_edit(entry);
  entries_.replace(rank, entry);
}

void Collection::erase(Ranks ranks) {
  if (ranks.size() == 0) return;
  charge_edit({});
  call_->charge(kVisitWork * ranks.size());
  const std::size_t before = entries_.bytes();
  entries_.erase(ranks.first, ranks.end);
  call_->charge((before - entries_.bytes()) / 16);
}

void Collection::assign(const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) call_->charge(kVisitWork + 4 * copy_work(entry));
  entries_ = Sequence(entries);
  changed_ = true;
}

Collection::Place Collection::find(std::string_view member) const {
  Place place{.key = to_big_endian(member_position(member), kPositionBytes).append(member)};
  if (type_ == ValueType::Hash && size() <= kSmallSize) {
    call_->charge(kLookupWork + member.size() + 4 * size());
    entries_.visit(0, size(), false, [&](Entry entry) {
      if (entry.key == place.key) place.value = entry.value;
      if (!place.value) ++place.rank;
      return !place.value;
    });
  } else if (place.rank = lower_bound(place.key); place.rank < size()) {
    if (const Entry entry = entries_.at(place.rank); entry.key == place.key)
      place.value = entry.value;
  }
  return place;
}

void Collection::put(const Place& place, std::string_view value) {
  const std::string_view member = member_of({place.key});
  call_->txn.check_size(member.size());
  if (type_ == ValueType::SortedSet) {
    if (place.value) {
      const std::size_t rank = lower_bound(score_key(*place.value, member));
      erase({rank, rank + 1});
    }
    const std::string key = score_key(value, member);
    insert(lower_bound(key), {key});
  }
  if (place.value) return replace(place.rank, {place.key, value});
  insert(place.rank, {place.key, value});
  if (type_ != ValueType::Hash || size() != kSmallSize + 1) return;
  std::vector<Entry> fields;
  for_each({0, size()}, false, [&](Entry entry) { fields.push_back(entry); });
  std::ranges::sort(fields, {}, &Entry::key);
  assign(fields);
}

bool Collection::remove(std::string_view member) {
  const Place place = find(member);
  if (!place.value) return false;
  if (type_ == ValueType::SortedSet) {
    const std::size_t rank = lower_bound(score_key(*place.value, member));
    erase({rank, rank + 1});
  }
  erase({place.rank, place.rank + 1});
  return true;
}

void Collection::save() {
  if (changed_) call_->txn.put(key_, type_, entries_, true);
}

void Collection::store_as(std::string_view key) {
  call_->txn.put(key, type_, entries_, false);
  call_->txn.reply_count(size());
}

std::string_view member_of(Entry entry) {
  return entry.key.substr(kPositionBytes);
}

std::string encode_score(double score) {
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  return to_big_endian(bits & kSignBit ? ~bits : bits | kSignBit, kScoreBytes);
}

double decode_score(std::string_view bytes) {
  const std::uint64_t bits = from_big_endian(bytes);
  return std::bit_cast<double>(bits & kSignBit ? bits ^ kSignBit : ~bits);
}

std::string score_key(std::string_view encoded_score, std::string_view member) {
  return std::string(1, kScoreMark).append(encoded_score).append(member);
}

MultiPop::MultiPop(const Call& call, bool blocking, std::string_view front, std::string_view back) {
  keys.first = blocking ? 3 : 2;
  keys.end = keys.first + call.at_least(1, keys.first - 1, "numkeys should be greater than 0");
  from_back = call.choice(keys.end, front, back);
  if (call.args.size() > keys.end + 1) {
    require_syntax(call.is(keys.end + 1, "count") && call.args.size() > keys.end + 2);
    count = call.at_least(1, keys.end + 2, "count should be greater than 0");
    require_syntax(call.args.size() == keys.end + 3);
  }
  if (blocking) call.check_timeout(1);
}

bool ignores_key(Call& call, ValueType type, std::string_view key) {
  if (call.txn.attempt() != Attempt::Repeated) return false;
  const auto found = call.txn.find(key);
  return found && found->type != type;
}

std::optional<std::pair<std::string_view, Collection>> first_existing(Call& call, ValueType type,
                                                                      Ranks keys) {
  for (std::size_t i = keys.first; i < keys.end; ++i) {
    if (ignores_key(call, type, call.args[i])) continue;
    if (Collection value(call, type, call.args[i]); !value.empty())
      return std::pair(call.args[i], std::move(value));
  }
  return std::nullopt;
}

void reply_size(Call& call, ValueType type) {
  call.txn.reply_count(Collection(call, type, call.args[1]).size());
}

void remove_members(Call& call, ValueType type) {
  Collection members(call, type, call.args[1]);
  const std::size_t before = members.size();
  for (std::size_t i = 2; i < call.args.size(); ++i) members.remove(call.args[i]);
  members.save();
  call.txn.reply_count(before - members.size());
}

void scan_members(Call& call, ValueType type) {
  // A bad cursor is reported first, and a bad option only if the key exists.
  if (!scan_options({call.args.begin(), call.args.begin() + 3}, 2, call.txn)) return;
  const Collection members(call, type, call.args[1]);
  if (members.empty()) return call.txn.reply("*2\r\n$1\r\n0\r\n*0\r\n");
  const auto options = scan_options(call.args, 2, call.txn);
  if (!options) return;
  const bool at_once = members.size() <= kSmallSize;
  const std::string from = to_big_endian(std::min(options->cursor, kPositions), kPositionBytes);
  std::vector<Entry> found;
  std::uint64_t next = 0;
  std::uint64_t previous = 0;
  std::int64_t visited = 0;
  std::size_t bytes = 0;
  members.visit({at_once ? 0 : members.lower_bound(from), members.size()}, false, [&](Entry entry) {
    const std::uint64_t position = from_big_endian(entry.key.substr(0, kPositionBytes));
    // A cursor cannot separate members that share a position.
    if (!at_once && position != previous &&
        (visited >= options->count || bytes > kScanReplyBytes)) {
      next = position;
      return false;
    }
    previous = position;
    ++visited;
    bytes += entry.key.size() + entry.value.size();
    if (call.txn.matches(options->pattern, member_of(entry))) found.push_back(entry);
    return true;
  });
  call.txn.reply_array(2);
  call.txn.reply_value(std::to_string(next));
  call.txn.reply_array(found.size() * (type == ValueType::Set ? 1 : 2));
  for (const Entry& entry : found) {
    call.txn.reply_value(member_of(entry));
    if (type == ValueType::Hash) call.txn.reply_value(entry.value);
    if (type == ValueType::SortedSet)
      call.txn.reply_value(resp::format_double(decode_score(entry.value)));
  }
}

void random_members(Call& call, ValueType type) {
  const std::size_t arguments = call.args.size();
  require_syntax(type != ValueType::Set || arguments <= 3);
  const std::int64_t wanted = arguments > 2 ? call.signed_count(2) : 1;
  const bool with_values = arguments > 3;
  if (with_values) {
    require_syntax(arguments == 4 &&
                   call.is(3, type == ValueType::Hash ? "withvalues" : "withscores"));
    if (std::abs(wanted) > kIntegerMax / 2) refuse("value is out of range");
  }
  const Collection members(call, type, call.args[1]);
  const std::size_t size = members.size();
  if (size == 0) return arguments > 2 ? call.txn.reply_array(0) : call.txn.reply_null();
  const std::size_t count = wanted < 0 ? static_cast<std::size_t>(-wanted)
                                       : std::min(static_cast<std::size_t>(wanted), size);
  const auto reply = [&](Entry entry) {
    if (with_values && call.txn.resp3()) call.txn.reply_array(2);
    call.txn.reply_value(member_of(entry));
    if (with_values && type == ValueType::Hash) call.txn.reply_value(entry.value);
    if (with_values && type != ValueType::Hash) call.reply_score(decode_score(entry.value));
  };
  if (arguments > 2) call.txn.reply_array(count * (with_values && !call.txn.resp3() ? 2 : 1));
  if (wanted > 0 && count == size) return members.for_each({0, size}, false, reply);
  std::map<std::size_t, std::size_t> swapped;  // a Fisher-Yates shuffle of the ranks, kept sparse
  const auto shuffled = [&](std::size_t at) -> std::size_t& {
    return swapped.try_emplace(at, at).first->second;
  };
  for (std::size_t i = 0; i < count; ++i) {
    call.charge(kEditWork / 2);
    const std::uint64_t draw = call.txn.random();
    reply(members.at(wanted < 0 ? draw % size
                                : std::exchange(shuffled(i + draw % (size - i)), shuffled(i) + 0)));
  }
}

}  // namespace ovid::agents::redis::collections
