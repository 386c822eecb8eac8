#pragma once

// Gives the steps of one host the outcomes of their handlers. In a box those come from a runner,
// and a run is often older than the step that uses it:
//
//   early       It has begun ahead of its step, or its step has ended without it.
//   postponed   The group waits for it, and then repeats the write that has started it.
//
// Two rules make that safe. A step gets an outcome only if the run had the step's event and state,
// with its revision of the tables, and also its time if the handler has read that. And a run is
// forgotten when it is used.

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <variant>

#include "agents/entities/handler_runner.hpp"

namespace ovid::entities {

using HandlerResult = std::variant<Outcome, Suspended, Pending, Unavailable>;

class HandlerRuns {
 public:
  /// Without a runner, handlers run on this thread, and have no deadline.
  HandlerRuns(std::shared_ptr<Application> application, base::Duration deadline)
      : application_(std::move(application)), deadline_(deadline) {}
  HandlerRuns(const HandlerRuns&) = delete;
  HandlerRuns& operator=(const HandlerRuns&) = delete;
  ~HandlerRuns();

  /// Call it before any run.
  void use(std::shared_ptr<HandlerRunner> runner) { runner_ = std::move(runner); }

  /// A read starts no run that would have to wait for another.
  HandlerResult handle(const Event& event, std::optional<StoredState> state,
                       Environment& environment, bool is_read);
  /// Starts a run that a later call of handle() may use.
  void run_ahead(HandlerInput input);
  std::size_t runs_ahead_max() const { return runner_ ? runner_->runs_ahead_max() : 0; }

  /// The step whose handler is Pending is postponed.
  void postpone(bool is_read);
  /// The write is postponed for a fresh time. Its late handler runs again only if it used the time.
  void await_round();
  /// A write has ended without being postponed.
  void end_write();
  /// Returns whether the current write is the repetition of a postponed one.
  bool is_repetition() const { return is_repetition_; }
  /// Returns whether the handler of the latest postponed step is still running.
  bool is_waiting() const { return awaited_ && runner_->is_running(*awaited_); }

  std::optional<base::Duration> suspension_of(const Event& event) const {
    return runner_ ? runner_->suspension_of(event, deadline_) : std::nullopt;
  }
  void reset_breakers();
  void report(const FailureReport& failure) {
    if (runner_) runner_->report(failure);
  }

 private:
  struct Run {
    HandlerInput input;
    HandlerRunner::RunId id;
  };

  struct LateOutcome {
    HandlerInput input;
    Outcome outcome;
  };

  /// Removes and returns the run with this event and state, if there is one.
  std::optional<Run> extract(const HandlerInput& input, bool is_read);
  void keep(Run run);

  const std::shared_ptr<Application> application_;
  const base::Duration deadline_;
  std::shared_ptr<HandlerRunner> runner_;
  std::deque<Run> early_;  // the oldest first
  // No read may use this one, because a stream of equal reads could otherwise starve the write.
  std::optional<Run> postponed_;
  std::optional<HandlerRunner::RunId> pending_;  // of the latest handle(); the last of early_
  std::optional<HandlerRunner::RunId> awaited_;  // by the latest postponed step
  std::optional<LateOutcome> late_;              // of the current write
  std::optional<LateOutcome> before_round_;      // for the next write
  bool is_repetition_ = false;
};

}  // namespace ovid::entities
