#pragma once

// Progress reports and retries of long-running commands.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "ovid/base/time.hpp"

namespace ovid::app {

inline constexpr std::chrono::milliseconds kGridPollInterval{100};

base::Duration from_seconds(double seconds);
/// "512 B", "1.5 MiB".
std::string format_size(std::uint64_t bytes);

/// Writes at most one line a second to standard error, and never the same line twice in a row.
class ProgressLog {
 public:
  void show(const std::string& line);
  void show_bytes(std::string_view activity, std::uint64_t done, std::uint64_t total);

 private:
  std::string last_;
  base::Time next_{};
};

/// Limits how long a command retries without making progress.
class RetryBudget {
 public:
  explicit RetryBudget(base::Duration limit) : limit_(limit) {}
  /// Pauses before the next attempt. Throws base::CannotStart with the error once the limit has
  /// passed since the first failure.
  void failed(const std::string& error);
  void reset() { first_failure_ = base::kNever; }

 private:
  const base::Duration limit_;
  base::Time first_failure_ = base::kNever;
  ProgressLog log_;
};

}  // namespace ovid::app
