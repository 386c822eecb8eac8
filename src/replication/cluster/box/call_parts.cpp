#include "replication/cluster/box/call_parts.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ovid::cluster {

/// Slots move in ascending order, and a part that a move catches up with is redirected. So a call
/// for all slots begins above the moving ones, and after a redirect further above them.
Assignment CallParts::next(const Layout& layout, const std::string& agent,
                           std::optional<agent::SlotRange> previous) const {
  const SlotSet left = without({scope_.slots}, done_);
  if (!layout.move || layout.groups.at(layout.move->from).agent != agent)
    return layout.owner(agent, left.front());
  const agent::SlotRange moving = layout.move->slots;
  const SlotSet served = without(left, {moving});
  const bool is_cursor = scope_.split == agent::Split::First;
  if (served.empty() || (is_cursor && served.front().first != left.front().first))
    return layout.owner(agent, left.front());  // it waits
  Assignment part = layout.owner(agent, is_cursor ? served.front() : served.back());
  if (!is_cursor && previous && overlap(*previous, moving) && part.slots.first == moving.end) {
    const int moved = moving.end - previous->first;  // during the last attempt
    part.slots.first =
        static_cast<std::uint16_t>(std::min(moving.end + 2 * moved, part.slots.end - 1));
  }
  return part;
}

std::string_view CallParts::narrow(const Kind& kind, std::string_view request,
                                   agent::SlotRange slots) {
  current_ = kind.traits.narrow(request, slots);
  return current_;
}

void CallParts::add_reply(agent::SlotRange slots, std::string reply) {
  replies_[slots.first] = std::move(reply);
  done_ = with(done_, slots);
}

std::string CallParts::merge(const Kind& kind, std::string_view request) {
  std::vector<std::string> replies;
  replies.reserve(replies_.size());
  for (auto& [first, reply] : replies_) replies.push_back(std::move(reply));
  return kind.traits.merge(request, replies);
}

}  // namespace ovid::cluster
