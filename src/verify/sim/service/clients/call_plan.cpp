#include "verify/sim/service/clients/call_plan.hpp"

#include <algorithm>
#include <chrono>

#include "verify/sim/service/faults/message_faults.hpp"

namespace ovid::service_sim {

std::vector<std::vector<CallSlot>> plan_calls(const Scenario& scenario, std::size_t callers,
                                              std::uint64_t seed) {
  using namespace std::chrono_literals;
  std::vector<std::vector<CallSlot>> slots(callers);
  if (callers == 0) return slots;
  sim::SeededRandom random(seed ^ 0x63616c6c73);
  // Some bugs of protocols need a pause between calls, and others a crowd of them.
  base::Duration pause = 200ms;
  if (scenario.has_message_faults && scenario.randomize)
    pause =
        is_turbulent(seed) ? log_uniform(random, 80ms, 320ms) : log_uniform(random, 320ms, 5120ms);
  const base::Duration spread_max = log_uniform(random, 4ms, 256ms);
  const std::uint64_t burst_max = 1 + random.below(std::min<std::uint64_t>(2 * callers, 6));
  const base::Duration gap_max =
      pause * static_cast<std::int64_t>(burst_max + 1) / static_cast<std::int64_t>(callers);
  std::size_t number = 0;
  for (base::Duration at = random.between(20ms, 200ms); at < scenario.planned_length;
       at += random.between(1us, gap_max)) {
    const base::Duration spread = log_uniform(random, spread_max / 64, spread_max);
    for (std::uint64_t left = 1 + random.below(burst_max); left > 0; --left, ++number) {
      const base::Duration planned = at + random.between(0s, spread);
      std::vector<CallSlot>& own = slots[random.below(callers)];
      if (!scenario.reduction.omits(planned, planned))
        own.push_back({number, scenario.reduction.actual(planned)});
    }
  }
  for (std::vector<CallSlot>& own : slots) std::ranges::stable_sort(own, {}, &CallSlot::at);
  return slots;
}

}  // namespace ovid::service_sim
