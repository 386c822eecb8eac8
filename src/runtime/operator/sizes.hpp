#pragma once

// Amounts of data as operators see them.

#include <cstdint>
#include <string>
#include <string_view>

namespace ovid::app {

/// "512 B", "1.5 MiB".
std::string format_size(std::uint64_t bytes);
/// "downloading: 40% of 1.5 MiB".
std::string format_progress(std::string_view activity, std::uint64_t done, std::uint64_t total);

}  // namespace ovid::app
