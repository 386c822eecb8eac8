#pragma once
// Under `ovid grid --watch`, each version of the code gets a child process, which is an ordinary
// `ovid grid`. It loads the code and lists its files, and starts its boxes only when the watcher
// says so. These are the two ends of their socket.

#include <optional>
#include <string>
#include <vector>

#include "app/commands/grid/source_changes.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/os/child_process.hpp"

namespace ovid::app {

/// Each message is one byte, except for the list of files.
enum class WatchMessage : char {
  Start = 's',
  Resume = 'r',  ///< like Start, but the grid does not introduce itself again
  Stop = 't',    ///< like a first SIGINT, which the grid may have got from the terminal too
  Kill = 'k',    ///< the boxes, without waiting for their tasks
  // The grid sends these.
  BoxExited = 'x',
  HasRemoteBoxes = 'm',
};

/// The watcher's end. The process never outlives this object.
class WatchedGrid {
 public:
  /// Runs `ovid` with these arguments. Throws std::system_error.
  explicit WatchedGrid(const std::vector<std::string>& command);

  /// Reads what has arrived, without blocking.
  void receive();
  /// These are known once the code has been loaded.
  const std::optional<FileHashes>& files() const { return files_; }
  bool has_reported(WatchMessage message) const;
  void send(WatchMessage message) const;
  const ChildProcess& process() const { return *process_; }

 private:
  disk::Descriptor socket_;
  std::optional<ChildProcess> process_;
  std::string received_;  // without the list, once that is complete
  std::optional<FileHashes> files_;
};

/// The grid's end.
class WatcherLink {
 public:
  /// Returns nullopt unless a watcher has started this process. Call it after loading the code,
  /// which may replace the process, and before starting boxes.
  static std::optional<WatcherLink> inherit();

  /// Lists the files, and blocks until the watcher answers. Its exit reads as Kill.
  WatchMessage offer(const FileHashes& files) const;
  void send(WatchMessage message) const;
  /// Does not block.
  std::optional<WatchMessage> receive() const;
  int descriptor() const { return socket_.number(); }

 private:
  disk::Descriptor socket_;
};

}  // namespace ovid::app
