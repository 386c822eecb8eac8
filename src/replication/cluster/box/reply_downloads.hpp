#pragma once

// Fetches, piece by piece, the replies that are too large for one message. The box of the leader
// has parked them.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "replication/cluster/box/forwarder.hpp"

namespace ovid::cluster {

class ReplyDownloads {
 public:
  /// `on_result` gets the whole reply, or Outcome::Unknown.
  ReplyDownloads(Context& box, Forwarder::OnResult on_result);

  /// `parked` is a result with Outcome::Parked.
  void start(Forwarder::Ticket ticket, const Result& parked);
  /// Returns the client whose download has made progress, if any.
  std::optional<base::ClientId> receive(const Piece& piece);
  /// Fails those that have made no progress for kProgressTimeout.
  void tick();
  /// These two deliver no results.
  void cancel(base::ClientId client);
  void cancel_all() { transfers_.clear(); }

 private:
  struct Transfer {
    Forwarder::Ticket ticket;
    BoxNumber box;
    base::Time heard_at;
    std::string text{};
  };

  void end(std::uint64_t id, bool is_complete);

  Context& box_;
  const Forwarder::OnResult on_result_;
  std::map<std::uint64_t, Transfer> transfers_;  // by the id of the parked reply
};

}  // namespace ovid::cluster
