#pragma once
// A diagram in the formats of other programs.

#include <string>

#include "analysis/view/diagram.hpp"
#include "analysis/view/sequence.hpp"

namespace ovid::view {

/// A log with vector clocks as ShiViz reads it from a file (https://bestchai.bitbucket.io/shiviz/):
/// two lines on its form, then two lines for each event.
std::string shiviz_log_of(const Diagram& diagram);
std::string shiviz_log_of(const Sequence& sequence);

/// Chrome's trace event format in JSON, which Perfetto opens (https://ui.perfetto.dev): each node
/// or agent is a process, and messages are flows.
std::string chrome_trace_of(const Diagram& diagram);
std::string chrome_trace_of(const Sequence& sequence);

}  // namespace ovid::view
