#pragma once

// Detects that a box runs on an older copy of its store, or on one of two copies.
//
// A store has a generation for each peer, its witness. It advances when a process first meets the
// witness and then after the box has written, but only once the witness has confirmed the previous
// one. Restarts alone therefore change nothing, and of two copies only one can continue what a
// witness has seen.
//
// A copy can form a majority only with the hosts of its groups, so those of an active group witness
// a write within a second. The other peers take turns, one in each second. They all witness it at
// once if such a host is absent or slow, or if the group has no other voter.
//
// Right after its first report, a box tells each peer what has been seen of that peer's store. A
// process whose store does not continue this stops before it acts on any other message. Boxes that
// share a group also compare their sightings and relay those of another process, so of two copies
// that reach different boxes, each stops once the other has been seen.

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "replication/cluster/box/box_store.hpp"
#include "replication/cluster/replica/barrier.hpp"

namespace ovid::cluster {

class Generations {
 public:
  /// During Start. `stored` is the layout in the store.
  Generations(Context& box, const Layout& stored);

  /// Null until the identity is durable. Throws store::RolledBack once a rollback is on record.
  const StoreStamp* stamp();
  std::uint64_t store() const { return identity_.store; }
  bool rolled_back() const { return !identity_.rollback_witness.empty(); }

  /// BoxIdentity::pledge, which is stored with the generations.
  Level pledge() const { return identity_.pledge; }
  void set_pledge(Level level);

  void up(BoxNumber peer);
  void down(BoxNumber peer) { sessions_.erase(peer); }
  void receive(BoxNumber from, const Sightings& message);
  /// After the layout has changed.
  void review();
  /// The replica of this group has got a message, and so may vote.
  void record_activity(GroupId group) { active_.insert(group); }
  void tick();
  /// After the report, and before any other message.
  void send();
  /// After all other writes of the turn.
  void persist();

 private:
  struct Session {
    bool greeted = false;
    bool heard = false;
    bool offers = false;             // its generation is to be sent
    bool confirmed = false;          // the peer has seen this store's generation for it
    bool due = true;                 // Whether that generation is to advance.
    bool awaits_turn = false;        // The box has written since that was last due.
    std::set<BoxNumber> subjects{};  // boxes that share a group with both
    std::set<SightingKey> unsent{};
  };

  Generation generation_for(BoxNumber witness) const;
  std::set<BoxNumber> take_prompt_witnesses();
  void choose_witnesses();
  void offer(BoxNumber witness);
  void witness(const SightingKey& key, const Generation& offered);
  void compare(const SightingKey& key, const Generation& seen);
  /// Queues the sightings of a box; with `witness`, only the ones that it has made.
  void queue(Session& session, BoxNumber subject, std::optional<BoxNumber> witness);
  void queue(BoxNumber peer, const SightingKey& key);
  void write();

  Context& box_;
  BoxIdentity identity_;
  StoreStamp stamp_;
  std::map<BoxNumber, Session> sessions_;
  std::set<GroupId> active_;                   // since the witnesses were last chosen
  std::map<GroupId, ReplicaStatus> reported_;  // at that time
  BoxNumber last_turn_ = 0;
  Barrier first_write_;
  Barrier last_write_;
  bool has_unsent_ = false;    // in some session
  bool has_changed_ = false;   // a sighting is not written
  bool must_persist_ = false;  // in this turn
  bool has_new_data_ = false;  // other streams were written since the generations became due
  int ticks_ = 0;
};

}  // namespace ovid::cluster
