#pragma once
// What a new coordinator does with a transaction that its predecessor has left (Skeen 1981), from
// what all processes that are up have reported.

#include <cstdint>
#include <map>

#include "labs/three_phase_commit/message.hpp"
#include "labs/three_phase_commit/transaction.hpp"

namespace ovid::three_phase_commit {

using Reports = std::map<base::NodeId, Report>;

enum class Step : std::uint8_t {
  Nothing,    ///< no transaction is left
  Abort,      ///< somebody has not voted, or all are uncertain
  Precommit,  ///< somebody is committable: first all must be
  Commit,     ///< all are
};

struct Termination {
  Step step = Step::Nothing;
  Transaction transaction{};  ///< if there is one
  Processes uncertain{};      ///< to be sent a PRECOMMIT
};

/// Who has outlived the others: the members, or, after a total failure, those among whom the last
/// process to fail is. Each process has written down whom it saw alive last, so the last to fail is
/// in all these sets of the last group; of those of earlier groups it need not be, because somebody
/// who was dead then may have joined a later one (Skeen, "Determining the Last Process to Fail",
/// 1985; Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems",
/// 1987, section 7.5). Not all of them need be up.
Processes outlived(const Reports& reports);

/// For the transaction after the last decision, whose number is `decided`. Nobody has decided it:
/// otherwise that decision is known and taken over (recovery.hpp). Only the states of
/// those who have outlived the others count: a process that has failed earlier may have got a
/// PRECOMMIT and not know that the others have aborted since.
Termination terminate(const Reports& reports, std::uint64_t decided);

}  // namespace ovid::three_phase_commit
