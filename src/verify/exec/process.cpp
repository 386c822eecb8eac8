#include "verify/exec/process.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/personality.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#ifdef __x86_64__
#include "platform/os/executables.hpp"
#include "verify/exec/scheduler.hpp"
#endif

namespace ovid::exec {
namespace {

constexpr std::size_t kLogEndBytes = 16384;
constexpr std::size_t kLogEndLines = 20;
constexpr std::size_t kLogLineBytesMax = 300;
constexpr std::uint64_t kRunsPerMemoryCheck = 64;
constexpr std::uint64_t kSpinningClockWaits = 500;
constexpr std::size_t kRaceReportLines = 60;

std::vector<std::string> shortened_lines(std::string_view text) {
  std::vector<std::string> lines;
  for (; !text.empty(); text = base::halves_of(text, '\n').second)
    lines.emplace_back(base::truncated(base::halves_of(text, '\n').first, kLogLineBytesMax));
  return lines;
}

}  // namespace

#ifndef __x86_64__
class Scheduler {
 public:
  Scheduler(const Program& /*program*/, const std::string& /*directory*/, std::uint64_t /*seed*/) {
    throw ProgramError("needs an x86-64 processor");
  }
  std::optional<base::Duration> run(base::Duration /*now*/) { return std::nullopt; }
  bool has_race_detector() const { return false; }

  std::shared_ptr<Child> child;
  std::vector<std::string> refused;
  std::uint64_t clock_waits = 0;
  bool has_counted_processors = false;
};
#endif

Process::Process(const Program& program, const std::string& directory,
                 std::optional<std::uint64_t> seed)
    : program_(program) {
  if (seed) scheduler_ = std::make_shared<Scheduler>(program, directory, *seed);
  child_ = seed ? scheduler_->child : std::make_shared<Child>(program, directory);
}

Process::~Process() = default;

Process::Output Process::run(base::Duration now, std::string_view input) {
  base::check(!has_failed_, "a program that has failed does not run again");
  Output output;
  try {
    child_->add_input(input);
    if (++runs_ % kRunsPerMemoryCheck == 0) check_memory(child_->pid());
    if (scheduler_) {
      output.deadline = scheduler_->run(now);
    } else {
      child_->flush_input();
      child_->drain();
      child_->check_alive();
    }
  } catch (const ProgramError& error) {
    output.failure = error;
  }
  output.lines = std::exchange(child_->lines, {});
  if (scheduler_ && !output.lines.empty()) {
    scheduler_->clock_waits = 0;
    if (!has_written_) has_race_detector_ = scheduler_->has_race_detector();
  }
  has_written_ |= !output.lines.empty();
  output.log = std::exchange(child_->log, {});
  examine_log(output);
  has_failed_ = output.failure.has_value();
  return output;
}

void Process::examine_log(Output& output) {
  if ((log_end_ += output.log).size() > 2 * kLogEndBytes)
    log_end_.erase(0, log_end_.size() - kLogEndBytes);
  if (program_.fails_on_races) race_report_.scan(output.log);
  if (race_report_.is_complete() || (race_report_.has_begun() && output.failure))
    output.failure = ProgramError("was stopped by its race detector: " + race_report_.kind());
}

std::string Process::refusals() const {
  if (!scheduler_ || scheduler_->refused.empty()) return {};
  return fmt::format("called {}, which virtual time cannot simulate; try --real-time",
                     fmt::join(scheduler_->refused, " and "));
}

std::string Process::possible_causes() const {
  std::string text = refusals().empty() ? "" : "  It " + refusals() + ".\n";
  if (!has_written_ && app::needs_shell(program_.path))
    text +=
        "  /bin/sh ran it, because it lacks a first line such as #!/usr/bin/env python3, or has a "
        "byte order mark before that.\n";
  if (scheduler_ && scheduler_->has_counted_processors && !has_failed_)
    text +=
        "  It sees a single processor. With one worker for each processor, a blocking call starves "
        "all other tasks; configure more workers, or try --real-time.\n";
  if (scheduler_ && scheduler_->clock_waits > kSpinningClockWaits)
    text += "  It keeps reading the clock without waiting, and may be in an endless loop.\n";
  if (!child_->unfinished_line().empty())
    text += fmt::format("  Its output ends without a newline: {}\n",
                        base::truncated(child_->unfinished_line(), kLogLineBytesMax));
  if (log_end_.find("ovid-node-") != std::string::npos ||
      log_end_.find("o such file") != std::string::npos)
    text += "  A node under test starts in an empty directory, so it needs absolute paths.\n";
  return text;
}

std::string Process::diagnosis() const {
  if (race_report_.has_begun()) {
    std::vector<std::string> lines = shortened_lines(race_report_.text());
    if (lines.size() > kRaceReportLines) {
      lines.resize(kRaceReportLines);
      lines.emplace_back("...");
    }
    return fmt::format("    {}", fmt::join(lines, "\n    "));
  }
  std::vector<std::string> lines = shortened_lines(log_end_);
  if (lines.size() > kLogEndLines) lines.erase(lines.begin(), lines.end() - kLogEndLines);
  const std::string text = possible_causes();
  if (lines.empty()) return text + "  Its standard error is empty.";
  return fmt::format("{}  The end of its standard error:\n    {}", text,
                     fmt::join(lines, "\n    "));
}

std::string virtual_time_obstacle() try {
  const std::string end = Process({"/bin/sh", {"-c", "exit 7"}}, "/", 1)
                              .run({}, {})
                              .failure.value_or(ProgramError("hangs"))
                              .what();
  return end == "exited with status 7" ? "" : "virtual time does not work here: a shell " + end;
} catch (const ProgramError& error) {
  return fmt::format("virtual time {}", error.what());
}

bool randomizes_addresses() {
  const auto before = static_cast<unsigned>(personality(0xffffffff));
  const bool is_refused = personality(before | ADDR_NO_RANDOMIZE) < 0;
  personality(before);
  return is_refused;
}

}  // namespace ovid::exec
