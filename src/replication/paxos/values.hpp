#pragma once
// The values that the roles of Paxos exchange. Names are those of L. Lamport, "Paxos Made Simple"
// (ACM SIGACT News 32(4), 2001), below [PMS], and of R. van Renesse and D. Altinbuken, "Paxos Made
// Moderately Complex" (ACM Computing Surveys 47(3), 2015), below [PMMC].

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ovid::paxos {

/// One process of the group. Each plays all roles: acceptor, leader and learner ([PMMC]
/// section 4.3).
struct MemberId {
  std::uint16_t value = 0;
  auto operator<=>(const MemberId&) const = default;
};

/// Who asks whom to accept something: ordered by round, then by leader, so no two leaders share one
/// ([PMMC] section 2.2). The default one is before every ballot of a leader.
struct Ballot {
  std::uint64_t round = 0;
  MemberId leader{};
  auto operator<=>(const Ballot&) const = default;
};

/// A place in the sequence of commands, from 1.
using Slot = std::uint64_t;
inline constexpr Slot kFirstSlot = 1;

/// What is decided for a slot. Its bytes mean something only to those who propose and apply it.
using Command = std::string;
/// Fills a slot for which a new leader finds no command ([PMS] section 3).
inline const Command kNoOp;

/// A command that a leader asks to accept for a slot in a ballot ([PMMC] section 2.2).
struct PValue {
  Ballot ballot;
  Slot slot = 0;
  Command command;
  bool operator==(const PValue&) const = default;
};

inline constexpr std::size_t kPageBytes = std::size_t{32} << 10;

/// Tuning that does not affect safety, and may differ between members.
struct Thresholds {
  std::size_t page_bytes = kPageBytes;   ///< of a P1b or Told with more than one command
  std::size_t batch_bytes = kPageBytes;  ///< of a slot or message with more than one request
  /// A checkpoint replaces at least this many bytes of records, and twice its own size.
  std::size_t checkpoint_bytes = std::size_t{1} << 20;
  std::size_t pipeline_slots = 8;  ///< undecided slots of an elected leader
  Slot truncation_slots = 256;     ///< between a follower's reports of its durable slot
};

/// The members of a group, and which of them this one is.
struct Group {
  MemberId self;
  std::vector<MemberId> members;  ///< ascending, with `self`

  /// Two sets of so many members have one in common.
  std::size_t majority() const { return members.size() / 2 + 1; }
};

}  // namespace ovid::paxos
