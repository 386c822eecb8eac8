#pragma once

// What the checkers can find in a history. Maelstrom would accept a history that has only warnings.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/finding.hpp"

namespace ovid::maelstrom {

struct Operation;

/// A table in findings.cpp gives each problem its kind, severity and text.
enum class Problem : std::uint8_t {
  // Every workload.
  NoProgress,
  Unavailable,
  Undecided,
  MalformedReply,
  StrayReply,
  FailedFinalRead,
  RareSuccess,
  NoOperations,
  // echo and unique-ids.
  WrongEcho,
  DuplicateId,
  // broadcast and g-set.
  LostMessage,
  LostElement,
  NothingRead,
  InventedMessage,
  InventedElement,
  RepeatedMessage,
  RepeatedElement,
  IncompleteNode,
  // The counters.
  WrongCount,
  ImpossibleCount,
  NoConvergence,
  // lin-kv.
  NotLinearizable,
  UntrueError,
  // kafka.
  InconsistentOffsets,
  Duplicate,
  AbortedRead,
  LostWrite,
  Unseen,
  NonmonotonicSend,
  NonmonotonicPoll,
  PollSkip,
  MisplacedPoll,
  ForgottenCommit,
  InventedCommit,
  // Transactions, whose anomalies are named by analysis/transactions.
  AlteredTransaction,
  InvisibleWrites,
};

std::vector<Problem> all_problems();
/// Returns the finding without details.
base::Finding finding_of(Problem problem);
inline bool is(const base::Finding& finding, Problem problem) {
  return finding.kind == finding_of(problem).kind;
}

struct Findings {
  /// Adds a finding, unless there is one of its kind.
  void add(base::Finding finding);
  /// The operations follow the details, one per line.
  void add(Problem problem, std::string details,
           const std::vector<const Operation*>& operations = {});
  bool has(base::Finding::Severity severity) const;
  bool has(Problem problem) const;

  std::vector<base::Finding> problems{};            ///< the most serious first
  std::map<std::string, std::string> statistics{};  ///< as EDN, under Maelstrom's keys
  std::string summary{};                            ///< a line for the report; may be empty
};

}  // namespace ovid::maelstrom
