#pragma once

// Starts a program in its own process group, with non-blocking pipes to its standard streams.

#include <cstddef>
#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "platform/os/temporary.hpp"

namespace ovid::exec {

struct Program {
  std::string path;  ///< absolute
  std::vector<std::string> arguments{};
  bool fails_on_races = true;  ///< The first report of a race detector ends the program.
};

/// The message is a predicate, such as "exited with status 1"; the caller adds the program's name.
class ProgramError : public std::runtime_error {
 public:
  explicit ProgramError(const std::string& text, bool over_limit = false)
      : std::runtime_error(text), is_over_limit(over_limit) {}

  bool is_over_limit;  ///< The program exceeded a limit of time, memory or messages.
};

inline ProgramError limit_error(const std::string& text) {
  return ProgramError(text, true);
}

/// Throws ProgramError if the process or one of its descendants exceeds the memory limit.
void check_memory(int pid);
/// Returns up to 4 KiB of /proc/PID/NAME, or an empty string if the file cannot be read.
std::string proc_file(int pid, const std::string& name);

/// The working directory of a node under test. It lies within the ScratchRoot, if there is one.
class ScratchDirectory : public app::TemporaryDirectory {
 public:
  /// Throws std::system_error.
  ScratchDirectory();
};

/// The parent of all scratch directories that are created during its lifetime, including those of
/// forked workers. SIGINT and SIGTERM remove it.
class ScratchRoot {
 public:
  ScratchRoot();
  ~ScratchRoot();

 private:
  ScratchDirectory directory_;
};

/// Owns the program's process group, which the kernel kills however this process ends. Any member
/// function may throw ProgramError.
class Child {
 public:
  struct Pipe {
    Pipe();
    ~Pipe();
    Pipe(const Pipe&) = delete;

    int reader = -1;
    int writer = -1;
  };

  /// `prepare`, which sets up virtual time, runs between fork and exec.
  Child(const Program& program, const std::string& directory,
        const std::function<void()>& prepare = nullptr);
  ~Child();

  int pid() const { return pid_; }
  void signal(int number) const;
  void add_input(std::string_view text);
  /// Writes as much buffered input as the pipe takes, and returns whether it wrote any.
  bool flush_input();
  /// Reads standard output into `lines` and standard error into `log`. Returns the bytes read.
  std::size_t drain();
  void check_alive();
  /// Kills the rest of the group, and throws a ProgramError that describes this status of waitpid.
  [[noreturn]] void report_exit(int status);
  const std::string& unfinished_line() const { return line_; }

  const Pipe input, output, errors;
  std::vector<std::string> lines;
  std::string log;

 private:
  const Pipe parent_death_pipe_;
  int pid_ = 0;
  bool is_reaped_ = false;
  std::string unwritten_;
  std::string line_;
  std::size_t lines_bytes_ = 0;
};

}  // namespace ovid::exec
