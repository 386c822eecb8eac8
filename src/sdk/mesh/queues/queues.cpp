#include "sdk/mesh/queues/queues.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::mesh {
namespace {

/// PeerUp and PeerDown count towards the inbox too, so that a flapping peer cannot grow it for
/// ever.
constexpr std::size_t kNoticeCost = cost_of(0);
/// A turn hands over about this much, so that copying it does not delay the heartbeats.
constexpr std::size_t kTurnCostMax = std::size_t{2} << 20;

}  // namespace

Queues::Queues(const Options& options)
    : outbox_bytes_max_(options.outbox_bytes_max),
      inbox_bytes_max_(options.inbox_bytes_max),
      peers_(static_cast<std::size_t>(options.nodes)) {}

std::span<const int> Queues::receivers(int to) const {
  if (to == kAllPeers) return open_;
  const auto [first, last] = std::equal_range(open_.begin(), open_.end(), to);
  return {first, last};
}

bool Queues::has_room(std::span<const int> receivers) const {
  return std::ranges::all_of(receivers,
                             [this](int id) { return peer(id).outbox_bytes < outbox_bytes_max_; });
}

Sent Queues::admits(int to) const {
  const std::span<const int> ids = receivers(to);
  if (ids.empty()) return Sent::PeerDown;
  return has_room(ids) ? Sent::Queued : Sent::WouldBlock;
}

Sent Queues::send(int to, std::string_view bytes) {
  const Sent result = admits(to);
  if (result == Sent::WouldBlock)
    blocked_[to] = false;
  else if (!blocked_.empty())
    blocked_.erase(to);
  if (result != Sent::Queued) return result;
  const std::span<const int> ids = receivers(to);
  batch_for(ids, bytes.size()).push(bytes);
  if (to == kAllPeers) ++broadcasts_;
  for (const int id : ids) {
    ++peer(id).queued;
    peer(id).outbox_bytes += cost_of(bytes.size());
  }
  return result;
}

/// A message may join a batch that has the same receivers and is the last one of each. So a program
/// that sends to its peers in turn still fills batches.
Batch& Queues::batch_for(std::span<const int> receivers, std::size_t bytes) {
  Outgoing* const last = peer(receivers.front()).last_batch;
  if (last != nullptr && last->to.size() == receivers.size() && last->batch.has_room(bytes) &&
      std::ranges::all_of(receivers, [&](int id) { return peer(id).last_batch == last; }))
    return last->batch;
  outgoing_.push_back({{receivers.begin(), receivers.end()}});
  for (const int id : receivers) peer(id).last_batch = &outgoing_.back();
  return outgoing_.back().batch;
}

std::optional<Event> Queues::receive() {
  std::erase_if(blocked_, [](const auto& each) { return each.second; });
  if (inbox_.empty()) return std::nullopt;
  ++events_read_;
  if (auto* incoming = std::get_if<Incoming>(&inbox_.front())) {
    Message message{incoming->from, incoming->batch.pop()};
    inbox_bytes_ -= cost_of(message.bytes.size());
    --unread_;
    if (incoming->batch.size() == 0) inbox_.pop_front();
    return message;
  }
  Entry notice = std::move(inbox_.front());
  inbox_.pop_front();
  inbox_bytes_ -= kNoticeCost;
  if (const auto* up = std::get_if<PeerUp>(&notice)) return *up;
  auto& down = std::get<PeerDown>(notice);
  --peer(down.peer).unread_downs;
  down.skipped = broadcasts_ - std::exchange(peer(down.peer).skipped_since, broadcasts_);
  lost_received_ += down.unconfirmed;
  update_open();
  return std::move(down);
}

bool Queues::is_readable() const {
  return has_event() || std::ranges::any_of(blocked_, [](const auto& each) { return each.second; });
}

Queues::Flush Queues::begin_flush() {
  Flush flush{.lost = std::min(lost_reported_, lost_received_)};
  for (const int id : up_)
    if (unconfirmed(id) > 0) flush.queued[id] = peer(id).queued;
  ++flushes_;
  return flush;
}

bool Queues::is_settled(const Flush& flush) const {
  return std::ranges::all_of(
      flush.queued, [this](const auto& each) { return peer(each.first).settled >= each.second; });
}

bool Queues::end_flush(const Flush& flush) {
  --flushes_;
  if (!is_settled(flush)) return false;
  lost_reported_ = lost_;
  return lost_ == flush.lost;
}

void Queues::update_open() {
  open_ = up_;
  std::erase_if(open_, [this](int id) { return peer(id).unread_downs > 0; });
}

void Queues::notice_room() {
  for (auto& [to, room] : blocked_) room = room || has_room(receivers(to));
}

void Queues::peer_up(int id) {
  base::check(!std::ranges::binary_search(up_, id) && unconfirmed(id) == 0,
              "a session begins after the last one has settled");
  up_.insert(std::ranges::upper_bound(up_, id), id);
  update_open();
  peer(id).was_always_withheld = withholds_;
  inbox_.emplace_back(PeerUp{id});
  inbox_bytes_ += kNoticeCost;
}

void Queues::deliver(Incoming incoming) {
  base::check(std::ranges::binary_search(up_, incoming.from), "messages lie within a session");
  unread_ += incoming.batch.size();
  if (is_closed_) return;
  inbox_bytes_ += incoming.batch.cost();
  inbox_.emplace_back(std::move(incoming));
}

void Queues::confirm(int id, std::uint64_t total) {
  Peer& to = peer(id);
  if (total == to.confirmed) return;
  to.settled += total - std::exchange(to.confirmed, total);
  base::check(to.settled <= to.handed_over, "a peer confirms only what was sent");
  while (!to.charges.empty() && to.charges.front().end <= to.settled)
    to.outbox_bytes -= to.charges.pop_front().cost;
  notice_room();
}

void Queues::peer_down(int id, std::string reason) {
  Peer& gone = peer(id);
  const std::uint64_t lost = unconfirmed(id);
  if (gone.was_always_withheld && gone.unread_downs > 0) {
    base::check(lost == 0, "nothing is queued while a PeerDown is unread");
    erase_last_session(id);
  } else {
    inbox_.emplace_back(PeerDown{id, std::move(reason), lost});
    inbox_bytes_ += kNoticeCost;
    if (gone.unread_downs++ == 0) gone.skipped_since = broadcasts_;
  }
  lost_ += lost;
  ++gone.ended;
  gone.settled = gone.handed_over = gone.queued;
  gone.outbox_bytes = 0;
  gone.charges = {};
  gone.last_batch = nullptr;
  for (Outgoing& each : outgoing_) std::erase(each.to, id);
  std::erase(up_, id);
  update_open();
  notice_room();
}

/// Each session may overfill the inbox by one window, so a peer that keeps restarting would exceed
/// any bound. The program has seen nothing of this session, and the peer has had no confirmation.
void Queues::erase_last_session(int id) {
  const auto is_its_start = [id](const Entry& entry) {
    const auto* up = std::get_if<PeerUp>(&entry);
    return up != nullptr && up->peer == id;
  };
  const auto start = std::find_if(inbox_.rbegin(), inbox_.rend(), is_its_start);
  base::check(start != inbox_.rend(), "a PeerUp behind an unread PeerDown is unread");
  inbox_bytes_ -= kNoticeCost;
  const auto rest = inbox_.erase(std::prev(start.base()));
  const auto end = std::remove_if(rest, inbox_.end(), [&](const Entry& entry) {
    const auto* incoming = std::get_if<Incoming>(&entry);
    if (incoming == nullptr || incoming->from != id) return false;
    inbox_bytes_ -= incoming->batch.cost();
    unread_ -= incoming->batch.size();
    return true;
  });
  inbox_.erase(end, inbox_.end());
}

Queues::Turn Queues::exchange() {
  base::check(inbox_.empty() == (inbox_bytes_ == 0), "the inbox costs what it holds");
  std::vector<Outgoing> taken;
  for (std::size_t cost = 0; !outgoing_.empty() && cost < kTurnCostMax; outgoing_.pop_front()) {
    Outgoing& each = outgoing_.front();
    for (const int id : each.to) {
      Peer& to = peer(id);
      to.handed_over += each.batch.size();
      to.charges.push_back({to.handed_over, each.batch.cost()});
      if (to.last_batch == &each) to.last_batch = nullptr;
      cost += each.batch.cost();
    }
    taken.push_back(std::move(each));
  }
  if (std::exchange(withholds_, is_full()) && !withholds_)
    for (const int id : up_) peer(id).was_always_withheld = false;
  hurries_ = flushes_ > 0;
  return {std::move(taken), withholds_, hurries_};
}

}  // namespace ovid::mesh
