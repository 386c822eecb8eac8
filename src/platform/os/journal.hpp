#pragma once
// Gives lines their priority in systemd's journal, which reads it from a prefix such as "<4>". See
// SyslogLevelPrefix and $JOURNAL_STREAM in systemd.exec(5).

#include <string>
#include <string_view>

#include "ovid/base/severity.hpp"

namespace ovid::app {

/// Returns false for a stream that was redirected, even if $JOURNAL_STREAM is still set.
bool is_journal(int descriptor);

std::string_view journal_prefix(base::Severity severity);

/// Returns the text as complete lines that each have the prefix, so that no part of the text can
/// choose its own priority.
std::string journal_lines(base::Severity severity, std::string_view text);

/// Writes lines to standard error, and escapes their control characters. Only the journal shows the
/// severity. Code that runs in a unit uses this function where it has no log.
void print_diagnostic(base::Severity severity, std::string_view text);

}  // namespace ovid::app
