#include "replication/cluster/replica/box_clocks.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {
namespace {

/// Clocks disagree if they drift apart by so much within the interval, which is 0.2 %.
constexpr base::Duration kPaceTolerance = std::chrono::milliseconds(10);
constexpr base::Duration kPaceInterval = std::chrono::seconds(5);

}  // namespace

ClockReading BoxClocks::own() const {
  const base::Duration turn = box_.now().time_since_epoch();
  const ClockValues now =
      box_.settings.read_clocks ? box_.settings.read_clocks() : ClockValues{turn, turn};
  return {now.monotonic, now.wall, box_.incarnation};
}

std::uint64_t BoxClocks::begin_round(const Voters& boxes) {
  const ClockProbe probe{++round_, own().wall};
  for (const auto& [box, id] : boxes) {
    if (box == box_.self || !box_.up.contains(box)) continue;
    if (!asked_.contains(box)) asked_[box] = {round_, latest()};
    box_.post(box, tagged(probe));
  }
  return round_;
}

void BoxClocks::receive(BoxNumber from, const ClockProbe& probe) {
  if (!probe.reading) return box_.post(from, tagged(ClockProbe{probe.round, probe.sent, own()}));
  const base::Duration wall = probe.reading->wall;
  const base::Duration received = std::max(probe.sent, own().wall);
  peers_[from] = {probe.round, *probe.reading, wall - std::clamp(wall, probe.sent, received),
                  received - probe.sent};
  if (const auto asked = asked_.find(from);
      asked != asked_.end() && asked->second.round <= probe.round) {
    compare_pace(from, probe.reading->monotonic - own().monotonic,
                 probe.reading->monotonic - asked->second.known.at(box_.self).monotonic);
    ordered_[from] = {*probe.reading, std::move(asked->second.known)};
    asked_.erase(asked);
  }
}

void BoxClocks::compare_pace(BoxNumber peer, base::Duration least, base::Duration most) {
  const auto [at, is_new] = paces_.try_emplace(peer);
  Pace& pace = at->second;
  const bool differs =
      !is_new && (least > pace.most + kPaceTolerance || most < pace.least - kPaceTolerance);
  if (differs) pace.suspect_until = box_.now() + kPaceInterval;
  if (differs || box_.now() >= pace.renew_at)
    pace = {least, most, box_.now() + kPaceInterval, pace.suspect_until};
}

bool BoxClocks::agrees_with(BoxNumber peer) const {
  const auto pace = paces_.find(peer);
  return pace == paces_.end() || box_.now() >= pace->second.suspect_until;
}

void BoxClocks::disconnect(BoxNumber peer) {
  paces_.erase(peer);
  peers_.erase(peer);
  asked_.erase(peer);
}

std::map<BoxNumber, OrderedReading> BoxClocks::ordered(const Voters& boxes) const {
  std::map<BoxNumber, OrderedReading> found;
  for (const auto& [box, id] : boxes)
    if (const auto each = ordered_.find(box); each != ordered_.end()) found.insert(*each);
  return found;
}

bool BoxClocks::replies_within(const Voters& voters, base::Duration limit) const {
  const auto near = std::ranges::count_if(peers_, [&](const auto& each) {
    return voters.contains(each.first) && each.second.round_trip <= limit;
  });
  return 2 * (near + 1) > std::ssize(voters);
}

ClockReadings BoxClocks::since(std::uint64_t round) const {
  ClockReadings readings;
  for (const auto& [box, peer] : peers_)
    if (peer.round >= round) readings[box] = peer.reading;
  return readings;
}

ClockReadings BoxClocks::latest() const {
  ClockReadings readings = since(0);
  readings[box_.self] = own();
  return readings;
}

std::optional<base::Duration> BoxClocks::earliest_wall() const {
  if (peers_.empty() && box_.up.size() > 1) return std::nullopt;
  base::Duration wall = own().wall;
  for (const auto& [box, peer] : peers_) wall = std::min(wall, peer.reading.wall);
  return wall;
}

std::map<BoxNumber, std::int64_t> BoxClocks::offsets() const {
  std::map<BoxNumber, std::int64_t> seconds;
  for (const auto& [box, peer] : peers_)
    if (std::chrono::abs(peer.offset) >= std::chrono::seconds(1))
      seconds[box] = std::chrono::round<std::chrono::seconds>(peer.offset).count();
  return seconds;
}

}  // namespace ovid::cluster
