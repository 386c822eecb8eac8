#include "app/commands/sim/workers.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <sstream>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "platform/os/child_process.hpp"
#include "platform/os/files.hpp"

/// Null without LeakSanitizer.
extern "C" [[gnu::weak]] void __lsan_do_leak_check();  // NOLINT(*-reserved-identifier,*-naming)

namespace ovid::app {
namespace {

constexpr const char* kWorkerVariable = "OVID_WORKER";
constexpr int kWorkerPollMs = 100;
/// The timeout for a hung worker counts polls instead of time, so that suspending the command does
/// not trigger it. It is longer than the timeout of Python's own watchdog.
constexpr int kSilentPollsMax = 200;
constexpr int kUrgentPollsMax = 10;
/// The workers get this long to finish their tasks, remove temporary files and save coverage.
constexpr int kWorkerExitMsMax = 3000;

struct ResultHeader {
  std::uint32_t bytes = 0;
  std::uint32_t is_problem = 0;
};

/// Only a worker sets this descriptor. It is global because a watchdog's thread may have to report.
int result_pipe = -1;

bool send_result(std::string text, bool is_problem) {
  const ResultHeader header{static_cast<std::uint32_t>(text.size()), is_problem};
  std::memcpy(text.insert(0, sizeof header, ' ').data(), &header, sizeof header);
  for (std::string_view left = text; !left.empty();) {
    const ssize_t count = ::write(result_pipe, left.data(), left.size());
    if (count < 0 && errno != EINTR) return false;
    if (count > 0) left.remove_prefix(static_cast<std::size_t>(count));
  }
  return true;
}

std::optional<Workers::Result> take_result(std::string& unread) {
  ResultHeader header;
  if (unread.size() < sizeof header) return std::nullopt;
  std::memcpy(&header, unread.data(), sizeof header);
  if (unread.size() < sizeof header + header.bytes) return std::nullopt;
  Workers::Result result;
  (header.is_problem ? result.problem : result.output) = unread.substr(sizeof header, header.bytes);
  unread.erase(0, sizeof header + header.bytes);
  return result;
}

std::string worker_exit_text(int status) {
  return WIFSIGNALED(status)
             ? fmt::format("the worker process was killed: {}", strsignal(WTERMSIG(status)))
             : fmt::format("the worker process exited with status {}", WEXITSTATUS(status));
}

}  // namespace

std::string Workers::assignment() {
  const char* const text = std::getenv(kWorkerVariable);
  return text ? std::string(text, std::strcspn(text, " ")) : "";
}

void Workers::abandon(const std::string& problem) {
  if (result_pipe < 0) return;
  send_result(problem, true);
  _exit(1);
}

Workers::Workers(Tasks tasks) : tasks_(std::move(tasks)) {
  if (const char* const given = std::getenv(kWorkerVariable);
      given && assignment() == tasks_.name) {
    std::size_t worker = 0, count = 0;
    int results = -1, counters = -1, errors = -1;
    std::istringstream(given + tasks_.name.size()) >> worker >> count >> results >> counters >>
        errors;
    unsetenv(kWorkerVariable);
    children_.resize(count);
    map_counters(counters);
    dup2(errors, STDERR_FILENO);
    fcntl(results, F_SETFD, FD_CLOEXEC);
    serve(worker, results);
  }
  children_.resize(std::min(tasks_.last, static_cast<std::uint64_t>(tasks_.jobs - 1)) + 1);
  const int counters = tasks_.interpreter ? memfd_create("ovid-workers", 0) : -1;
  map_counters(counters);
  std::fflush(stdout);
  for (std::size_t worker = 0; worker < children_.size(); ++worker) start(worker, counters);
  ::close(counters);
}

std::uint64_t Workers::beats() const {
  std::uint64_t sum = 0;
  for (std::size_t worker = 0; worker < children_.size(); ++worker) sum += counters_[worker].beats;
  return sum;
}

void Workers::map_counters(int file) {
  const std::size_t bytes = children_.size() * sizeof(WorkerCounters);
  void* const shared = mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                            MAP_SHARED | (tasks_.interpreter ? 0 : MAP_ANONYMOUS), file, 0);
  if (shared == MAP_FAILED || (file >= 0 && ftruncate(file, static_cast<off_t>(bytes)) != 0))
    throw std::system_error(errno, std::generic_category(), "cannot start a worker process");
  counters_ = static_cast<WorkerCounters*>(shared);
}

void Workers::start(std::size_t worker, int counters) {
  Child& child = children_[worker];
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
  child.results = ends[0];
  std::vector<std::string> command;
  const int errors = dup(STDERR_FILENO);
  if (tasks_.interpreter) {
    command = tasks_.interpreter->command();
    child.log = memfd_create("ovid-worker", MFD_CLOEXEC);
    setenv(kWorkerVariable,
           fmt::format("{} {} {} {} {} {}", tasks_.name, worker, children_.size(), ends[1],
                       counters, errors)
               .c_str(),
           1);
  }
  const std::vector<char*> arguments = exec_array(command);
  if (const int pid = fork_child(); pid != 0) {
    child.pid = std::max(pid, 0);
    unsetenv(kWorkerVariable);
    ::close(ends[1]);
    ::close(errors);
    return;
  }
  std::signal(SIGINT, SIG_IGN);
  unblock_all_signals();
  for (const Child& each : children_) ::close(each.results);
  if (command.empty()) serve(worker, ends[1]);
  fcntl(ends[1], F_SETFD, 0);
  dup2(::open("/dev/null", O_WRONLY | O_CLOEXEC), STDOUT_FILENO);
  dup2(child.log, STDERR_FILENO);  // the parent has shown the warnings about the file
  execv(arguments[0], arguments.data());
  _exit(1);
}

void Workers::serve(std::size_t worker, int results) {
  result_pipe = results;
  WorkerCounters& counters = counters_[worker];
  ++counters.beats;
  const auto run_all = [&] {
    for (std::uint64_t number = worker;; number += children_.size()) {
      std::string output = tasks_.run(number, counters);
      std::fflush(stdout);
      if (!send_result(std::move(output), false) || counters.stop ||
          tasks_.last - number < children_.size())
        return;
    }
  };
  try {
    tasks_.interpreter ? tasks_.interpreter->work(run_all) : run_all();
  } catch (const std::exception& error) {
    abandon(error.what());
  }
  if (__lsan_do_leak_check) __lsan_do_leak_check();
  _exit(0);
}

Workers::~Workers() {
  stop();
  for (const Child& child : children_) ::close(child.results);
  int patience_ms = kWorkerExitMsMax;
  for (const Child& child : children_) {
    while (child.pid > 0 && waitpid(child.pid, nullptr, WNOHANG) == 0) {
      if (--patience_ms < 0) ::kill(child.pid, SIGKILL);
      usleep(1000);
    }
    ::close(child.log);
  }
  munmap(counters_, children_.size() * sizeof(WorkerCounters));
}

void Workers::stop() {
  for (std::size_t i = 0; i < children_.size(); ++i) counters_[i].stop = true;
}

void Workers::cancel(bool is_urgent) {
  stop();
  is_urgent_ |= is_urgent;
  for (std::size_t i = 0; i < children_.size(); ++i) counters_[i].cancel = true;
}

std::optional<Workers::Result> Workers::next(const std::function<void()>& tick) {
  while (!std::ranges::all_of(children_, &Child::has_ended)) {
    const std::uint64_t number = number_++;
    const std::size_t worker = number % children_.size();
    Child& child = children_[worker];
    if (child.has_ended) continue;
    tick();
    std::optional<Result> result;
    if (child.pid > 0)
      result = receive(worker, tick);
    else if (number <= tasks_.last && !counters_[worker].stop)
      result = {.output = tasks_.run(number, counters_[worker])};
    // An agent may call exit(0).
    if (!result && number <= tasks_.last && !counters_[worker].stop)
      result = {.problem = worker_exit_text(0)};
    child.has_ended = !result || !result->problem.empty();
    if (!result) continue;
    result->number = std::min(number, tasks_.last);
    return result;
  }
  return std::nullopt;
}

std::optional<Workers::Result> Workers::receive(std::size_t worker,
                                                const std::function<void()>& tick) {
  Child& child = children_[worker];
  std::uint64_t beats = 0;
  for (int silent_polls = 0;;) {
    if (auto result = take_result(child.unread)) return result;
    if (pollfd readable{child.results, POLLIN, 0}; ::poll(&readable, 1, kWorkerPollMs) > 0) {
      std::array<char, 16384> buffer{};
      const ssize_t count = ::read(child.results, buffer.data(), buffer.size());
      if (count <= 0) break;
      child.unread.append(buffer.data(), static_cast<std::size_t>(count));
      continue;
    }
    tick();
    const std::uint64_t before = std::exchange(beats, counters_[worker].beats);
    if (!tasks_.beats || beats != before || (beats == 0 && !is_urgent_)) silent_polls = 0;
    if (++silent_polls <= (is_urgent_ ? kUrgentPollsMax : kSilentPollsMax)) continue;
    ::kill(child.pid, SIGKILL);
    return Result{.problem = "a handler, a check or a workload does not return"};
  }
  int status = 0;
  waitpid(std::exchange(child.pid, 0), &status, 0);
  if (status == 0) return std::nullopt;
  Result result{.problem = worker_exit_text(status)};
  if (counters_[worker].beats == 0)
    read_file(fmt::format("/proc/self/fd/{}", child.log), result.problem += "\n");
  return result;
}

int default_jobs() {
  cpu_set_t cores;
  return sched_getaffinity(0, sizeof cores, &cores) == 0 ? std::min(CPU_COUNT(&cores), 256) : 2;
}

}  // namespace ovid::app
