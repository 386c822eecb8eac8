#pragma once
// `ovid paxos-compare`: whether the logs that replicas have written after `dump` agree.

#include <string>
#include <variant>
#include <vector>

#include "platform/cli/answer.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

/// The command line as typed.
struct RawPaxosCompare {
  std::vector<std::string> files;
};

void declare_paxos_compare(CLI::App& command, RawPaxosCompare& raw);
/// Logs agree if no two have different requests in the same line. `hole` agrees with everything:
/// the replicas of some implementations do not know each slot; so does a log that ends early. The
/// answer's exit status is 1 if they do not agree, or if a file cannot be read.
std::variant<Answer, std::string> paxos_compare_of(const RawPaxosCompare& raw);

}  // namespace ovid::app
