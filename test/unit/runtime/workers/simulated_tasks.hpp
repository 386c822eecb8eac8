#pragma once

// Runs a TaskWorker in virtual time, between a model of the relay and simulated processes. It
// checks the promises of docs/operating/workers.md as it goes.

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "runtime/workers/supervision/task_worker.hpp"

namespace ovid::workers::simulated {

using namespace std::chrono_literals;
using End = entities::TaskResult::End;

/// What each attempt of a task does once its time has passed.
enum class Fate : std::uint8_t {
  Returns,
  ThrowsOnce,
  Throws,
  IsPostponed,
  Crashes,
  KillsItself,  ///< It sends a signal that an operator might have sent.
  Hangs,
  Blocks,  ///< Its whole process stops responding.
};

struct Task {
  entities::TaskAttempt attempt;  // the latest
  base::Duration takes;
  Fate fate;

  bool is_running = false;
  bool has_ended = false;  // It has returned, or is parked or cancelled.
  base::Time returned_at = base::kNever;
  base::Time due{};  // the timeout while it runs, and otherwise its next offer
  int interruptions = 0;
  int timeouts = 0;
  int crashes = 0;
  int cancellations = 0;  // The number that a process has got.
  int losses = 0;         // of processes, since it was last cleared
  int signals_alone = 0;
  bool was_blocked = false;

  bool is_healthy() const { return fate == Fate::Returns || fate == Fate::ThrowsOnce; }
  bool is_deadly() const { return fate == Fate::Crashes || fate == Fate::KillsItself; }
};

inline void require(bool holds, const char* promise) {
  if (!holds) throw std::logic_error(promise);
}

/// Any of its functions throws std::logic_error if a promise is broken.
class Box {
 public:
  class Child final : public TaskProcess {
   public:
    Child(Box& box, bool shared)
        : Process(box.now, 60s),
          is_shared(shared),
          box_(box),
          greets_at_(box.now + box.start_time),
          can_start_(box.can_start) {
      box_.children.push_back(this);
    }
    ~Child() override { std::erase(box_.children, this); }

    void run(const entities::TaskAttempt& attempt, entities::TaskRunner::OnResult done) override {
      Task& task = box_.tasks.at(std::stoul(attempt.id));
      require(lifecycle().is_ready(), "only a ready process gets attempts");
      require(!is_shared || (task.losses == 0 && task.crashes == 0), "suspects run apart");
      has_run_.insert(&task);
      is_exclusive_ |= task.losses >= 4 || task.crashes > 0;
      require(!is_exclusive_ || has_run_.size() == 1, "a task runs alone after four interruptions");
      task.was_blocked |= is_blocked_;
      running_.emplace(task.fate == Fate::Hangs ? base::kNever : box_.now + task.takes,
                       Running{&task, attempt.number, std::move(done)});
    }
    void cancel(const std::string& id, bool has_timed_out) override {
      if (has_timed_out) box_.cancelled_after_timeout.push_back(id);
      ++box_.tasks.at(std::stoul(id)).cancellations;
    }
    void ping(std::function<void()> on_reply) override { pings_.push_back(std::move(on_reply)); }
    void kill(Lifecycle::Ending reason) override { state().kill(std::move(reason)); }
    /// Sends a signal from outside.
    void signal() { is_signalled_ = true; }

    base::Time deadline() const override {
      if (lifecycle().is_killed() || is_signalled_) return box_.now;
      if (!lifecycle().has_greeted()) return greets_at_;
      if (is_blocked_) return base::kNever;
      if (!pings_.empty()) return box_.now;
      return running_.empty() ? base::kNever : running_.begin()->first;
    }

    void work(base::Time time) override {
      while (!lifecycle().ending() && time >= deadline()) {
        if (lifecycle().is_killed())
          state().exit({});
        else if (is_signalled_)
          die(Lifecycle::Cause::Interruption);
        else if (!lifecycle().has_greeted())
          can_start_ ? state().greet() : die(Lifecycle::Cause::Crash);
        else if (!pings_.empty())
          for (const auto& on_reply : std::exchange(pings_, {})) on_reply();
        else
          end_first();
      }
    }

    const bool is_shared;

   private:
    struct Running {
      Task* task;
      std::uint32_t number;
      entities::TaskRunner::OnResult done;
    };

    void end_first() {
      Task& task = *running_.begin()->second.task;
      if (task.fate == Fate::Crashes) return die(Lifecycle::Cause::Crash);
      if (task.fate == Fate::KillsItself) return die(Lifecycle::Cause::Interruption);
      if (task.fate == Fate::Blocks) {
        is_blocked_ = true;
        for (const auto& [end, each] : running_) each.task->was_blocked = true;
        return;
      }
      const Running ended = std::move(running_.extract(running_.begin()).mapped());
      if (task.fate == Fate::IsPostponed) return ended.done({End::Interrupted, "no threads", 3s});
      task.losses = 0;
      const bool throws =
          task.fate == Fate::Throws || (task.fate == Fate::ThrowsOnce && ended.number == 1);
      ended.done({throws ? End::Failed : End::Returned});
    }

    void die(Lifecycle::Cause cause) {
      std::set<Task*> lost;
      for (const auto& [end, each] : running_) lost.insert(each.task);
      for (Task* task : lost) {
        ++task->losses;
        if (is_signalled_ && !is_shared && has_run_.size() == 1) ++task->signals_alone;
      }
      if (is_shared) ++box_.shared_deaths;
      if (this == box_.shared_) box_.shared_ = nullptr;
      state().exit({cause, "has died"});
    }

    Box& box_;
    const base::Time greets_at_;
    const bool can_start_;
    std::multimap<base::Time, Running> running_;  // by the time at which each meets its fate
    std::vector<std::function<void()>> pings_;
    std::set<const Task*> has_run_;
    bool is_exclusive_ = false;
    bool is_blocked_ = false;
    bool is_signalled_ = false;
  };

  Task& add(const std::string& name, base::Duration takes, Fate fate = Fate::Returns,
            base::Duration timeout = 2h) {
    tasks.push_back({{std::to_string(tasks.size()), {}, name, "[]", 0, timeout}, takes, fate});
    offer_at_ = now;
    return *waiting_.emplace_back(&tasks.back());
  }
  void cancel(Task& task) {
    end(task);
    worker.cancel(task.attempt.id);
  }

  void pass(base::Duration duration) {
    const base::Time until = now + duration;
    while (now < until) step(until);
  }
  /// Runs until each task has ended that can end.
  void finish() {
    const auto is_open = [](const Task& task) {
      return !task.has_ended && (task.is_healthy() || task.is_deadly());
    };
    for (const base::Time until = now + 6h; std::ranges::any_of(tasks, is_open); pass(1s))
      require(now < until, "each healthy task returns, and each deadly one is parked");
  }

  /// Returns the highest value among the healthy tasks.
  template <typename Value>
  Value worst(Value Task::*member) const {
    Value most{};
    for (const Task& task : tasks)
      if (task.is_healthy()) most = std::max(most, task.*member);
    return most;
  }
  std::size_t processes(bool shared) const {
    return static_cast<std::size_t>(std::ranges::count_if(children, [shared](const Child* child) {
      return child->is_shared == shared && !(shared && child->lifecycle().is_killed());
    }));
  }

  base::Time now{};
  std::size_t concurrency = 10'000;
  base::Duration start_time = 200ms;
  bool can_start = true;
  bool can_launch = true;

  std::deque<Task> tasks;
  std::vector<Child*> children;  // in the order of their starts
  std::vector<std::string> log;
  std::vector<std::string> cancelled_after_timeout;
  int shared_deaths = 0;
  int group_launches = 0;
  TaskWorker worker{{[this] { return now; }, [this](base::Time) { return launch(); },
                     [this](base::Severity, std::string_view text) { note(text); }}};

 private:
  std::unique_ptr<TaskProcess> launch() {
    const bool is_shared = std::exchange(is_shared_due_, false);
    if (!can_launch) throw std::runtime_error("no memory");
    auto child = std::make_unique<Child>(*this, is_shared);
    if (is_shared) {
      shared_ = child.get();
    } else {
      ++group_launches;
      require(now >= std::exchange(launch_at_, now + 500ms), "a crash loop starts few processes");
    }
    require(processes(false) <= 16, "suspects occupy up to 16 processes");
    require(processes(true) <= 1 + 3, "the box keeps up to three old workers");
    return child;
  }

  void note(std::string_view text) {
    log.emplace_back(text);
    if (text.starts_with("has ") && text.ends_with("is replaced")) shared_ = nullptr;
  }

  void step(base::Time until) {
    if (now >= worker.deadline()) {
      is_shared_due_ = !shared_ && now >= worker.restarts().due();
      worker.work(now);
    }
    while (!timeouts_.empty() && timeouts_.begin()->first <= now) {
      Task& task = tasks[timeouts_.begin()->second];
      require(!task.is_healthy() || task.was_blocked, "only a blocked worker costs an attempt");
      ++task.timeouts;
      retry(task, 1s);
    }
    if (now >= offer_at_) offer();
    now = std::max(now, std::min({until, worker.deadline(), offer_at_,
                                  timeouts_.empty() ? until : timeouts_.begin()->first}));
  }

  /// As in a relay, a task that is turned away keeps its place, and the next one may take its slot.
  void offer() {
    for (auto each = waiting_.begin(); each != waiting_.end();) {
      if (timeouts_.size() >= concurrency || !worker.is_ready()) break;
      const bool leaves = (*each)->has_ended || (now >= (*each)->due && start(**each));
      each = leaves ? waiting_.erase(each) : std::next(each);
    }
    offer_at_ = waiting_.empty() ? base::kNever : now + 250ms;
  }

  bool start(Task& task) {
    const std::uint32_t number = ++task.attempt.number;
    task.attempt.has_crashed = task.crashes > 0;
    task.is_running = worker.start(task.attempt, [this, &task, number, is_first = true](
                                                     const entities::TaskResult& result) mutable {
      require(std::exchange(is_first, false), "an attempt has one result");
      ended(task, number, result);
    });
    if (!task.is_running) --task.attempt.number;
    if (task.is_running) timeouts_.emplace(task.due = now + task.attempt.timeout, index_of(task));
    return task.is_running;
  }

  void ended(Task& task, std::uint32_t number, const entities::TaskResult& result) {
    if (task.has_ended) return;
    if (result.end == End::Returned) task.returned_at = now;
    if (result.end == End::Crashed) {
      require(task.is_deadly() || task.signals_alone >= 2, "only a culprit is blamed");
      ++task.crashes;
    }
    if (result.end == End::Returned || task.crashes == 3) return end(task);
    if (!task.is_running || number != task.attempt.number) return;
    if (result.end == End::Interrupted) ++task.interruptions;
    retry(task, result.retry_after.value_or(100ms));
  }

  static std::size_t index_of(const Task& task) { return std::stoul(task.attempt.id); }
  void stop(Task& task) {
    if (std::exchange(task.is_running, false)) timeouts_.erase({task.due, index_of(task)});
  }
  void end(Task& task) {
    stop(task);
    task.has_ended = true;
  }
  void retry(Task& task, base::Duration delay) {
    stop(task);
    task.due = now + delay;
    waiting_.push_back(&task);
    offer_at_ = std::min(offer_at_, task.due);
  }

  std::list<Task*> waiting_;
  std::set<std::pair<base::Time, std::size_t>> timeouts_;  // of the running tasks, by their index
  base::Time offer_at_ = base::kNever;
  base::Time launch_at_{};
  const Child* shared_ = nullptr;  // the one that gets new tasks
  bool is_shared_due_ = false;     // Then the next process is the shared worker.
};

}  // namespace ovid::workers::simulated
