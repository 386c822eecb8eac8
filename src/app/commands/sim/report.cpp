#include "app/commands/sim/report.hpp"

#include <array>
#include <cstdio>
#include <cstdlib>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include "app/commands/sim/workers.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {
namespace {

/// Global, because a watchdog's thread may have to finish it.
RunReport* current_report = nullptr;

int progress_terminal() {
  if (isatty(STDERR_FILENO) != 0) return fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
  return std::getenv("OVID_TEST") ? ::open("/dev/tty", O_WRONLY | O_CLOEXEC) : -1;
}

}  // namespace

ProgressLine::ProgressLine(bool logs) : logs_(logs), terminal_(progress_terminal()) {}

ProgressLine::~ProgressLine() {
  if (terminal_ < 0) return;
  dprintf(terminal_, "\x1b[K");
  ::close(terminal_);
}

void ProgressLine::show(const std::string& text) {
  if (since_shown_.seconds() < (terminal_ >= 0 ? 0.2 : 5)) return;
  since_shown_ = {};
  if (terminal_ >= 0)
    dprintf(terminal_, "\x1b[K%s%s", text.c_str(), std::string(text.size(), '\b').c_str());
  else if (const char* prefix = std::getenv("OVID_PROGRESS_PREFIX"); logs_)
    print_error((prefix ? prefix : "") + text + "\n");
}

base::Finding no_replies_warning() {
  return base::warning("no-replies",
                       "no request got a reply; check the return routes and the workload");
}

RunReport::RunReport(bool as_json, const Interpreter* interpreter) : interpreter_(interpreter) {
  if (as_json && Workers::assignment().empty()) {
    output_ = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    const int captured = memfd_create("ovid-report", MFD_CLOEXEC);
    if (output_ < 0 || dup2(captured, STDOUT_FILENO) < 0)
      throw base::CannotStart("--json: cannot redirect standard output");
    ::close(captured);
  }
  current_report = this;
}

RunReport::~RunReport() {
  current_report = nullptr;
}

void RunReport::add(const base::Finding& finding) {
  constexpr std::array kSeverities{"error", "unknown", "warning"};
  nlohmann::json& added = fields["findings"].emplace_back();
  added = {{"kind", finding.kind},
           {"severity", kSeverities.at(static_cast<std::size_t>(finding.severity))},
           {"text", finding.text}};
  if (!finding.details.empty()) added["details"] = finding.details;
  if (finding.severity == base::Finding::Severity::Warning)
    fields["warnings"].push_back(finding.full_text());
  if (finding.severity == base::Finding::Severity::Error) fields["violation"] = finding.full_text();
}

void RunReport::warn(const base::Finding& warning) {
  add(warning);
  print_error("warning: " + warning.full_text() + "\n");
}

void RunReport::warn_of_programs(const AgentKinds& kinds) {
  if (Workers::assignment().empty())
    for (const base::Finding& each : workers::program_warnings(kinds)) warn(each);
}

int RunReport::fail(const std::string& subject, const std::string& problem) {
  interpreter_ = nullptr;  // its traceback is that of another run
  traceback_.clear();
  add({"run-failure", base::Finding::Severity::Error, problem});
  print_result(base::printable_lines((subject.empty() ? "" : subject + ": ") + problem + "\n"));
  return 1;
}

int RunReport::finish(int status) {
  if (interpreter_ && status == 1) print_result(base::printable_lines(interpreter_->traceback()));
  if (status == 1) print_result(base::printable_lines(traceback_));
  if (status != 2)
    finish_as(status == 0 ? "passed" : status == 1 ? "failed" : "interrupted");
  else if (output_ >= 0)
    end_capture();
  return status;
}

void RunReport::finish_as(const char* result) {
  if (output_ < 0) return;
  fields["result"] = result;
  fields["report"] = end_capture();
  print_result(fields.dump(2, ' ', true, nlohmann::json::error_handler_t::replace) + "\n");
}

std::string RunReport::end_capture() {
  std::fflush(stdout);
  std::string text;
  read_file("/proc/self/fd/1", text);
  dup2(output_, STDOUT_FILENO);
  ::close(std::exchange(output_, -1));
  return text;
}

void RunReport::set_traceback(const std::string& text) {
  if (current_report)
    current_report->traceback_ = text.empty() || text.ends_with('\n') ? text : text + '\n';
}

void RunReport::give_up(const std::string& problem) {
  Workers::abandon(problem);
  std::optional<RunReport> plain;
  RunReport& report = current_report ? *current_report : plain.emplace(false, nullptr);
  report.fail(report.fields.contains("seed") ? "seed " + report.fields["seed"].dump() : "",
              problem);
  std::_Exit(with_results_written(report.finish(1)));
}

}  // namespace ovid::app
