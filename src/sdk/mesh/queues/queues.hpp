#pragma once

// The inbox and the outboxes between a program and its node. This pure state machine decides what
// is admitted, which session a message belongs to, when the senders must wait, and when a closing
// node says farewell. Its owner provides the lock.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/fifo.hpp"
#include "core/wire/body.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"
#include "ovid/mesh.hpp"
#include "sdk/mesh/queues/batch.hpp"
#include "sdk/mesh/queues/inbox.hpp"

namespace ovid::mesh {

/// The ids of the receivers, ascending and without repetitions, or kAllPeers alone.
using Destination = std::span<const int>;
inline constexpr int kAllPeers = -1;

/// Returns how many ids the mesh has.
inline int id_count(const Options& options) {
  return options.seeds.empty() ? options.nodes : base::kNodesMax;
}

struct Incoming {
  int from = 0;
  Batch batch{};
};

/// The messages that end in a batch of records.
struct Sizes {
  std::vector<std::uint32_t> each{};
  std::uint64_t bytes = 0;
  std::size_t cost = 0;

  void add(std::size_t size) {
    each.push_back(static_cast<std::uint32_t>(size));
    bytes += size;
    cost += cost_of(size);
  }
};

/// The program's thread encodes its messages as records, so the links need not copy them.
struct Outgoing {
  std::vector<int> to;  ///< The peers that are still in the sessions of the batch.
  wire::BodyWriter records;
  Sizes sizes{};
};

class Queues {
 public:
  explicit Queues(const Options& options);

  // The program calls these functions.

  /// Returns what a send would return now.
  Sent admits(Destination to) const;
  /// A message that fills a batch must go through copy() if it is admitted.
  Sent send(Destination to, std::string_view bytes);
  struct Copy {
    std::size_t bytes = 0;
    std::vector<wire::BodyWriter> for_peers{};
    Parts for_self{};
  };
  /// Copies a long message for send(to, Copy). It is the only member that needs no lock.
  Copy copy(Destination to, std::string_view bytes) const;
  Sent send(Destination to, Copy message);
  /// Grows with each read, and with each acknowledgement of a peer that a send must wait for. It
  /// is empty while this node makes no sender wait, because then there is no deadlock.
  std::optional<std::uint64_t> progress(Destination to) const;
  /// A send to one peer that has waited must not proceed if this number has changed meanwhile.
  std::uint64_t sessions_ended(Destination to) const {
    return to.size() == 1 && to.front() != kAllPeers ? peer(to.front()).ended : 0;
  }
  /// The bytes of a long message go to `parts`, and the caller joins them without the lock.
  std::optional<Event> receive(Parts& parts);
  bool has_event() const { return inbox_.has_event(); }
  /// Returns whether Node::descriptor() is readable.
  bool is_readable() const;
  const std::vector<int>& alive() const { return up_; }
  std::uint64_t unconfirmed(int id) const { return peer(id).queued - peer(id).settled; }
  PeerStatus status(int id) const;
  void disconnect(int id, base::Duration pause);

  struct Flush {
    std::map<int, std::uint64_t> queued{};  ///< It waits until each peer has settled so many.
    std::uint64_t lost = 0;                 ///< So many lost messages no longer count.
  };
  Flush begin_flush();
  bool is_settled(const Flush& flush) const;
  /// Returns the result of Node::flush().
  bool end_flush(const Flush& flush);
  void cancel_flush() { --flushes_; }

  enum class Phase : std::uint8_t {
    Open,
    /// All arrivals are confirmed and discarded. A peer that has confirmed all gets the farewell.
    Lingering,
    /// The other peers get it too, as soon as the links have all their messages.
    Leaving,
    /// The node is gone, and so are its sessions.
    Stopped,
  };
  Phase phase() const { return phase_; }
  /// The phases follow each other in their order.
  void enter(Phase phase);
  /// Returns whether any peer may still be in a session with this node.
  bool may_have_sessions() const;
  /// Returns whether a peer that reads farewells has yet to answer one by ending its session.
  bool awaits_departure() const;
  std::uint64_t unread() const { return inbox_.unread(); }

  /// Returns whether the node has something to do, which exchange() will hand over.
  bool needs_turn() const;

  // The node calls these functions. They ignore a session that disconnect() has ended.

  void peer_up(int id);
  void deliver(Incoming incoming);
  /// `total` counts the messages that the peer has confirmed in this session.
  void confirm(int id, std::uint64_t total);
  void peer_down(int id, std::string reason);

  /// What the links know about a peer.
  struct Link {
    base::Duration round_trip{};
    std::uint64_t records_acknowledged = 0;  ///< Those of an unfinished message count too.
    bool reads_terms = false;
    bool is_handshaking = false;
    bool has_conflict = false;
    std::string failure{};  ///< Why no session begins.
  };
  void set_link(int id, Link link) { peer(id).link = std::move(link); }
  /// Replaces the addresses of all members.
  void set_addresses(std::map<int, std::string> addresses) { addresses_ = std::move(addresses); }
  /// Notes why the node has last failed to join through a seed.
  void set_join_problem(std::string text) { join_problem_ = std::move(text); }

  /// The node must carry this out in the order of the fields, before any session ends.
  struct Turn {
    std::vector<Confirmation> confirmations{};
    std::vector<Outgoing> outgoing{};
    bool hurries = false;
    bool closes = false;  ///< Whether close() has begun since the last turn.
    std::vector<int> farewells{};
    std::map<int, base::Duration> disconnects{};  ///< The pause for each peer.
    base::Time deadline = base::kNever;           ///< The latest time of the next turn.
  };
  Turn exchange(base::Time now);

 private:
  struct Outbox {
    std::uint64_t confirmed = 0;
    std::uint64_t bytes = 0;
    std::size_t cost = 0;
    base::Fifo<std::shared_ptr<const Sizes>> sent{};  // The batches that the links have.
    std::size_t released = 0;        // The confirmed messages of the first sent batch.
    Outgoing* last_batch = nullptr;  // The peer's last batch in `outgoing_`, or null.
    bool has_farewell = false;

    void release(std::uint64_t messages);
  };
  struct Peer {
    // These count the messages of all sessions: settled <= handed_over <= queued.
    std::uint64_t settled = 0;  // A settled message is confirmed, or its session has ended.
    std::uint64_t handed_over = 0;
    std::uint64_t queued = 0;
    std::uint64_t received = 0;
    Outbox outbox{};  // The outbox of the present session.
    bool is_up = false;
    std::uint64_t ended = 0;
    std::string reason{};  // Why the last session has ended.
    int unread_downs = 0;
    // The sends that have skipped it since its next PeerDown took effect.
    std::uint64_t skipped = 0;
    std::uint64_t abandoned = 0;  // The messages that were unconfirmed when this node closed.
    std::uint64_t abandoned_bytes = 0;
    Link link{};

    bool is_open() const { return is_up && unread_downs == 0; }
  };
  struct Ascending {
    using is_transparent = void;
    bool operator()(Destination a, Destination b) const {
      return std::ranges::lexicographical_compare(a, b);
    }
  };

  Peer& peer(int id) { return peers_[static_cast<std::size_t>(id)]; }
  const Peer& peer(int id) const { return peers_[static_cast<std::size_t>(id)]; }
  Destination candidates(Destination to) const;
  bool is_blocked(int id) const;
  Sent admit(Destination to, std::size_t bytes);
  Outgoing& batch_for(std::size_t bytes);
  Outgoing& add_batch(wire::BodyWriter records);
  wire::BodyWriter make_writer() const;
  void deliver_own(Batch batch);
  void notice_room();
  std::vector<Outgoing> take_outgoing();
  void hand_over(Outgoing& outgoing);
  std::vector<int> take_farewells();

  const int self_;
  const std::size_t outbox_cost_max_;
  Inbox inbox_;
  std::vector<Peer> peers_;
  std::map<int, std::string> addresses_;
  std::string join_problem_;
  std::vector<int> up_;         // The ids ascend.
  std::vector<int> skipped_;    // The peers with an unread PeerDown.
  std::vector<int> receivers_;  // The peers that get the message that is being sent.
  std::list<Outgoing> outgoing_;
  // A destination that would have blocked maps to "has room now".
  std::map<std::vector<int>, bool, Ascending> blocked_;
  std::map<int, base::Duration> disconnects_;
  std::uint64_t events_read_ = 0;
  std::uint64_t lost_ = 0;
  std::uint64_t lost_received_ = 0;  // The program has read the PeerDown of so many.
  std::uint64_t lost_reported_ = 0;
  int flushes_ = 0;
  Phase phase_ = Phase::Open;
  Phase told_phase_ = Phase::Open;  // The phase in the last Turn.
  bool hurries_ = false;            // The value in the last Turn.
};

}  // namespace ovid::mesh
