#pragma once

// A child process that runs an application's code for its box, and the box's side of their protocol
// (docs/internals/worker-protocol.md). Only wait() waits for the child.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "agents/entities/traceback_counts.hpp"
#include "core/wire/line_splitter.hpp"
#include "platform/os/child_process.hpp"
#include "platform/os/environment.hpp"
#include "platform/zeromq/epoll.hpp"
#include "runtime/workers/supervision/process.hpp"

namespace ovid::workers {

/// The process also ends with the thread that has created it. Its process group ends with this
/// object, and with this program.
class WorkerProcess final : public HandlerProcess, public TaskProcess {
 public:
  enum class Role : std::uint8_t { Handlers, Tasks };
  struct Code {
    std::uint32_t version = 0;
    std::uint32_t hash = 0;

    bool operator==(const Code&) const = default;
  };
  struct Setup {
    entities::WorkerProgram program;
    Role role = Role::Tasks;
    std::optional<Code> code{};  ///< If it is set, the worker must have this code.
    WorkerLog log{};
    bool wants_constants = false;  ///< The worker scans its source for them, which takes time.
  };
  /// May throw nlohmann::json::exception if the reply is malformed, which ends the worker.
  using OnReply = std::function<void(nlohmann::json&)>;
  /// Answers each `table_read` of one request, like entities::TableReader.
  using OnRead = std::function<nlohmann::json(const nlohmann::json&)>;

  /// Borrows `setup`; `epoll` may be null. Throws std::runtime_error if the process cannot be
  /// created.
  WorkerProcess(const Setup& setup, net::Epoll* epoll, base::Time now);
  ~WorkerProcess() override { send_kill(); }

  /// Adds an id to the request. Only work() and wait() call `on_reply`, and at most once.
  void request(const nlohmann::json& request, OnReply on_reply, OnRead on_read = {});
  /// These two are known once the worker has greeted.
  const nlohmann::json& hello() const { return hello_; }
  Code code() const;

  bool is_pipelined() const override { return is_pipelined_; }
  void handle(const entities::HandlerInput& input, OnFinished on_finished) override;
  void run(const entities::TaskAttempt& attempt, entities::TaskRunner::OnResult done) override;
  void cancel(const std::string& task_id) override;
  void ping(std::function<void()> on_reply) override;
  /// Kills its process group too.
  void kill(Lifecycle::Ending reason) override;
  void work(base::Time now) override;
  base::Time deadline() const override;
  bool wait(base::Duration timeout) override;

 private:
  struct OpenRequest {
    OnReply on_reply;
    OnRead on_read;
  };

  /// Completes the request whose other fields have just been appended to `unsent_`.
  void end_request(OnReply on_reply, OnRead on_read);
  void greeted(nlohmann::json& hello);
  void reject(std::string why) { kill({Lifecycle::Cause::Rejection, std::move(why)}); }
  void log_output(std::string_view line) const;
  void send_kill() const;
  void check_exit(base::Time now);
  Lifecycle::Ending ending_of(const app::ChildProcess::Exit& exit) const;
  /// These two return whether more may be left to read.
  bool read_replies();
  bool read_output();
  void receive(std::string_view line);
  void write_requests();
  void log_traceback(const std::string& task, std::uint32_t attempt, const std::string& traceback);

  const Setup& setup_;
  const app::Redactor redactor_;              // for the secrets that the worker inherits
  std::array<std::uint64_t, 2> oom_kills_{};  // of the whole machine, at the last two checks
  disk::Descriptor socket_;
  disk::Descriptor output_;  // the worker's standard output and standard error
  std::array<disk::Descriptor, 2> parent_death_pipe_;
  std::optional<app::ChildProcess> child_;
  wire::LineSplitter replies_;
  wire::LineSplitter printed_;
  std::string unsent_;
  std::map<std::uint64_t, OpenRequest> open_;  // by id
  std::uint64_t last_id_ = 0;
  base::Time next_work_{};
  base::Time next_write_ = base::kNever;
  base::Time exit_check_{};
  nlohmann::json hello_;
  bool is_pipelined_ = false;
  std::string first_output_;  // the end of what it has printed before its greeting
  entities::TracebackCounts task_tracebacks_;
};

}  // namespace ovid::workers
