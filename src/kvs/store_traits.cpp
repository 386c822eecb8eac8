#include "kvs/store_traits.hpp"

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "kvs/key_listing.hpp"
#include "kvs/redis_commands.hpp"
#include "kvs/store_request.hpp"

namespace ovid::agents {
namespace {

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

std::string narrow_store_request(std::string_view message, agent::SlotRange slots) {
  return fmt::format("@{} {} {}", slots.first, slots.end, message);
}

std::string merge_store_replies(std::string_view message, const std::vector<std::string>& replies) {
  if (message.starts_with('*')) return merge_redis(replies);
  KeyListing listing;
  for (const std::string& part : replies) listing.add_part(part);
  return text_for_people(listing.reply());
}

}  // namespace

agent::Traits store_traits() {
  return {.volatile_state = false,
          .scope = store_scope,
          .narrow = narrow_store_request,
          .merge = merge_store_replies};
}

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

}  // namespace ovid::agents
