#pragma once

// The inbox and the outboxes between a program and its node. This pure state machine makes all
// decisions of the library: what is admitted, which session a message belongs to, and when the
// senders must wait. Its owner provides the lock.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/base/fifo.hpp"
#include "ovid/mesh.hpp"
#include "sdk/mesh/queues/batch.hpp"

namespace ovid::mesh {

/// As a destination, this stands for a broadcast.
inline constexpr int kAllPeers = -1;

struct Incoming {
  int from = 0;
  Batch batch{};
};

struct Outgoing {
  std::vector<int> to;  ///< These peers are still in the sessions for which the batch was queued.
  Batch batch{};
};

class Queues {
 public:
  explicit Queues(const Options& options);

  // The program calls these functions.

  /// Returns what send() would return now.
  Sent admits(int to) const;
  Sent send(int to, std::string_view bytes);
  /// A send that has waited must not proceed if this number has changed meanwhile.
  std::uint64_t sessions_ended(int to) const { return to == kAllPeers ? 0 : peer(to).ended; }
  std::optional<Event> receive();
  std::uint64_t events_read() const { return events_read_; }
  bool has_event() const { return !inbox_.empty(); }
  /// This is the level of Node::descriptor().
  bool is_readable() const;
  bool is_full() const { return !is_closed_ && inbox_bytes_ >= inbox_bytes_max_; }
  const std::vector<int>& alive() const { return up_; }
  std::uint64_t unconfirmed(int id) const { return peer(id).queued - peer(id).settled; }
  /// The program receives nothing more. From now on, all messages are confirmed and only counted.
  void close() { is_closed_ = true; }
  std::uint64_t unread() const { return unread_; }

  struct Flush {
    std::map<int, std::uint64_t> queued{};  ///< It waits until each peer has settled so many.
    std::uint64_t lost = 0;                 ///< So many lost messages no longer count.
  };
  Flush begin_flush();
  bool is_settled(const Flush& flush) const;
  /// Returns the result of Node::flush().
  bool end_flush(const Flush& flush);

  /// Returns whether the node has something to do, which exchange() will hand over.
  bool needs_turn() const {
    return !outgoing_.empty() || withholds_ != is_full() || hurries_ != (flushes_ > 0);
  }

  // The node calls these functions.

  void peer_up(int id);
  void deliver(Incoming incoming);
  /// `total` counts the messages that the peer has confirmed in all its sessions.
  void confirm(int id, std::uint64_t total);
  void peer_down(int id, std::string reason);

  struct Turn {
    std::vector<Outgoing> outgoing;  ///< These must reach the links before any session ends.
    bool withholds = false;
    bool hurries = false;
  };
  Turn exchange();

 private:
  /// The outbox has room for `cost` more once the peer has settled `end` messages.
  struct Charge {
    std::uint64_t end = 0;
    std::size_t cost = 0;
  };
  struct Peer {
    // These count the messages of all sessions: confirmed <= settled <= handed_over <= queued.
    std::uint64_t confirmed = 0;
    std::uint64_t settled = 0;  // A settled message is confirmed, or its session has ended.
    std::uint64_t handed_over = 0;
    std::uint64_t queued = 0;
    std::size_t outbox_bytes = 0;
    base::Fifo<Charge> charges{};    // Each stands for a batch that the links have.
    Outgoing* last_batch = nullptr;  // This is its last one in `outgoing_`, if it has any.
    std::uint64_t ended = 0;
    std::uint64_t skipped_since = 0;  // This is `broadcasts_` when its next PeerDown took effect.
    int unread_downs = 0;
    bool was_always_withheld = false;  // This node has confirmed nothing in the present session.
  };
  using Entry = std::variant<Incoming, PeerUp, PeerDown>;

  Peer& peer(int id) { return peers_[static_cast<std::size_t>(id)]; }
  const Peer& peer(int id) const { return peers_[static_cast<std::size_t>(id)]; }
  std::span<const int> receivers(int to) const;
  bool has_room(std::span<const int> receivers) const;
  Batch& batch_for(std::span<const int> receivers, std::size_t bytes);
  void update_open();
  void notice_room();
  void erase_last_session(int id);

  const std::size_t outbox_bytes_max_;
  const std::size_t inbox_bytes_max_;
  std::vector<Peer> peers_;
  std::vector<int> up_;    // The ids ascend.
  std::vector<int> open_;  // These are the peers of `up_` that have no unread PeerDown.
  std::deque<Outgoing> outgoing_;
  std::map<int, bool> blocked_;  // A destination that would have blocked maps to "has room now".
  std::deque<Entry> inbox_;
  std::size_t inbox_bytes_ = 0;
  std::uint64_t events_read_ = 0;
  std::uint64_t unread_ = 0;
  std::uint64_t broadcasts_ = 0;
  std::uint64_t lost_ = 0;
  std::uint64_t lost_received_ = 0;  // The program has read the PeerDown of so many.
  std::uint64_t lost_reported_ = 0;
  int flushes_ = 0;
  bool withholds_ = false;  // The node was last told this, and `hurries_`.
  bool hurries_ = false;
  bool is_closed_ = false;
};

}  // namespace ovid::mesh
