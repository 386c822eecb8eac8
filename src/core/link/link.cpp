#include "core/link/link.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/prefetch.hpp"
#include "core/link/told_records.hpp"
#include "core/wire/hello.hpp"

namespace ovid::link {
namespace {

using observe::DropReason;
using Kind = TimerKey::Kind;
using Connection = Dialer::Connection;

/// Pauses longer than this end at the same time as those of other links: waking up once for many
/// absent peers takes a third of the CPU time.
constexpr base::Duration kAlignment = 50ms;
/// If an absent peer sends a greeting, connect at once, but not more often than this.
constexpr base::Duration kGreetedDelay = 2ms;

}  // namespace

void Link::connect(base::Time now) {
  dialer_.begin(now);
  rival_.forget();
  shared_.timers.set({Kind::Connect, peer_}, now + dialer_.attempt_time(shared_.config));
  shared_.timers.cancel({Kind::Hello, peer_});
  tell_phase();
  shared_.transport.connect(peer_, dialer_.limits(shared_.config));
}

void Link::connected(base::Time now) {
  dialer_.connected(now, shared_.config);
  blocked_ = false;
  handshake_.anew();
  shared_.timers.cancel({Kind::Connect, peer_});
  shared_.stream.tell(observe::ConnectionMade{peer_, up()});
  if (session_) {
    session_->reconnected();
    if (negotiation_) negotiation_->repeat();
    want_flush();
    ping(now);
  } else {
    greet(now);
    expect_answer(now);
  }
}

/// Sets the time until which the connection may be without an answer. The peer's own greetings do
/// not extend it: they show that it does not receive this node's.
void Link::expect_answer(base::Time now) {
  shared_.timers.set({Kind::Connect, peer_}, now + dialer_.answer_time(shared_.config));
}

void Link::disconnected(base::Time now) {
  if (dialer_.connection() == Connection::None) return;
  dialer_.lost(now, shared_.config);
  shared_.stream.tell(observe::ConnectionLost{peer_, up()});
  reconnect_after(now, base::Duration{});
}

void Link::refused(base::Time now) {
  dialer_.refused();
  has_echoed_ = false;
  if (negotiation_) negotiation_->forget_peer();
  shared_.stream.tell(observe::ConnectionRefused{peer_});
  if (session_) end_session(now, Cause::Refused);
  reconnect_after(now, shared_.config.refused);
}

void Link::unreachable(base::Time now) {
  dialer_.not_made(now, shared_.config);
  shared_.stream.tell(observe::ConnectionTimedOut{peer_});
  reconnect_after(now, base::Duration{});
}

/// After a working session the first attempt is immediate; each further one waits longer.
void Link::reconnect_after(base::Time now, base::Duration min) {
  shared_.timers.cancel({Kind::Hello, peer_});
  rival_.forget();
  const base::Duration delay = dialer_.next_pause(min, shared_.config);
  if (delay == base::Duration{}) return connect(now);
  base::Time at = now + shared_.random.between(delay / 2, delay);
  if (delay > kAlignment) at += kAlignment - at.time_since_epoch() % kAlignment;
  shared_.timers.set({Kind::Connect, peer_}, at);
  tell_phase();
}

void Link::greet(base::Time now) {
  if (handshake_.draw(shared_.random))
    shared_.stream.tell(observe::EpochDrawn{peer_, handshake_.offer()});
  wire::Envelope hello = handshake_.greeting(shared_.config.self, peer_, shared_.incarnation);
  if (negotiation_ && !negotiation_->may_echo(hello.to_incarnation)) hello.to_epoch = {};
  if (hello.to_epoch != base::Epoch{} && !refuses_sessions(now)) has_echoed_ = true;
  send_greeting(now, hello, negotiation_ && negotiation_->should_send_terms(hello.to_incarnation));
  if (!session_) shared_.timers.set({Kind::Hello, peer_}, now + handshake_.pause(shared_.config));
}

/// Returns whether the connection has taken it.
bool Link::send_greeting(base::Time now, wire::Envelope envelope, bool with_terms,
                         std::optional<std::uint64_t> last_record) {
  if (blocked_) return false;
  const Config& own = shared_.config;
  base::Bytes body = shared_.hello;
  if (with_terms) {
    wire::Terms terms = *own.terms;
    terms.silence = std::chrono::ceil<std::chrono::milliseconds>(own.silence);
    terms.is_closing = shared_.is_closing;
    terms.last_record = last_record;
    body = wire::hello_body(own.self, {own.nodes, own.grid}, terms);
  }
  envelope.greeting = true;
  envelope.count = with_terms ? 2 : 1;
  envelope.silent = own.long_bodies ? wire::kLongBodiesMark : 0;
  if (negotiation_) envelope.silent |= wire::kTermsMark;
  detector_.stamp(now, envelope, own_node());
  blocked_ = !shared_.transport.send(peer_, envelope, body);
  return !blocked_;
}

/// A farewell follows the last record on its connection.
void Link::send_terms(base::Time now) {
  const Negotiation::Due due = negotiation_->due();
  const Outbox& outbox = session_->outbox();
  const bool is_farewell = due == Negotiation::Due::Farewell;
  if (due == Negotiation::Due::Nothing || (is_farewell && outbox.has_unsent())) return;
  if (send_greeting(now, session_->envelope(shared_.config.self, peer_, shared_.incarnation, 0, 0),
                    true, is_farewell ? std::optional(outbox.offered()) : std::nullopt))
    negotiation_->mark_sent();
}

void Link::say_farewell() {
  negotiation_->say_farewell();
  want_flush();
}

void Link::announce(base::Time now) {
  negotiation_->repeat();
  agree(now);
  want_ping();
}

/// The peer has not been pinging at the rate of a shorter timeout, so its silence starts anew.
void Link::agree(base::Time now) {
  if (!negotiation_->agree()) return;
  detector_.session_began(now, own_node());
  shared_.timers.set({Kind::Silence, peer_}, now + config().silence);
  want_ping();
}

void Link::greeted(base::Time now, const wire::Envelope& envelope,
                   const std::optional<wire::Terms>& terms) {
  if (shared_.config.long_bodies && (envelope.silent & wire::kLongBodiesMark) != 0)
    takes_long_bodies_ = envelope.from_incarnation;
  negotiation_ ? negotiate(now, envelope, terms) : frame(now, envelope, {});
}

void Link::negotiate(base::Time now, const wire::Envelope& envelope,
                     const std::optional<wire::Terms>& terms) {
  if (!negotiation_->greeted(envelope, terms)) {
    handshake_.claimed(envelope.from_incarnation, {});
    return drop(DropReason::OtherGrid, "a greeting: " + negotiation_->conflict());
  }
  if (!terms && !negotiation_->may_echo(envelope.from_incarnation)) return consider(now, envelope);
  frame(now, envelope, {});
  if (!terms || !in_session(envelope)) return;
  if (terms->last_record) return receive_farewell(now, envelope, *terms->last_record);
  negotiation_->peer_announced(terms->silence);
  agree(now);
}

/// The greeting with which this node leaves the session tells the peer that its farewell was read.
void Link::receive_farewell(base::Time now, const wire::Envelope& envelope,
                            std::uint64_t last_record) {
  if (!acknowledge(now, envelope))
    return drop(DropReason::Malformed, "an acknowledgement of records that were never sent");
  const bool is_whole = last_record == session_->received();
  leave_session(now, Cause::PeerLeft,
                is_whole ? observe::Departure::Farewell : observe::Departure::None);
}

/// A node refuses sessions during a pause and while it closes. Its greetings then echo only the
/// ended session, so that the peer leaves that too. But a closing node completes a handshake that
/// is under way, because that peer needs a farewell.
bool Link::refuses_sessions(base::Time now) const {
  const auto pause = shared_.paused_until.find(peer_);
  return (shared_.is_closing && !has_echoed_) ||
         (pause != shared_.paused_until.end() && now < pause->second);
}

std::string Link::failure() const {
  const bool conflicts = negotiation_ && !negotiation_->conflict().empty();
  return conflicts ? negotiation_->conflict() : dialer_.failure();
}

/// Answers a greeting in the peer's name. The answer goes to the peer's own port only.
void Link::answer(base::Time now) {
  if (!handshake_.take_answer()) return;
  switch (dialer_.connection()) {
    case Connection::Made:
      return greet(now);
    case Connection::None:
      if (now - dialer_.attempt_at() >= kGreetedDelay) return connect(now);
      return shared_.timers.set({Kind::Connect, peer_}, dialer_.attempt_at() + kGreetedDelay);
    case Connection::Pending:
      return;  // connected() greets
  }
}

bool Link::in_session(const wire::Envelope& e) const {
  return session_ && session_->covers(e, shared_.incarnation);
}

/// Without an own connection no session can begin.
bool Link::echoes_offer(const wire::Envelope& e) const {
  return handshake_.is_echoed_by(e, shared_.incarnation) && dialer_.made();
}

void Link::expect() const {
  base::prefetch<base::PrefetchFor::Writing>(this, kHotBytes);
}

void Link::frame(base::Time now, const wire::Envelope& envelope, std::string_view body) {
  if (in_session(envelope)) return hear(now, envelope, body);
  if (envelope.from_epoch == base::Epoch{} || envelope.from_incarnation == base::Incarnation{})
    return drop(DropReason::Malformed, "a greeting without an epoch");
  // The echo shows that the session is over, even if no new one can begin yet.
  if (session_ && handshake_.is_echoed_by(envelope, shared_.incarnation))
    end_session(now, envelope.from_incarnation == session_->peer() ? Cause::PeerLeft
                                                                   : Cause::NewIncarnation);
  if (echoes_offer(envelope) && !refuses_sessions(now)) {
    if (envelope.first > 1) {  // the peer began it earlier: its first records are lost
      handshake_.withdraw();
      return consider(now, envelope);  // the answer shows that this node is not in it
    }
    begin_session(now, envelope);
    return hear(now, envelope, body);
  }
  consider(now, envelope);
}

/// Handles messages that are not of the present session and do not begin a new one.
void Link::consider(base::Time now, const wire::Envelope& e) {
  if (session_) {
    const bool knows_session =
        e.to_epoch == session_->name().mine && e.to_incarnation == shared_.incarnation;
    const bool same_peer = e.from_incarnation == session_->peer();
    if (same_peer && e.from_epoch == session_->name().peer) return;  // sent before the session
    if (e.to_epoch != base::Epoch{} && !knows_session)
      return drop(DropReason::Stranger, "a message that does not belong to the current session");
    if (knows_session)
      end_session(now, same_peer ? Cause::PeerLeft : Cause::NewIncarnation);
    else if (e.greeting && !same_peer && dialer_.made())
      rival_.greeted(shared_.own_time.at(now), e.from_incarnation);
  }
  if (refuses_sessions(now)) return;
  handshake_.claimed(e.from_incarnation, e.from_epoch);
  if (!session_) detector_.arrived(now, e, own_node());
  answer(now);
}

void Link::look_for_rival() {
  const auto rival = rival_.outlived(detector_.heard_at(), config().longest_silence());
  if (rival)
    shared_.stream.tell(observe::SecondProcess{peer_, *rival, session_->peer(), ++shared_.rivals});
}

void Link::begin_session(base::Time now, const wire::Envelope& envelope) {
  session_.emplace(handshake_.begin(envelope.from_epoch), envelope.from_incarnation,
                   shared_.config);
  ++shared_.sessions;
  if (negotiation_) {
    negotiation_->session_began(envelope.from_incarnation);
    want_flush();
  }
  detector_.arrived(now, envelope, own_node());
  detector_.session_began(now, own_node());
  dialer_.session_began();
  has_echoed_ = false;
  shared_.timers.cancel({Kind::Hello, peer_});
  shared_.timers.cancel({Kind::Connect, peer_});
  shared_.timers.set({Kind::Silence, peer_}, now + config().silence);
  shared_.stream.tell(
      observe::SessionBegan{peer_, session_->peer(), session_->name().mine, session_->name().peer});
  tell_phase();
  shared_.keeper.peer_up(peer_);
  // This ping proves to the peer that this node is in the session. The greeting that echoed the
  // peer's offer may have arrived when the peer had no connection, so that it could not begin the
  // session.
  if (envelope.greeting) ping(now);
}

void Link::end_session(base::Time now, Cause cause, observe::Departure departure) {
  if (shared_.is_closing && cause == Cause::PeerLeft && departure == observe::Departure::None)
    departure = observe::Departure::Closing;
  departure_ = departure;
  const Evidence evidence = detector_.evidence(now, cause, own_node());
  const std::uint64_t held = shared_.keeper.peer_ends(peer_);
  const Session ended = std::move(*session_);
  session_.reset();
  --shared_.sessions;
  count_congestion();
  const Ledger ledger = ended.outbox().ledger().with(held).closed();
  ended_ = ended_ + ledger;
  traffic_.messages_received += ended.messages();
  handshake_.claimed(ended.peer(), ended.name().peer);
  handshake_.anew();
  shared_.timers.cancel({Kind::Silence, peer_});
  rival_.forget();
  if (dialer_.made()) expect_answer(now);
  shared_.stream.tell(observe::SessionEnded{
      peer_, ended.peer(), ended.name().mine, ended.name().peer, cause, evidence.silent,
      evidence.limit, evidence.late, evidence.round_trip, ledger.offered, ledger.acknowledged,
      ledger.fate_unknown, ended.messages(), departure});
  tell_phase();
  shared_.keeper.peer_down(peer_, evidence);
}

void Link::leave_session(base::Time now, Cause cause, observe::Departure departure) {
  end_session(now, cause, departure);
  if (dialer_.made()) greet(now);
}

void Link::hear(base::Time now, const wire::Envelope& envelope, std::string_view body) {
  if (envelope.greeting) return;  // not sent within the session: does not end a silence
  const auto content = shared_.reader.read(body, envelope.count, peer_);
  if (const auto* bad = std::get_if<wire::BadBody>(&content))
    return drop(DropReason::Malformed, wire::text_of(*bad));
  if (!acknowledge(now, envelope))
    return drop(DropReason::Malformed, "an acknowledgement of records that were never sent");
  dialer_.proved(now);
  look_for_rival();
  if (session_->misses_before(envelope.first)) return leave_session(now, Cause::Gap);
  if (const auto* records = std::get_if<const wire::Records*>(&content))
    return receive(now, envelope, **records, body.size());
  shared_.stream.tell(observe::Heartbeat{peer_, true, envelope.ack});
  if (envelope.asks && session_->acknowledge_at() != base::kNever) want_ping();
}

/// False if a correct peer cannot have sent that.
bool Link::acknowledge(base::Time now, const wire::Envelope& envelope) {
  Outbox& outbox = session_->outbox();
  const bool news = envelope.ack > outbox.acknowledged();
  if (!outbox.acknowledge(envelope.ack)) return false;
  const auto round_trip = detector_.heard(now, envelope, own_node());
  if (round_trip) dialer_.measured(*round_trip);
  if (!news) return true;
  if (round_trip) session_->window().returned(*round_trip, outbox.in_flight());
  shared_.stream.tell(
      observe::RecordsAcknowledged{peer_, envelope.ack, outbox.ledger().acknowledged});
  count_congestion();
  if (outbox.has_unsent()) want_flush();
  return true;
}

/// Records that were sent again may have arrived already: each is delivered once.
void Link::receive(base::Time now, const wire::Envelope& envelope, const wire::Records& records,
                   std::size_t bytes) {
  const std::size_t known = session_->known_from(envelope.first);
  tell_delivered(shared_.stream, peer_, *session_, records, known);
  for (std::size_t i = known; i < records.size(); ++i) {
    if (const auto message = session_->receive(records[i], std::span(records).subspan(i + 1)))
      shared_.keeper.message(peer_, *message);
    else if (!records[i].goes_on && session_->ended_too_long())
      drop(DropReason::Malformed, "a message that is too long");
  }
  session_->release_message();
  traffic_.bytes_received += bytes;
  if (session_->owes_much(now, bytes, shared_.config) || envelope.asks) want_ping();
  if (!std::exchange(acknowledging_, true))
    shared_.timers.set({Kind::Acknowledge, peer_}, session_->acknowledge_at());
}

void Link::acknowledge_if_due(base::Time now) {
  acknowledging_ = false;
  if (!session_ || session_->acknowledge_at() == base::kNever) return;
  // A node that is short of CPU time waits longer; the sender does not need this to continue.
  const base::Time due = session_->acknowledge_at() + shared_.own_time.doubt(now);
  if (now >= due) return want_ping();
  acknowledging_ = true;
  shared_.timers.set({Kind::Acknowledge, peer_}, due);
}

void Link::push(const Batch& batch) {
  Outbox& outbox = session_->outbox();
  tell_offered(shared_.stream, {shared_.config.self, peer_}, outbox.offered() + 1, batch);
  outbox.push(batch);
  count_congestion();
  want_flush();
}

/// Sends what waited for the connection: records, or a greeting if there is no session.
void Link::writable(base::Time now) {
  blocked_ = false;
  if (session_)
    want_flush();
  else if (dialer_.made())
    greet(now);
}

void Link::count_congestion() {
  const bool congested = unacked_bytes() >= shared_.config.unacked_bytes_max;
  if (std::exchange(congested_, congested) == congested) return;
  shared_.congested += congested ? 1 : -1;
  shared_.stream.tell(observe::Backpressure{peer_, congested, unacked_bytes()});
}

PeerState Link::state() const {
  PeerState state;
  state.phase = phase();
  state.ledger = ledger();
  state.traffic = traffic_;
  state.round_trip = dialer_.round_trip();
  state.silence_limit = detector_.limit();
  state.departure = departure_;
  state.is_handshaking = is_handshaking();
  state.has_conflict = negotiation_ && !negotiation_->conflict().empty();
  if (!session_) return state;
  state.reads_terms = negotiation_ && negotiation_->peer_reads_terms();
  state.session = session_->name();
  state.incarnation = session_->peer();
  state.traffic.messages_received += session_->messages();
  state.last_record = session_->outbox().offered();
  state.last_acknowledged = session_->outbox().acknowledged();
  state.queued = session_->outbox().messages_unsent();
  state.unacked_bytes = unacked_bytes();
  return state;
}

void Link::flush(base::Time now) {
  queued_ = false;
  const bool ping_wanted = std::exchange(ping_wanted_, false);
  if (!session_ || !dialer_.made() || blocked_) return;
  if (!send_unsent(now) && ping_wanted) ping(now);
  if (negotiation_) send_terms(now);
}

/// Returns whether something was sent, and an acknowledgement with it.
bool Link::send_unsent(base::Time now) {
  Outbox& outbox = session_->outbox();
  Window& window = session_->window();
  bool sent = false;
  for (; outbox.has_unsent(); sent = true) {
    const Outbox::Slice slice = outbox.unsent(std::min(window.slice(), body_bytes_max()));
    if (!window.admits(slice.body.size(), outbox.in_flight())) {
      window.full(outbox.in_flight());
      break;
    }
    wire::Envelope envelope = envelope_of(now, slice.first, slice.count);
    envelope.asks |= window.asks(slice.body.size(), outbox.in_flight());
    if (!shared_.transport.send(peer_, envelope, slice.body)) {
      blocked_ = true;
      break;
    }
    outbox.sent(slice);
    window.sent(slice.body.size(), envelope.asks);
    session_->acknowledged();
    traffic_.bytes_sent += slice.body.size();
    shared_.stream.tell(
        observe::RecordsSent{peer_, slice.first, slice.count, slice.body.size(), slice.messages});
  }
  return sent;
}

/// A heartbeat waits for one body of each session, because one I/O thread writes them all.
std::size_t Link::body_bytes_max() const {
  if (takes_long_bodies_ != session_->peer()) return wire::kBodyBytesMax;
  return std::clamp(2 * wire::kLongBodyBytesMax / shared_.sessions, wire::kBodyBytesMax,
                    wire::kLongBodyBytesMax);
}

/// Sends a ping, with an acknowledgement. Does nothing if the connection is full: the messages in
/// it show as well that this node is alive.
void Link::ping(base::Time now) {
  if (!dialer_.made() || blocked_) return;
  const wire::Envelope envelope = envelope_of(now, session_->outbox().next(), 1);
  blocked_ = !shared_.transport.send(peer_, envelope, shared_.ping);
  if (blocked_) return;
  session_->acknowledged();
  shared_.stream.tell(observe::Heartbeat{peer_, false, envelope.ack});
}

wire::Envelope Link::envelope_of(base::Time now, std::uint64_t first, std::uint32_t count) const {
  wire::Envelope envelope =
      session_->envelope(shared_.config.self, peer_, shared_.incarnation, first, count);
  if (shared_.withholds) envelope.ack = std::min(envelope.ack, session_->withheld_at());
  envelope.asks = shared_.hurries;
  detector_.stamp(now, envelope, own_node());
  return envelope;
}

void Link::ping_due() {
  handshake_.allow_answers();
  if (!session_ || ++skipped_ticks_ < ticks_per_ping()) return;
  skipped_ticks_ = 0;
  want_ping();
}

void Link::fire(base::Time now, TimerKey::Kind kind) {
  switch (kind) {
    case Kind::Silence: {
      const auto verdict = detector_.judge(now, peer_, own_node());
      if (!verdict.again) return leave_session(now, verdict.cause);
      return shared_.timers.set({Kind::Silence, peer_}, now + *verdict.again);
    }
    case Kind::Hello:
      handshake_.unanswered();
      return greet(now);
    case Kind::Connect:
      if (dialer_.connection() == Connection::Pending) return unreachable(now);
      if (dialer_.made()) dialer_.renewed();
      return connect(now);
    case Kind::Acknowledge:
      return acknowledge_if_due(now);
    case Kind::Ping:
    case Kind::Unreached:
      break;
  }
  base::check(false, "a timer that is not a link's");
}

void Link::drop(DropReason reason, std::string_view what) {
  shared_.drops.count(peer_, reason, what);
}

}  // namespace ovid::link
