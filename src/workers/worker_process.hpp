#pragma once

// A child process that runs an application's code for its box, and the box's side of their protocol
// (docs/internals/worker-protocol.md). Only wait() waits for the child.

#include <array>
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

namespace ovid::workers {

/// Used on one thread. The process ends with this object, and with that thread. Its process group
/// ends with this object, and with this program.
class WorkerProcess {
 public:
  enum class Role : std::uint8_t { Handlers, Tasks };
  struct Setup {
    std::vector<std::string> command;
    Role role = Role::Tasks;
    /// The worker must have this code, unless the version is 0.
    std::uint32_t code_version = 0;
    std::uint32_t code_hash = 0;
    /// Gets each line that the worker prints, among others.
    std::function<void(base::Severity, std::string_view)> log{};
  };
  /// May throw nlohmann::json::exception if the reply is malformed, which ends the worker.
  using OnReply = std::function<void(nlohmann::json&)>;

  /// Borrows `setup`; `epoll` may be null. Throws std::runtime_error if the process cannot be
  /// created.
  WorkerProcess(const Setup& setup, net::Epoll* epoll, base::Time now);
  WorkerProcess(const WorkerProcess&) = delete;
  WorkerProcess& operator=(const WorkerProcess&) = delete;
  ~WorkerProcess();

  /// Adds an id to the request. Only work() and wait() call `on_reply`, and at most once.
  void request(const nlohmann::json& request, OnReply on_reply);
  /// Call it when the epoll descriptor was readable, and at the deadline.
  void work(base::Time now);
  base::Time deadline() const { return deadline_; }
  /// Waits at most this long for the worker to send, print or read something, and handles that.
  void wait(base::Duration timeout);
  /// Kills the worker and its process group. `why` completes a sentence about the worker.
  void kill(const std::string& why);

  base::Time started() const { return started_; }
  bool has_greeted() const { return has_greeted_; }
  /// These three are known once the worker has greeted.
  const nlohmann::json& hello() const { return hello_; }
  std::uint32_t code_version() const { return code_version_; }
  std::uint32_t code_hash() const { return code_hash_; }
  bool is_ready() const { return has_greeted_ && !is_killed_; }
  /// Once the process is gone, returns what has ended it.
  const std::optional<std::string>& end() const { return end_; }
  /// Returns whether that was a signal such as SIGKILL or SIGSTOP, which a bug would not raise.
  bool was_interrupted() const { return was_interrupted_; }
  /// Returns whether its greeting had another protocol, version or hash than expected.
  bool has_other_code() const { return has_other_code_; }

 private:
  void greeted(nlohmann::json& hello);
  void check_exit(base::Time now);
  /// These two return whether more may be left to read.
  bool read_replies();
  bool read_output();
  void receive(std::string_view line);
  void write_requests();

  const Setup& setup_;
  const base::Time started_;
  disk::Descriptor socket_;
  disk::Descriptor output_;  // the worker's standard output and standard error
  std::array<disk::Descriptor, 2> parent_death_pipe_;
  std::optional<app::ChildProcess> child_;
  wire::LineSplitter replies_;
  wire::LineSplitter printed_;
  std::deque<std::string> unsent_;
  std::map<std::uint64_t, OnReply> open_;  // by id
  std::uint64_t last_id_ = 0;
  base::Time deadline_{};
  base::Time exit_check_{};
  nlohmann::json hello_;
  std::uint32_t code_version_ = 0;
  std::uint32_t code_hash_ = 0;
  std::string first_output_;  // the end of what it has printed before its greeting
  bool has_greeted_ = false;
  bool was_interrupted_ = false;
  bool has_other_code_ = false;
  bool is_killed_ = false;  // or it has closed its socket, and is killed at kill_at_
  bool is_signalled_ = false;
  base::Time kill_at_ = base::kNever;
  std::string kill_reason_;  // empty if the worker has ended by itself
  std::optional<std::string> end_;
};

}  // namespace ovid::workers
