#include "replication/cluster/box/listeners.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ovid::cluster {
namespace {

/// A box that sees no leader for this long may be cut off from a group that goes on without it.
constexpr base::Duration kLeaderlessMax = std::chrono::seconds(10);
constexpr base::Duration kRepeatDelay = std::chrono::seconds(1);
/// A stream outlasts its last watch by this time, because most clients wait again at once.
constexpr base::Duration kStreamLinger = std::chrono::seconds(2);

}  // namespace

void Listeners::add(base::ClientId id, std::string agent, Calls::OnNotice on_notice) {
  agents_.try_emplace(agent);
  listeners_.emplace(
      id, Listener{std::move(agent), std::make_shared<Calls::OnNotice>(std::move(on_notice))});
}

void Listeners::watch(base::ClientId id, std::uint16_t slot) {
  Listener& listener = listeners_.at(id);
  if (listener.watches[slot]++ > 0) return;
  const agent::SlotRange range{slot, static_cast<std::uint16_t>(slot + 1)};
  if (const auto stream = streams_.find(box_.latest.owner(listener.agent, range).group);
      stream != streams_.end())
    stream->second.watched_at = box_.now();
  else
    lacks_streams_ = true;
}

void Listeners::unwatch(base::ClientId id, std::uint16_t slot) {
  auto& watches = listeners_.at(id).watches;
  if (--watches.at(slot) == 0) watches.erase(slot);
}

bool Listeners::is_watched(const GroupPlan& plan) const {
  return !plan.restored && std::ranges::any_of(listeners_, [&](const auto& each) {
    const Listener& listener = each.second;
    return listener.agent == plan.agent &&
           std::ranges::any_of(plan.slots, [&](agent::SlotRange range) {
             const auto watched = listener.watches.lower_bound(range.first);
             return watched != listener.watches.end() && watched->first < range.end;
           });
  });
}

void Listeners::follow_layout() {
  const Layout& layout = box_.latest;
  const Version before = std::exchange(followed_, layout.version);
  const bool has_skipped_change = layout.version > before + 1 && layout.revision > revision_ + 1;
  revision_ = layout.revision - (layout.change ? 1 : 0);
  std::erase_if(streams_, [&](const auto& each) {
    const bool is_gone = !layout.groups.contains(each.first);
    agents_.at(each.second.agent).has_gap |= is_gone;  // its last notices may not have arrived
    return is_gone;
  });
  for (auto& [group, stream] : streams_) {
    const GroupPlan& plan = layout.groups.at(group);
    // Slots may have left the shard in one change, and returned in the next.
    agents_.at(stream.agent).has_gap |= has_skipped_change && plan.last_move >= before;
    for (const agent::SlotRange range : without(plan.slots, stream.slots))
      if (stream.next) stream.gained = with(stream.gained, range);
    stream.slots = plan.slots;
  }
  lacks_streams_ = true;
}

void Listeners::open_streams() {
  const Layout& layout = box_.latest;
  for (const auto& [group, plan] : layout.groups)
    if (!streams_.contains(group) && is_watched(plan))
      streams_[group] = {.agent = plan.agent, .slots = plan.slots, .led_at = box_.now()};
  // Messages without keys go to slot 0. The notices of two owners would have no order.
  for (auto& [agent, followed] : agents_) {
    const GroupId owner = layout.owner(agent, {0, 1}).group;
    const GroupId before = std::exchange(followed.first_shard, owner);
    followed.has_gap |= before != 0 && before != owner;
  }
}

void Listeners::review() {
  if (agents_.empty()) return;
  has_work_ = true;
  if (followed_ != box_.latest.version) follow_layout();
  if (std::exchange(lacks_streams_, false)) open_streams();
  for (auto& [group, stream] : streams_)
    if (is_watched(box_.latest.groups.at(group))) stream.watched_at = box_.now();
  std::erase_if(streams_, [this](const auto& each) {
    return box_.now() > each.second.watched_at + kStreamLinger;
  });
  for (auto& [group, stream] : streams_) {
    const auto leader = leadership_of(box_.up, group);
    if (leader || stream.leader) stream.led_at = box_.now();
    Followed& followed = agents_.at(stream.agent);
    if (std::exchange(stream.leader, leader) != leader) {
      stream.request = 0;
      // A shard that is out of reach sends no notices, so a listener must also hear of a loss.
      followed.has_new_leader |= !leader || stream.next;
    }
    if (leader) stream.leader_version = box_.up.at(leader->box).version;
    if (group == followed.first_shard && box_.now() > stream.led_at + kLeaderlessMax) {
      followed.has_gap = true;
      stream.led_at = box_.now();
    }
  }
}

void Listeners::flush() {
  if (lacks_streams_) review();
  // Until the box has published its first report, its messages are dropped.
  if (!box_.up.contains(box_.self) || !std::exchange(has_work_, false)) return;
  for (auto& [group, stream] : streams_) {
    if (const SlotSet gained = std::exchange(stream.gained, {}); !gained.empty())
      tell(stream.agent, {Notice::Kind::Start, {}, gained});
    // The leader has dropped the request if one of its layouts did not list this box.
    const bool may_be_lost = stream.leader_version != stream.asked_version &&
                             box_.now() > stream.asked_at + kRepeatDelay;
    if (!stream.leader || (stream.request != 0 && !may_be_lost)) continue;
    // A repeated request keeps its id, because the reply may be under way.
    if (stream.request == 0) stream.request = box_.incarnation + ++requests_;
    stream.asked_version = stream.leader_version;
    stream.asked_at = box_.now();
    box_.post(stream.leader->box, tagged(Listen{group, stream.request, stream.next}));
  }
  for (auto& [agent, followed] : agents_) {
    if (std::exchange(followed.has_gap, false)) tell(agent, {Notice::Kind::Gap});
    if (std::exchange(followed.has_new_leader, false)) tell(agent, {Notice::Kind::NewLeader});
  }
}

void Listeners::receive(const Notices& notices) {
  flush();  // a gap precedes the notices after it
  const auto found = streams_.find(notices.group);
  if (found == streams_.end() || found->second.request != notices.id) return;
  Stream& stream = found->second;
  const auto expected = std::exchange(stream.next, notices.first + notices.texts.size());
  stream.request = 0;
  has_work_ = true;
  if (!expected && !stream.slots.empty())
    tell(stream.agent, {Notice::Kind::Start, {}, stream.slots});
  if (expected && expected != notices.first) tell(stream.agent, {Notice::Kind::Gap});
  for (const std::string_view text : notices.texts) tell(stream.agent, {Notice::Kind::Text, text});
}

void Listeners::tell(const std::string& agent, const Notice& notice) {
  // The callback may remove any listener.
  for (auto each = listeners_.begin(); each != listeners_.end();) {
    const base::ClientId id = each->first;
    if (const auto on_notice = each->second.on_notice; each->second.agent == agent)
      (*on_notice)(notice);
    each = listeners_.upper_bound(id);
  }
}

}  // namespace ovid::cluster
