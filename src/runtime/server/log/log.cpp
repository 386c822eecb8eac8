#include "runtime/server/log/log.hpp"

#include <algorithm>
#include <variant>

#include <unistd.h>

namespace ovid::app {

Log::Log(base::NodeId self, const Options& options)
    : self_(self), options_(options), writer_(STDERR_FILENO, options.format, self) {}

void Log::read(const observe::Event& event) {
  const base::Severity lowest = std::holds_alternative<observe::AgentNote>(event)
                                    ? std::min(options_.severity, options_.agents)
                                    : options_.severity;
  if (observe::severity_of(event) < lowest || !observe::is_worth_a_line(event)) return;
  write(event);
  if (const auto advice = flaps_.advice_after(event, "--silence-ms")) write(*advice);
}

void Log::write(const observe::Event& event) {
  LineBuffer line;
  append_line(line, options_.format, self_, event, names_);
  writer_.push({line.data(), line.size()}, observe::severity_of(event));
}

Log::Options log_beside_chat(Log::Options log) {
  if (isatty(STDERR_FILENO) != 0) log.severity = base::Severity::Error;
  return log;
}

}  // namespace ovid::app
