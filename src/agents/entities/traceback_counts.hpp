#pragma once

// Lets the log show a traceback once, although one bug fails many events or tasks.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/base/text_hash.hpp"
#include "core/base/words.hpp"
#include "ovid/base/time.hpp"

namespace ovid::entities {

/// Two tracebacks are equal if their frames are. Their other lines have the error's message and
/// properties, which often name an entity.
class TracebackCounts {
 public:
  /// A count begins again after this time, so that a reader of the log need not look far back.
  static constexpr base::Duration kPeriod = std::chrono::minutes(10);
  /// One more traceback makes all counts begin again.
  static constexpr std::size_t kTracebacksMax = 1000;

  /// Returns how often the traceback has occurred. If that is 1, the caller logs it.
  std::uint64_t add(std::string_view traceback, base::Duration now) {
    const std::uint64_t key = key_of(traceback);
    if (counts_.size() >= kTracebacksMax && !counts_.contains(key)) counts_.clear();
    Count& count = counts_[key];
    if (count.occurrences == 0 || now - count.since >= kPeriod) count = {0, now};
    return ++count.occurrences;
  }
  bool contains(std::string_view traceback) const { return counts_.contains(key_of(traceback)); }

 private:
  struct Count {
    std::uint64_t occurrences = 0;
    base::Duration since{};
  };

  /// The worker protocol defines these forms.
  static bool is_frame(std::string_view line) {
    const auto has = [line](std::string_view part) { return line.find(part) != line.npos; };
    return line.starts_with(' ') && (has(" at ") || has(" File \""));
  }

  static std::uint64_t key_of(std::string_view traceback) {
    std::string frames;
    for (std::string_view lines = traceback; !lines.empty();) {
      const auto [line, rest] = base::halves_of(lines, '\n');
      if (is_frame(line)) frames += line;
      lines = rest;
    }
    return base::text_hash(frames.empty() ? traceback : std::string_view(frames));
  }

  std::map<std::uint64_t, Count> counts_;
};

}  // namespace ovid::entities
