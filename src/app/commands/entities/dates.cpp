#include "app/commands/entities/dates.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <tuple>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

std::optional<base::Duration> parse_age(const std::string& text) {
  constexpr double kSecondsMax = 100 * 365 * 86'400.0;
  for (const auto& [unit, seconds] : {std::pair('s', 1), {'m', 60}, {'h', 3600}, {'d', 86'400}})
    if (text.ends_with(unit))
      if (const auto count =
              base::read_real(text.substr(0, text.size() - 1), 0, kSecondsMax / seconds))
        return std::chrono::round<base::Duration>(std::chrono::duration<double>(*count * seconds));
  return std::nullopt;
}

std::optional<base::Duration> parse_date(const std::string& text) {
  using namespace std::chrono;
  std::tm fields{};
  const char* rest = text.c_str();
  const auto take = [&](const char* format) {
    const char* const end = strptime(rest, format, &fields);
    if (end) rest = end;
    return end != nullptr;
  };
  if (!take("%Y-%m-%d")) return std::nullopt;
  base::Duration fraction{};
  if ((take("T%H:%M") || take(" %H:%M")) && take(":%S") && take("."))
    for (base::Duration unit = 100ms; *rest >= '0' && *rest <= '9'; unit /= 10)
      fraction += (*rest++ - '0') * unit;
  take("%z");
  const year_month_day date = year(1900 + fields.tm_year) / (fields.tm_mon + 1) / fields.tm_mday;
  if (*rest != '\0' || !date.ok() || date.year() < 1970y || date.year() > 2200y)
    return std::nullopt;
  return sys_days(date).time_since_epoch() + hours(fields.tm_hour) + minutes(fields.tm_min) +
         seconds(fields.tm_sec - fields.tm_gmtoff) + fraction;
}

}  // namespace

std::string date_of(base::Duration unix_time) {
  const std::time_t seconds = std::chrono::floor<std::chrono::seconds>(unix_time).count();
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(seconds));
}

std::string precise_date_of(base::Duration unix_time) {
  if (unix_time == base::Duration()) return {};
  std::string date = date_of(unix_time);
  return date.insert(date.size() - 1,
                     fmt::format(".{:03}", unix_time / std::chrono::milliseconds(1) % 1000));
}

std::string elapsed_text(base::Duration elapsed) {
  const double seconds = std::max(0.0, std::chrono::duration<double>(elapsed).count());
  if (seconds < 1) return fmt::format("{:.0f} ms", 1000 * seconds);
  if (seconds < 120) return fmt::format("{:.1f} s", seconds);
  return seconds < 7200 ? fmt::format("{:.1f} min", seconds / 60)
                        : fmt::format("{:.1f} h", seconds / 3600);
}

std::variant<Period, std::string> parse_period(const std::string& since, const std::string& until) {
  const base::Duration now = std::chrono::system_clock::now().time_since_epoch();
  Period period;
  for (const auto& [text, bound] : {std::tie(since, period.since), std::tie(until, period.until)}) {
    if (text.empty()) continue;
    const auto age = parse_age(text);
    const auto time = age ? now - *age : parse_date(text);
    if (!time)
      return fmt::format(
          "invalid time `{}`; expected an age such as 90s, 15m, 2h or 7d, or a date such as "
          "2030-01-02 or 2030-01-02T03:04:05Z",
          base::shown(text));
    bound = std::max(*time, base::Duration());
  }
  if (period.since && period.until && *period.since >= *period.until)
    return "--since must be earlier than --until";
  return period;
}

}  // namespace ovid::app
