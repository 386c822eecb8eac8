#pragma once

// A child process that runs an application's code for its box, and the box's side of their protocol
// (docs/internals/worker-protocol.md). Nothing here waits for the child.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include "core/wire/line_splitter.hpp"
#include "drivers/net/epoll.hpp"
#include "os/child_process.hpp"
#include "ovid/base/severity.hpp"
#include "ovid/base/time.hpp"

namespace ovid::app {

/// Used on the loop's thread. The process ends with this object, and with that thread.
class WorkerProcess {
 public:
  struct Setup {
    std::vector<std::string> command;
    std::string role;
    /// The worker must have the same code as its box.
    std::uint32_t code_version = 0;
    std::uint32_t code_hash = 0;
    /// Gets each line that the worker prints, among others.
    std::function<void(base::Severity, std::string_view)> log{};
  };
  /// May throw nlohmann::json::exception if the reply is malformed, which ends the worker.
  using OnReply = std::function<void(const nlohmann::json&)>;

  /// Borrows `setup`. Throws std::runtime_error if the process cannot be created.
  WorkerProcess(const Setup& setup, net::Epoll& epoll, base::Time now);
  WorkerProcess(const WorkerProcess&) = delete;
  WorkerProcess& operator=(const WorkerProcess&) = delete;
  ~WorkerProcess();

  /// Adds an id to the request. Only work() calls `on_reply`, and at most once.
  void request(nlohmann::json request, OnReply on_reply);
  /// Call it when the epoll descriptor was readable, after requests, and at the deadline.
  void work(base::Time now);
  base::Time deadline() const { return deadline_; }
  /// Kills the worker and its process group. `why` completes a sentence about the worker.
  void kill(const std::string& why);

  bool has_greeted() const { return has_greeted_; }
  bool is_ready() const { return has_greeted_ && !is_killed_; }
  /// Once the process is gone, returns what has ended it.
  const std::optional<std::string>& end() const { return end_; }

 private:
  void greeted(const nlohmann::json& hello);
  /// These two return whether more may be left to read.
  bool read_replies();
  bool read_output();
  void receive(std::string_view line);
  void write_requests();

  const Setup& setup_;
  const base::Time started_;
  disk::Descriptor socket_;
  disk::Descriptor output_;  // the worker's standard output and standard error
  std::optional<ChildProcess> child_;
  wire::LineSplitter replies_;
  wire::LineSplitter printed_;
  std::deque<std::string> unsent_;
  std::map<std::uint64_t, OnReply> open_;  // by id
  std::uint64_t last_id_ = 0;
  base::Time deadline_{};
  base::Time exit_check_{};
  bool has_greeted_ = false;
  bool is_killed_ = false;
  std::string kill_reason_;  // empty if the worker has ended by itself
  std::optional<std::string> end_;
};

}  // namespace ovid::app
