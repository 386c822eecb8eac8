#pragma once

// Runs numbered tasks, such as seeds or walks, in several processes, so that an agent that crashes
// or never returns cannot take the report with it. Of n workers, each runs every nth task, and the
// results are read in order, so they do not depend on timing. A full pipe stops a worker that is
// far ahead.

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/commands/sim/interpreter.hpp"

namespace ovid::app {

/// Each worker has one of these, in memory that it shares with the parent.
struct alignas(64) WorkerCounters {
  std::atomic<std::uint64_t> beats;            ///< grows while the worker makes progress
  std::atomic<std::uint64_t> states;           ///< of a search
  std::atomic<std::uint64_t> examined;         ///< see explore::SearchResult; 0 if it has no value
  std::atomic<std::uint32_t> growing_channel;  ///< see explore::SearchResult
  // The parent writes these two.
  std::atomic<bool> stop;
  std::atomic<bool> cancel;  ///< Even work that is owed a verdict should end.
};

struct Tasks {
  std::string name{};      ///< one word
  std::uint64_t last = 0;  ///< they are numbered from 0
  int jobs = 1;
  std::function<std::string(std::uint64_t number, WorkerCounters& counters)> run{};
  Interpreter* interpreter = nullptr;
  bool beats = false;  ///< `run` increments the beats, so a hung worker can be killed.
};

class Workers {
 public:
  struct Result {
    std::uint64_t number = 0;
    std::string output{};
    std::string problem{};  ///< why the worker died; set instead of `output`
  };

  /// Starts the workers. If fork fails, next() runs their tasks itself. In a
  /// worker that an interpreter has started, this runs the tasks and exits.
  explicit Workers(Tasks tasks);
  ~Workers();
  Workers(const Workers&) = delete;

  /// Returns the next result in order, or nullopt once all workers have exited. Calls `tick` at
  /// least ten times a second.
  std::optional<Result> next(const std::function<void()>& tick);
  /// Asks the workers to exit after their current tasks.
  void stop();
  /// Like stop(), but also asks the workers to give up their current tasks. If `is_urgent`, one
  /// that hangs is killed after a second.
  void cancel(bool is_urgent);
  const WorkerCounters& first_counters() const { return *counters_; }
  /// Returns the beats of all workers together.
  std::uint64_t beats() const;

  /// Returns the name of the tasks for which this process reruns its parent's command, if it does.
  static std::string assignment();
  /// On any thread of a worker, this reports the problem and exits. Elsewhere it does nothing.
  static void abandon(const std::string& problem);

 private:
  struct Child {
    int pid = 0;  // 0 if it has exited, or could not start
    int results = -1;
    int log = -1;  // what an interpreter prints before its first task
    std::string unread{};
    bool has_ended = false;
  };

  void map_counters(int file);
  void start(std::size_t worker, int counters);
  [[noreturn]] void serve(std::size_t worker, int results);
  std::optional<Result> receive(std::size_t worker, const std::function<void()>& tick);

  const Tasks tasks_;
  std::vector<Child> children_;
  WorkerCounters* counters_ = nullptr;
  std::uint64_t number_ = 0;  // of the next result
  bool is_urgent_ = false;
};

/// Returns the default number of workers, one for each available core.
int default_jobs();

}  // namespace ovid::app
