#pragma once

// The sessions of a box with the other boxes: who counts as a member, what each has been told, and
// messages of any length.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

class Peers {
 public:
  using Send = std::function<void(BoxNumber, std::string_view)>;
  /// Maintains `reports`, which is what Context::up shows.
  Peers(Context& box, Reports& reports, Send send)
      : box_(box), reports_(reports), send_(std::move(send)) {}

  void up(BoxNumber peer) { sessions_[peer] = {}; }
  void down(BoxNumber peer);
  /// False for all messages of a peer that shares no level with this program. Logs why, once for
  /// each session. Throws ProgramTooOld if a report shows that the grid has left it behind.
  bool is_compatible(BoxNumber peer, const Message& message);
  /// Adds the replicas that a partial report leaves out. Must see every report of the session.
  void complete(BoxNumber peer, Report& report);
  void hear(BoxNumber peer, Report report);
  /// The message, after its last fragment.
  std::optional<std::string> join(BoxNumber peer, const Fragment& fragment);
  /// Updates Context::up after the layout has changed.
  void review();

  /// Dropped unless the session has begun with a report.
  void post(BoxNumber peer, std::string message);
  /// Sends what has been posted, peer by peer. The links begin a new batch whenever the receiver
  /// changes, so the messages of all groups to one peer travel together and wake it once.
  void flush();
  /// Sends this box's report to the peers that do not have it.
  void publish(const Report& own);
  /// Sends the layout to the peers that have an older one.
  void spread_layout();
  /// Why the grid cannot be founded now; empty if it can.
  std::string founding_obstacle(std::uint64_t fingerprint) const;
  /// For Report::too_old. Such a box exits at once, so only its peers can tell an operator why.
  const std::map<std::string, std::string>& too_old() const { return too_old_; }

 private:
  struct Session {
    std::optional<Report> report{};
    std::map<GroupId, ReplicaStatus> replicas{};
    bool greeted = false;
    Version layout_sent = 0;
    std::string fragments{};
    std::vector<std::string> unsent{};
    bool incompatible = false;  ///< then it is sent nothing more
  };

  bool is_member(BoxNumber peer, const Report& report) const;

  Context& box_;
  Reports& reports_;
  Send send_;
  std::map<BoxNumber, Session> sessions_;
  std::map<std::string, std::string> too_old_;
};

}  // namespace ovid::cluster
