#pragma once
// A box that `ovid grid` has started: a process of its own that runs `ovid run`.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "platform/disk/descriptor.hpp"
#include "platform/os/child_process.hpp"

namespace ovid::app {

/// The process never outlives this object, nor the process that made it. Used on the thread that
/// starts it.
class BoxProcess {
 public:
  /// What it prints, and what it logs.
  enum class Output : std::uint8_t { Results, Log };

  explicit BoxProcess(std::vector<std::string> command) : command_(std::move(command)) {}

  /// With further words at the end of its command. Throws system_error. Precondition: it does not
  /// run.
  void start(const std::vector<std::string>& more = {});
  bool runs() const { return process_.has_value(); }

  /// Blocks while the process reads nothing, at most for a second: then the line is lost.
  bool type(std::string_view line);
  void end_input() { input_ = {}; }

  /// Does not block; -1 if it was closed.
  int descriptor(Output of) const { return outputs_[static_cast<std::size_t>(of)].number(); }
  /// The whole lines that have arrived since the last call; at the end also an unfinished one.
  /// Empty if there are none.
  std::string take_lines(Output of);
  /// Nothing more comes from there.
  bool is_over(Output of) const { return descriptor(of) < 0; }

  void send_signal(int signal) const {
    if (process_) process_->send_signal(signal);
  }
  /// Waits for its end, but not longer. True if reap() returns at once.
  bool ends_within(std::chrono::nanoseconds time) const {
    return process_ && process_->wait_for(time);
  }
  /// Waits for the end: call it when both outputs are over, or after a signal that ends it.
  ChildProcess::Exit reap();

 private:
  const std::vector<std::string> command_;
  std::optional<ChildProcess> process_;
  disk::Descriptor input_;
  std::array<disk::Descriptor, 2> outputs_;
  std::array<std::string, 2> begun_;  // unfinished lines
};

}  // namespace ovid::app
