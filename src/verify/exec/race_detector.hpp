#pragma once

// Recognizes programs that were built with ThreadSanitizer, which is also Go's race detector, and
// the reports that it writes to their standard error.

#include <string>
#include <string_view>

namespace ovid::exec {

/// Returns whether the process has mapped ThreadSanitizer's memory at its address on x86-64.
bool has_shadow_memory(int process);

/// Extracts the first report from a log that arrives in pieces.
class RaceReport {
 public:
  void scan(std::string_view log);

  bool has_begun() const { return has_begun_; }
  bool is_complete() const;
  /// Returns the kind of bug, such as "data race". The report must have begun.
  std::string kind() const;
  /// Returns as much of the report as has arrived. The report must have begun.
  std::string_view text() const;

 private:
  bool has_begun_ = false;
  std::string text_;  // Before a report, this is the end of the log, which may start a heading.
};

}  // namespace ovid::exec
