#include "core/link/link_manager.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "core/wire/hello.hpp"

namespace ovid::link {
namespace {

using observe::DropReason;

constexpr TimerKey kPingTimer{TimerKey::Kind::Ping, {}};
constexpr TimerKey kUnreachedTimer{TimerKey::Kind::Unreached, {}};

/// Peers that are not up are logged when these have been the same peers for the first of these
/// times, because nodes may be started one after the other. They are logged again after the second
/// of these times, even if some peer comes and goes all the time.
constexpr base::Duration kUnreachedFirst = 3s;
constexpr base::Duration kUnreachedAgain = 60s;
constexpr std::size_t kUnreachedNamed = 10;

/// The nodes of a machine ping at the same instants of their common clock, so that each wakes up
/// once for the pings of many peers. In large grids they do so in groups: when 64 nodes ping at
/// once, two processors are busy for 80 ms, and all nodes are late in that time.
constexpr int kGroupNodes = 16;
constexpr int kGroupsMax = 4;

/// The next of these instants, `interval` apart.
base::Time next_ping(base::Time now, const Config& config, std::size_t peers,
                     base::Duration interval) {
  const int groups = std::min(static_cast<int>(peers) / kGroupNodes + 1, kGroupsMax);
  const base::Duration phase = config.ping * (config.self.value % groups) / groups;
  return now + (interval - (now - phase).time_since_epoch() % interval);
}

/// How many times as often a peer is pinged whose path may lose packets.
constexpr int kMoreOften = 3;

std::string described(std::string_view grid, int nodes) {
  return fmt::format("a grid of {}{}{}", base::counted(static_cast<std::uint64_t>(nodes), "node"),
                     grid.empty() ? " without a name" : " with the name ", grid);
}

}  // namespace

LinkManager::LinkManager(const Config& config, Transport& transport, base::RandomSource& random,
                         observe::Stream& stream, Listener& listener)
    : config_(config),
      listener_(listener),
      shared_{.config = config_,
              .incarnation = {random.next_nonzero()},
              .transport = transport,
              .random = random,
              .stream = stream,
              .keeper = *this,
              .ping = wire::ping_body(config.self),
              .hello = wire::hello_body(config.self, {config.nodes, config.grid})},
      fan_out_(config_, links_),
      addressees_(static_cast<std::size_t>(config.nodes)) {
  base::check(config.nodes >= 1 && config.nodes <= base::kNodesMax, "size of the grid");
  base::check(config.self.value < config.nodes, "own id");
  base::check(wire::is_grid_name(config.grid), "name of the grid");
  links_.reserve(static_cast<std::size_t>(config.nodes));
  for (int id = 0; id < config.nodes; ++id)
    links_.emplace_back(base::NodeId{static_cast<std::uint16_t>(id)}, shared_);
  for (const Link& each : links_)
    if (!config.dynamic && each.peer() != config.self) peers_.insert(each.peer());
  stream.tell(observe::IncarnationDrawn{shared_.incarnation});
}

Link& LinkManager::link(base::NodeId peer) {
  base::check(peer.value < links_.size() && peer != config_.self, "not a peer");
  return links_[peer.value];
}

const Link& LinkManager::link(base::NodeId peer) const {
  base::check(peer.value < links_.size() && peer != config_.self, "not a peer");
  return links_[peer.value];
}

PeerState LinkManager::state(base::NodeId peer) const {
  PeerState state = link(peer).state();
  const FanOut::Unsealed unsealed = fan_out_.unsealed(peer);
  state.last_record += unsealed.records;
  state.unacked_bytes += unsealed.bytes;
  const std::uint64_t waiting = unsealed.messages + addressees_.messages(peer);
  state.ledger = state.ledger.with(waiting);
  state.queued += waiting;
  return state;
}

void LinkManager::tell_figures() const {
  if (!shared_.stream.wants<observe::LinkFigures>()) return;
  for (const base::NodeId peer : peers_) {
    const PeerState at = state(peer);
    shared_.stream.tell(observe::LinkFigures{
        peer, at.phase, at.ledger.offered, at.ledger.acknowledged, at.ledger.unacknowledged,
        at.queued, at.ledger.fate_unknown, at.traffic.messages_received, at.traffic.bytes_sent,
        at.traffic.bytes_received, at.unacked_bytes, at.round_trip, at.silence_limit});
  }
}

/// Calls `f` with the peer, or with all, as far as they are up.
template <typename F>
void LinkManager::each_up(std::optional<base::NodeId> peer, F&& f) const {
  if (!peer)
    std::ranges::for_each(fan_out_.peers(), f);
  else if (fan_out_.peers().contains(*peer))
    f(*peer);
}

Moment LinkManager::hold(std::optional<base::NodeId> to) {
  each_up(to, [this](base::NodeId peer) { addressees_.hold(peer); });
  return addressees_.now();
}

void LinkManager::release(std::optional<base::NodeId> to, Moment moment,
                          std::string_view contents) {
  receivers_.clear();
  each_up(to, [&](base::NodeId peer) {
    if (!addressees_.includes(peer, moment)) return;
    addressees_.release(peer);
    receivers_.insert(peer);
  });
  released_ += Outbox::cost_of(contents.size());
  fan_out_.send(receivers_, contents);
}

void LinkManager::hurry(bool hurries) {
  if (std::exchange(shared_.hurries, hurries) || !hurries) return;
  for (const base::NodeId peer : fan_out_.peers()) link(peer).hurry();
}

void LinkManager::withhold_acknowledgements(bool withholds) {
  if (std::exchange(shared_.withholds, withholds) == withholds) return;
  for (const base::NodeId peer : fan_out_.peers()) link(peer).withhold(withholds);
}

void LinkManager::disconnect(base::NodeId peer, base::Time until) {
  shared_.paused_until[peer] = until;
  link(peer).cancel_handshake();
  to_disconnect_.insert(peer);
}

void LinkManager::close(base::Time now) {
  shared_.is_closing = true;
  for (const base::NodeId peer : peers_)
    if (!link(peer).is_handshaking()) link(peer).cancel_handshake();
  for (const base::NodeId peer : fan_out_.peers()) link(peer).announce(now);
}

void LinkManager::say_farewell(base::NodeId peer) {
  fan_out_.seal();
  link(peer).say_farewell();
}

void LinkManager::reconfigure(base::Time now, const Config& config) {
  base::check(config.self == config_.self && config.nodes == config_.nodes, "the grid is the same");
  if (config.ping < config_.ping) {
    ping_all_due_ = now;
    shared_.timers.set(kPingTimer, now);
  }
  config_ = config;
  for (const base::NodeId peer : fan_out_.peers()) link(peer).announce(now);
}

void LinkManager::start(base::Time now) {
  ping_all_due_ = next_ping(now, config_, peers_.size(), config_.ping);
  shared_.timers.set(kPingTimer, ping_all_due_);
  unreached_due_ = now + kUnreachedAgain;
  for (const base::NodeId peer : peers_) link(peer).connect(now);
}

void LinkManager::set_peer(base::Time now, base::NodeId peer, bool is_member) {
  if (peers_.contains(peer) == is_member) return;
  Link& changed = link(peer);
  up_changed_ = true;
  if (is_member) {
    peers_.insert(peer);
    return changed.connect(now);
  }
  peers_.erase(peer);
  changed.close(now);
  std::destroy_at(&changed);
  std::construct_at(&changed, peer, shared_);
}

void LinkManager::turn_begins(base::Time now) {
  if (shared_.own_time.woke(now, deadline()))
    shared_.stream.tell(observe::Late{now - deadline(), shared_.own_time.doubt(now)});
}

std::uint64_t LinkManager::owed() const {
  std::uint64_t owed = 0;
  for (const base::NodeId peer : fan_out_.peers()) owed += state(peer).ledger.unacknowledged;
  return owed;
}

void LinkManager::settle(base::Time now) {
  for (const base::NodeId peer : std::exchange(to_disconnect_, {}))
    if (is_up(peer))
      link(peer).leave_session(now, Cause::PeerLeft, observe::Departure::Disconnected);
  while (const auto due = shared_.timers.pop_due(now)) {
    if (*due == kPingTimer)
      ping(now);
    else if (*due == kUnreachedTimer)
      name_unreached(now);
    else
      link(due->peer).fire(now, due->kind);
  }
  if (std::exchange(up_changed_, false)) {
    up_since_ = now;
    shared_.timers.set(kUnreachedTimer, std::clamp(unreached_due_, now, now + kUnreachedFirst));
  }
  if (!fan_out_.seal_if_it_leaves() && fan_out_.congests()) fan_out_.seal();
  end_overfull(now);
}

void LinkManager::flush(base::Time now) {
  fan_out_.seal_if_it_leaves();
  hand_over(now);
  // What waited for room in a connection may have left now.
  if (fan_out_.seal_if_it_leaves()) hand_over(now);
}

void LinkManager::hand_over(base::Time now) {
  flushing_.swap(shared_.to_flush);
  for (const base::NodeId peer : flushing_) link(peer).flush(now);
  flushing_.clear();
}

void LinkManager::ping(base::Time now) {
  const bool all = now >= ping_all_due_;
  if (all) ping_all_due_ = next_ping(now, config_, peers_.size(), config_.ping);
  bool more_often = false;
  for (const base::NodeId peer : peers_) {
    Link& each = links_[peer.value];
    const bool unsure = each.unsure(now);
    if (all)
      each.ping_due();
    else if (unsure)
      each.ping_between();
    more_often = more_often || unsure;
  }
  const base::Time sooner = next_ping(now, config_, peers_.size(), config_.ping / kMoreOften);
  shared_.timers.set(kPingTimer, more_often ? std::min(ping_all_due_, sooner) : ping_all_due_);
}

void LinkManager::name_unreached(base::Time now) {
  observe::NotReached unreached{now - up_since_, {}, peers_.size() - fan_out_.peers().size()};
  unreached_due_ = now + kUnreachedAgain;
  if (unreached.more == 0) return;
  shared_.timers.set(kUnreachedTimer, unreached_due_);
  if (!shared_.stream.wants<observe::NotReached>()) return;
  for (const Link& each : links_) {
    if (unreached.peers.size() == kUnreachedNamed) break;
    if (!peers_.contains(each.peer()) || each.up()) continue;
    unreached.peers.push_back(
        {each.peer(), shared_.transport.address(each.peer()), each.failure()});
    --unreached.more;
  }
  shared_.stream.tell(std::move(unreached));
}

/// Records that the listener sends because a session has ended leave in this turn as well. What was
/// held and comes all at once is not the peer's fault.
void LinkManager::end_overfull(base::Time now) {
  if (shared_.congested == 0) released_ = 0;
  for (std::size_t i = 0; i < shared_.to_flush.size(); ++i) {
    Link& each = link(shared_.to_flush[i]);
    if (each.unacked_bytes() < config_.overfull_bytes() + released_) continue;
    each.leave_session(now, Cause::QueueFull);
    fan_out_.seal();
  }
}

void LinkManager::frames(base::Time now, const Frames& frames) {
  const auto decoded = wire::decode_envelope(frames.envelope);
  if (const auto* bad = std::get_if<wire::BadEnvelope>(&decoded)) {
    return drop_envelope(*bad, frames.envelope);
  }
  const auto& e = std::get<wire::Envelope>(decoded);
  if (e.to != config_.self)
    return shared_.drops.count(std::nullopt, DropReason::Stranger, "a message for another node");
  std::optional<wire::Terms> terms;
  if (e.greeting && !greets_this_grid(e, frames.body, terms)) return;
  if (e.from == config_.self || e.from.value >= links_.size())
    return shared_.drops.count(std::nullopt, DropReason::Stranger,
                               "a message from outside this grid");
  if (e.greeting && config_.terms && greeting_filter_ && !accepts_greeting(e.from, terms)) return;
  // Nodes learn of a new or removed member at different times. Greetings are repeated.
  if (config_.dynamic && !peers_.contains(e.from)) return;
  if (e.greeting) return link(e.from).greeted(now, e, terms);
  link(e.from).frame(now, e, frames.body);
}

bool LinkManager::accepts_greeting(base::NodeId from, const std::optional<wire::Terms>& terms) {
  const base::Error conflict = conflict_between(*config_.terms, terms);
  if (!conflict) return !terms || greeting_filter_(from, *terms);
  if (!config_.dynamic) return true;  // The peer's link reports the conflict.
  shared_.drops.count(from, DropReason::OtherGrid, "a greeting: " + conflict.text());
  return false;
}

/// False for a greeting that is dropped: bad, or of another grid.
bool LinkManager::greets_this_grid(const wire::Envelope& e, std::string_view body,
                                   std::optional<wire::Terms>& terms) {
  const auto content = shared_.reader.read(body, e.count, e.from);
  const auto* records = std::get_if<const wire::Records*>(&content);
  if (records && e.count == 2) terms = wire::decode_terms((*records)->back().contents);
  const auto hello = records && (e.count == 1 || terms)
                         ? wire::read_hello((*records)->front().contents)
                         : std::optional<wire::Hello>();
  if (!hello) {
    shared_.drops.count(std::nullopt, DropReason::Malformed,
                        "a greeting without a valid hello record");
    return false;
  }
  if (hello->nodes == config_.nodes && hello->grid == config_.grid) return true;
  shared_.drops.count(std::nullopt, DropReason::OtherGrid, [&] {
    return fmt::format("a greeting from node {} of another grid: it is in {}, this node is in {}",
                       e.from.value, described(hello->grid, hello->nodes),
                       described(config_.grid, config_.nodes));
  });
  return false;
}

void LinkManager::drop_envelope(wire::BadEnvelope why, std::string_view envelope) {
  if (why != wire::BadEnvelope::Version)
    return shared_.drops.count(std::nullopt, DropReason::Malformed, wire::text_of(why));
  shared_.drops.count(std::nullopt, DropReason::OtherVersion, [envelope] {
    return fmt::format("a message of wire version {}, this node speaks {}",
                       wire::version_of(envelope), wire::kVersion);
  });
}

void LinkManager::peer_up(base::NodeId peer) {
  fan_out_.join(peer);
  addressees_.session_began(peer);
  up_changed_ = true;
  listener_.peer_up(peer);
}

std::uint64_t LinkManager::peer_ends(base::NodeId peer) {
  fan_out_.leave(peer);
  return addressees_.session_ended(peer);
}

void LinkManager::peer_down(base::NodeId peer, const Evidence& evidence) {
  up_changed_ = true;
  listener_.peer_down(peer, evidence);
}

void LinkManager::message(base::NodeId from, std::string_view contents) {
  listener_.message(from, contents);
}

}  // namespace ovid::link
