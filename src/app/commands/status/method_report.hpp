#pragma once

// The calls of applications and the replies of HTTP gateways, as the JSON of `ovid status` and its
// page have them.

#include <chrono>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "app/commands/status/status_report.hpp"
#include "runtime/operator/method_health.hpp"

namespace ovid::app {

StatusJson methods_status(const std::vector<MethodHealth>& methods);
StatusJson http_status(const Survey& survey);

/// Derives the calls of the last minute from the counters in consecutive surveys.
class RecentCalls {
 public:
  static constexpr std::chrono::seconds kWindow{60};

  /// Gives each of the survey's `methods` (see methods_status) the member "recent".
  void measure(const Survey& survey, base::Time now, StatusJson& methods);

 private:
  using Counts = std::map<std::pair<std::string, std::string>, entities::CallCounts>;
  struct Box {
    std::uint64_t incarnation = 0;
    Counts counts{};  // by agent and method
  };
  struct Interval {
    base::Time began_at{};
    Counts calls{};
  };

  Counts calls_since_last(const Survey& survey);

  std::map<std::string, Box> boxes_;  // as of their latest replies
  std::deque<Interval> intervals_;    // between surveys, oldest first
  base::Time measured_at_ = base::kNever;
};

}  // namespace ovid::app
