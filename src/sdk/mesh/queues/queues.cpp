#include "sdk/mesh/queues/queues.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::mesh {
namespace {

/// A turn hands over about this much, so that a listener of the feed does not delay the heartbeats.
constexpr std::size_t kTurnBytesMax = std::size_t{2} << 20;
/// A long message is copied into blocks of this size, which fill their records. malloc maps a block
/// above 32 MiB on its own. Smaller ones could add up to a gigabyte that a single free() on the
/// node's thread returns to the kernel.
constexpr std::size_t kBlockBytes = wire::records_of(std::size_t{33} << 20) * wire::kPieceBytesMax;

void encode(std::string_view bytes, wire::BodyWriter& writer, bool goes_on = false) {
  wire::for_each_piece(
      bytes, [&writer](const wire::Record& piece) { writer.add(piece); }, goes_on);
}

bool is_broadcast(Destination to) {
  return to.size() == 1 && to.front() == kAllPeers;
}

}  // namespace

Queues::Queues(const Options& options)
    : self_(options.id),
      outbox_cost_max_(options.outbox_bytes_max),
      inbox_(static_cast<std::size_t>(id_count(options)), options.inbox_bytes_max),
      peers_(static_cast<std::size_t>(id_count(options))) {}

Destination Queues::candidates(Destination to) const {
  return is_broadcast(to) ? up_ : to;
}

bool Queues::is_blocked(int id) const {
  return (id == self_ ? inbox_.cost_from(id) : peer(id).outbox.cost) >= outbox_cost_max_;
}

Sent Queues::admits(Destination to) const {
  Sent result = Sent::PeerDown;
  for (const int id : candidates(to)) {
    if (is_blocked(id)) return Sent::WouldBlock;
    if (id == self_ || peer(id).is_open()) result = Sent::Queued;
  }
  return result;
}

std::optional<std::uint64_t> Queues::progress(Destination to) const {
  bool causes_waits = inbox_.is_full();
  std::uint64_t progress = events_read_;
  for (const int id : candidates(to)) {
    if (!is_blocked(id)) continue;
    causes_waits = causes_waits || id == self_;
    progress += peer(id).outbox.confirmed + peer(id).link.records_acknowledged;
  }
  return causes_waits ? std::optional(progress) : std::nullopt;
}

/// Counts the message if it is admitted, and then the caller must queue it for `receivers_`.
Sent Queues::admit(Destination to, std::size_t bytes) {
  base::check(phase_ == Phase::Open, "a closed node sends nothing");
  const Sent result = admits(to);
  if (result == Sent::WouldBlock)
    blocked_[{to.begin(), to.end()}] = false;
  else if (const auto blocked = blocked_.find(to); blocked != blocked_.end())
    blocked_.erase(blocked);
  if (result != Sent::Queued) return result;
  receivers_.clear();
  for (const int id : candidates(to))
    if (peer(id).is_open()) receivers_.push_back(id);
  for (const int id : receivers_) {
    Peer& receiver = peer(id);
    ++receiver.queued;
    receiver.outbox.bytes += bytes;
    receiver.outbox.cost += cost_of(bytes);
  }
  for (const int id : skipped_)
    if (is_broadcast(to) || std::ranges::binary_search(to, id)) ++peer(id).skipped;
  return result;
}

Sent Queues::send(Destination to, std::string_view bytes) {
  const Sent result = admit(to, bytes.size());
  if (result != Sent::Queued) return result;
  if (!receivers_.empty()) {
    Outgoing& batch = batch_for(bytes.size());
    encode(bytes, batch.records);
    batch.sizes.add(bytes.size());
  }
  if (std::ranges::binary_search(to, self_)) deliver_own(Batch({std::string(bytes)}));
  return result;
}

Queues::Copy Queues::copy(Destination to, std::string_view bytes) const {
  Copy message{bytes.size()};
  if (std::ranges::binary_search(to, self_)) message.for_self.emplace_back(bytes);
  while (!bytes.empty() && to.size() > message.for_self.size()) {
    const std::string_view block = bytes.substr(0, kBlockBytes);
    bytes.remove_prefix(block.size());
    wire::BodyWriter& records = message.for_peers.emplace_back(make_writer());
    records.reserve(block.size());
    encode(block, records, !bytes.empty());
  }
  return message;
}

Sent Queues::send(Destination to, Copy message) {
  base::check(fills_batch(message.bytes), "only a long message is copied in advance");
  const Sent result = admit(to, message.bytes);
  if (result != Sent::Queued) return result;
  if (!receivers_.empty()) {
    for (wire::BodyWriter& records : message.for_peers) add_batch(std::move(records));
    outgoing_.back().sizes.add(message.bytes);
  }
  if (!message.for_self.empty()) deliver_own(Batch(std::move(message.for_self)));
  return result;
}

void Queues::deliver_own(Batch batch) {
  inbox_.add_own(self_, std::move(batch));
  ++peer(self_).received;
}

wire::BodyWriter Queues::make_writer() const {
  return wire::BodyWriter({static_cast<std::uint16_t>(self_)});
}

/// A message may join a batch that has the same receivers and is the last one of each. So a program
/// that sends to its peers in turn still fills batches.
Outgoing& Queues::batch_for(std::size_t bytes) {
  Outgoing* const last = peer(receivers_.front()).outbox.last_batch;
  if (last != nullptr && last->to.size() == receivers_.size() &&
      !fills_batch(bytes, last->sizes.cost) &&
      std::ranges::all_of(receivers_, [&](int id) { return peer(id).outbox.last_batch == last; }))
    return *last;
  Outgoing& batch = add_batch(make_writer());
  batch.records.reserve(bytes);
  return batch;
}

Outgoing& Queues::add_batch(wire::BodyWriter records) {
  outgoing_.push_back({receivers_, std::move(records)});
  for (const int id : receivers_) peer(id).outbox.last_batch = &outgoing_.back();
  return outgoing_.back();
}

std::optional<Event> Queues::receive(Parts& parts) {
  std::erase_if(blocked_, [](const auto& each) { return each.second; });
  const bool was_blocked = is_blocked(self_);
  std::optional<Event> event = inbox_.take(parts);
  if (!event) return event;
  ++events_read_;
  if (was_blocked) notice_room();
  if (auto* const down = std::get_if<PeerDown>(&*event)) {
    Peer& gone = peer(down->peer);
    if (--gone.unread_downs == 0) std::erase(skipped_, down->peer);
    down->skipped = std::exchange(gone.skipped, 0);
    lost_received_ += down->unconfirmed;
  }
  return event;
}

bool Queues::is_readable() const {
  return has_event() || phase_ != Phase::Open ||
         std::ranges::any_of(blocked_, [](const auto& each) { return each.second; });
}

PeerStatus Queues::status(int id) const {
  const Peer& of = peer(id);
  const auto address = addresses_.find(id);
  const bool is_member = address != addresses_.end();
  PeerStatus status{.up = id == self_ ? phase_ == Phase::Open : of.is_up,
                    .address = is_member ? address->second : "",
                    .unconfirmed = unconfirmed(id) + of.abandoned,
                    .unconfirmed_bytes = of.outbox.bytes + of.abandoned_bytes,
                    .sent = id == self_ ? of.received : of.queued,
                    .received = of.received};
  if (status.up)
    status.round_trip = of.link.round_trip;
  else if (!of.reason.empty() && !of.link.has_conflict)
    status.reason = of.reason;
  else if (phase_ != Phase::Open)
    status.reason = "this node has closed";
  else if (!is_member)
    status.reason =
        up_.empty() && !join_problem_.empty() ? "not a member; " + join_problem_ : "not a member";
  else
    status.reason = of.link.failure.empty() ? "connecting" : of.link.failure;
  return status;
}

void Queues::disconnect(int id, base::Duration pause) {
  if (phase_ != Phase::Open) return;
  disconnects_[id] = pause;
  peer_down(id, "disconnected");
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

void Queues::enter(Phase phase) {
  base::check(phase > phase_, "a node does not reopen");
  if (std::exchange(phase_, phase) == Phase::Open) inbox_.close();
  if (phase != Phase::Stopped) return;
  while (!up_.empty()) peer_down(up_.back(), "");
  outgoing_.clear();
}

bool Queues::may_have_sessions() const {
  return told_phase_ != phase_ || !up_.empty() ||
         std::ranges::any_of(peers_, [](const Peer& each) { return each.link.is_handshaking; });
}

bool Queues::awaits_departure() const {
  return std::ranges::any_of(up_, [this](int id) { return peer(id).link.reads_terms; });
}

bool Queues::needs_turn() const {
  return phase_ != Phase::Stopped &&
         (!outgoing_.empty() || inbox_.needs_turn() || hurries_ != (flushes_ > 0) ||
          !disconnects_.empty() || told_phase_ != phase_);
}

void Queues::notice_room() {
  for (auto& [to, room] : blocked_) room = room || admits(to) != Sent::WouldBlock;
}

void Queues::peer_up(int id) {
  if (disconnects_.contains(id)) return;
  base::check(!peer(id).is_up && unconfirmed(id) == 0,
              "a session begins after the last one has settled");
  peer(id).is_up = true;
  peer(id).reason.clear();
  up_.insert(std::ranges::upper_bound(up_, id), id);
  inbox_.begin_session(id);
}

void Queues::deliver(Incoming incoming) {
  Peer& from = peer(incoming.from);
  base::check(from.is_up || disconnects_.contains(incoming.from), "messages lie within a session");
  if (!from.is_up) return;
  from.received += incoming.batch.size();
  inbox_.add(incoming.from, std::move(incoming.batch));
}

/// Each confirmed message makes room at once, so that a slow reader keeps a whole pipeline moving.
void Queues::Outbox::release(std::uint64_t messages) {
  while (messages > 0) {
    const Sizes& batch = *sent.front();
    if (released == 0 && messages >= batch.each.size()) {
      released = batch.each.size();
      messages -= released;
      bytes -= batch.bytes;
      cost -= batch.cost;
    } else {
      const std::size_t size = batch.each[released++];
      --messages;
      bytes -= size;
      cost -= cost_of(size);
    }
    if (released < batch.each.size()) continue;
    released = 0;
    sent.pop_front();
  }
}

void Queues::confirm(int id, std::uint64_t total) {
  Peer& to = peer(id);
  if (!to.is_up || total == to.outbox.confirmed) return;
  const std::uint64_t count = total - std::exchange(to.outbox.confirmed, total);
  to.settled += count;
  base::check(to.settled <= to.handed_over, "a peer confirms only what was sent");
  to.outbox.release(count);
  notice_room();
}

void Queues::peer_down(int id, std::string reason) {
  Peer& gone = peer(id);
  if (!std::exchange(gone.is_up, false)) return;
  const std::uint64_t lost = unconfirmed(id);
  base::check(lost == 0 || gone.unread_downs == 0, "nothing is queued while a PeerDown is unread");
  if (inbox_.end_session({id, reason, lost}, gone.unread_downs > 0) && gone.unread_downs++ == 0)
    skipped_.push_back(id);
  if (phase_ != Phase::Open) {
    gone.abandoned += lost;
    gone.abandoned_bytes += gone.outbox.bytes;
  }
  lost_ += lost;
  ++gone.ended;
  gone.reason = std::move(reason);
  gone.settled = gone.handed_over = gone.queued;
  gone.outbox = {};
  for (Outgoing& each : outgoing_) std::erase(each.to, id);
  std::erase(up_, id);
  notice_room();
}

void Queues::hand_over(Outgoing& outgoing) {
  const auto sizes = std::make_shared<const Sizes>(std::move(outgoing.sizes));
  for (const int id : outgoing.to) {
    Peer& to = peer(id);
    to.handed_over += sizes->each.size();
    if (!sizes->each.empty()) to.outbox.sent.push_back(sizes);
    if (to.outbox.last_batch == &outgoing) to.outbox.last_batch = nullptr;
  }
}

/// A batch without receivers is taken too, so that it is freed without the lock.
std::vector<Outgoing> Queues::take_outgoing() {
  std::vector<Outgoing> taken;
  for (std::size_t bytes = 0; !outgoing_.empty() && bytes < kTurnBytesMax; outgoing_.pop_front()) {
    Outgoing& next = outgoing_.front();
    hand_over(next);
    bytes += next.records.size() * std::max<std::size_t>(next.to.size(), 1);
    taken.push_back(std::move(next));
  }
  return taken;
}

std::vector<int> Queues::take_farewells() {
  std::vector<int> ids;
  for (const int id : phase_ == Phase::Open ? Destination() : up_) {
    Peer& to = peer(id);
    const bool is_done = to.queued == (phase_ == Phase::Leaving ? to.handed_over : to.settled);
    if (is_done && !std::exchange(to.outbox.has_farewell, true)) ids.push_back(id);
  }
  return ids;
}

Queues::Turn Queues::exchange(base::Time now) {
  hurries_ = flushes_ > 0;
  return {.confirmations = inbox_.confirmations(now),
          .outgoing = take_outgoing(),
          .hurries = hurries_,
          .closes = std::exchange(told_phase_, phase_) == Phase::Open && phase_ != Phase::Open,
          .farewells = take_farewells(),
          .disconnects = std::exchange(disconnects_, {}),
          .deadline = inbox_.deadline()};
}

}  // namespace ovid::mesh
