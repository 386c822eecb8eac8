#pragma once

// What `ovid sim` and `ovid explore` need from the interpreter in whose process they run.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "replication/config/kind_loader.hpp"

namespace ovid::app {

class Interpreter : public KindLoader {
 public:
  /// Runs a seed, and returns its violation.
  using Run = std::function<std::optional<std::string>()>;
  struct Checked {
    std::string problem{};  ///< how an agent is not deterministic
    std::string steps{};    ///< of a run with a violation, for repeat_seed
  };

  /// Repeats this process's command. An interpreter may have threads, so it cannot fork.
  virtual std::vector<std::string> command() const = 0;
  /// In a worker, which exits right afterwards.
  virtual void work(const std::function<void()>& tasks) = 0;
  /// In a worker. Calls `run` once, or twice to compare the steps.
  virtual Checked check_seed(std::uint64_t seed, const Run& run) = 0;
  /// Returns why a worker's violation does not repeat in this process, or nothing.
  virtual std::string repeat_seed(const Run& run, const std::string& violation,
                                  const std::string& steps) = 0;
  /// Lines for the summary that name the checks which exist, but do not run.
  virtual std::string skipped_checks() const = 0;
  /// Returns a warning if some of those are in modules that nothing imports, or else nothing.
  virtual std::string unimported_checks() const = 0;
  /// Of the exception in the latest run; may be empty.
  virtual std::string traceback() const = 0;
};

/// Null if there is none.
inline Interpreter* interpreter_of(const AgentKinds& kinds) {
  for (const AgentKind& kind : kinds)
    if (auto* found = dynamic_cast<Interpreter*>(kind.loader.get())) return found;
  return nullptr;
}

}  // namespace ovid::app
