#include "agents/kvs/key_value_store.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/kvs/key_listing.hpp"
#include "agents/kvs/readable_resp.hpp"
#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/rules.hpp"
#include "agents/kvs/store_request.hpp"
#include "core/agent/callers.hpp"
#include "core/agent/cost_meter.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

constexpr agent::TimerId kExpiryTimer{3};
/// Lets the keys of a busy store expire in batches.
constexpr std::int64_t kSweepPauseMs = 5;
/// A new leader starts the timer anew, and Unix time may jump, so it is never set for longer.
constexpr std::int64_t kExpiryTimerMaxMs = 1000;
/// The size of an entry bounds the sum of cheaper requests.
constexpr std::chrono::microseconds kNegligibleCost{50};

/// An agent's message stays where the level of its sender has routed it. If that level lacks the
/// command, it has not looked at the keys.
constexpr std::string_view kMisrouted =
    "-ERR not executed: the command was sent before an upgrade, to another shard than that of its "
    "keys; send it again\r\n";

/// Removes the slot range from the front of a message, if it has one.
std::optional<agent::SlotRange> take_slot_range(std::string_view& message) {
  if (!message.starts_with('@')) return std::nullopt;
  const auto [first_text, rest] = base::first_word(message.substr(1));
  const auto [end_text, request] = base::first_word(rest);
  const auto first = base::numbers::whole<std::uint16_t>(first_text);
  const auto end = base::numbers::whole<std::uint16_t>(end_text);
  if (!first || !end || *first >= *end || *end > agent::kHashSlots) return std::nullopt;
  message = request;
  return agent::SlotRange{*first, *end};
}

std::string execute_text(std::string_view message, bool is_part, Transaction& transaction) {
  const StoreRequest request = read_typed_request(message);
  if (!request.writes()) transaction.set_read_only();
  if (is_part && request.verb == Verb::List) return KeyListing(transaction, request.key).part();
  return text_for_people(execute_request(request, transaction));
}

agent::Scope text_request_scope(std::string_view message) {
  const StoreRequest request = read_typed_request(message);
  if (request.verb == Verb::List) return {{}, agent::Split::All, true};
  return {agent::SlotRange::of_key(request.key), agent::Split::Never, !request.writes()};
}

agent::Scope store_scope(std::string_view message, agent::Level level) {
  if (is_numbered_request(message)) return {};  // the client table cannot be split
  const auto range = take_slot_range(message);
  const auto scope =
      message.starts_with('*') ? redis_scope(message, level) : text_request_scope(message);
  if (!range || scope.split == agent::Split::Never) return scope;
  return {*range, agent::Split::Never, scope.read_only};
}

std::string merge_parts(std::string_view message, const std::vector<std::string>& replies) {
  if (message.starts_with('*')) return merge_redis(replies);
  KeyListing listing;
  for (const std::string& part : replies) listing.add_part(part);
  return text_for_people(listing.reply());
}

void emit_notices(const Transaction& transaction, agent::Effects& effects) {
  for (const std::string& notice : transaction.notices())
    effects.reply(agent::kListeners, {base::Bytes::of(notice)});
}

}  // namespace

void KeyValueStore::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* delivery = std::get_if<agent::Delivery>(&event)) {
    answer(*delivery, effects);
  } else if (const auto* start = std::get_if<agent::Start>(&event)) {
    if (start->recovered->checkpoint) keyspace_.restore(*start->recovered->checkpoint);
    for (const std::string_view piece : start->recovered->appended) keyspace_.restore(piece);
    resume(*start, effects);
  } else if (std::holds_alternative<agent::Timer>(event) && keyspace_.until_first_deadline()) {
    Transaction transaction(keyspace_, {.clock = &effects});
    const std::size_t removed = transaction.sweep();
    emit_notices(transaction, effects);
    set_timer(removed > 0 ? kSweepPauseMs : 0, effects);
  }
}

std::string KeyValueStore::describe_message(std::string_view contents) const {
  std::string_view request = contents;
  take_slot_range(request);
  return std::string(contents.substr(0, contents.size() - request.size())) +
         resp::readable(request);
}

std::string KeyValueStore::describe_timer(agent::TimerId id) const {
  return id == kExpiryTimer ? "expiry" : Describing::describe_timer(id);
}

void KeyValueStore::resume(const agent::Start& start, agent::Effects& effects) {
  keyspace_.seed = start.incarnation.value;
  if (keyspace_.until_first_deadline()) effects.timer(kExpiryTimer, {}, {});
}

bool KeyValueStore::serves(agent::SlotRange slots) const {
  return std::ranges::any_of(served_, [&](agent::SlotRange each) {
    return each.first <= slots.first && slots.end <= each.end;
  });
}

void KeyValueStore::answer(const agent::Delivery& request, agent::Effects& effects) {
  std::string_view message = request.contents;
  const auto range = take_slot_range(message);
  Transaction::Settings settings{capacity_, range.value_or(agent::SlotRange{}), level_, &effects};
  settings.owns_all_slots = serves({});
  settings.runs_scripts = runs_scripts_;
  const redis::Rules rules = redis::rules_of(level_);
  const bool is_call = request.port.value >= agent::kFirstCallPort;
  const bool is_joined = rules.limits_joined_replies && range == agent::SlotRange{};
  if (is_call && rules.allows_large_replies && !is_joined)
    settings.reply_bytes_max = agent::kLargeReplyBytesMax;
  if (!is_call && rules.refuses_misrouted_messages && !settings.owns_all_slots &&
      !serves(store_scope(request.contents, level_).slots))
    return effects.send(agent::Route{{request.port.value}}, kMisrouted);
  Transaction transaction(keyspace_, settings);
  effects.send(agent::Route{{request.port.value}},
               message.starts_with('*') ? execute_redis(message, transaction)
                                        : execute_text(message, range.has_value(), transaction));
  emit_notices(transaction, effects);
  if (transaction.needs_timer()) set_timer(0, effects);
  if (const std::chrono::nanoseconds cost(transaction.work_done()); cost >= kNegligibleCost)
    if (auto* meter = dynamic_cast<agent::CostMeter*>(&effects)) meter->report_cost(cost);
}

void KeyValueStore::set_timer(std::int64_t pause_ms, agent::Effects& effects) const {
  const auto left = keyspace_.until_first_deadline();
  if (!left) return;
  const std::chrono::milliseconds delay(
      *left < 0 ? 0 : std::max(std::min(*left, kExpiryTimerMaxMs - 1) + 1, pause_ms));
  effects.timer(kExpiryTimer, delay, delay);
}

base::PieceStream KeyValueStore::stream_slots(agent::SlotRange slots) const {
  const redis::Rules rules = redis::rules_of(level_);
  return keyspace_.stream(slots, {.has_count = rules.counts_exported_keys,
                                  .is_packed = rules.exports_packed_collections});
}

base::PieceStream KeyValueStore::stream_snapshot() const {
  base::PieceStream pieces = stream_slots({});
  pieces.append(keyspace_.stream_progress());
  return pieces;
}

void KeyValueStore::swap_state(Streaming& other) {
  std::swap(keyspace_, dynamic_cast<KeyValueStore&>(other).keyspace_);
}

void KeyValueStore::import_shifted(std::string_view piece, base::Duration shift,
                                   agent::Effects& effects) {
  Keyspace::is_piece(piece) ? load_moved(piece, shift, effects) : import_piece(piece, effects);
}

void KeyValueStore::load_moved(std::string_view piece, base::Duration shift,
                               agent::Effects& effects) {
  using std::chrono::milliseconds;
  bool has_deadlines = false;
  const auto first_before = keyspace_.until_first_deadline();
  keyspace_.load(piece, [&](Deadline deadline) {
    has_deadlines = true;
    const agent::StepTime now = effects.step_time();
    keyspace_.advance(now);
    if (deadline.clock == Clock::Unix) return deadline;
    // Rounding must neither end a key early, nor revive one that had expired.
    const bool expired =
        deadline.ms < std::chrono::floor<milliseconds>(now.elapsed - shift).count();
    const milliseconds rounded =
        expired ? std::chrono::floor<milliseconds>(shift) : std::chrono::ceil<milliseconds>(shift);
    return Deadline{Clock::Elapsed, saturated_sum(deadline.ms, rounded.count())};
  });
  // A collection counts from its last page on, and the timer may have fired since its header.
  if (redis::rules_of(level_).times_imported_collections &&
      keyspace_.until_first_deadline() != first_before)
    has_deadlines = true;
  if (has_deadlines) effects.timer(kExpiryTimer, {}, {});
}

agent::SlotRange store_slots(std::string_view message, agent::Level level) {
  return store_scope(message, level).slots;
}

agent::Traits store_traits() {
  const auto scope = [](std::string_view message) { return store_scope(message, kLatestLevel); };
  const auto narrow = [](std::string_view message, agent::SlotRange slots) {
    return fmt::format("@{} {} {}", slots.first, slots.end, message);
  };
  return {.volatile_state = false, .scope = scope, .narrow = narrow, .merge = merge_parts};
}

}  // namespace ovid::agents
