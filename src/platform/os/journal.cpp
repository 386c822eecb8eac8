#include "platform/os/journal.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

// The journal also begins a new entry after a NUL, and after LineMax, which defaults to 48 KiB.
constexpr std::string_view kJournalLineEnds{"\n\0", 2};
constexpr std::size_t kJournalLineBytesMax = std::size_t{32} << 10;

}  // namespace

bool is_journal(int descriptor) {
  const char* const stream = std::getenv("JOURNAL_STREAM");
  struct stat status {};
  return stream != nullptr && fstat(descriptor, &status) == 0 &&
         fmt::format("{}:{}", status.st_dev, status.st_ino) == stream;
}

std::string_view journal_prefix(base::Severity severity) {
  switch (severity) {
    case base::Severity::Trace:
    case base::Severity::Debug:
      return "<7>";
    case base::Severity::Info:
      return "<6>";
    case base::Severity::Warning:
      return "<4>";
    case base::Severity::Error:
      return "<3>";
  }
  return {};
}

std::string journal_lines(base::Severity severity, std::string_view text) {
  std::string lines;
  while (!text.empty()) {
    const std::size_t end = text.find_first_of(kJournalLineEnds);
    const std::size_t size = std::min(end, base::character_boundary(text, kJournalLineBytesMax));
    lines.append(journal_prefix(severity)).append(text.substr(0, size)).push_back('\n');
    text.remove_prefix(size == end ? size + 1 : size);
  }
  return lines;
}

void print_diagnostic(base::Severity severity, std::string_view text) {
  std::string lines = base::printable_lines(text);
  if (is_journal(STDERR_FILENO)) lines = journal_lines(severity, lines);
  std::fputs(lines.c_str(), stderr);
}

}  // namespace ovid::app
