#pragma once

// Passes the steps of agents to the trace and the recording of a run, if it has either.

#include <cstdint>
#include <set>
#include <span>
#include <string_view>

#include "cluster/machine/tracer.hpp"
#include "harness/plugin.hpp"

namespace ovid::harness {

class ServiceRun;

class AgentTrace final : public Plugin, public cluster::TraceSink {
 public:
  explicit AgentTrace(ServiceRun& run) : run_(run) {}

  /// The network drops a datagram of the step that is being applied.
  void lost(cluster::GroupId from, const cluster::RouteTarget& to, std::string_view text);

  void configure(cluster::Settings& settings) override;
  void take(std::span<observe::AgentEvent> events, bool is_replay) override;

 private:
  ServiceRun& run_;
  std::set<std::uint64_t> reported_;  // steps
  std::multiset<std::uint64_t> lost_;
  bool has_failed_ = false;  // the rest of that turn is of no interest
};

}  // namespace ovid::harness
