#pragma once
// What the processes say to each other, and how it is written: the name of the message and its
// fields, with one blank between two words (words.hpp).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "labs/three_phase_commit/transaction.hpp"
#include "ovid/agent/effects.hpp"

namespace ovid::three_phase_commit {

// Who is here, and who is the coordinator. A process that is up says one of the first two to each
// peer that comes up, and again to all when it changes.

/// What a process can contribute to a group.
enum class Standing : std::uint8_t {
  Fresh,      ///< nothing: it knows of no decision, and of nobody else
  Recovered,  ///< what its log says; others may have decided more
  Member,     ///< all decisions of its group
};
/// `here member alone 3:1`: the sender is not the coordinator.
struct Here {
  Standing standing = Standing::Fresh;
  bool led = false;  ///< it has one, who is up
  Term last{};       ///< the last one that it has obeyed and lost
  bool operator==(const Here&) const = default;
};
/// `lead 3:1 current`: the sender is the coordinator. It wants a report from everybody.
struct Lead {
  Term term;
  bool current = false;  ///< it is a member (Standing) and not only the first to come back
  bool operator==(const Lead&) const = default;
};
/// `report 3:1 member 4/0,1,2 commit 7@2:0 1.2.5 -`: how it is with a process that has accepted the
/// coordinator of this term. It obeys no earlier coordinator any more, so this stays true.
struct Report {
  Term term;
  Standing standing = Standing::Fresh;
  Group group{};                     ///< as in the journal
  Decision last{};                   ///< the last decision
  std::optional<Pending> pending{};  ///< the transaction after it
  bool operator==(const Report&) const = default;
};

// A transaction. The names are those of the labs and of Skeen 1981. `request 1.2.5 add song url`
// (transaction.hpp) goes to the coordinator, from the process whose master has asked for it.

struct VoteRequest {
  Transaction transaction;
  bool operator==(const VoteRequest&) const = default;
};
struct Vote {
  TransactionId id;
  bool yes = false;
  bool operator==(const Vote&) const = default;
};
struct Precommit {
  TransactionId id;
  bool operator==(const Precommit&) const = default;
};
struct Acknowledge {
  TransactionId id;
  bool operator==(const Acknowledge&) const = default;
};
/// The sender has carried out the decision: a get shows it.
struct Applied {
  TransactionId id;
  bool operator==(const Applied&) const = default;
};
/// To the process that has asked: all who are up have carried out the decision.
struct Finished {
  RequestId request;
  bool operator==(const Finished&) const = default;
};

// The state of a process, for one that lacks it.

/// The coordinator lacks decisions that the receiver has.
struct Fetch {
  bool operator==(const Fetch&) const = default;
};
/// The playlist after this decision follows, in so many songs.
struct State {
  Decision last;
  std::uint64_t songs = 0;
  bool operator==(const State&) const = default;
};
struct Songs {
  std::vector<std::pair<std::string, std::string>> songs;  ///< with their urls
  bool operator==(const Songs&) const = default;
};
/// This is the group from now on. All of it have carried out every decision.
struct Members {
  Group group;
  bool operator==(const Members&) const = default;
};

/// The coordinator cannot lead yet: others may have decided more than anybody who is up.
struct Blocked {
  bool operator==(const Blocked&) const = default;
};

// For `settled` (settling.hpp).

struct Ask {
  std::uint64_t question = 0;
  bool operator==(const Ask&) const = default;
};
struct Idle {
  std::uint64_t question = 0;
  std::uint64_t decisions = 0;  ///< number of the sender's last one
  bool operator==(const Idle&) const = default;
};

using Message =
    std::variant<Here, Lead, Report, Request, VoteRequest, Vote, Precommit, Acknowledge, Decision,
                 Applied, Finished, Fetch, State, Songs, Members, Blocked, Ask, Idle>;

std::string encode(const Message& message);
/// nullopt if no process writes such a message.
std::optional<Message> decode(std::string_view text);

void send(base::NodeId to, const Message& message, agent::Effects& effects);
void send(const Processes& to, const Message& message, agent::Effects& effects);

}  // namespace ovid::three_phase_commit
