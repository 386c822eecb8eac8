#include "kvs/transaction.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kvs/glob.hpp"
#include "kvs/resp.hpp"

namespace ovid::agents {

std::string reply_too_long_error() {
  return resp::error(
      fmt::format("ERR reply exceeds the limit of {} bytes; request fewer keys, or use SCAN",
                  agent::kContentsBytesMax));
}

void Transaction::assign(std::string_view key, std::optional<std::string_view> value) {
  if (value) {
    if (value->size() > value_bytes_max_)
      error_ =
          resp::error(fmt::format("ERR value exceeds the limit of {} bytes", value_bytes_max_));
    charge(value->size() / 8);
    const std::size_t entry = KeyTable::kEntryBytes + key.size();
    const std::size_t if_new = table_.bytes() + entry + value->size();
    if (!can_roll_back_ && if_new > capacity_) {
      const auto old = table_.find(key);
      check_capacity(if_new - (old ? entry + old->size() : 0));
    }
  }
  if (failed()) return;
  if (can_roll_back_ && !flushed_ && !undo_.contains(key)) undo_.emplace(key, table_.retain(key));
  table_.assign(key, value);
}

void Transaction::flush() {
  // A transaction with a flush has all slots in its scope.
  if (can_roll_back_ && !flushed_) flushed_ = std::exchange(table_, {});
  table_.drop(slots_);
}

void Transaction::check_capacity(std::size_t bytes) {
  if (bytes > std::max(capacity_, bytes_before_))
    error_ = resp::error(fmt::format("OOM the store is full: its capacity is {} bytes", capacity_));
}

bool Transaction::reply_fits(std::size_t added) {
  if (!failed() && reply_.size() + added > agent::kContentsBytesMax)
    error_ = reply_too_long_error();
  return !failed();
}

void Transaction::reply(std::string_view encoded) {
  if (reply_fits(encoded.size())) reply_ += encoded;
}

void Transaction::reply_value(std::optional<std::string_view> value) {
  if (!value) return reply(resp::kNull);
  if (reply_fits(resp::header('$', value->size()).size() + value->size() + 2))
    resp::append_bulk(reply_, *value);
}

void Transaction::charge(std::size_t work) {
  budget_ -= static_cast<std::int64_t>(work);
  if (budget_ < 0)
    error_ = resp::error(
        "ERR request exceeds the work limit; use SCAN, a simpler pattern or a shorter transaction");
}

bool Transaction::matches(std::string_view pattern, std::string_view key) {
  const bool found = glob_matches(pattern, key, budget_);
  charge(16);
  return found;
}

std::string Transaction::finish() {
  check_capacity(table_.bytes());
  if (!failed()) return std::move(reply_);
  if (flushed_) table_ = *std::move(flushed_);
  for (const auto& [key, old] : undo_)
    table_.assign(key, old ? std::optional(old->view()) : std::nullopt);
  return std::move(error_);
}

}  // namespace ovid::agents
