#pragma once
// Ovid's own format of histories, JSON Lines: one object, one operation, one line. It is described
// in docs/testing/linearizability.md. The reader also takes Jepsen's events as JSON.

#include <string>
#include <string_view>
#include <vector>

#include "analysis/history/jepsen_events.hpp"
#include "analysis/history/operation.hpp"

namespace ovid::history {

/// The line of an operation, with its end. Bytes that are not UTF-8 become U+FFFD.
std::string write_line(const Operation& operation);

/// Reads a sequence or an array of objects. The first object decides whether they are Ovid's
/// operations or Jepsen's events; if `operations` is null, they are events. Throws ParseError.
void read_json(std::string_view text, std::vector<Operation>* operations, JepsenEvents& jepsen);

}  // namespace ovid::history
