#pragma once
// The lines of the lab's masters.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "labs/three_phase_commit/armed_crashes.hpp"
#include "labs/three_phase_commit/transaction.hpp"

namespace ovid::three_phase_commit {

struct Get {
  std::string song;
  bool operator==(const Get&) const = default;
};
/// `vote NO`
struct VoteNo {
  bool operator==(const VoteNo&) const = default;
};
/// `crash`
struct CrashNow {
  bool operator==(const CrashNow&) const = default;
};
/// `crashAfterVote`, `crashPartialCommit 1 2` and the like
struct ArmCrash {
  CrashPoint at;
  Processes reached{};
  bool operator==(const ArmCrash&) const = default;
};
/// `settled`, which no lab has: see settling.hpp.
struct AskSettled {
  bool operator==(const AskSettled&) const = default;
};

using MasterCommand = std::variant<Operation, Get, VoteNo, CrashNow, ArmCrash, AskSettled>;

/// nullopt if the line is none of them. Words beyond those that a command needs are ignored; ids
/// are separated by blanks or commas.
std::optional<MasterCommand> read_master_command(std::string_view line);

}  // namespace ovid::three_phase_commit
