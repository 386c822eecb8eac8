#pragma once
// Processes to be measured: started and always ended here.

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "platform/disk/descriptor.hpp"
#include "platform/os/child_process.hpp"

namespace ovid::bench {

using disk::Descriptor;
using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

/// A measurement that could not be made; the text is the reason.
class BenchError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// Throws the BenchError for errno: "<what>: <reason>".
[[noreturn]] void fail(const std::string& what);

/// Longer than everything that is measured.
inline constexpr std::chrono::seconds kPatience{60};

/// Numbers between a process and its child, in order in each direction. Owns its descriptor.
class Channel {
 public:
  explicit Channel(int descriptor) : descriptor_(descriptor) {}

  void say(std::int64_t value) const;
  int descriptor() const { return descriptor_.number(); }
  /// Waits; false if there is nothing to receive after so long.
  bool has_word(std::chrono::milliseconds patience) const;
  /// Waits; BenchError after kPatience or when the other side is gone.
  std::int64_t hear() const;

 private:
  Descriptor descriptor_;
};

/// Linux divides the processors between sessions first and then between the processes of each
/// (autogroup, sched(7)). Masters start each node in a session of its own.
enum class Sessions : std::uint8_t {
  Own,     ///< one for each process
  Shared,  ///< all are in that of this process
};

/// What a group of processes consumes.
struct Usage {
  Seconds processor_time{};
  std::uint64_t resident_bytes = 0;  ///< a shared page counts once for each process
  std::uint64_t threads = 0;

  Usage& operator+=(const Usage& other) {
    processor_time += other.processor_time;
    resident_bytes += other.resident_bytes;
    threads += other.threads;
    return *this;
  }
};

/// Killed and reaped when destroyed; killed by the kernel if this process ends before.
class Child {
 public:
  /// A program, with nothing to read or to print to; what it writes to standard error is kept.
  static Child run(const std::vector<std::string>& command, Sessions sessions);
  /// `work` in a copy of this process, which must have no other threads; the copy ends with it.
  static Child run(const std::function<void(const Channel& parent)>& work, Sessions sessions);

  /// A child that runs a program sends nothing.
  const Channel& channel() const { return channel_; }
  /// How it ended and its last lines on standard error; nullopt while it runs.
  std::optional<std::string> ended() const;
  /// The same for a child that seems to have ended: waits shortly for its end. Empty if it runs.
  std::string why_gone() const;
  /// Whether it has exited with status 0.
  bool succeeded() const;
  void send_signal(int signal) const { process_.send_signal(signal); }
  /// Sends SIGTERM and waits for the exit. BenchError after kPatience.
  void terminate() const;
  /// Processor time used so far by all its threads.
  Seconds processor_time() const;
  /// Resident bytes now.
  std::uint64_t resident_bytes() const;
  /// The most resident bytes since the program started.
  std::uint64_t peak_resident_bytes() const;
  /// Of the child and all its running descendants.
  Usage usage() const;

 private:
  Child(Sessions sessions, Channel channel, const std::function<void()>& body);
  std::string last_output() const;

  Channel channel_;
  Descriptor errors_;  // a file in memory: writing to it never makes the child wait
  app::ChildProcess process_;
};

/// Runs a program to completion, and returns its standard output. BenchError if it fails.
std::string output_of(const std::vector<std::string>& command);

/// The next number from one child of a group. BenchError if any of them ends before.
std::int64_t hear(const Child& from, const std::vector<Child>& group);

}  // namespace ovid::bench
