#pragma once

// Decides which chunks a box requests, and when. All repairs, catch-ups and moves share one window
// for each peer. The window shrinks as soon as replies queue up on the link, as in LEDBAT (RFC
// 6817), so transfers yield to the traffic of clients.

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "ovid/base/time.hpp"
#include "replication/cluster/replica/message.hpp"

namespace ovid::cluster {

/// Relies on each Fetch being answered by exactly one Chunk while the session lasts.
class TransferBudget {
 public:
  /// Most urgent first: keys are unavailable during a move, and a log is shorter than a snapshot.
  enum class Priority : std::uint8_t { Move, Log, Snapshot };
  /// Transfers of one priority are served oldest first, so that each completes early.
  using Ticket = std::pair<Priority, std::uint64_t>;

  Ticket open(BoxNumber from, const Fetch& first);
  void close(Ticket ticket) { transfers_.erase(ticket); }
  /// A paused transfer waits for the disk. Less urgent ones need the same disk, and wait as well.
  void set_paused(Ticket ticket, bool is_paused);
  /// False once the peer's session has ended, or the peer has stopped replying.
  bool is_open(Ticket ticket) const { return transfers_.contains(ticket); }

  /// The requests that the windows allow now.
  std::vector<std::pair<BoxNumber, Fetch>> take_requests(base::Time now);
  void receive(BoxNumber from, const Chunk& chunk, base::Time now);
  void disconnect(BoxNumber peer);
  void expire(base::Time now);

  // The sender's side. A transfer may wait behind others for any length of time.
  void record_request(BoxNumber from, base::Time now) { peers_[from].requested_at = now; }
  bool is_requesting(BoxNumber peer, base::Time now) const;

 private:
  struct Transfer {
    BoxNumber from;
    Fetch next;
    std::uint64_t chunks = 1;  // known to exist
    bool is_paused = false;
  };
  struct Peer {
    // When each unanswered request was sent, by transfer and index.
    std::map<std::pair<std::uint64_t, std::uint64_t>, base::Time> open{};
    std::size_t window = 2;  // in requests; at least 1
    base::Duration fastest = base::Duration::max();
    base::Time waiting_since{};  // the last reply, or the first request after it
    base::Time requested_at{};
  };

  std::map<Ticket, Transfer> transfers_;
  std::map<BoxNumber, Peer> peers_;
  std::uint64_t opened_ = 0;
};

}  // namespace ovid::cluster
