#pragma once

// One seed's run of a Maelstrom test: its clients, its faults and its verdict. As in the run of a
// service, the seed plans each operation and fault beforehand, so that the simulator's shrinker can
// leave some out without moving the others.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "verify/maelstrom/cluster.hpp"
#include "verify/maelstrom/workload.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::maelstrom {

struct TestResult {
  History history{};
  std::vector<Fault> faults{};  ///< the faults that began, with their actual times
  Traffic traffic{};
  std::optional<NodeFailure> failure{};  ///< If set, the history was not checked.
  Findings findings{};                   ///< After a failure, that is the only finding.
  Findings workload_findings{};          ///< the subset of `findings` from the workload's checker
  std::string hint{};                    ///< what may explain a failure; usually empty
  /// The verdict's times count from the end of the setup. `violation` is set unless the test is
  /// valid.
  sim::Verdict verdict{};
};

TestResult run_test(const TestOptions& options, std::uint64_t seed, const sim::Reduction& reduction,
                    const Listeners& listeners = {});

/// Finds fewer operations and faults with which the seed fails in the same way. Returns nullopt for
/// a failure that shrinking would not explain, and stops early once `should_continue` returns
/// false.
std::optional<sim::Reduction> shrink_test(const TestOptions& options, std::uint64_t seed,
                                          const TestResult& failed,
                                          const std::function<bool()>& should_continue);

}  // namespace ovid::maelstrom
