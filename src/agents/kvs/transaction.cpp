#include "agents/kvs/transaction.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/glob.hpp"
#include "agents/kvs/rules.hpp"
#include "core/base/check.hpp"
#include "core/base/little_endian.hpp"

namespace ovid::agents {
namespace {

/// By how much a request may exceed the capacity before it ends.
constexpr std::size_t kOverdraftBytes = std::size_t{64} << 20;
/// By how much workers may exceed the capacity to take jobs; see exempt_growth().
constexpr std::size_t kWorkersReserveBytes = std::size_t{64} << 20;
constexpr std::size_t kNoticeBytesMax = std::size_t{8} << 20;
constexpr std::size_t kGrowingReplyBytesMax = std::size_t{4} << 20;
constexpr std::size_t kSweepKeysMax = 4096;
/// A sweep cannot roll back, so it stops well before the limit.
constexpr std::size_t kSweepNoticeBytesMax = kNoticeBytesMax / 8;

constexpr std::int64_t kWatchLifetimeMs = 3'600'000;
constexpr std::size_t kWatchBytesMax = std::size_t{16} << 20;

/// The offset of a database's entry in the record of a watched key, or the record's size.
std::size_t find_watch(std::string_view record, Database database) {
  std::size_t at = 0;
  while (at < record.size() && record[at] != static_cast<char>(database)) at += kWatchEntryBytes;
  return at;
}

}  // namespace

std::string reply_too_long_error(std::size_t limit) {
  return resp::error(fmt::format(
      "ERR reply exceeds the limit of {} bytes; request fewer keys, or use SCAN", limit));
}

std::string value_too_long_error(std::size_t limit) {
  return resp::error(fmt::format("ERR value exceeds the limit of {} bytes", limit));
}

std::optional<Value> Transaction::find(std::string_view key) {
  auto value = table().find(key);
  if (value && has_expired(*value)) value.reset();
  return value;
}

KeyTable::Counts Transaction::count_keys() {
  const KeyTable::Counts all = table().count(slots());
  if (all.deadlines == 0) return all;
  const std::size_t expired = table().count_expired(slots(), visible_time());
  charge(4 * expired);
  return {all.keys - expired, all.deadlines - expired};
}

bool Transaction::find_string(std::string_view key, std::optional<std::string_view>& string) {
  const auto value = find(key);
  if (value && value->is_collection()) {
    reply(resp::kWrongType);
    return false;
  }
  string = value ? std::optional(value->string) : std::nullopt;
  return true;
}

std::optional<RetainedValue> Transaction::retain(std::string_view key) {
  return find(key) ? table().retain(key) : std::nullopt;
}

void Transaction::write(Database database, std::string_view key, const Value* value) {
  base::check(!read_only_, "a read changes nothing");
  KeyTable& keys = keyspace_.table(database);
  if (can_roll_back_ && remembered_.emplace(database, key).second)
    undo_.emplace_back(OldValue{{database, std::string(key)}, keys.retain(key)});
  if (value && value->deadline && !needs_timer_) {
    const std::int64_t left = now().until(*value->deadline);
    const auto first = keyspace_.until_first_deadline();
    needs_timer_ = !first || left < *first;
  }
  const Value old = keys.assign(key, value);
  if (old.deadline && database < kDatabases && keyspace_.time.until(*old.deadline) < 0) ++expired_;
  if (old.type == ValueType::Stream && (!value || value->type != old.type))
    wake_readers(database, key);
}

void Transaction::put(std::string_view key, const Value& value) {
  check_size(value.string.size());
  charge(value.string.size() / 8);
  if (!can_roll_back_) {
    const std::size_t if_new = keyspace_.bytes() + KeyTable::bytes_of(key, value);
    const auto old = if_new > settings_.capacity ? table().find(key) : std::nullopt;
    check_capacity(if_new - (old ? KeyTable::bytes_of(key, *old) : 0));
  }
  if (value.type == ValueType::List || value.type == ValueType::SortedSet) {
    if (const auto old = find(key); !old || old->type != value.type)
      notify(fmt::format("{}{}{}", value.type == ValueType::List ? 'l' : 'z',
                         static_cast<char>(database_), key));
  }
  if (failed()) return;
  write(database_, key, &value);
  end_watch(database_, key);
  if (can_roll_back_ && redis::rules_of(settings_.level).limits_overdraft &&
      keyspace_.bytes() > kOverdraftBytes)
    check_capacity(keyspace_.bytes() - kOverdraftBytes);
}

void Transaction::put(std::string_view key, ValueType type, const Sequence& collection,
                      bool keep_deadline) {
  if (collection.size() == 0) return static_cast<void>(erase(key));
  const auto old = keep_deadline ? find(key) : std::nullopt;
  put(key, {type, {}, &collection, old ? old->deadline : std::nullopt});
}

void Transaction::update_string(std::string_view key, std::string_view string) {
  const auto old = find(key);
  put(key, {.string = string, .deadline = old ? old->deadline : std::nullopt});
}

void Transaction::remove(Database database, std::string_view key) {
  write(database, key, nullptr);
  end_watch(database, key);
}

bool Transaction::erase(std::string_view key) {
  const auto old = table().find(key);
  const bool existed = old && !has_expired(*old);
  if (old && !failed()) remove(database_, key);
  return existed;
}

void Transaction::set_deadline(std::string_view key, std::optional<Deadline> deadline) {
  auto value = table().retain(key);
  base::check(value.has_value(), "only a key that exists gets a deadline");
  value->deadline = deadline;
  put(key, value->view());
}

void Transaction::flush() {
  if (failed() || table().empty()) return;
  end_watches(database_, database_);
  OldTable old{database_, {}};
  keyspace_.table(database_).move_slots(slots(), old.table);
  undo_.emplace_back(std::move(old));
  remembered_.clear();
  if (redis::rules_of(settings_.level).notifies_of_flushes) notify("*");
}

void Transaction::swap_databases(Database one, Database other) {
  if (failed() || one == other) return;
  for (const Database watched_in : {one, other})
    for (const Database present_in : {one, other}) end_watches(watched_in, present_in);
  keyspace_.swap(one, other, slots());
  undo_.emplace_back(Swap{one, other});
  remembered_.clear();
  notify("*");
}

std::size_t Transaction::sweep() {
  disable_rollback();
  std::size_t removed = 0;
  for (Database database = 0; database <= kWatchTable; ++database) {
    const KeyTable& keys = keyspace_.table(database);
    for (const Clock clock : {Clock::Elapsed, Clock::Unix}) {
      for (; removed < kSweepKeysMax && notice_bytes_ < kSweepNoticeBytesMax; ++removed) {
        const auto first = keys.first_deadline(clock);
        if (!first || now().until(*first) >= 0) break;
        remove(database, keys.first_to_expire(clock));
      }
    }
  }
  keyspace_.expired_keys += std::exchange(expired_, 0);
  return removed;
}

std::uint64_t Transaction::watch(std::string_view key) {
  if (!find(key)) erase(key);  // or else its removal would count as a change
  const KeyTable& watches = keyspace_.table(kWatchTable);
  while (watches.bytes() > kWatchBytesMax)
    write(kWatchTable, watches.first_to_expire(Clock::Elapsed), nullptr);
  std::string record(watches.find(key).value_or(Value{}).string);
  const std::size_t at = find_watch(record, database_);
  if (at == record.size()) {
    record.append(kWatchEntryBytes, static_cast<char>(database_));
    base::put(&record[at + 1], random() >> 1);
  }
  const Value value{.string = record,
                    .deadline = Deadline{Clock::Elapsed, now().elapsed_ms + kWatchLifetimeMs}};
  write(kWatchTable, key, &value);
  return base::get<std::uint64_t>(&record[at + 1]);
}

bool Transaction::is_unchanged(std::string_view key, std::uint64_t token) {
  const std::string_view record = keyspace_.table(kWatchTable).find(key).value_or(Value{}).string;
  const std::size_t at = find_watch(record, database_);
  return at < record.size() && base::get<std::uint64_t>(&record[at + 1]) == token &&
         !has_expired(table().find(key).value_or(Value{}));
}

void Transaction::end_watch(Database database, std::string_view key) {
  const KeyTable& watches = keyspace().table(kWatchTable);
  if (watches.empty()) return;
  auto value = watches.find(key);
  if (!value) return;
  std::string record(value->string);
  const std::size_t at = find_watch(record, database);
  if (at == record.size()) return;
  value->string = record.erase(at, kWatchEntryBytes);
  write(kWatchTable, key, record.empty() ? nullptr : &*value);
}

void Transaction::end_watches(Database watched_in, Database present_in) {
  std::vector<std::string> keys;
  keyspace_.table(kWatchTable)
      .scan(slots(), 0, [&](KeyTable::Position, std::string_view key, const Value& record) {
        charge(16);
        if (find_watch(record.string, watched_in) < record.string.size() &&
            keyspace_.table(present_in).find(key))
          keys.emplace_back(key);
        return true;
      });
  for (const std::string& key : keys) end_watch(watched_in, key);
}

StoreTime Transaction::now() {
  base::check(!read_only_, "a read does not ask for the time");
  if (!std::exchange(has_time_, true) && settings_.clock)
    keyspace_.advance(settings_.clock->step_time());
  return keyspace_.time;
}

/// SplitMix64 (G. Steele, D. Lea, C. Flood: "Fast splittable pseudorandom number generators").
std::uint64_t Transaction::random() {
  base::check(!read_only_, "a read draws no random numbers");
  std::uint64_t bits = keyspace_.seed + ++keyspace_.draws * 0x9e3779b97f4a7c15;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
  return bits ^ (bits >> 31);
}

bool Transaction::reply_fits(std::size_t added) {
  if (!failed() && reply_.size() + added > settings_.reply_bytes_max)
    fail(reply_too_long_error(settings_.reply_bytes_max));
  // Growing would copy a large reply into fresh pages again and again. Unused pages cost nothing.
  if (!failed() && reply_.size() + added > kGrowingReplyBytesMax)
    reply_.reserve(settings_.reply_bytes_max);
  return !failed();
}

void Transaction::reply(std::string_view encoded) {
  if (reply_fits(encoded.size())) reply_ += encoded;
}

void Transaction::reply_header(char type, std::size_t number) {
  reply(resp::header(type, number));
}

void Transaction::reply_integer(std::int64_t number) {
  reply(':' + std::to_string(number) + "\r\n");
}

void Transaction::reply_value(std::optional<std::string_view> value) {
  if (!value) return reply_null();
  if (reply_fits(resp::bulk_size(*value))) resp::append_bulk(reply_, *value);
}

std::string Transaction::take_reply(std::size_t from) {
  std::string taken = reply_.substr(from);
  reply_.resize(from);
  if (!taken.starts_with('-')) charge(taken.size() / 8);  // an error may be reworded
  return taken;
}

void Transaction::notify(std::string notice) {
  notice_bytes_ += notice.size() + sizeof(std::uint64_t);
  if (notice_bytes_ > kNoticeBytesMax)
    return fail(resp::error(
        fmt::format("ERR messages of one request exceed the limit of {} bytes", kNoticeBytesMax)));
  notices_.push_back(std::move(notice));
}

void Transaction::wake_readers(Database database, std::string_view key) {
  std::string notice = fmt::format("x{}{}", static_cast<char>(database), key);
  if (notices_.empty() || notices_.back() != notice) notify(std::move(notice));
}

void Transaction::charge(std::size_t work) {
  budget_ -= static_cast<std::int64_t>(std::min(work, std::size_t{1} << 32));
  if (budget_ < 0)
    fail(
        resp::error("ERR request exceeds the work limit; use SCAN, a simpler pattern or a shorter "
                    "transaction"));
}

void Transaction::charge_walk(agent::SlotRange slots) {
  if (slots.first < slots.end) charge(4 * static_cast<std::size_t>(slots.end - slots.first));
}

bool Transaction::matches(std::string_view pattern, std::string_view text) {
  const bool found = glob_matches(pattern, text, budget_);
  charge(16);
  return found;
}

bool Transaction::check_size(std::size_t bytes) {
  if (bytes <= settings_.value_bytes_max) return true;
  fail(value_too_long_error(settings_.value_bytes_max));
  return false;
}

void Transaction::exempt_growth(std::size_t bytes_before) {
  if (redis::rules_of(settings_.level).exempts_growth && keyspace_.bytes() > bytes_before)
    exempt_bytes_ += keyspace_.bytes() - bytes_before;
}

void Transaction::check_capacity(std::size_t bytes) {
  const std::size_t limit = std::max(settings_.capacity, bytes_before_);
  if (bytes > limit &&
      (bytes - limit > exempt_bytes_ || bytes - settings_.capacity > kWorkersReserveBytes))
    fail(resp::error(
        fmt::format("OOM the store is full: its capacity is {} bytes", settings_.capacity)));
}

void Transaction::fail(std::string encoded) {
  error_ = std::move(encoded);
}

void Transaction::roll_back() {
  for (; !undo_.empty(); undo_.pop_back()) {
    if (const auto* old = std::get_if<OldValue>(&undo_.back())) {
      const Value value = old->value ? old->value->view() : Value{};
      keyspace_.table(old->name.first).assign(old->name.second, old->value ? &value : nullptr);
    } else if (auto* flushed = std::get_if<OldTable>(&undo_.back())) {
      flushed->table.move_slots(slots(), keyspace_.table(flushed->database));
    } else {
      const Swap swapped = std::get<Swap>(undo_.back());
      keyspace_.swap(swapped.first, swapped.second, slots());
    }
  }
  notices_.clear();
}

std::string Transaction::finish() {
  if (read_only_) return std::move(failed() ? error_ : reply_);
  check_capacity(keyspace_.bytes());
  if (failed()) {
    roll_back();
    return std::move(error_);
  }
  keyspace_.expired_keys += std::exchange(expired_, 0);
  return std::move(reply_);
}

}  // namespace ovid::agents
