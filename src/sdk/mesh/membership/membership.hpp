#pragma once

// The members of an open mesh as one node knows them, as a pure state machine. The node dials every
// member. It learns of one in three ways:
//
// - from a view (view.hpp): it asks its seeds for theirs, and others ask it with their own;
// - from that member's greeting, with which a newcomer announces itself;
// - from a peer's terms, which name the ids that are up there. If one is unknown, the node asks
// that
//   peer for its view. So two newcomers that have missed each other at the seeds still meet.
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
  /// Returns the answer to another node's question.
  std::string asked(base::Time now, std::string_view question);
  /// Each question of a turn gets one call of either function.
  void answered(base::Time now, const std::string& address, std::string_view answer);
  void unanswered(const std::string& address, std::string_view error);
  /// From now on, the node asks, answers and admits nobody.
  void close() { is_closed_ = true; }

  /// What the node tells its peers, and scales its timeouts by.
  struct Announcement {
    Ids up{};
    int nodes_here = 1;
    bool operator==(const Announcement&) const = default;
  };
  struct Turn {
    std::vector<std::string> to_ask{};
    std::string question{};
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
    base::Time located_at;
    base::Time forget_at;  // It is kNever exactly while the member is up.
    bool is_here = false;
    bool is_closing = false;
    Ids up{};                // The ids that its terms name.
    bool was_asked = false;  // Its view would add nothing to what it has answered since.

    bool is_up() const { return forget_at == base::kNever; }
  };

  View view() const;
  void merge(base::Time now, const View& other);
  void contest(const View& rival);
  void learn(base::Time now, int id, const std::string& address);
  void schedule_forgetting(Member& member, base::Time at);
  void reconsider_peers();
  void forget(base::Time now);
  void ask(const std::string& address);
  void ask_seeds(base::Time now);
  void ask_better_informed_peer(base::Time now);
  void announce(base::Time now);

  const Config config_;
  Standing standing_ = Standing::Newcomer;
  std::map<int, Member> members_;  // This node is not among them.
  Ids up_;
  std::set<std::string> asked_;  // The addresses with an open question.
  Announcement announced_;
  Turn turn_;
  std::optional<base::Time> seeds_asked_at_;
  base::Time forget_at_ = base::kNever;  // No member is due to be forgotten before this time.
  base::Time may_ask_peer_at_{};
  base::Time may_announce_at_{};
  bool have_members_changed_ = true;
  bool may_be_behind_ = false;  // A peer may have named an id that this node does not know.
  bool may_have_news_ = false;  // The last announcement may be outdated.
  bool is_closed_ = false;
};

}  // namespace ovid::mesh
