#pragma once

// The state of a service with its problems, as `ovid status` prints it and its page shows it.

#include <map>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "app/commands/operate/operator_commands.hpp"
#include "runtime/operator/problems.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {

using StatusJson = nlohmann::ordered_json;
/// What to do about the problems whose text does not say it, by that text.
using Remedies = std::map<std::string, std::string>;

struct StatusReport {
  StatusJson json;  ///< of `ovid status --json`
  Remedies remedies;
  Problems problems;
  base::Duration unix_time{};  ///< The time from which its warnings count ages.
};
StatusReport status_report(const GridClient& grid, const Survey& survey,
                           const OperatorOptions& options);

/// Returns the steps that an operator may have left out, although nothing is wrong.
std::vector<std::string> status_notes(const StatusJson& status);

}  // namespace ovid::app
