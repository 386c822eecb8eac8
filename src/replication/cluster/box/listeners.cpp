#include "replication/cluster/box/listeners.hpp"

#include <chrono>
#include <utility>

namespace ovid::cluster {
namespace {

/// A box that sees no leader for this long may be cut off from a group that goes on without it.
constexpr base::Duration kLeaderlessMax = std::chrono::seconds(10);
constexpr base::Duration kRepeatDelay = std::chrono::seconds(1);

bool has_deleted_group_after(const Layout& layout, GroupId known) {
  for (GroupId group = known + 1; group <= layout.last_group; ++group)
    if (!layout.groups.contains(group)) return true;
  return false;
}

}  // namespace

void Listeners::add(base::ClientId id, std::string agent, Calls::OnNotice on_notice) {
  agents_.try_emplace(agent);
  listeners_.emplace(
      id, Listener{std::move(agent), std::make_shared<Calls::OnNotice>(std::move(on_notice))});
  followed_.reset();
  review();
}

void Listeners::follow_layout() {
  const Layout& layout = box_.latest;
  std::erase_if(streams_, [&](const auto& each) {
    const bool is_gone = !layout.groups.contains(each.first);
    agents_.at(each.second.agent).has_gap |= is_gone;  // its last notices may not have arrived
    return is_gone;
  });
  for (const auto& [group, plan] : layout.groups) {
    const auto followed = agents_.find(plan.agent);
    if (followed == agents_.end() || streams_.contains(group)) continue;
    Stream& stream = streams_[group] = {.agent = plan.agent, .led_at = box_.now()};
    if (followed->second.has_started) stream.next = 0;
  }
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
  const Version before = followed_.value_or(box_.latest.version);
  // The layouts that this box has skipped may have had the whole life of a shard.
  if (box_.latest.version > before + 1 && !streams_.empty() &&
      has_deleted_group_after(box_.latest, last_group_))
    for (auto& [agent, followed] : agents_) followed.has_gap = true;
  last_group_ = box_.latest.last_group;
  if (std::exchange(followed_, box_.latest.version) != box_.latest.version) follow_layout();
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
  // Until the box has published its first report, its messages are dropped.
  if (!box_.up.contains(box_.self) || !std::exchange(has_work_, false)) return;
  for (auto& [group, stream] : streams_) {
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
  agents_.at(stream.agent).has_started = has_work_ = true;
  if (expected != notices.first)
    tell(stream.agent, {expected ? Notice::Kind::Gap : Notice::Kind::Start});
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
