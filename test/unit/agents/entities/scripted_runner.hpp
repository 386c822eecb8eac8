#pragma once

// A runner whose handlers are late, or cannot run, when a test says so.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/handler_runner.hpp"
#include "agents/entities/outcome_checks.hpp"

namespace ovid::entities {

/// Runs each handler as soon as it is started, but holds back the outcomes of late ones.
class ScriptedRunner final : public HandlerRunner {
 public:
  explicit ScriptedRunner(std::shared_ptr<Application> code) : code_(std::move(code)) {}

  RunId start(HandlerInput input, base::Duration deadline) override {
    started.push_back(input.event.entity.key + "/" + input.event.method);
    last_deadline = deadline;
    Run& run = runs_[++last_id_];
    if (is_down || is_suspending || input.event.method == suspended_method) {
      run.end = is_down ? Progress(Unavailable{"down"}) : Suspended{"it has hung"};
      return last_id_;
    }
    Clock clock(input.time);
    Outcome outcome =
        run_handler(*code_, input.event, input.state ? &*input.state : nullptr, clock);
    run = {Finished{std::move(outcome), clock.used_time}, is_slow && is_slow(input.event)};
    return last_id_;
  }
  Progress take(RunId id) override {
    if (runs_.at(id).is_running) return Pending{};
    return runs_.extract(id).mapped().end;
  }
  void abandon(RunId id) override { runs_.erase(id); }
  bool is_running(RunId id) const override { return runs_.contains(id) && runs_.at(id).is_running; }
  bool is_late() const override {
    for (const auto& [id, run] : runs_)
      if (run.is_running) return true;
    return false;
  }
  std::size_t runs_ahead_max() const override { return ahead_max; }
  std::optional<base::Duration> suspension_of(const Event&, base::Duration) const override {
    return suspension ? std::optional(suspension()) : std::nullopt;
  }
  void reset_breakers() override { ++resets; }

  /// Ends all late runs.
  void finish() {
    for (auto& [id, run] : runs_) run.is_running = false;
  }
  void expire() {
    for (auto& [id, run] : runs_) run = {Expired{}};
  }
  std::size_t kept() const { return runs_.size(); }

  std::function<bool(const Event&)> is_slow;
  std::string suspended_method;
  std::function<base::Duration()> suspension;
  bool is_down = false;
  bool is_suspending = false;
  std::size_t ahead_max = 0;
  std::vector<std::string> started;  // as KEY/METHOD
  base::Duration last_deadline{};
  int resets = 0;

 private:
  struct Run {
    Progress end{};
    bool is_running = false;
  };
  struct Clock final : Environment {
    explicit Clock(agent::StepTime given) : time(given) {}
    base::Duration now() override { return (used_time = true, time.elapsed); }
    base::Duration unix_time() override { return (used_time = true, time.unix_time); }
    std::uint32_t choose(std::uint32_t /*count*/) override { return 0; }

    agent::StepTime time;
    bool used_time = false;
  };

  const std::shared_ptr<Application> code_;
  std::map<RunId, Run> runs_;
  RunId last_id_ = 0;
};

}  // namespace ovid::entities
