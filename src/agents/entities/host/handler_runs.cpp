#include "agents/entities/host/handler_runs.hpp"

#include <algorithm>
#include <utility>

#include "agents/entities/outcome_checks.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kEarlyRunsMax = 128;

bool has_same_event_and_state(const HandlerInput& one, const HandlerInput& other) {
  return one.event == other.event && one.state == other.state;
}

}  // namespace

HandlerRuns::~HandlerRuns() {
  end_write();
  for (const Run& run : early_) runner_->abandon(run.id);
}

HandlerResult HandlerRuns::handle(const Event& event, std::optional<StoredState> state,
                                  Environment& environment, bool is_read) {
  if (!runner_) return run_handler(*application_, event, state ? &*state : nullptr, environment);
  const HandlerInput input{event, std::move(state), environment.peek_time(), environment.level()};
  pending_.reset();
  if (!is_read && before_round_ && has_same_event_and_state(before_round_->input, input))
    return checked_outcome(std::exchange(before_round_, std::nullopt)->outcome, event,
                           application_->schema());
  // The second round, if there is one, has a run with this very time.
  for (std::optional<Run> run = extract(input, is_read);; run.reset()) {
    if (!run && is_read && runner_->is_late()) return Pending{};
    if (!run) run = Run{input, runner_->start(input, deadline_)};
    HandlerRunner::Progress progress = runner_->take(run->id);
    if (std::holds_alternative<Pending>(progress)) {
      pending_ = run->id;
      keep(*std::move(run));
      return Pending{};
    }
    if (auto* unavailable = std::get_if<Unavailable>(&progress)) return std::move(*unavailable);
    if (auto* suspended = std::get_if<Suspended>(&progress)) return std::move(*suspended);
    if (std::holds_alternative<Expired>(progress)) continue;
    auto& [outcome, used_time] = std::get<Finished>(progress);
    if (used_time && run->input.time != input.time) continue;
    if (used_time) environment.now();
    if (!used_time && !is_read && is_repetition_) late_ = {input, outcome};
    return checked_outcome(std::move(outcome), event, application_->schema());
  }
}

std::optional<HandlerRuns::Run> HandlerRuns::extract(const HandlerInput& input, bool is_read) {
  if (!is_read && postponed_ && has_same_event_and_state(postponed_->input, input))
    return std::exchange(postponed_, std::nullopt);
  const auto found = std::ranges::find_if(
      early_, [&](const Run& each) { return has_same_event_and_state(each.input, input); });
  if (found == early_.end()) return std::nullopt;
  Run run = std::move(*found);
  early_.erase(found);
  return run;
}

void HandlerRuns::keep(Run run) {
  // The revision identifies the tables, and a copy of them would keep old pages in memory.
  if (run.input.state) run.input.state->tables = {};
  for (; early_.size() >= kEarlyRunsMax; early_.pop_front()) runner_->abandon(early_.front().id);
  early_.push_back(std::move(run));
}

void HandlerRuns::run_ahead(HandlerInput input) {
  const auto is_equal = [&](const auto& run) { return has_same_event_and_state(run.input, input); };
  if ((postponed_ && is_equal(*postponed_)) || (before_round_ && is_equal(*before_round_)) ||
      std::ranges::any_of(early_, is_equal))
    return;
  const HandlerRunner::RunId id = runner_->start(input, deadline_);
  keep({std::move(input), id});
}

void HandlerRuns::postpone(bool is_read) {
  if (pending_ && (!is_read || !is_waiting())) awaited_ = pending_;
  if (is_read) return;
  base::check(pending_ && early_.back().id == *pending_, "a postponed write has started its run");
  end_write();
  postponed_ = std::move(early_.back());
  early_.pop_back();
  is_repetition_ = true;
}

void HandlerRuns::await_round() {
  std::optional<LateOutcome> late = std::exchange(late_, std::nullopt);
  end_write();
  before_round_ = std::move(late);
}

void HandlerRuns::end_write() {
  late_.reset();
  before_round_.reset();
  if (postponed_) runner_->abandon(std::exchange(postponed_, std::nullopt)->id);
  is_repetition_ = false;
}

void HandlerRuns::reset_breakers() {
  if (runner_) runner_->reset_breakers();
}

}  // namespace ovid::entities
