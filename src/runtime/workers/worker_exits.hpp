#pragma once

// The workers that a box no longer needs, while they run their exit handlers. Each has lost its
// socket, which tells it to exit, and is killed if that takes too long.

#include <array>
#include <chrono>
#include <list>

#include "core/wire/line_splitter.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/os/child_process.hpp"
#include "runtime/workers/supervision/process.hpp"

namespace ovid::workers {

inline constexpr std::chrono::seconds kExitHandlersTimeMax{3};

/// Used on the thread that has started the workers.
class WorkerExits {
 public:
  struct Worker {
    app::ChildProcess child;
    std::array<disk::Descriptor, 2> parent_death_pipe;  ///< Closing it kills the process group.
    disk::Descriptor output;                            ///< does not block
    wire::LineSplitter printed;
    WorkerLog log;
    base::Time kill_at;
  };

  WorkerExits() = default;
  WorkerExits(const WorkerExits&) = delete;
  WorkerExits& operator=(const WorkerExits&) = delete;
  /// Waits until each worker has exited or has been killed.
  ~WorkerExits();

  void add(Worker worker);
  /// Call it at the deadline.
  void work(base::Time now);
  base::Time deadline() const { return workers_.empty() ? base::kNever : check_at_; }

 private:
  std::list<Worker> workers_;
  base::Time check_at_{};
};

}  // namespace ovid::workers
