#pragma once
// What `ovid grid --watch` does after a start, with the commands that an operator would use. It
// applies an edited service file, waits for health, and checks that the code decodes the data.

#include <functional>
#include <string>

namespace ovid::app {

struct RestartReview {
  std::string file;
  /// Waits for a moment. If it returns false, the review is abandoned.
  std::function<bool()> goes_on;
  /// Returns whether all boxes run on this machine. The file is applied only if they do.
  std::function<bool()> is_local;
};

/// Prints its findings to standard error. Returns false if it was abandoned.
bool review_restart(const RestartReview& review);

}  // namespace ovid::app
