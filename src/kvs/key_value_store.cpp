#include "kvs/key_value_store.hpp"

#include <variant>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "kvs/key_listing.hpp"
#include "kvs/redis_commands.hpp"
#include "kvs/store_request.hpp"

namespace ovid::agents {
namespace {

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

std::string execute_message(std::string_view message, KeyTable& table, std::size_t capacity) {
  const auto range = take_slot_range(message);
  Transaction transaction(table, capacity, range.value_or(agent::SlotRange{}));
  if (message.starts_with('*')) return execute_redis(message, std::move(transaction));
  const StoreRequest request = read_typed_request(message);
  if (range && request.verb == Verb::List) return KeyListing(table, *range, request.key).part();
  return text_for_people(execute_request(request, transaction));
}

agent::Scope text_request_scope(std::string_view message) {
  const StoreRequest request = read_typed_request(message);
  if (request.verb == Verb::List) return {{}, agent::Split::All, true};
  return {agent::SlotRange::of_key(request.key), agent::Split::Never, !request.writes()};
}

agent::Scope store_scope(std::string_view message) {
  if (is_numbered_request(message)) return {};  // the client table cannot be split
  const auto range = take_slot_range(message);
  const auto scope = message.starts_with('*') ? redis_scope(message) : text_request_scope(message);
  if (!range || scope.split == agent::Split::Never) return scope;
  return {*range, agent::Split::Never, scope.read_only};
}

std::string merge_parts(std::string_view message, const std::vector<std::string>& replies) {
  if (message.starts_with('*')) return merge_redis(replies);
  KeyListing listing;
  for (const std::string& part : replies) listing.add_part(part);
  return text_for_people(listing.reply());
}

}  // namespace

void KeyValueStore::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* start = std::get_if<agent::Start>(&event)) {
    if (start->recovered->checkpoint) import_piece(*start->recovered->checkpoint, effects);
    for (const std::string_view piece : start->recovered->appended) import_piece(piece, effects);
  } else if (const auto* delivery = std::get_if<agent::Delivery>(&event)) {
    effects.send(agent::Route{{delivery->port.value}},
                 execute_message(delivery->contents, table_, capacity_));
  }
}

agent::Traits store_traits() {
  const auto narrow = [](std::string_view message, agent::SlotRange slots) {
    return fmt::format("@{} {} {}", slots.first, slots.end, message);
  };
  return {.volatile_state = false, .scope = store_scope, .narrow = narrow, .merge = merge_parts};
}

}  // namespace ovid::agents
