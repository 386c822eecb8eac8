#pragma once

// Runs jobs in forked processes: Python needs them to use several cores, and an agent that crashes
// or never returns cannot take the report with it.

#include <atomic>
#include <csignal>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "explore/language.hpp"

namespace ovid::app {

/// In shared memory. A worker writes its own, and the parent reads them.
struct alignas(64) WorkerCounters {
  std::atomic<std::uint64_t> steps;  ///< of agents
  std::atomic<std::uint64_t> states;
  std::atomic<std::uint64_t> polls;  ///< of a search, which may go on without steps or new states
  std::atomic<std::uint64_t> walks;
  std::atomic<std::uint64_t> seed;  ///< of the current walk
  std::atomic<bool> stop;           ///< written by the parent
};

/// Holds back SIGINT while it lives.
class Interruption {
 public:
  Interruption();
  ~Interruption();
  Interruption(const Interruption&) = delete;

  bool happened();
  /// Returns early at SIGINT, or when a child exits.
  void wait(int milliseconds);

 private:
  sigset_t held_{};
  sigset_t before_{};
  bool happened_ = false;
};

class Workers {
 public:
  using Job = std::function<std::string(int number, WorkerCounters& counters)>;
  struct Result {
    std::string output{};
    std::string problem{};  ///< instead: how the process has ended
  };

  /// Starts them. `language` may be null. Throws std::system_error.
  Workers(int count, explore::Language* language, const Job& job);
  /// Kills those that still run.
  ~Workers();
  Workers(const Workers&) = delete;

  /// Calls `go_on` ten times a second, and asks all to stop when it is false, at an interruption,
  /// or after a result that `ends_all`.
  std::vector<Result> wait(Interruption& interruption, const std::function<bool()>& go_on,
                           const std::function<bool(const Result&)>& ends_all);

  WorkerCounters& counters(std::size_t worker) const { return counters_[worker]; }
  std::uint64_t sum(std::atomic<std::uint64_t> WorkerCounters::*counter) const;

 private:
  struct Child {
    int pid = 0;  // 0 once it has exited
    int output = -1;
    std::uint64_t progress = 0;
    int silent_polls = 0;
  };

  void start(Child& child, explore::Language* language, const std::function<std::string()>& job);
  bool reap(std::size_t worker, bool is_stopping, Result& result);

  std::vector<Child> children_;
  WorkerCounters* counters_ = nullptr;
};

}  // namespace ovid::app
