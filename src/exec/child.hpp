#pragma once

// A program's process group and its three pipes. Nothing here waits for the program.

#include <cstddef>
#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::exec {

struct Program {
  std::string path;  ///< absolute
  std::vector<std::string> arguments{};
};

/// Its text lacks the subject: "exited with status 1".
class ProgramError : public std::runtime_error {
 public:
  explicit ProgramError(const std::string& text, bool over_limit = false)
      : std::runtime_error(text), is_over_limit(over_limit) {}

  bool is_over_limit;  ///< of time, memory or messages
};

inline ProgramError limit_error(const std::string& text) {
  return ProgramError(text, true);
}

/// Why the file cannot run, without the subject; empty if nothing is known against it.
std::string obstacle_to_running(const std::string& path);
/// Throws ProgramError if the process is above the limit.
void check_memory(int pid);
/// The start of /proc/PID/NAME; empty if it cannot be read.
std::string proc_file(int pid, const std::string& name);

/// A new directory for temporary files, which is removed with all that it holds.
class ScratchDirectory {
 public:
  /// Throws std::system_error.
  ScratchDirectory();
  ~ScratchDirectory();
  ScratchDirectory(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

/// Holds all later scratch directories, also those of forked workers. SIGINT and SIGTERM remove it.
class ScratchRoot {
 public:
  ScratchRoot();
  ~ScratchRoot();

 private:
  ScratchDirectory directory_;
};

/// The kernel kills the group when this process ends, in whatever way. Members throw ProgramError.
class Child {
 public:
  struct Pipe {
    Pipe();
    ~Pipe();
    Pipe(const Pipe&) = delete;

    int reader = -1;
    int writer = -1;
  };

  /// `prepare` runs between fork and exec.
  Child(const Program& program, const std::string& directory,
        const std::function<void()>& prepare = nullptr);
  ~Child();

  int pid() const { return pid_; }
  void signal(int number) const;
  void add_input(std::string_view text);
  /// Writes as much input as fits. Returns whether that was any.
  bool feed();
  /// Moves its output to `lines` and `log`. Returns the number of bytes.
  std::size_t drain();
  void check_alive();
  /// For a status of waitpid.
  [[noreturn]] void report_exit(int status);
  const std::string& unfinished_line() const { return line_; }

  const Pipe input, output, errors;
  std::vector<std::string> lines;
  std::string log;

 private:
  const Pipe lifeline_;
  int pid_ = 0;
  bool is_gone_ = false;
  std::string unwritten_;
  std::string line_;
  std::size_t lines_bytes_ = 0;
};

}  // namespace ovid::exec
