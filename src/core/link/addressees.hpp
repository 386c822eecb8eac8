#pragma once
// For whom the messages are that a node holds back until something else is durable. Such a message
// is for the sessions that exist when it is held, and for no later ones. The node keeps the
// messages; here is the account of their sessions.

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "ovid/base/ids.hpp"

namespace ovid::link {

/// Names the sessions of a node that exist at one time: those that have begun until then and have
/// not ended. One number for all peers, so that a broadcast needs no list of its receivers.
struct Moment {
  std::uint64_t begun = 0;  ///< sessions with any peer so far
  bool operator==(const Moment&) const = default;
};

/// Owned by the link manager.
class Addressees {
 public:
  explicit Addressees(std::size_t nodes) : peers_(nodes) {}

  void session_began(base::NodeId peer) { peers_[peer.value] = {++begun_, 0}; }
  /// Returns how many messages were held for the session. They are lost with it.
  std::uint64_t session_ended(base::NodeId peer) {
    return std::exchange(peers_[peer.value].messages, 0);
  }

  Moment now() const { return {begun_}; }
  /// One message more is held for the peer, or one less. Precondition: it is up.
  void hold(base::NodeId peer) { ++peers_[peer.value].messages; }
  void release(base::NodeId peer) { --peers_[peer.value].messages; }
  std::uint64_t messages(base::NodeId peer) const { return peers_[peer.value].messages; }
  /// Whether the session with a peer that is up existed at that moment.
  bool includes(base::NodeId peer, Moment moment) const {
    return peers_[peer.value].began <= moment.begun;
  }

 private:
  struct Peer {
    std::uint64_t began = 0;     // the number of its session
    std::uint64_t messages = 0;  // held for this session
  };
  std::vector<Peer> peers_;
  std::uint64_t begun_ = 0;
};

}  // namespace ovid::link
