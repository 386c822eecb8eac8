#pragma once
// The state of one peer as this node sees it, as a pure state machine: connections (dialer.hpp),
// greetings (handshake.hpp), sessions (session.hpp) and their ends (detector.hpp).

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/random.hpp"
#include "core/base/timers.hpp"
#include "core/link/config.hpp"
#include "core/link/detector.hpp"
#include "core/link/dialer.hpp"
#include "core/link/evidence.hpp"
#include "core/link/handshake.hpp"
#include "core/link/ledger.hpp"
#include "core/link/negotiation.hpp"
#include "core/link/own_time.hpp"
#include "core/link/peer_state.hpp"
#include "core/link/rival.hpp"
#include "core/link/session.hpp"
#include "core/link/session_keeper.hpp"
#include "core/link/traffic.hpp"
#include "core/link/transport.hpp"
#include "core/observe/drops.hpp"
#include "core/observe/stream.hpp"
#include "core/wire/body.hpp"
#include "core/wire/envelope.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::link {

struct TimerKey {
  enum class Kind : std::uint8_t { Ping, Unreached, Silence, Hello, Connect, Acknowledge };
  Kind kind = Kind::Ping;
  base::NodeId peer;  ///< 0 for Ping and Unreached, which serve all links
  auto operator<=>(const TimerKey&) const = default;
};

/// What a node's links share; owned by the link manager.
struct Shared {
  const Config& config;
  base::Incarnation incarnation;
  Transport& transport;
  base::RandomSource& random;
  observe::Stream& stream;
  SessionKeeper& keeper;
  base::Bytes ping;
  base::Bytes hello;
  base::Timers<TimerKey> timers{};
  /// With the default limit, a silence never lasts a second, even with the longest extension.
  OwnTime own_time{config.silence * 2 / 5};
  wire::BodyReader reader{};
  std::vector<base::NodeId> to_flush{};  ///< links that may have something to send, each once
  int congested = 0;                     ///< links at or over the limit of unacknowledged bytes
  bool withholds = false;                ///< acknowledgements of records
  bool hurries = false;                  ///< The node waits for acknowledgements.
  std::uint64_t rivals = 0;              ///< ids that two processes claim at the same time
  observe::Drops drops{stream};
  std::size_t sessions = 0;
  bool is_closing = false;
  /// Until then, no session begins with the peer. A pause outlasts the peer's link.
  std::map<base::NodeId, base::Time> paused_until{};
};

/// Events in, effects out through Shared. All times are the driver's.
class Link {
 public:
  Link(base::NodeId peer, Shared& shared) : peer_(peer), shared_(shared) {
    if (shared.config.terms) negotiation_ = std::make_unique<Negotiation>(shared.config);
  }

  base::NodeId peer() const { return peer_; }
  bool up() const { return session_.has_value(); }
  /// Memory of the records kept for the peer, in bytes; 0 unless up.
  std::size_t unacked_bytes() const { return session_ ? session_->outbox().bytes() : 0; }
  Ledger ledger() const { return session_ ? ended_ + session_->outbox().ledger() : ended_; }
  PeerState state() const;
  /// Why there is no session with the peer, as text for people. Precondition: not up.
  std::string failure() const;

  // What the driver reports.
  void connect(base::Time now);
  void report(base::Time now, Report what) {
    switch (what) {
      case Report::Connected:
        return connected(now);
      case Report::Disconnected:
        return disconnected(now);
      case Report::Refused:
        return refused(now);
      case Report::Unreachable:
        return unreachable(now);
      case Report::Writable:
        return writable(now);
    }
  }
  /// A frame will arrive soon. Only loads memory into the processor's caches.
  void expect() const;
  void frame(base::Time now, const wire::Envelope& envelope, std::string_view body);
  /// Takes the place of frame() for a greeting.
  void greeted(base::Time now, const wire::Envelope& envelope,
               const std::optional<wire::Terms>& terms);

  // What the link manager drives.
  void fire(base::Time now, TimerKey::Kind kind);
  /// Once every ping interval.
  void ping_due();
  /// Between these, if unsure().
  void ping_between() { want_ping(); }
  /// Whether pings should be more frequent.
  bool unsure(base::Time now) const {
    return session_ && ticks_per_ping() == 1 && detector_.unsure(now, own_node());
  }
  /// From now on acknowledgements are withheld (Shared::withholds), or not any more. Precondition:
  /// there is a session.
  void withhold(bool withholds) { withholds ? session_->withhold() : want_ping(); }
  /// From now on all messages ask for an acknowledgement (Shared::hurries). Precondition: up().
  void hurry() { want_ping(); }
  /// Precondition: up(). LinkManager has the rules of confirm(), parts() and say_farewell().
  void confirm(std::size_t held) {
    if (session_->confirm(held)) want_ping();
  }
  std::vector<std::string>& parts() { return session_->parts(); }
  void say_farewell();
  /// The node's timeouts or terms have changed. Precondition: up(), and the node has terms.
  void announce(base::Time now);
  /// Stops a handshake that is under way, because the node refuses sessions from now on.
  void cancel_handshake() {
    handshake_.cancel();
    has_echoed_ = false;
  }
  /// Whether the peer may have begun a session that this node has yet to begin.
  bool is_handshaking() const { return has_echoed_ && !session_; }
  /// Queues a batch. Precondition: there is a session.
  void push(const Batch& batch);
  /// Whether a batch with so many bytes would be handed over at once, a part of it at least.
  bool takes(std::size_t bytes) const {
    return session_ && dialer_.made() && !blocked_ && session_->takes(bytes);
  }
  /// Hands over as much as the connection and the path take.
  void flush(base::Time now);
  /// Ends the session and greets the peer for a new one. Precondition: there is a session.
  void leave_session(base::Time now, Cause cause,
                     observe::Departure departure = observe::Departure::None);
  /// The peer has left the grid: ends the session, if there is one, and cancels all timers.
  void close(base::Time now) {
    if (session_) end_session(now, Cause::PeerLeft);
    using Kind = TimerKey::Kind;
    for (const Kind kind : {Kind::Hello, Kind::Connect, Kind::Acknowledge})
      shared_.timers.cancel({kind, peer_});
  }

 private:
  void connected(base::Time now);
  void disconnected(base::Time now);
  void refused(base::Time now);
  void unreachable(base::Time now);
  void writable(base::Time now);

  bool in_session(const wire::Envelope& envelope) const;
  bool echoes_offer(const wire::Envelope& envelope) const;
  void consider(base::Time now, const wire::Envelope& envelope);
  void begin_session(base::Time now, const wire::Envelope& envelope);
  void hear(base::Time now, const wire::Envelope& envelope, std::string_view body);
  void end_session(base::Time now, Cause cause,
                   observe::Departure departure = observe::Departure::None);
  void receive_farewell(base::Time now, const wire::Envelope& envelope, std::uint64_t last_record);
  void negotiate(base::Time now, const wire::Envelope& envelope,
                 const std::optional<wire::Terms>& terms);
  void agree(base::Time now);
  void send_terms(base::Time now);
  bool send_greeting(base::Time now, wire::Envelope envelope, bool with_terms,
                     std::optional<std::uint64_t> last_record = std::nullopt);
  bool refuses_sessions(base::Time now) const;
  const Config& config() const { return negotiation_ ? negotiation_->agreed() : shared_.config; }
  OwnNode own_node() const {
    return {config(), shared_.own_time, shared_.transport, shared_.stream};
  }
  /// The node's ping timer serves all links, so one with a longer timeout skips some of its ticks.
  std::int64_t ticks_per_ping() const { return config().ping / shared_.config.ping; }
  bool acknowledge(base::Time now, const wire::Envelope& envelope);
  void receive(base::Time now, const wire::Envelope& envelope, const wire::Records& records,
               std::size_t bytes);
  void acknowledge_if_due(base::Time now);
  void answer(base::Time now);
  void greet(base::Time now);
  bool send_unsent(base::Time now);
  std::size_t body_bytes_max() const;
  void ping(base::Time now);
  void reconnect_after(base::Time now, base::Duration min);
  void expect_answer(base::Time now);
  void want_flush() {
    if (!std::exchange(queued_, true)) shared_.to_flush.push_back(peer_);
  }
  void want_ping() {
    ping_wanted_ = true;
    want_flush();
  }
  void count_congestion();
  wire::Envelope envelope_of(base::Time now, std::uint64_t first, std::uint32_t count) const;
  void look_for_rival();
  observe::LinkPhase phase() const {
    if (session_) return observe::LinkPhase::Up;
    return dialer_.connection() == Dialer::Connection::None ? observe::LinkPhase::Down
                                                            : observe::LinkPhase::Connecting;
  }
  void tell_phase() {
    if (std::exchange(told_, phase()) != phase())
      shared_.stream.tell(observe::LinkState{peer_, told_});
  }
  void drop(observe::DropReason reason, std::string_view what);

  static constexpr std::size_t kHotBytes = 448;  // from the beginning to the end of the outbox

  // Members used by every message of a session lie together: those of 1000 peers do not fit into
  // the caches.
  const base::NodeId peer_;
  bool blocked_ = false;        // the connection is full; ends with Writable or a new connection
  bool queued_ = false;         // in Shared::to_flush
  bool ping_wanted_ = false;    // a ping is due with the next flush, unless records are sent
  bool acknowledging_ = false;  // the timer that acknowledges is set
  bool congested_ = false;      // counted in Shared::congested
  observe::LinkPhase told_ = observe::LinkPhase::Down;
  Shared& shared_;
  std::unique_ptr<Negotiation> negotiation_;  // Null if the node has no terms.
  Traffic traffic_;  // of all sessions; messages of those before the present one
  Dialer dialer_;
  Detector detector_;
  std::optional<Session> session_;
  Handshake handshake_;  // for the next one

  Rival rival_;
  Ledger ended_;  // of the sessions before the present one
  observe::Departure departure_ = observe::Departure::None;
  base::Incarnation takes_long_bodies_{};  // The last process of the peer that has announced it.
  int skipped_ticks_ = 0;
  bool has_echoed_ = false;  // A greeting has echoed the peer's epoch since a session last began.
};

}  // namespace ovid::link
