#pragma once

// The invariants and workloads that the kinds of a simulated configuration provide.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/agent/forwarding.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "sim/campaign.hpp"

namespace ovid::app {

inline constexpr base::Duration kThinkTimeMax = std::chrono::milliseconds(300);

RandomBelow generator_of(std::uint64_t seed);
std::function<std::optional<std::string>()> each_of(std::vector<std::string> lines);
/// Its unique words begin with `agent` and `incarnation`.
WorkloadContext workload_context(const config::Configuration& grid, config::PhysicalId agent,
                                 int incarnation, std::uint64_t seed);
TerminalWorkload typed_lines(const AgentKind& kind, const WorkloadContext& context);

/// Counts visits to rare states.
class CountingEffects final : public box::Forwarding {
 public:
  CountingEffects(agent::Effects& to, sim::Coverage& coverage)
      : Forwarding(to), coverage_(coverage) {}
  void count_state(std::string_view name) override { ++coverage_.states[std::string(name)]; }

 private:
  sim::Coverage& coverage_;
};

/// Of one run.
class KindCheckers {
 public:
  /// Adds those of types that have none yet.
  void add(const config::Configuration& grid, const AgentKinds& kinds);
  /// Null if the type has no invariants.
  std::shared_ptr<agent::Promises> of(const std::string& type) const;
  bool tolerate_wipe(std::uint16_t agent, const std::set<std::uint16_t>& wiped) const;
  void calm() const;
  std::optional<std::string> finish() const;
  /// Lines for the summary. `own_check` names what the caller checks for an agent, or is empty.
  std::string describe(const config::Configuration& grid,
                       const std::function<std::string(config::PhysicalId)>& own_check) const;

 private:
  std::map<std::string, std::shared_ptr<agent::Promises>> by_type_;
};

}  // namespace ovid::app
