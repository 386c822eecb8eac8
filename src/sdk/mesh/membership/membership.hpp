#pragma once

// The members of an open mesh as one node knows them, as a pure state machine. The node dials every
// member. It learns of one in three ways:
//
// - from a view (view.hpp): it asks its seeds for theirs, and others ask it with their own;
// - from that member's greeting, with which a newcomer announces itself;
// - from a peer's terms, which name the ids that are up there. If one is unknown, the node asks
//   that peer for its view. So two newcomers that have missed each other at the seeds still meet.
//
// A node that sees its own id at another address asks that address. It fails only if a live node
// answers from there, and outranks it.

#include <bitset>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/wire/terms.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"
#include "sdk/mesh/membership/view.hpp"

namespace ovid::mesh {

class Membership {
 public:
  using Ids = std::bitset<base::kNodesMax>;
  struct Config {
    View self;
    std::vector<std::string> seeds{};
    /// Returns whether an address is on this node's machine.
    std::function<bool(const std::string& address)> is_here{};
  };
  explicit Membership(Config config);

  /// Returns whether the greeting is from the member with that id, so that the links may read it.
  bool greeted(base::Time now, int id, const wire::Terms& terms);
  void peer_up(int id);
  void peer_down(base::Time now, int id);
  /// Returns the reply to another node's request.
  std::string handle_request(base::Time now, std::string_view request);
  /// Each request of a turn gets one call of either function.
  void handle_reply(base::Time now, const std::string& address, std::string_view reply);
  void request_failed(const std::string& address, std::string_view error);
  /// From now on, the node sends no requests, serves none and admits nobody.
  void close() { is_closed_ = true; }

  /// What the node tells its peers, and scales its timeouts by.
  struct Announcement {
    Ids up{};
    int nodes_here = 1;
    bool operator==(const Announcement&) const = default;
  };
  struct Turn {
    std::vector<std::string> to_ask{};
    std::string request{};
    /// The addresses of all members and of this node, if they have changed.
    std::optional<std::map<int, std::string>> members{};
    std::optional<Announcement> announcement{};
    std::vector<std::string> warnings{};
    std::string failure{};  ///< Why the node must end, if it must.
    base::Time deadline = base::kNever;
  };
  /// The node calls this at the end of each turn.
  Turn end_turn(base::Time now);

 private:
  struct Member {
    std::string address;
    base::Time address_set_at;
    base::Time forget_at;  // The time to forget it, or kNever while it is up.
    bool is_here = false;
    bool is_closing = false;
    Ids up{};                // The ids that its terms name.
    bool was_asked = false;  // Whether its view was requested since its last greeting.

    bool is_up() const { return forget_at == base::kNever; }
  };

  View view() const;
  void merge(base::Time now, const View& other);
  void resolve_id_conflict(const View& rival);
  void learn(base::Time now, int id, const std::string& address);
  void schedule_forgetting(Member& member, base::Time at);
  void reconsider_peers();
  void forget(base::Time now);
  void ask(const std::string& address);
  void ask_seeds(base::Time now);
  void ask_for_unknown_members(base::Time now);
  void announce(base::Time now);

  const Config config_;
  Rank rank_ = Rank::Newcomer;
  std::map<int, Member> members_;  // This node is not among them.
  Ids up_;
  std::set<std::string> pending_;  // The addresses with an open request.
  Announcement announced_;
  Turn turn_;
  std::optional<base::Time> seeds_asked_at_;
  base::Time forget_at_ = base::kNever;  // No member is due to be forgotten before this time.
  base::Time may_ask_peer_at_{};
  base::Time may_announce_at_{};
  bool have_members_changed_ = true;
  bool may_be_behind_ = false;          // A peer may have named an id that this node does not know.
  bool is_announcement_stale_ = false;  // The last announcement may be outdated.
  bool is_closed_ = false;
};

}  // namespace ovid::mesh
