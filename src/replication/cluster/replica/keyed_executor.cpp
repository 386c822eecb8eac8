#include "replication/cluster/replica/keyed_executor.hpp"

#include <algorithm>

#include "replication/cluster/replica/effects_executor.hpp"

namespace ovid::cluster {
namespace {

/// A step that runs many handlers ends after this time, so that calls never wait long behind one.
constexpr base::Duration kKeyedStepTimeMax = kStepsCostMax / 4;

}  // namespace

void KeyedExecutor::expect_calls(std::span<const Request> calls) {
  expected_.clear();
  for (const Request& call : calls) expected_.push_back(call.text);
  upcoming_ = expected_;
}

std::unique_ptr<RunAhead> KeyedExecutor::begin_term() {
  instance().discard();
  DirectExecutor::begin_term();
  return std::make_unique<RunAhead>(*this);
}

void KeyedExecutor::prepare_step(const Input& input, const Machine& machine, bool is_read) {
  // The machine skips some calls, such as duplicates.
  if (const auto* call = std::get_if<agent::Delivery>(std::get_if<agent::Event>(&input))) {
    const auto own = std::ranges::find_if(
        upcoming_, [&](std::string_view each) { return each.data() == call->contents.data(); });
    upcoming_ = {own == upcoming_.end() ? own : own + 1, upcoming_.end()};
  }
  const Settings& settings = box().settings;
  const base::Duration overdue_at = box().clocks.own().monotonic + kKeyedStepTimeMax;
  const bool is_fresh = !is_read && follows_round(machine.state().timestamp);
  instance().show_table(
      {.table = &machine.table(),
       .level = machine.state().level,
       .is_read = is_read,
       .is_observed = settings.observer || (settings.trace && settings.trace->wants_steps()),
       .is_backlogged = box().backlogged.contains(machine.wiring().plan.agent),
       .has_fresh_time = is_fresh,
       // The time of a group stands still while it is being restored.
       .can_await_round = !is_fresh && !is_read && !machine.wiring().plan.restored,
       .is_overdue = [this, overdue_at] { return box().clocks.own().monotonic >= overdue_at; },
       .upcoming_requests = upcoming_});
}

}  // namespace ovid::cluster
