#include "verify/exec/child.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <map>
#include <sstream>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/words.hpp"
#include "platform/os/child_process.hpp"
#include "platform/os/executables.hpp"
#include "platform/os/parent_death.hpp"

namespace ovid::exec {
namespace {

constexpr std::size_t kLineMibMax = 16;
constexpr std::size_t kBufferedMibMax = 64;  ///< of each stream
constexpr std::size_t kBufferedLinesMax = 100'000;
constexpr long kMemoryMibMax = 1024;  ///< resident, so a race detector's reservations are free
constexpr int kRaceExitStatus = 66;

[[noreturn]] void throw_start_error() {
  throw ProgramError(fmt::format("cannot start: {}", std::strerror(errno)));
}

/// Returns this process's environment without the variables that differ between shells. It also
/// disables the caches of Python and Java, which would make a first run differ from later ones.
std::vector<std::string> program_environment(const Program& program, bool is_virtual) {
  std::map<std::string, std::string> all;
  for (char** each = environ; *each; ++each) all.emplace(base::halves_of(*each, '='));
  for (const char* name : {"_", "PWD", "OLDPWD", "SHLVL", "OVID_TEST", "OVID_PYTHON"})
    all.erase(name);
  all["PYTHONDONTWRITEBYTECODE"] = "1";
  all["JAVA_TOOL_OPTIONS"] += " -XX:-UsePerfData";
  // .NET would leave pipes for a debugger in /tmp, and name them by the virtual process id.
  if (is_virtual) all.try_emplace("DOTNET_EnableDiagnostics", "0");
  // These options override the user's. Halting fails the test even if a wrapper hides the report.
  for (const char* name : {"GORACE", "TSAN_OPTIONS"})
    if (program.fails_on_races) all[name] += " halt_on_error=1 log_path=stderr";
  std::vector<std::string> texts;
  texts.reserve(all.size());
  for (const auto& [name, value] : all) texts.push_back(fmt::format("{}={}", name, value));
  return texts;
}

std::vector<int> open_descriptors() {
  std::vector<int> all;
  for (const auto& each : std::filesystem::directory_iterator("/proc/self/fd"))
    all.push_back(std::stoi(each.path().filename()));
  return all;
}

const char* scratch_root = nullptr;

/// This signal handler runs rm by a raw clone, because neither walking a directory nor the C
/// library's fork() is async-signal-safe.
void remove_scratch_root(int signal) {
  if (const int pid = static_cast<int>(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0)); pid > 0) {
    while (waitpid(pid, nullptr, 0) < 0 && errno == EINTR) continue;
  } else if (pid == 0) {
    execl("/bin/rm", "rm", "-rf", scratch_root, nullptr);
    _exit(1);
  }
  std::signal(signal, SIG_DFL);
  raise(signal);
}

}  // namespace

std::string proc_file(int pid, const std::string& name) {
  const int file = open(fmt::format("/proc/{}/{}", pid, name).c_str(), O_RDONLY | O_CLOEXEC);
  std::string text(4096, '\0');
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(0, read(file, text.data(), text.size()))));
  close(file);
  return text;
}

void check_memory(int pid) {
  long pages = 0;
  std::istringstream(proc_file(pid, "statm")) >> pages >> pages;
  if (pages * sysconf(_SC_PAGESIZE) > kMemoryMibMax << 20)
    throw limit_error(fmt::format("uses more memory than the limit of {} MiB", kMemoryMibMax));
  std::istringstream children(proc_file(pid, fmt::format("task/{}/children", pid)));
  for (int each = 0; children >> each;) check_memory(each);
}

ScratchDirectory::ScratchDirectory()
    : TemporaryDirectory(std::filesystem::absolute(
                             scratch_root ? scratch_root : std::filesystem::temp_directory_path()) /
                         "ovid-node-") {}

ScratchRoot::ScratchRoot() {
  scratch_root = directory_.path().c_str();
  for (const int each : {SIGINT, SIGTERM})
    if (std::signal(each, remove_scratch_root) == SIG_IGN) std::signal(each, SIG_IGN);
}

ScratchRoot::~ScratchRoot() {
  for (const int each : {SIGINT, SIGTERM})
    if (std::signal(each, SIG_DFL) == SIG_IGN) std::signal(each, SIG_IGN);
  scratch_root = nullptr;
}

Child::Pipe::Pipe() {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) throw_start_error();
  reader = ends[0];
  writer = ends[1];
}

Child::Pipe::~Pipe() {
  close(writer);
  close(reader);
}

Child::Child(const Program& program, const std::string& directory,
             const std::function<void()>& prepare) {
  std::vector<std::string> words{"/bin/sh", program.path};
  words.insert(words.end(), program.arguments.begin(), program.arguments.end());
  std::vector<std::string> variables = program_environment(program, prepare != nullptr);
  const std::vector<char*> arguments = app::exec_array(words);
  const std::vector<char*> environment = app::exec_array(variables);
  const bool is_script = !app::is_elf_file(program.path);
  const std::vector<int> inherited = open_descriptors();
  for (const int each : {input.writer, output.reader, errors.reader})
    fcntl(each, F_SETFL, O_NONBLOCK);
  pid_ = app::fork_child();
  if (pid_ < 0) throw_start_error();
  setpgid(pid_, pid_);
  if (pid_ > 0) return;
  app::kill_group_when_closed({parent_death_pipe_.reader, parent_death_pipe_.writer}, getpid());
  for (int number = 1; number < NSIG; ++number) std::signal(number, SIG_DFL);
  app::unblock_all_signals();
  for (const int each : inherited) fcntl(each, F_SETFD, FD_CLOEXEC);
  dup2(input.reader, STDIN_FILENO);
  dup2(output.writer, STDOUT_FILENO);
  dup2(errors.writer, STDERR_FILENO);
  if (chdir(directory.c_str()) == 0) {
    if (prepare) prepare();
    execve(arguments[1], &arguments[1], environment.data());
    if (errno == ENOEXEC && is_script) execve(arguments[0], arguments.data(), environment.data());
  }
  dprintf(STDERR_FILENO, "cannot run %s: %s\n", arguments[1], std::strerror(errno));
  _exit(127);
}

Child::~Child() {
  signal(SIGKILL);
  while (waitpid(-pid_, nullptr, __WALL) > 0 || errno == EINTR) continue;
}

void Child::signal(int number) const {
  if (!is_reaped_) kill(-pid_, number);
}

void Child::add_input(std::string_view text) {
  if ((unwritten_ += text).size() > kBufferedMibMax << 20)
    throw limit_error(
        fmt::format("has left more than {} MiB of its input unread", kBufferedMibMax));
}

bool Child::flush_input() {
  const ssize_t count =
      unwritten_.empty() ? 0 : write(input.writer, unwritten_.data(), unwritten_.size());
  if (count > 0) unwritten_.erase(0, static_cast<std::size_t>(count));
  return count > 0;
}

std::size_t Child::drain() {
  std::array<char, 65536> buffer;  // NOLINT(*-member-init)
  std::size_t total = 0;
  const auto take = [&](const Pipe& pipe) {
    const auto count = static_cast<std::size_t>(
        std::max<ssize_t>(0, read(pipe.reader, buffer.data(), buffer.size())));
    total += count;
    return std::string_view(buffer.data(), count);
  };
  if (lines.empty()) lines_bytes_ = 0;
  log += take(errors);
  for (std::string_view text = take(output); !text.empty();) {
    const std::size_t end = text.find('\n');
    if ((line_ += text.substr(0, end)).size() > kLineMibMax << 20)
      throw limit_error(fmt::format("wrote a line longer than the limit of {} MiB", kLineMibMax));
    if (end == std::string_view::npos) break;
    lines_bytes_ += lines.emplace_back(std::exchange(line_, {})).size();
    text.remove_prefix(end + 1);
  }
  if (lines.size() > kBufferedLinesMax || std::max(lines_bytes_, log.size()) > kBufferedMibMax
                                                                                   << 20)
    throw limit_error(fmt::format(
        "wrote more than {} messages or {} MiB without waiting; is there an endless loop?",
        kBufferedLinesMax, kBufferedMibMax));
  return total;
}

void Child::check_alive() {
  if (int status = 0; waitpid(pid_, &status, WNOHANG) == pid_) report_exit(status);
}

void Child::report_exit(int status) {
  signal(SIGKILL);
  is_reaped_ = true;  // The kernel may now reuse the process id.
  drain();
  if (WIFSIGNALED(status))
    throw ProgramError(fmt::format("crashed: {}", strsignal(WTERMSIG(status))));
  throw ProgramError(fmt::format(
      "exited with status {}{}", WEXITSTATUS(status),
      WEXITSTATUS(status) == kRaceExitStatus ? ", as a race detector does after a report" : ""));
}

}  // namespace ovid::exec
