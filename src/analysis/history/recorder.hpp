#pragma once

// Builds a history from invocations and their results, and checks it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "analysis/history/operation.hpp"

namespace ovid::history {

/// An operation that neither completes nor fails has an unknown outcome.
class Recorder {
 public:
  /// Returns the id of the operation.
  std::size_t invoke(Operation operation);
  /// `read` is the result of a Get, and `done` that of a Cas or Delete.
  void complete(std::size_t id, std::int64_t at, Value read, bool done);
  /// The operation had no effect.
  void fail(std::size_t id);

  const History& history() const { return history_; }
  /// Why the history is not linearizable; nullopt if it is. The search is limited to what the
  /// history of a simulated run needs.
  std::optional<std::string> violation() const;

 private:
  History history_;
};

}  // namespace ovid::history
