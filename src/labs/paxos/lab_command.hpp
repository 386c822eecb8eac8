#pragma once
// What a master of the lab "a chat ordered by Paxos" says to a node.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "replication/paxos/message.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

struct SayMessage {  ///< `msg <mid> <text>`
  std::int64_t mid = 0;
  std::string_view text;
};
struct GetLog {};  ///< `get`, with or without further words
/// `settled`: answered with `settled <ids of the nodes that are up, this one included>` when this
/// node knows all that they know, and proposes nothing.
struct AskSettled {};
struct CrashNow {};  ///< `crash`
/// The node dies when it sends its next message of a kind: `crashAfterP1b`, `crashAfterP2b`, and,
/// to these nodes only, `crashP1a <ids>`, `crashP2a <ids>`, `crashDecision <ids>`. Nobody may be
/// named. See LabNode::is_redundant for the messages that do not count.
struct CrashAt {
  std::size_t kind = 0;                       ///< index of the message in Message
  std::optional<std::vector<MemberId>> to{};  ///< nullopt: to whom it goes anyway
};
struct UnknownLine {};

using LabCommand = std::variant<SayMessage, GetLog, AskSettled, CrashNow, CrashAt, UnknownLine>;

/// For a grid of so many nodes. Texts are views into the line.
LabCommand parse_lab_command(std::string_view line, int nodes);

}  // namespace ovid::paxos
