#include "exec/process.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/personality.h>

#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#ifdef __x86_64__
#include "exec/scheduler.hpp"
#endif

namespace ovid::exec {
namespace {

constexpr std::size_t kLogEndBytes = 16384;
constexpr std::size_t kLogEndLines = 20;
constexpr std::size_t kLogLineBytesMax = 300;
constexpr std::uint64_t kRunsPerMemoryCheck = 64;
constexpr std::uint64_t kSpinningClockWaits = 500;

}  // namespace

#ifndef __x86_64__
class Scheduler {
 public:
  Scheduler(const Program& /*program*/, const std::string& /*directory*/, std::uint64_t /*seed*/) {
    throw ProgramError("needs an x86-64 processor");
  }
  std::optional<base::Duration> run(base::Duration /*now*/) { return std::nullopt; }

  std::shared_ptr<Child> child;
  std::vector<std::string> refused;
  std::uint64_t clock_waits = 0;
};
#endif

Process::Process(const Program& program, const std::string& directory,
                 std::optional<std::uint64_t> seed) {
  if (seed) scheduler_ = std::make_shared<Scheduler>(program, directory, *seed);
  child_ = seed ? scheduler_->child : std::make_shared<Child>(program, directory);
}

Process::~Process() = default;

Process::Output Process::run(base::Duration now, std::string_view input) {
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
  if (scheduler_ && !output.lines.empty()) scheduler_->clock_waits = 0;
  output.log = std::exchange(child_->log, {});
  if ((log_end_ += output.log).size() > 2 * kLogEndBytes)
    log_end_.erase(0, log_end_.size() - kLogEndBytes);
  return output;
}

std::string Process::refusals() const {
  if (!scheduler_ || scheduler_->refused.empty()) return {};
  return fmt::format("called {}, which virtual time cannot simulate; try --real-time",
                     fmt::join(scheduler_->refused, " and "));
}

std::string Process::diagnosis() const {
  std::vector<std::string> lines;
  for (std::string_view left = log_end_; !left.empty(); left = base::halves_of(left, '\n').second)
    lines.emplace_back(base::truncated(base::halves_of(left, '\n').first, kLogLineBytesMax));
  if (lines.size() > kLogEndLines) lines.erase(lines.begin(), lines.end() - kLogEndLines);
  std::string text = refusals().empty() ? "" : "  It " + refusals() + ".\n";
  if (scheduler_ && scheduler_->clock_waits > kSpinningClockWaits)
    text += "  It keeps reading the clock without waiting, and may be in an endless loop.\n";
  if (!child_->unfinished_line().empty())
    text += fmt::format("  Its output ends without a newline: {}\n",
                        base::truncated(child_->unfinished_line(), kLogLineBytesMax));
  if (log_end_.find("ovid-node-") != std::string::npos ||
      log_end_.find("o such file") != std::string::npos)
    text += "  A node under test starts in an empty directory, so it needs absolute paths.\n";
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
