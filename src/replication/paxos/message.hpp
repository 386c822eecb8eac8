#pragma once
// What members of a group say to each other.
//
//   message  = sender " " content
//   content  = "p1a " ballot " " first                            ; who leads asks all acceptors
//            / "p1b " ballot " " promised " " next *(" " pvalue)  ; an acceptor answers
//            / "p2a " pvalue                                      ; who leads asks acceptors
//            / "p2b " ballot " " promised " " slot                ; an acceptor answers
//            / "decision " slot " " command                       ; who leads tells all learners
//            / "ask " first " " round                             ; a learner asks another one
//            / "told " round " " end *(" " slot " " command)      ; the other one answers
//            / "request " command                                 ; a follower asks who leads
//            / "heartbeat " ballot " " end " " kept               ; who leads tells all followers
//            / "kept " next                                       ; a follower tells who leads
//            / "leave-out " slot                                  ; a replica tells the others
//   pvalue   = ballot " " slot " " command
//   ballot   = round "." leader
//   command  = length ":" bytes
//
// Numbers are decimal. p1a to p2b are those of [PMMC] sections 2.2 and 2.3; the others are ours.
// Every message may be lost, repeated or overtaken.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// Accept nothing in a lower ballot any more, and say what you have accepted for `first` and later.
struct P1a {
  Ballot ballot;
  Slot first = kFirstSlot;
  bool operator==(const P1a&) const = default;
};
/// The answer; a promise if `promised` is `ballot`. What does not fit follows when it is asked for
/// with a P1a from `next` on.
struct P1b {
  static constexpr Slot kNoMore = 0;
  Ballot ballot;
  Ballot promised;
  Slot next = kNoMore;
  std::vector<PValue> accepted{};
  bool operator==(const P1b&) const = default;
};
/// Accept this.
struct P2a {
  PValue proposal;
  bool operator==(const P2a&) const = default;
};
/// The answer; accepted if `promised` is `ballot`.
struct P2b {
  Ballot ballot;
  Ballot promised;
  Slot slot = 0;
  bool operator==(const P2b&) const = default;
};
/// A majority has accepted this command.
struct Decision {
  Slot slot = 0;
  Command command;
  bool operator==(const Decision&) const = default;
};
/// Which decisions do you know for `first` and later? `round` comes back with the answer.
struct Ask {
  Slot first = kFirstSlot;
  std::uint64_t round = 0;
  bool operator==(const Ask&) const = default;
};
/// As many as fit, from the first on. The sender knows none for `end` and later.
struct Told {
  std::uint64_t round = 0;
  Slot end = kFirstSlot;
  std::vector<Decision> decisions{};
  bool operator==(const Told&) const = default;
};
/// Propose this.
struct Request {
  Command command;
  bool operator==(const Request&) const = default;
};
/// This ballot has a leader, who knows no decision for `end` and later. All members have kept the
/// decisions before `kept`.
struct Heartbeat {
  Ballot ballot;
  Slot end = kFirstSlot;
  Slot kept = kFirstSlot;
  bool operator==(const Heartbeat&) const = default;
};
/// All decisions before `next` are durable here.
struct Kept {
  Slot next = kFirstSlot;
  bool operator==(const Kept&) const = default;
};

/// Whoever leads: propose nothing for this slot.
struct LeaveOut {
  Slot slot = 0;
  bool operator==(const LeaveOut&) const = default;
};

using Message =
    std::variant<P1a, P1b, P2a, P2b, Decision, Ask, Told, Request, Heartbeat, Kept, LeaveOut>;

struct Letter {
  MemberId from;
  Message message;
  bool operator==(const Letter&) const = default;
};

std::string encode(MemberId from, const Message& message);
inline std::string encode(const Letter& letter) {
  return encode(letter.from, letter.message);
}
/// nullopt: that is no message.
std::optional<Letter> decode(std::string_view text);

}  // namespace ovid::paxos
