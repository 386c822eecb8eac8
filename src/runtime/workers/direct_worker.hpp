#pragma once

// A worker of handlers for a command, which waits for each reply.

#include <nlohmann/json.hpp>

#include "runtime/workers/supervision/request_queue.hpp"
#include "runtime/workers/worker_process.hpp"

namespace ovid::workers {

/// Used on one thread. It starts a process when it first needs one.
class DirectWorker {
 public:
  explicit DirectWorker(WorkerProcess::Setup setup);

  /// Returns the reply; an `error` if the request exceeds the deadline, or keeps ending its
  /// process; or null if no process can start. In the last case, do not ask again.
  /// Each process that gets the request has its own copy of `on_read`.
  nlohmann::json ask(const nlohmann::json& request, const WorkerProcess::OnRead& on_read = {});
  const std::string& obstacle() const { return queue_.restarts().obstacle(); }

 private:
  const WorkerProcess::Setup setup_;
  WorkerProcess* process_ = nullptr;  // the latest that the queue has launched
  const nlohmann::json* request_ = nullptr;
  const WorkerProcess::OnRead* on_read_ = nullptr;
  nlohmann::json reply_;
  RequestQueue queue_;
};

}  // namespace ovid::workers
