#pragma once

// The files of a test: Jepsen's history.edn and results.edn, and a report for a browser.

#include <span>
#include <string>

#include "maelstrom/test_run.hpp"

namespace ovid::maelstrom {

/// Maelstrom's: 0 valid, 1 invalid, 2 unknown, 255 if a node has failed.
int exit_status(const TestOptions& options, const TestResult& result);
/// Lines with the counts of operations and messages.
std::string summary_of(const TestResult& result);

std::string history_edn(const TestOptions& options, const TestResult& result);
std::string results_edn(const TestOptions& options, const TestResult& result, std::uint64_t seed);
/// A page without scripts. The text may be any bytes.
std::string report_html(const std::string& text, const TestResult& result,
                        const std::string& diagram_title,
                        std::span<const observe::AgentEvent> events);

}  // namespace ovid::maelstrom
