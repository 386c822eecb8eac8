#pragma once
// What happens between a node and its peers. Each event is a value with
//
//   kName       as in a log of JSON objects
//   kSeverity   or severity(), and then kSeverity is the highest
//   fields(f)   calls f(name, value) for each of its members, in order
//
// Counts of messages are per session. Times are durations on the node's own clock.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/base/end_cause.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/severity.hpp"
#include "ovid/base/time.hpp"

namespace ovid::observe {

/// A session with the peer has begun: both directions are confirmed.
struct SessionBegan {
  static constexpr std::string_view kName = "session_began";
  static constexpr base::Severity kSeverity = base::Severity::Info;
  base::NodeId peer;
  base::Incarnation incarnation;  ///< the peer's
  base::Epoch mine;               ///< this node's part of the session's name
  base::Epoch theirs;
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("incarnation", incarnation), f("mine", mine), f("theirs", theirs);
  }
  bool operator==(const SessionBegan&) const = default;
};

/// The deliberate ends of a session. Their cause is EndCause::PeerLeft.
enum class Departure : std::uint8_t {
  None,
  Farewell,      ///< The peer has closed its node, and all its records have arrived.
  Disconnected,  ///< This node's program has ended the session.
  Closing,       ///< This node is closing, and the peer has answered its farewell.
};

/// A session has ended, with the evidence and with the account of its records.
struct SessionEnded {
  static constexpr std::string_view kName = "session_ended";
  static constexpr base::Severity kSeverity = base::Severity::Warning;
  base::NodeId peer;
  base::Incarnation incarnation;
  base::Epoch mine;
  base::Epoch theirs;
  base::EndCause cause = base::EndCause::Silent;
  base::Duration silent{};  ///< since the last message of the peer, without this node's own delays
  base::Duration limit{};   ///< of silence, see SilenceLimit
  base::Duration late{};
  base::Duration round_trip{};
  std::uint64_t offered = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t fate_unknown = 0;  ///< offered and not acknowledged
  std::uint64_t received = 0;
  Departure departure = Departure::None;  ///< It only refines the node's own log line.
  base::Severity severity() const {
    return departure == Departure::None ? kSeverity : base::Severity::Info;
  }
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("incarnation", incarnation), f("mine", mine), f("theirs", theirs);
    f("cause", cause), f("silent_ms", silent), f("limit_ms", limit), f("late_ms", late);
    f("round_trip_ms", round_trip), f("offered", offered), f("acknowledged", acknowledged);
    f("fate_unknown", fate_unknown), f("received", received);
  }
  bool operator==(const SessionEnded&) const = default;
};

struct ConnectionMade {
  static constexpr std::string_view kName = "connection_made";
  static constexpr base::Severity kSeverity = base::Severity::Info;
  base::NodeId peer;
  bool in_session = false;  ///< replaces a connection that was lost within the session
  base::Severity severity() const { return in_session ? kSeverity : base::Severity::Debug; }
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("in_session", in_session);
  }
  bool operator==(const ConnectionMade&) const = default;
};

/// Or the peer's kernel has accepted a connection, but the handshake was not answered.
struct ConnectionLost {
  static constexpr std::string_view kName = "connection_lost";
  static constexpr base::Severity kSeverity = base::Severity::Info;
  base::NodeId peer;
  bool in_session = false;
  base::Severity severity() const { return in_session ? kSeverity : base::Severity::Debug; }
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("in_session", in_session);
  }
  bool operator==(const ConnectionLost&) const = default;
};

struct ConnectionRefused {
  static constexpr std::string_view kName = "connection_refused";
  static constexpr base::Severity kSeverity = base::Severity::Debug;
  base::NodeId peer;
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer);
  }
  bool operator==(const ConnectionRefused&) const = default;
};

/// An attempt to connect was neither accepted nor refused in time.
struct ConnectionTimedOut {
  static constexpr std::string_view kName = "connection_timed_out";
  static constexpr base::Severity kSeverity = base::Severity::Debug;
  base::NodeId peer;
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer);
  }
  bool operator==(const ConnectionTimedOut&) const = default;
};

/// What a node does about a peer.
enum class LinkPhase : std::uint8_t {
  Down,        ///< waits before it tries to connect again
  Connecting,  ///< tries to, or is connected and waits for the peer's answer
  Up,          ///< in a session
};

constexpr std::string_view text_of(LinkPhase phase) {
  switch (phase) {
    case LinkPhase::Down:
      return "down";
    case LinkPhase::Connecting:
      return "connecting";
    case LinkPhase::Up:
      return "up";
  }
  return "?";
}

struct LinkState {
  static constexpr std::string_view kName = "link_state";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  LinkPhase state = LinkPhase::Down;
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("state", state);
  }
  bool operator==(const LinkState&) const = default;
};

/// This node offers the peer a session; `mine` will be its part of the name.
struct EpochDrawn {
  static constexpr std::string_view kName = "epoch_drawn";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  base::Epoch mine;
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("mine", mine);
  }
  bool operator==(const EpochDrawn&) const = default;
};

/// The accounts of a link, once a second while somebody asks for them. Counts are totals since this
/// node started.
struct LinkFigures {
  static constexpr std::string_view kName = "figures_of_link";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  LinkPhase state = LinkPhase::Down;
  std::uint64_t offered = 0;  ///< messages of agents, as are the next five
  std::uint64_t acknowledged = 0;
  std::uint64_t unacknowledged = 0;
  std::uint64_t queued = 0;  ///< of these: they wait for the connection
  std::uint64_t fate_unknown = 0;
  std::uint64_t received = 0;
  std::uint64_t bytes_sent = 0;
  std::uint64_t bytes_received = 0;
  std::uint64_t unacknowledged_bytes = 0;
  base::Duration round_trip{};  ///< the least that was measured lately; 0: not known
  base::Duration limit{};       ///< of silence
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("state", state), f("offered", offered), f("acknowledged", acknowledged);
    f("unacknowledged", unacknowledged), f("queued", queued), f("fate_unknown", fate_unknown);
    f("received", received);
    f("bytes_sent", bytes_sent), f("bytes_received", bytes_received);
    f("unacknowledged_bytes", unacknowledged_bytes), f("round_trip_ms", round_trip);
    f("limit_ms", limit);
  }
  bool operator==(const LinkFigures&) const = default;
};

/// So many bytes for the peer are unacknowledged that clients' lines are not read; or no longer.
struct Backpressure {
  static constexpr std::string_view kName = "backpressure";
  static constexpr base::Severity kSeverity = base::Severity::Debug;
  base::NodeId peer;
  bool on = false;
  std::uint64_t unacknowledged_bytes = 0;
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("on", on), f("unacknowledged_bytes", unacknowledged_bytes);
  }
  bool operator==(const Backpressure&) const = default;
};

/// A turn began later than planned: timers were late, and messages of peers may have waited.
struct Late {
  static constexpr std::string_view kName = "late";
  static constexpr base::Severity kSeverity = base::Severity::Debug;
  base::Duration by{};
  base::Duration doubt{};  ///< so much the silence limit is extended now
  template <typename F>
  void fields(F&& f) const {
    f("by_ms", by), f("doubt_ms", doubt);
  }
  bool operator==(const Late&) const = default;
};

/// The silence limit of a peer has become longer by a quarter since it was told last, or is an
/// ordinary one again.
struct SilenceLimit {
  static constexpr std::string_view kName = "silence_limit";
  static constexpr base::Severity kSeverity = base::Severity::Info;
  base::NodeId peer;
  base::Duration limit{};
  base::Duration late{};        ///< of messages, since a minute without lateness
  base::Duration round_trip{};  ///< the least that was measured lately
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("limit_ms", limit), f("late_ms", late), f("round_trip_ms", round_trip);
  }
  bool operator==(const SilenceLimit&) const = default;
};

/// A peer's silence has reached the limit, and this node itself may be the cause.
struct SilenceExcused {
  static constexpr std::string_view kName = "silence_excused";
  static constexpr base::Severity kSeverity = base::Severity::Warning;
  base::NodeId peer;
  base::Duration silent{};
  std::string because;  ///< what this node "has" or "had", for example no descriptor left
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("silent_ms", silent), f("because", because);
  }
  bool operator==(const SilenceExcused&) const = default;
};

/// Two processes claim the peer's id at the same time.
struct SecondProcess {
  static constexpr std::string_view kName = "second_process";
  static constexpr base::Severity kSeverity = base::Severity::Warning;
  base::NodeId peer;
  base::Incarnation greets;
  base::Incarnation answers;  ///< on the peer's port
  std::uint64_t count = 0;    ///< so far
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("greets", greets), f("answers", answers), f("count", count);
  }
  bool operator==(const SecondProcess&) const = default;
};

/// Peers that have had no session with this node for some time.
struct NotReached {
  static constexpr std::string_view kName = "not_reached";
  static constexpr base::Severity kSeverity = base::Severity::Info;
  struct Peer {
    base::NodeId peer;
    std::string address;  ///< may be empty
    std::string failure;  ///< of the attempts to connect
    bool operator==(const Peer&) const = default;
  };
  base::Duration lasting{};  ///< since a session last began or ended
  std::vector<Peer> peers;   ///< the first ones
  std::uint64_t more = 0;    ///< that are not listed
  template <typename F>
  void fields(F&& f) const {
    f("lasting_ms", lasting), f("peers", peers), f("more", more);
  }
  bool operator==(const NotReached&) const = default;
};

/// Why a message was dropped. Each has a count of its own.
enum class DropReason : std::uint8_t {
  Malformed,     ///< a correct peer never sends it
  Stranger,      ///< belongs to no current session
  OtherGrid,     ///< a greeting of a grid of another name or size
  OtherVersion,  ///< of the wire format
  Frames,        ///< not two frames
  NoSuchAgent,   ///< for an agent that this node does not host
  NotUp,         ///< of an agent of this node, for a node that is not up
};
inline constexpr std::size_t kDropReasons = 7;

/// As in a log of JSON objects.
constexpr std::string_view text_of(DropReason reason) {
  switch (reason) {
    case DropReason::Malformed:
      return "malformed";
    case DropReason::Stranger:
      return "stranger";
    case DropReason::OtherGrid:
      return "other grid";
    case DropReason::OtherVersion:
      return "other version";
    case DropReason::Frames:
      return "frames";
    case DropReason::NoSuchAgent:
      return "no such agent";
    case DropReason::NotUp:
      return "not up";
  }
  return "?";
}

/// A message was dropped.
struct Dropped {
  static constexpr std::string_view kName = "dropped";
  static constexpr base::Severity kSeverity = base::Severity::Warning;
  std::optional<base::NodeId> peer{};  ///< the sender, if known or claimed; or the receiver
  DropReason reason = DropReason::Malformed;
  std::string what;         ///< what was wrong, for people; empty if not worth a line
  std::uint64_t count = 0;  ///< dropped for this reason so far
  /// That a node is not up is no mistake of anybody.
  base::Severity severity() const {
    return reason == DropReason::NotUp ? base::Severity::Info : kSeverity;
  }
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("reason", reason), f("what", what), f("count", count);
  }
  bool operator==(const Dropped&) const = default;
};

}  // namespace ovid::observe
