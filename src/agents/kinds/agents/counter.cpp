#include "agents/kinds/agents/counter.hpp"

#include <string>
#include <variant>

#include "core/base/numbers.hpp"

namespace ovid::agents {
namespace {

constexpr agent::VirtualId kCounterClient{1};
constexpr std::int64_t kNumberMax = 1'000'000'000;

}  // namespace

void Counter::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* start = std::get_if<agent::Start>(&event)) {
    // Each value is the sum at its time, so only the last one counts.
    if (const auto& before = start->recovered->checkpoint)
      sum_ = base::numbers::whole<std::int64_t>(*before).value_or(0);
  } else if (const auto* message = std::get_if<agent::Delivery>(&event)) {
    const auto number = base::read_integer(message->contents, -kNumberMax, kNumberMax);
    if (!number) return effects.send(agent::Route{kCounterClient}, "that is no number");
    sum_ += *number;
    // What is sent after this leaves once the sum is on the disk.
    effects.checkpoint(std::to_string(sum_));
    effects.send(agent::Route{kCounterClient}, std::to_string(sum_));
  }
}

}  // namespace ovid::agents
