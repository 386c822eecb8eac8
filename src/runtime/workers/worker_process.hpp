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
#include "core/base/log_fields.hpp"
#include "core/wire/line_splitter.hpp"
#include "platform/os/child_process.hpp"
#include "platform/os/redactor.hpp"
#include "platform/zeromq/epoll.hpp"
#include "runtime/workers/supervision/process.hpp"

namespace ovid::workers {

class WorkerExits;

/// The process also ends with the thread that has created it. Its process group ends with this
/// program, and with this object unless `Setup::exits` takes it over.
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
    /// If it is set, it outlives this object, and lets a worker that is ready run its exit
    /// handlers.
    WorkerExits* exits = nullptr;
    /// If these two are set, the lines of attempts go here instead of to `log`.
    const entities::Schema* schema = nullptr;
    base::LogWithFields attempt_log{};
    bool quotes_output = true;  ///< The ending of a failed start includes first_output().
  };
  /// May throw nlohmann::json::exception if the reply is malformed, which ends the worker.
  using OnReply = std::function<void(nlohmann::json&)>;
  /// Answers each `table_read` of one request, like entities::TableReader.
  using OnRead = std::function<nlohmann::json(const nlohmann::json&)>;

  /// Borrows `setup`; `epoll` may be null. Throws std::runtime_error if the process cannot be
  /// created.
  WorkerProcess(const Setup& setup, net::Epoll* epoll, base::Time now,
                base::Duration start_timeout = kWorkerStartTimeout);
  ~WorkerProcess() override;

  /// Adds an id to the request. Only work() and wait() call `on_reply`, and at most once.
  void request(const nlohmann::json& request, OnReply on_reply, OnRead on_read = {});
  /// These two are known once the worker has greeted.
  const nlohmann::json& hello() const { return hello_; }
  Code code() const;
  /// Returns the end of what the worker has printed before its greeting, without secrets.
  std::string first_output() const;

  bool is_pipelined() const override { return is_pipelined_; }
  void handle(const entities::HandlerInput& input, OnFinished on_finished) override;
  void run(const entities::TaskAttempt& attempt, entities::TaskRunner::OnResult done) override;
  void cancel(const std::string& task_id, bool has_timed_out) override;
  void ping(std::function<void()> on_reply) override;
  void report(const entities::FailureReport& failure) override;
  void dismiss(Lifecycle::Ending reason) override;
  /// Kills its process group too.
  void kill(Lifecycle::Ending reason) override;
  void work(base::Time now) override;
  base::Time deadline() const override;
  bool wait(base::Duration timeout) override;

 private:
  struct OpenRequest {
    OnReply on_reply;
    OnRead on_read;
    base::LogFields attempt{};  // Only the request for a task has these.
  };

  /// Completes the request whose other fields have just been appended to `unsent_`.
  void end_request(OnReply on_reply, OnRead on_read);
  void greeted(nlohmann::json& hello);
  void reject(std::string why) { kill({Lifecycle::Cause::Rejection, std::move(why)}); }
  void log_output(std::string_view line) const;
  void send_kill() const;
  /// Returns whether the reply to `hello` has set this flag.
  bool declares(const char* flag) const;
  /// Hands the child to `Setup::exits`, and returns true, if it can run exit handlers.
  bool begin_exit();
  void check_exit(base::Time now);
  Lifecycle::Ending ending_of(const app::ChildProcess::Exit& exit) const;
  /// These two return whether more may be left to read.
  bool read_replies();
  bool read_output();
  void receive(std::string_view line);
  void write_requests();
  void log_traceback(const base::LogFields& attempt, const std::string& traceback);
  void log_task_line(const base::LogFields& attempt, const entities::LogLine& line) const;
  void log(base::Severity severity, const std::string& text, const base::LogFields& attempt) const;

  const Setup& setup_;
  const app::Redactor redactor_;              // for the secrets that the worker inherits
  std::array<std::uint64_t, 2> oom_kills_{};  // of the whole machine, at the last two checks
  disk::Descriptor socket_;
  disk::Descriptor output_;  // the worker's standard output and standard error
  std::array<disk::Descriptor, 2> parent_death_pipe_;
  std::optional<app::ChildProcess> child_;  // until begin_exit()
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

/// Returns the remark with which a message of one line quotes a worker's output.
std::string quoted_output(const std::string& output);

}  // namespace ovid::workers
