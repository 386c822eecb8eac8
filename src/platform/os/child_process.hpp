#pragma once
// Starts and supervises child processes: the boxes of `ovid grid`, task workers, Graphviz,
// benchmark subjects.

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <unistd.h>

namespace ovid::app {

/// Works like fork(2), but the kernel kills the child when the calling thread exits, and the
/// child's exit status is kept even if this program inherited an ignored SIGCHLD.
pid_t fork_child();
/// Clears the signal mask, which a child inherits even across exec.
void unblock_all_signals();
/// For a child before its exec. Closes all descriptors above 3.
void keep_only_as_descriptor_3(int descriptor);
/// Returns the null-terminated array that execve(2) takes. It points into `strings`.
std::vector<char*> exec_array(std::vector<std::string>& strings);

/// The child is killed when this object is destroyed or the creating thread exits. It is reaped
/// only by the destructor, so its process id cannot be reused while the object exists.
class ChildProcess {
 public:
  static constexpr int kDevNull = -1;
  /// The descriptors are borrowed.
  struct Setup {
    int input = STDIN_FILENO;
    int output = STDOUT_FILENO;
    int error = STDERR_FILENO;
    bool own_session = false;  ///< Linux shares the CPU between sessions first: sched(7), autogroup
  };
  struct Exit {
    std::optional<int> status;  ///< nullopt: killed by a signal
    std::string text;           ///< "exit status 1", "killed by signal 9 (Killed)"
    int signal = 0;             ///< The signal that has killed it.
  };

  /// Forks and runs `body`, which may only prepare an exec if the caller has other threads. The
  /// child exits with 0 if `body` returns, and with 1 and a message if it throws. Throws
  /// std::system_error if fork(2) fails.
  ChildProcess(const Setup& setup, const std::function<void()>& body);
  ChildProcess(ChildProcess&& other) noexcept : pid_(std::exchange(other.pid_, -1)) {}
  ~ChildProcess();

  pid_t pid() const { return pid_; }
  void send_signal(int signal) const;
  /// Returns whether a signal such as SIGSTOP has suspended the child.
  bool is_stopped() const;
  Exit wait() const;
  /// nullopt if the child is still running after the timeout.
  std::optional<Exit> wait_for(std::chrono::nanoseconds timeout) const;

 private:
  pid_t pid_;
};

/// Replaces this process, or exits with 127 and a message. `arguments` begins with argv[0].
[[noreturn]] void exec_program(const std::string& path, std::vector<std::string> arguments);
/// Like exec_program, for this program. Under the Python package that is `$OVID_PYTHON -m ovid`.
[[noreturn]] void exec_self(std::vector<std::string> arguments);
/// The path of `name` in the directory of the running executable.
std::string program_beside(const std::string& name);
/// Searches PATH; empty if the program is not found.
std::string program_in_path(const std::string& name);

}  // namespace ovid::app
