#include "runtime/operator/sizes.hpp"

#include <fmt/format.h>

namespace ovid::app {

std::string format_size(std::uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{} B", bytes);
  double size = static_cast<double>(bytes) / 1024;
  for (const char* unit : {"KiB", "MiB"}) {
    if (size < 1024) return fmt::format("{:.1f} {}", size, unit);
    size /= 1024;
  }
  return fmt::format("{:.2f} GiB", size);
}

std::string format_progress(std::string_view activity, std::uint64_t done, std::uint64_t total) {
  return fmt::format("{}: {}% of {}", activity, done >= total ? 100 : done * 100 / total,
                     format_size(total));
}

}  // namespace ovid::app
