#pragma once
// Extracts the events from Jepsen's log or from its history.txt, which lacks the logger's prefix:
//
//   INFO [2024-05-01 10:00:00,000] jepsen worker 3 - jepsen.print 3 :invoke :cas [1 2]

#include <string_view>

#include "analysis/history/jepsen_events.hpp"

namespace ovid::history {

/// Skips unrelated lines. Throws ParseError for a line that starts like an event but is malformed.
void read_jepsen_log(std::string_view text, JepsenEvents& jepsen);

}  // namespace ovid::history
