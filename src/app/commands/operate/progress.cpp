#include "app/commands/operate/progress.hpp"

#include <algorithm>
#include <thread>

#include <fmt/format.h>

#include "cli/results.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "drivers/net/now.hpp"

namespace ovid::app {

base::Duration from_seconds(double seconds) {
  return std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(seconds));
}

std::string format_size(std::uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{} B", bytes);
  double size = static_cast<double>(bytes) / 1024;
  for (const char* unit : {"KiB", "MiB"}) {
    if (size < 1024) return fmt::format("{:.1f} {}", size, unit);
    size /= 1024;
  }
  return fmt::format("{:.2f} GiB", size);
}

void ProgressLog::show(const std::string& line) {
  if (line == last_ || net::now() < next_) return;
  print_error(base::on_one_line(line) + "\n");
  last_ = line;
  next_ = net::now() + std::chrono::seconds(1);
}

void ProgressLog::show_bytes(std::string_view activity, std::uint64_t done, std::uint64_t total) {
  show(fmt::format("{}: {}% of {}", activity, done >= total ? 100 : done * 100 / total,
                   format_size(total)));
}

void RetryBudget::failed(const std::string& error) {
  first_failure_ = std::min(first_failure_, net::now());
  const base::Duration waited = net::now() - first_failure_;
  if (waited >= limit_) throw base::CannotStart(error);
  if (waited >= std::chrono::seconds(3)) log_.show("retrying: " + error);
  std::this_thread::sleep_for(kGridPollInterval);
}

}  // namespace ovid::app
