#pragma once
// What a node knows of a peer at one moment, for people and checkers to look at.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/link/ledger.hpp"
#include "core/link/session.hpp"
#include "core/link/traffic.hpp"
#include "core/observe/link_events.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::link {

struct PeerState {
  observe::LinkPhase phase = observe::LinkPhase::Down;
  std::optional<SessionName> session;            ///< none: the peer is not up
  std::optional<base::Incarnation> incarnation;  ///< the peer's, in that session
  std::uint64_t last_record = 0;                 ///< number of the last one offered; 0: none
  std::uint64_t last_acknowledged = 0;           ///< number of the last one; 0: none
  std::size_t unacked_bytes = 0;                 ///< memory of the records kept for the peer
  Ledger ledger;                                 ///< of all sessions with the peer
  std::uint64_t queued = 0;  ///< of the ledger's unacknowledged messages: not sent yet
  Traffic traffic;
  base::Duration round_trip{};     ///< the least that was measured lately; 0: not known
  base::Duration silence_limit{};  ///< when a silence was judged last; 0: never
  bool reads_terms = false;  ///< Whether the peer of this session reads terms, and so a farewell.
  bool is_handshaking = false;  ///< Whether the peer may be in a session before this node is.
  bool has_conflict = false;    ///< Whether the peer's terms prevent a session.
  observe::Departure departure = observe::Departure::None;  ///< How the last session has ended.
};

}  // namespace ovid::link
