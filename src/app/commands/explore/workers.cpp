#include "app/commands/explore/workers.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <exception>
#include <memory>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/results.hpp"
#include "os/files.hpp"

namespace ovid::app {
namespace {

constexpr int kWorkerPollMs = 100;
/// Counted, so that a suspended command accuses nobody. Longer than Python's own watchdog waits.
constexpr int kSilentPollsMax = 200;
constexpr int kInterruptedPollsMax = 10;

[[noreturn]] void throw_worker_error() {
  throw std::system_error(errno, std::generic_category(), "cannot start a worker process");
}

}  // namespace

Interruption::Interruption() {
  sigemptyset(&held_);
  sigaddset(&held_, SIGINT);
  sigaddset(&held_, SIGCHLD);
  std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, exit statuses are lost
  pthread_sigmask(SIG_BLOCK, &held_, &before_);
}

Interruption::~Interruption() {
  pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

bool Interruption::happened() {
  wait(0);
  return happened_;
}

void Interruption::wait(int milliseconds) {
  const timespec timeout{0, milliseconds * 1'000'000L};
  happened_ |= sigtimedwait(&held_, nullptr, &timeout) == SIGINT;
}

Workers::Workers(int count, explore::Language* language, const Job& job)
    : children_(static_cast<std::size_t>(count)) {
  void* const shared = mmap(nullptr, children_.size() * sizeof(WorkerCounters),
                            PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) throw_worker_error();
  counters_ = static_cast<WorkerCounters*>(shared);
  std::uninitialized_value_construct_n(counters_, count);
  for (int number = 0; number < count; ++number)
    start(children_[static_cast<std::size_t>(number)], language,
          [&] { return job(number, counters_[number]); });
}

void Workers::start(Child& child, explore::Language* language,
                    const std::function<std::string()>& job) {
  std::fflush(stdout);
  const int parent = getpid();
  child.output = memfd_create("ovid-explore", MFD_CLOEXEC);
  if (child.output < 0) throw_worker_error();
  child.pid = language ? language->fork_process() : fork();
  if (child.pid < 0) throw_worker_error();
  if (child.pid > 0) return;
  std::signal(SIGINT, SIG_IGN);
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
  try {
    const std::string output = job();
    _exit(write(child.output, output.data(), output.size()) == std::ssize(output) ? 0 : 1);
  } catch (const std::exception& error) {
    print_error(fmt::format("ovid: {}\n", error.what()));
  }
  _exit(1);
}

Workers::~Workers() {
  for (const Child& child : children_) {
    if (child.pid > 0 && kill(child.pid, SIGKILL) == 0) waitpid(child.pid, nullptr, 0);
    close(child.output);
  }
  munmap(counters_, children_.size() * sizeof(WorkerCounters));
}

std::vector<Workers::Result> Workers::wait(Interruption& interruption,
                                           const std::function<bool()>& go_on,
                                           const std::function<bool(const Result&)>& ends_all) {
  std::vector<Result> results(children_.size());
  bool stops = false;
  while (std::ranges::any_of(children_, [](const Child& each) { return each.pid > 0; })) {
    interruption.wait(kWorkerPollMs);
    const bool interrupted = interruption.happened();
    stops |= !go_on() || interrupted;
    for (std::size_t i = 0; i < children_.size(); ++i)
      if (children_[i].pid > 0 && reap(i, interrupted, results[i])) stops |= ends_all(results[i]);
    for (std::size_t i = 0; i < children_.size(); ++i) counters_[i].stop = stops;
  }
  return results;
}

bool Workers::reap(std::size_t worker, bool is_stopping, Result& result) {
  Child& child = children_[worker];
  const std::uint64_t progress = counters_[worker].steps + counters_[worker].polls;
  if (std::exchange(child.progress, progress) != progress) child.silent_polls = 0;
  const bool hangs = ++child.silent_polls > (is_stopping ? kInterruptedPollsMax : kSilentPollsMax);
  if (hangs) kill(child.pid, SIGKILL);
  int status = 0;
  if (waitpid(child.pid, &status, hangs ? 0 : WNOHANG) == 0) return false;
  child.pid = 0;
  if (hangs)
    result.problem = "a handler, a check or a workload does not return";
  else if (WIFSIGNALED(status))
    result.problem = fmt::format("the worker process was killed: {}", strsignal(WTERMSIG(status)));
  else if (WEXITSTATUS(status) != 0)
    result.problem = fmt::format("the worker process exited with status {}", WEXITSTATUS(status));
  else
    result.problem = read_file(fmt::format("/proc/self/fd/{}", child.output), result.output);
  return true;
}

std::uint64_t Workers::sum(std::atomic<std::uint64_t> WorkerCounters::*counter) const {
  std::uint64_t total = 0;
  for (std::size_t i = 0; i < children_.size(); ++i) total += counters_[i].*counter;
  return total;
}

}  // namespace ovid::app
