#pragma once

// The sessions of a box with the other boxes: who counts as a member, what each has been told, and
// messages of any length.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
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
  /// Returns the Configure message that the delta stands for, or null if it is malformed. It must
  /// see every delta of the session. Like a partial report, it relies on a session losing nothing.
  const std::string* expand(BoxNumber peer, const LayoutDelta& delta);
  /// Updates Context::up after the layout has changed.
  void review();

  /// Dropped unless the session has begun with a report.
  void post(BoxNumber peer, std::string message);
  /// Sends what has been posted, peer by peer. The links begin a new batch whenever the receiver
  /// changes, so the messages of all groups to one peer travel together and wake it once.
  void flush();
  /// Sends each peer the changes to this box's report, but mere progress only if it needs that.
  void publish(const Report& own);
  /// The next publish() sends this peer all progress too.
  void release_progress(BoxNumber peer) { sessions_.at(peer).wants_progress = true; }
  /// Sends the layout to the peers that may have an older one. Every box does so, and thus a layout
  /// takes any path that works, and precedes the calls that it routes on each of them.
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
    std::set<GroupId> withheld{};  ///< The peer lacks the latest status of these replicas.
    Version drained_sent = 0;
    bool wants_progress = false;
    Version layout_sent = 0;
    // The next delta in each direction builds on these messages.
    std::shared_ptr<const std::string> sent_base{};
    std::string received_base{};
    std::string fragments{};
    std::vector<std::string> unsent{};
    bool incompatible = false;  ///< then it is sent nothing more
  };

  bool is_member(BoxNumber peer, const Report& report) const;
  bool gets_all_progress(BoxNumber peer, const Session& session) const;

  Context& box_;
  Reports& reports_;
  Send send_;
  std::map<BoxNumber, Session> sessions_;
  std::map<std::string, std::string> too_old_;
};

}  // namespace ovid::cluster
