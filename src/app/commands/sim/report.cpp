#include "app/commands/sim/report.hpp"

#include <cstdio>
#include <cstdlib>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include "app/commands/sim/workers.hpp"
#include "cli/results.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "os/files.hpp"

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
  else if (logs_)
    print_error(text + "\n");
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

void RunReport::warn(const std::string& text) {
  fields["warnings"].push_back(text);
  print_error("warning: " + text + "\n");
}

int RunReport::fail(const std::string& subject, const std::string& problem) {
  interpreter_ = nullptr;  // its traceback is that of another run
  fields["violation"] = problem;
  print_result(base::printable_lines((subject.empty() ? "" : subject + ": ") + problem + "\n"));
  return 1;
}

int RunReport::finish(int status) {
  if (interpreter_ && status == 1) print_result(base::printable_lines(interpreter_->traceback()));
  if (output_ < 0) return status;
  std::fflush(stdout);
  std::string text;
  read_file("/proc/self/fd/1", text);
  dup2(output_, STDOUT_FILENO);
  ::close(std::exchange(output_, -1));
  fields["result"] = status == 0 ? "passed" : status == 1 ? "failed" : "interrupted";
  fields["report"] = text;
  if (status != 2)
    print_result(fields.dump(2, ' ', true, nlohmann::json::error_handler_t::replace) + "\n");
  return status;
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
