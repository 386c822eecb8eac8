#pragma once

// Formats and parses the times of `ovid entities`. Dates follow RFC 3339, and are printed in UTC.

#include <optional>
#include <string>
#include <variant>

#include "ovid/base/time.hpp"

namespace ovid::app {

std::string date_of(base::Duration unix_time);
/// Includes the milliseconds. Returns an empty string for 0, which stands for an unknown time.
std::string precise_date_of(base::Duration unix_time);
/// Returns a text such as "12 ms", "1.5 s" or "3.0 h".
std::string elapsed_text(base::Duration elapsed);

/// The Unix times that --since and --until select. The end is excluded.
struct Period {
  std::optional<base::Duration> since{};
  std::optional<base::Duration> until{};
};

/// Each text is empty, an age such as "15m", or a date from 1970 to 2200. A date may lack its
/// seconds, its time of day or its zone, which is then UTC. Returns the period, or a usage error.
std::variant<Period, std::string> parse_period(const std::string& since, const std::string& until);

}  // namespace ovid::app
