#pragma once
// What the processes of a replicated playlist talk about: transactions, and what has become of
// them. Plain values.

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/node_set.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::three_phase_commit {

using Processes = base::NodeSet;

/// The time in which one process is the coordinator. Later terms are greater.
struct Term {
  std::uint64_t number = 0;
  base::NodeId coordinator;
  auto operator<=>(const Term&) const = default;
};

/// Processes that decide together. Whenever somebody joins, a new group begins, and has a greater
/// number. Who fails is left out.
struct Group {
  std::uint64_t number = 0;
  Processes live;
  bool operator==(const Group&) const = default;
};

/// Never used for two transactions: within a term, the coordinator counts.
struct TransactionId {
  std::uint64_t number = 0;  ///< counts decisions from 1, without a gap; 0: none was ever made
  Term term;
  auto operator<=>(const TransactionId&) const = default;
};

/// An add or delete that a process has read from its master.
struct RequestId {
  base::NodeId origin;
  std::uint64_t life = 0;  ///< how often the process had been started
  std::uint64_t number = 0;
  auto operator<=>(const RequestId&) const = default;
};

/// Adds a song or gives it another url; or deletes it. Both texts are words.
struct Operation {
  std::string song;
  std::optional<std::string> url{};  ///< nullopt: delete
  bool operator==(const Operation&) const = default;
};

struct Request {
  RequestId id;
  Operation operation;
  bool operator==(const Request&) const = default;
};

struct Transaction {
  TransactionId id;
  Processes participants;  ///< that were up when it started, the coordinator included
  Request request;
  bool operator==(const Transaction&) const = default;
};

enum class Outcome : std::uint8_t { Abort, Commit };

struct Decision {
  TransactionId id;  ///< number 0: nothing was ever decided
  RequestId request;
  Outcome outcome = Outcome::Abort;
  bool operator==(const Decision&) const = default;
};

/// How far a process is in a transaction that is not decided there (Skeen 1981: the
/// states q, w and p of the three-phase protocol).
enum class Phase : std::uint8_t {
  Started,      ///< it has not voted
  Uncertain,    ///< it has voted YES
  Committable,  ///< it has got a PRECOMMIT: all have voted YES
};

struct Pending {
  Transaction transaction;
  Phase phase = Phase::Started;
  bool operator==(const Pending&) const = default;
};

}  // namespace ovid::three_phase_commit
