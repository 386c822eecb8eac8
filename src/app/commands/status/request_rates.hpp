#pragma once

// Derives the request rates of groups from the counters in consecutive surveys.

#include <cstdint>
#include <map>
#include <string>

#include "runtime/operator/session.hpp"

namespace ovid::app {

/// Per second.
struct RequestRate {
  double writes = 0;  ///< logged calls and messages
  double reads = 0;   ///< calls that were answered without the log
};

class RateMeter {
 public:
  /// Returns the rates since the previous survey, for the groups with a replica in both. Requests
  /// that cannot be dated, because a group had no leader or a box has restarted, are left out.
  std::map<cluster::GroupId, RequestRate> measure(const Survey& survey, base::Time now);

 private:
  struct Counters {
    bool has_leader = false;  // without one, `writes` may come from a replica that is far behind
    std::uint64_t writes = 0;
    std::map<std::string, std::uint64_t> reads{};  // of the process of each box
  };

  std::uint64_t grid_ = 0;
  base::Time measured_at_{};
  std::map<cluster::GroupId, Counters> groups_;
};

}  // namespace ovid::app
