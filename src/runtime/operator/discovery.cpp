#include "runtime/operator/discovery.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

namespace ovid::app {
namespace {

constexpr std::chrono::milliseconds kDiscoveryPausePerBox{50};
/// Any member can answer, and asking all would double the connections of a grid that starts.
constexpr std::size_t kDiscoverySample = 4;
/// Long enough for the last layout to reach a removed box, or to leave it.
constexpr std::chrono::seconds kDepartureDelay{2};

}  // namespace

void Discovery::start() {
  review();
}

bool Discovery::follow_layout() {
  const cluster::Layout& layout = supervisor_.layout();
  if (layout.grid == 0 || std::exchange(followed_, layout.version) == layout.version) return false;
  known_.joined = true;
  learn(rpc::Members::of(layout));
  return true;
}

void Discovery::tick() {
  if (host_.now() >= departures_due_) {
    if (state_ == State::Removed) return host_.stop();
    departures_due_ = base::kNever;
    departing_.clear();
    host_.reconfigure();
  }
  if (state_ == State::Removed || state_ == State::Renumbered) return;
  is_asking_ = !has_current_layout();
  if (state_ == State::Rejected && (!is_asking_ || supervisor_.reports().contains(rejected_by_)))
    enter(State::Connecting);
  if (is_asking_) return ask_around();
  round_ = {};
}

/// Having a peer proves nothing, because boxes can be cut off and removed together.
bool Discovery::has_current_layout() const {
  const cluster::Layout& layout = supervisor_.layout();
  return known_.joined && cluster::leader_of(supervisor_.reports(), layout.controller());
}

bool Discovery::may_serve() const {
  const cluster::Layout& layout = supervisor_.layout();
  if (state_ == State::Removed) return !layout.spec.boxes.contains(self_.box);
  // Only an agent without a log can move without the consent of its former box.
  return state_ != State::Rejected || std::ranges::none_of(layout.groups, [](const auto& group) {
           return !group.second.is_durable();
         });
}

/// Asks the boxes that are not connected.
void Discovery::ask_around() {
  if (round_.pending > 0 || host_.now() < next_round_) return;
  std::set<std::string> candidates;
  if (!known_.joined || peers_.size() > 1)
    for (const std::string& box : host_.file_boxes()) candidates.insert(box);
  for (const auto& [box, number] : peers_) candidates.insert(box);
  candidates.erase(self_.box);
  for (const auto& [number, report] : supervisor_.reports()) candidates.erase(report.box);
  std::vector<std::string> boxes(candidates.begin(), candidates.end());
  next_round_ = host_.now() + std::ssize(boxes) * kDiscoveryPausePerBox;
  if (boxes.size() > kDiscoverySample && (known_.joined || known_.members.grid == 0)) {
    const auto first = static_cast<std::ptrdiff_t>(host_.next() % boxes.size());
    std::rotate(boxes.begin(), boxes.begin() + first, boxes.end());
    boxes.resize(kDiscoverySample);
  }
  round_ = {boxes.size()};
  for (const std::string& box : boxes) host_.ask(box);
}

void Discovery::hear(const rpc::Delivery& delivery) {
  if (round_.pending == 0 || state_ == State::Removed || state_ == State::Renumbered) return;
  --round_.pending;
  if (delivery.key_rejected) round_.rejected_by = delivery.box;
  if (auto members = rpc::decode<rpc::Join>(delivery).reply) {
    if (members->grid == 0) {
      ++round_.unfounded;
    } else if (!known_.joined || members->grid == known_.members.grid) {
      round_.found_grid = true;
      learn(*std::move(members));
    }
  }
  if (round_.pending == 0) finish_round();
}

void Discovery::finish_round() {
  const bool is_rejected = !round_.rejected_by.empty();
  if (known_.joined) {
    // The members forget the key of a box that they remove, so they cannot tell it.
    if (state_ != State::Connecting || !peers_.contains(round_.rejected_by)) return;
    rejected_by_ = peers_.at(round_.rejected_by);
    enter(State::Rejected,
          fmt::format("box {} rejects the key of box {}; if the box was removed, stop it; if its "
                      "key is new, run `ovid apply`; {}",
                      round_.rejected_by, self_.box, kNewKeyRemedy));
    return;
  }
  if (round_.found_grid) return;
  if (round_.unfounded + 1 == std::max(host_.file_boxes().size(), peers_.size())) learn({});
  if (known_.members.grid != 0 || state_ == State::Renumbered) return;
  if (is_rejected && state_ != State::Excluded)
    enter(State::Excluded,
          fmt::format("waiting to be admitted: box {} rejects the key of box {}; add it with "
                      "`ovid apply`, or restart it with the current file and key; {}",
                      round_.rejected_by, self_.box, kNewKeyRemedy));
  else if (!is_rejected && state_ != State::Connecting)
    enter(State::Connecting);
}

void Discovery::learn(rpc::Members members) {
  rpc::Members& known = known_.members;
  if (members.grid == known.grid && members.version <= known.version) return;
  const bool differs = members.boxes != known.boxes || members.files != known.files;
  known = std::move(members);
  if (!differs) return;
  host_.reload();
  review();
}

void Discovery::review() {
  const bool is_member = known_.members.boxes.contains(self_.box);
  if (known_.joined && !is_member) {
    // If it has the layout that removes it, it passes that on and lets its open calls finish.
    const bool has_layout = supervisor_.layout().version >= known_.members.version;
    departures_due_ = host_.now() + (has_layout ? kDepartureDelay : std::chrono::seconds());
    enter(State::Removed,
          fmt::format("box {} was removed from {}; exiting", self_.box, self_.service));
  } else if (host_.number() != self_.number) {
    state_ = State::Renumbered;
    host_.stop();
  } else if (is_member) {
    enter(State::Connecting);
  } else if (known_.members.grid != 0) {
    enter(State::Excluded,
          fmt::format("waiting to be admitted: {} is running without box {}; add it with "
                      "`ovid apply`",
                      self_.service, self_.box));
  } else {
    enter(state_, reason_);
  }
}

void Discovery::enter(State state, const std::string& reason) {
  state_ = state;
  if (reason_ != reason && !reason.empty()) host_.log(reason);
  reason_ = reason;
  if (state != State::Removed) {
    std::map<std::string, cluster::BoxNumber> next{{self_.box, self_.number}};
    if (state == State::Connecting || state == State::Rejected)
      next = known_.members.grid != 0 ? known_.members.boxes : supervisor_.layout().spec.boxes;
    for (const auto& [box, number] : std::exchange(peers_, next))
      if (known_.joined && !peers_.contains(box) && departing_.insert(box).second)
        departures_due_ = host_.now() + kDepartureDelay;
    std::erase_if(departing_, [&](const std::string& box) { return peers_.contains(box); });
  }
  host_.reconfigure();
}

}  // namespace ovid::app
