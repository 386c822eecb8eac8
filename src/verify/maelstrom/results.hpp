#pragma once

// The files of a test: Jepsen's history.edn and results.edn, and a report for a browser.

#include <span>
#include <string>

#include "verify/maelstrom/test_run.hpp"

namespace ovid::maelstrom {

/// Returns Maelstrom's exit status: 0 valid, 1 invalid, 2 unknown, 255 if a node has failed.
int exit_status(const TestOptions& options, const TestResult& result);
/// Returns lines with the counts of operations and messages.
std::string summary_of(const TestResult& result);

std::string history_edn(const TestOptions& options, const TestResult& result);
std::string results_edn(const TestOptions& options, const TestResult& result, std::uint64_t seed);
/// Returns an explanation if the events include a stale reply of seq-kv, and otherwise nothing.
std::string stale_reply_note(std::span<const observe::AgentEvent> events);
/// Returns an HTML page without scripts. `text` may contain any bytes.
std::string report_html(const std::string& text, const TestResult& result,
                        const std::string& diagram_title,
                        std::span<const observe::AgentEvent> events);

}  // namespace ovid::maelstrom
