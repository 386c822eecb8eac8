#include "app/commands/grid/box_process.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kReadBytes = std::size_t{64} << 10;
constexpr std::chrono::milliseconds kTypingMax{1000};

/// A pipe whose ends close with the program. One end does not block: the reader's, if `reads`.
std::array<int, 2> make_pipe(bool reads) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0)
    throw base::CannotStart(fmt::format("no pipe for a box: {}", std::strerror(errno)));
  fcntl(ends[reads ? 0 : 1], F_SETFL, O_NONBLOCK);
  return ends;
}

/// In the new process. Linux divides the processors between sessions first (sched(7), autogroup),
/// so each box has its own, as if somebody had started it alone.
[[noreturn]] void become(const std::vector<std::string>& command, pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
  setsid();
  std::vector<char*> words;
  // execv takes char* and does not write.
  for (const std::string& word : command) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  execv("/proc/self/exe", words.data());
  _exit(127);
}

}  // namespace

BoxProcess::~BoxProcess() {
  if (runs()) {
    send_signal(SIGKILL);
    reap();
  }
  end_input();
  close_outputs();
}

void BoxProcess::start(const std::vector<std::string>& more) {
  std::vector<std::string> command = command_;
  command.insert(command.end(), more.begin(), more.end());
  end_input();
  close_outputs();
  const auto input = make_pipe(false);
  const auto results = make_pipe(true);
  const auto log = make_pipe(true);
  const pid_t parent = getpid();
  process_ = fork();
  if (process_ == 0) {
    dup2(input[0], STDIN_FILENO);
    dup2(results[1], STDOUT_FILENO);
    dup2(log[1], STDERR_FILENO);
    become(command, parent);
  }
  const int error = errno;
  for (const int each : {input[0], results[1], log[1]}) close(each);
  input_ = input[1];
  outputs_ = {results[0], log[0]};
  if (process_ < 0)
    throw base::CannotStart(fmt::format("no process for a box: {}", std::strerror(error)));
}

bool BoxProcess::type(std::string_view line) {
  std::string text(line);
  text += '\n';
  for (std::string_view left = text; !left.empty();) {
    pollfd item{input_, POLLOUT, 0};
    if (input_ < 0 || poll(&item, 1, static_cast<int>(kTypingMax.count())) <= 0) return false;
    const ssize_t count = write(input_, left.data(), left.size());
    if (count > 0) left.remove_prefix(static_cast<std::size_t>(count));
    if (count < 0 && errno != EINTR && errno != EAGAIN) return false;
  }
  return true;
}

void BoxProcess::end_input() {
  if (input_ >= 0) close(std::exchange(input_, -1));
}

void BoxProcess::close_outputs() {
  for (int& each : outputs_)
    if (each >= 0) close(std::exchange(each, -1));
}

std::string BoxProcess::take_lines(Output of) {
  int& descriptor = outputs_[static_cast<std::size_t>(of)];
  std::string& begun = begun_[static_cast<std::size_t>(of)];
  std::string piece(kReadBytes, '\0');
  while (descriptor >= 0) {
    const ssize_t count = read(descriptor, piece.data(), piece.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EAGAIN) break;
    if (count <= 0) {
      close(std::exchange(descriptor, -1));
      if (!begun.empty() && begun.back() != '\n') begun += '\n';
      break;
    }
    begun.append(piece, 0, static_cast<std::size_t>(count));
  }
  const std::size_t whole = begun.rfind('\n') + 1;  // 0 if there is none
  std::string lines = begun.substr(0, whole);
  begun.erase(0, whole);
  return lines;
}

void BoxProcess::send_signal(int signal) const {
  if (runs()) kill(process_, signal);
}

bool BoxProcess::ends_within(std::chrono::nanoseconds time) const {
  // The declaration in sys/pidfd.h of glibc 2.36 is of no use in C++.
  const auto process = static_cast<int>(syscall(SYS_pidfd_open, process_, 0));
  if (process < 0) return false;
  pollfd ended{process, POLLIN, 0};
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  const int count = poll(&ended, 1, static_cast<int>(std::max<std::int64_t>(ms, 0)));
  close(process);
  return count > 0;
}

BoxProcess::End BoxProcess::reap() {
  int status = 0;
  while (waitpid(process_, &status, 0) < 0 && errno == EINTR) {
  }
  process_ = -1;
  if (WIFEXITED(status))
    return {fmt::format("exit status {}", WEXITSTATUS(status)), WEXITSTATUS(status) != 0};
  return {fmt::format("killed by signal {} ({})", WTERMSIG(status), strsignal(WTERMSIG(status)))};
}

}  // namespace ovid::app
