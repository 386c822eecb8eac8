#include "verify/explore/application/entity_parts.hpp"

#include <algorithm>
#include <array>
#include <variant>

#include "agents/entities/call.hpp"
#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::explore {

void EntityParts::View::add(const std::set<entities::Reading>& more) {
  const std::size_t known = readings.size();
  readings.insert(more.begin(), more.end());
  if (readings.size() > known) visible.clear();
}

EntityParts::EntityParts(const Model& model, bool keeps_time)
    : model_(model), keeps_time_(keeps_time), lister_(model, 0, 0) {
  intern(kNobody, {});
}

EntityParts::Owner EntityParts::owner_of(const entities::EntityId& entity) {
  return owner_numbers_.try_emplace(entity, owner_numbers_.size()).first->second;
}

EntityParts::Owner EntityParts::receiver_of(const std::string& request, bool is_old) {
  const auto parsed = entities::parse_call(request);
  const auto* const call = std::get_if<entities::Call>(&parsed);
  if (call == nullptr) return kNobody;
  const auto resolved = entities::event_of(*call, model_.agents[0].code(is_old)->schema());
  const auto* const event = std::get_if<entities::Event>(&resolved);
  return event != nullptr ? owner_of(event->entity) : kNobody;
}

std::uint32_t EntityParts::part_of(const Parts& parts, Owner owner) const {
  for (const std::uint32_t part : parts)
    if (owners_[part] == owner) return part;
  return 0;
}

std::uint32_t EntityParts::longest_queue(const Parts& parts) const {
  std::uint32_t longest = 0;
  for (const std::uint32_t part : parts) longest = std::max(longest, parts_[part].longest_queue);
  return longest;
}

entities::ApplicationState EntityParts::state_of(const Parts& parts) const {
  std::vector<std::shared_ptr<const Item>> items;
  for (const std::uint32_t part : parts)
    for (const std::uint32_t number : *parts_[part].items) items.push_back(items_[number]);
  return entities::ApplicationState::sharing(std::move(items));
}

std::uint32_t EntityParts::number_of(const Item& item) {
  if (item.sequence < items_.size() && items_[item.sequence].get() == &item)
    return static_cast<std::uint32_t>(item.sequence);
  std::string key = cluster::encode(item);
  if (keeps_time_) key += std::to_string(item.due.count());
  const auto [at, is_new] = item_numbers_.try_emplace(std::move(key), items_.size());
  if (is_new) {
    base::check(items_.size() < ApplicationProcess::kFirstLoadedSequence,
                "a step gives its new items higher sequence numbers");
    const auto added = std::make_shared<Item>(item);
    added->sequence = items_.size();
    items_.push_back(added);
  }
  return at->second;
}

std::uint32_t EntityParts::intern(Owner owner, Numbers items) {
  const auto [at, is_new] = part_numbers_.try_emplace(std::move(items), parts_.size());
  if (!is_new) return at->second;
  owners_.push_back(owner);
  Part& added = parts_.emplace_back(Part{&at->first});
  lister_.load(state_of({at->second}), false, true);
  added.moves = lister_.timers();
  added.longest_queue = lister_.application()->state().longest_queue();
  return at->second;
}

EntityParts::Change EntityParts::change_to(const entities::ApplicationState& after, Owner owner) {
  using Kind = entities::ApplicationState::Kind;
  Change change{owner};
  Numbers own, shared;
  for (const auto& each : after.items()) {
    if (each->kind == Kind::Call && !model_.compares(*each)) continue;
    const Owner holder = each->kind == Kind::Fake ? kShared : owner_of(each->entity);
    base::check(holder == kShared || holder == owner || each->kind == Kind::Message,
                "a step changes other entities only by sending to them");
    if (holder == kShared || holder == owner)
      (holder == kShared ? shared : own).push_back(number_of(*each));
    else
      change.sends.emplace_back(holder, number_of(*each));
  }
  change.own = intern(owner, std::move(own));
  change.shared = intern(kShared, std::move(shared));
  return change;
}

void EntityParts::replace(Parts& parts, Owner owner, std::uint32_t part) const {
  const auto at =
      std::ranges::find_if(parts, [&](std::uint32_t each) { return owners_[each] >= owner; });
  if (at == parts.end() || owners_[*at] != owner) {
    if (part != 0) parts.insert(at, part);
  } else if (part == 0) {
    parts.erase(at);
  } else {
    *at = part;
  }
}

std::uint32_t EntityParts::with_message(Owner owner, std::uint32_t part, std::uint32_t message) {
  std::uint32_t& known = deliveries_[std::array{part, message}];
  if (known != kNone) return known;
  entities::ApplicationState state = state_of({part});
  state.add(*items_[message]);
  return known = change_to(state, owner).own;
}

void EntityParts::apply(const Change& change, Parts& parts) {
  replace(parts, change.owner, change.own);
  replace(parts, kShared, change.shared);
  for (const auto& [receiver, message] : change.sends)
    replace(parts, receiver, with_message(receiver, part_of(parts, receiver), message));
}

std::uint32_t EntityParts::visible_items(const View& view, std::uint32_t part) {
  Numbers visible = *parts_[part].items;
  std::erase_if(visible, [&](std::uint32_t number) {
    return std::ranges::none_of(
        view.readings, [&](const entities::Reading& each) { return each.covers(*items_[number]); });
  });
  return visible_numbers_.try_emplace(std::move(visible), visible_numbers_.size()).first->second;
}

std::uint32_t EntityParts::identify(View& view, const Parts& parts) {
  std::uint32_t number = 0;
  if (view.readings.empty()) return number;
  view.visible.resize(parts_.size(), kNone);
  for (const std::uint32_t part : parts) {
    std::uint32_t& visible = view.visible[part];
    if (visible == kNone) visible = visible_items(view, part);
    if (visible == 0) continue;
    std::uint32_t& next = views_[std::array{number, visible}];
    if (next == kNone) next = ++view_count_;
    number = next;
  }
  return number;
}

std::size_t EntityParts::growth_bytes(std::size_t keys) const {
  return deliveries_.growth_bytes(keys) + views_.growth_bytes(keys);
}

}  // namespace ovid::explore
