#include "cluster/replica/box_clocks.hpp"

#include <algorithm>
#include <chrono>

#include "cluster/replica/context.hpp"

namespace ovid::cluster {

ClockReading BoxClocks::own() const {
  const base::Duration turn = box_.now().time_since_epoch();
  const ClockValues now =
      box_.settings.read_clocks ? box_.settings.read_clocks() : ClockValues{turn, turn};
  return {now.monotonic, now.wall, box_.incarnation};
}

std::uint64_t BoxClocks::begin_round(const Voters& boxes) {
  const ClockProbe probe{++round_, own().wall};
  for (const auto& [box, id] : boxes)
    if (box != box_.self) box_.post(box, tagged(probe));
  return round_;
}

void BoxClocks::receive(BoxNumber from, const ClockProbe& probe) {
  if (!probe.reading) return box_.post(from, tagged(ClockProbe{probe.round, probe.sent, own()}));
  const base::Duration wall = probe.reading->wall;
  const base::Duration received = std::max(probe.sent, own().wall);
  peers_[from] = {probe.round, *probe.reading, wall - std::clamp(wall, probe.sent, received)};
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

std::map<BoxNumber, std::int64_t> BoxClocks::offsets() const {
  std::map<BoxNumber, std::int64_t> seconds;
  for (const auto& [box, peer] : peers_)
    if (std::chrono::abs(peer.offset) >= std::chrono::seconds(1))
      seconds[box] = std::chrono::round<std::chrono::seconds>(peer.offset).count();
  return seconds;
}

}  // namespace ovid::cluster
