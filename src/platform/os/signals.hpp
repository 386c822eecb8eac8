#pragma once
// What each signal does to a node, independent of what its parent had blocked or ignored.
// docs/reference/options.md has the table.

#include <csignal>
#include <cstdint>
#include <map>

#include "core/observe/stream.hpp"
#include "platform/disk/descriptor.hpp"

namespace ovid::app {

/// Takes over the signals that a node handles itself: they arrive at a descriptor, on the loop's
/// thread. One for each process, until the process ends.
class Signals {
 public:
  /// Make it before the first thread starts, so that all threads block the signals. Throws
  /// CannotStart.
  Signals();

  /// Readable when a signal has come.
  int descriptor() const { return descriptor_.number(); }
  /// Reads the signals that have arrived. True if one of them ends the node; the others are
  /// ignored. Reports all of them to the stream.
  bool end_node(observe::Stream& stream);
  /// Ends this process's node as SIGTERM does, but the log names no signal. Any thread may call it.
  static void request_end();

  /// Unblocks all signals: for a process that only has to write why it could not start, to a
  /// standard error that may never be read.
  static void give_back();

 private:
  disk::Descriptor descriptor_;
  std::map<int, std::uint64_t> ignored_;  // how many of each
};

}  // namespace ovid::app
