#include "platform/os/child_process.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "platform/disk/folder.hpp"

namespace ovid::app {
namespace {

void redirect_standard_streams(std::array<int, 3> sources) {
  disk::Descriptor null(open("/dev/null", O_RDWR));
  // If the parent's standard streams are closed, a source may itself be 0, 1 or 2.
  for (int& source : sources) source = fcntl(source < 0 ? null.number() : source, F_DUPFD, 3);
  null = {};
  int stream = 0;
  for (const int source : sources) dup2(disk::Descriptor(source).number(), stream++);
}

/// si_pid is 0 if the child is running.
siginfo_t child_state(pid_t pid, int flags) {
  siginfo_t state{};
  while (waitid(P_PID, static_cast<id_t>(pid), &state, WEXITED | flags) != 0 && errno == EINTR) {
  }
  return state;
}

}  // namespace

pid_t fork_child() {
  std::signal(SIGCHLD, SIG_DFL);
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);  // The parent died before prctl took effect.
  return 0;
}

void unblock_all_signals() {
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

void keep_only_as_descriptor_3(int descriptor) {
  constexpr long kCloseRange = 436;  // of Linux 5.9, which older headers lack
  dup2(descriptor, 3);
  fcntl(3, F_SETFD, 0);
  if (syscall(kCloseRange, 4U, ~0U, 0U) == 0) return;
  for (long each = std::min(sysconf(_SC_OPEN_MAX), 1L << 20); --each > 3;)
    close(static_cast<int>(each));
}

std::vector<char*> exec_array(std::vector<std::string>& strings) {
  std::vector<char*> pointers(strings.size() + 1, nullptr);
  for (std::size_t i = 0; i < strings.size(); ++i) pointers[i] = strings[i].data();
  return pointers;
}

ChildProcess::ChildProcess(const Setup& setup, const std::function<void()>& body)
    : pid_(fork_child()) {
  if (pid_ < 0) disk::fail("start a process");
  if (pid_ > 0) return;
  if (setup.own_session) setsid();
  redirect_standard_streams({setup.input, setup.output, setup.error});
  try {
    body();
  } catch (const std::exception& error) {
    dprintf(STDERR_FILENO, "%s\n", error.what());
    _exit(1);
  }
  _exit(0);
}

ChildProcess::~ChildProcess() {
  send_signal(SIGKILL);
  if (pid_ > 0) child_state(pid_, 0);
}

void ChildProcess::send_signal(int signal) const {
  if (pid_ > 0) kill(pid_, signal);
}

bool ChildProcess::is_stopped() const {
  return child_state(pid_, WSTOPPED | WNOWAIT | WNOHANG).si_code == CLD_STOPPED;
}

ChildProcess::Exit ChildProcess::wait() const {
  const siginfo_t state = child_state(pid_, WNOWAIT);
  const int status = state.si_status;
  if (state.si_code == CLD_EXITED) return {status, fmt::format("exit status {}", status)};
  return {std::nullopt, fmt::format("killed by signal {} ({})", status, strsignal(status)), status};
}

std::optional<ChildProcess::Exit> ChildProcess::wait_for(std::chrono::nanoseconds timeout) const {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (child_state(pid_, WNOWAIT | WNOHANG).si_pid == 0) {
    if (std::chrono::steady_clock::now() >= deadline) return std::nullopt;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return wait();
}

void exec_program(const std::string& path, std::vector<std::string> arguments) {
  execv(path.c_str(), exec_array(arguments).data());
  dprintf(STDERR_FILENO, "%s cannot be run: %s\n", path.c_str(), std::strerror(errno));
  _exit(127);
}

void exec_self(std::vector<std::string> arguments) {
  const char* const python = std::getenv("OVID_PYTHON");
  std::error_code error;
  if (!python || !std::filesystem::equivalent(python, "/proc/self/exe", error))
    exec_program("/proc/self/exe", arguments);
  arguments.front() = "ovid";
  arguments.insert(arguments.begin(), {python, "-P", "-m"});
  exec_program(python, arguments);
}

std::string program_beside(const std::string& name) {
  return std::filesystem::read_symlink("/proc/self/exe").replace_filename(name).string();
}

std::string program_in_path(const std::string& name) {
  const char* const path = std::getenv("PATH");
  std::istringstream folders(path ? path : "");
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::string program = std::filesystem::path(folder) / name;
    if (!folder.empty() && access(program.c_str(), X_OK) == 0) return program;
  }
  return "";
}

}  // namespace ovid::app
