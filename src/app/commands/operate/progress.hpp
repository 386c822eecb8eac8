#pragma once

// Prompts and progress reports of long-running commands.

#include <cstdint>
#include <string>
#include <string_view>

#include "ovid/base/time.hpp"
#include "runtime/operator/sizes.hpp"

namespace ovid::app {

base::Duration from_seconds(double seconds);

/// Returns whether a person would see a question, and could answer it.
bool is_interactive();
/// Asks on the terminal, and returns whether the answer is yes.
bool confirms(const std::string& question);
/// Asks on the terminal. Throws base::CannotStart unless the answer is yes.
void require_confirmation(const std::string& question);

/// Writes at most one line a second to standard error, and never the same line twice in a row.
class ProgressLog {
 public:
  void operator()(const std::string& line);
  void show_bytes(std::string_view activity, std::uint64_t done, std::uint64_t total);

 private:
  std::string last_;
  base::Time next_{};
};

}  // namespace ovid::app
