#pragma once

// Keeps a replica that has lost its data, or belongs to another group, out of Paxos, whose safety
// rests on acceptors that never forget and on majorities of one fixed list.
//
// A replica draws a random store id at its first start. In each session, a peer's messages count
// only after a hello that agrees with the stored roster:
//
//   hello  = sender " hello " wants-reply " " first-slot " " stores
//   roster = self " " lost " " stores [";" first-slot] ; durable, in the journal
//   stores = member " " store-id *(" " member " " store-id)   ; all members; 0: not met yet
//
// Every member has reported the slots before first-slot durable. It is the start of the log, unless
// the log was truncated early.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "ovid/agent/effects.hpp"
#include "replication/paxos/member.hpp"

namespace ovid::paxos {

/// Owned by a replica; borrows its member, in whose journal it is stored.
class Roster {
 public:
  Roster(const Group& group, Member& member);

  /// After Member::start. Throws std::runtime_error if the data was written under another
  /// membership.
  void start(std::uint64_t random_id, Outside& out, agent::Effects& effects);
  /// A session with a peer has begun or ended.
  void session_changed(MemberId peer, bool up, agent::Effects& effects);
  /// False if the message is not a hello.
  bool receive_hello(std::string_view message, Outside& out, agent::Effects& effects);
  /// Whether the sender's messages count. If not, repeats the hello, which may have been lost.
  bool admit(MemberId sender, agent::Effects& effects) const;

  /// The log is about to lose slots that some member may not have.
  void before_early_truncation(Outside& out);
  /// Learns from a heartbeat which slots all members have.
  void observe(const Message& message, Outside& out);

  bool is_verified(MemberId peer) const { return verified_.contains(peer); }
  bool is_peer(MemberId member) const { return member != self_ && stores_.contains(member); }
  bool is_rejected(MemberId peer) const { return rejected_.contains(peer); }
  /// This replica is known to have lost data. Final for this store.
  bool lost() const { return lost_; }

 private:
  using Stores = std::map<MemberId, std::uint64_t>;

  void verify(MemberId sender, Slot first, const Stores& stores, agent::Effects& effects);
  void send_hello(MemberId peer, bool wants_reply, agent::Effects& effects) const;
  void persist(Outside& out);
  void report_loss(agent::Effects& effects) const;

  const MemberId self_;
  Member& member_;
  Stores stores_;  // an id never changes once it is known
  bool lost_ = false;
  std::optional<Slot> common_first_;  // while the log is truncated beyond it
  std::set<MemberId> verified_;       // in their current sessions
  std::set<MemberId> rejected_;       // likewise
};

}  // namespace ovid::paxos
