#pragma once

// An application whose code is a program that speaks the worker protocol
// (docs/internals/worker-protocol.md), and the loader of the types "worker:PROGRAM".

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "agents/entities/application.hpp"
#include "agents/entities/signature.hpp"
#include "core/base/finding.hpp"
#include "platform/os/releases.hpp"
#include "replication/config/kind_loader.hpp"
#include "runtime/workers/supervision/lifecycle.hpp"

namespace ovid::workers {

inline constexpr const char* kWorkerPrefix = "worker:";

/// Returns whether `node` runs this program, or the program of this type.
bool is_node_script(const std::filesystem::path& program);
/// Returns the command that runs the program at `path`. Throws base::CannotStart, with `name`.
std::vector<std::string> worker_command_for(const std::string& name,
                                            const std::filesystem::path& path);

/// Every call blocks, so a box runs the handlers in a worker of its own (box_workers.hpp). Any
/// thread may call, also in a forked process: each starts its own children when it first needs
/// them, and their output goes to standard error.
class WorkerApplication final : public entities::Application {
 public:
  /// A thread's children are separate processes, which share no global variables. The second only
  /// repeats requests, so its output is dropped.
  enum class Child : std::uint8_t { First, Second };
  /// The same as WorkerProcess::OnRead.
  using OnRead = std::function<nlohmann::json(const nlohmann::json&)>;

  /// Runs the program once, for its description. `name` is what messages call it. The
  /// schema has the constants of the code only for a test. Unless its box is serving, a program
  /// that fails to start has its output shown on standard error. Throws base::CannotStart.
  WorkerApplication(std::string name, entities::WorkerProgram program, bool is_tested = true,
                    bool is_serving = false);
  WorkerApplication(const WorkerApplication&) = delete;
  WorkerApplication& operator=(const WorkerApplication&) = delete;
  ~WorkerApplication() override;

  const std::string& name() const { return name_; }
  /// Returns the whole reply to `hello`.
  const nlohmann::json& hello() const { return hello_; }
  std::uint32_t code_version() const { return code_version_; }
  std::uint32_t code_hash() const { return code_hash_; }

  /// Returns the reply to a request, which needs no id. If the request exceeds the deadline, or
  /// keeps ending its process, the reply is an `error` that says so. Throws base::CannotStart if
  /// the program no longer starts.
  nlohmann::json ask(const nlohmann::json& request, Child child = Child::First,
                     const OnRead& on_read = {});
  /// The same, but it sets `choices`, and repeats the request until `choose`, which is like
  /// Environment::choose, has decided every draw.
  nlohmann::json ask(nlohmann::json request,
                     const std::function<std::uint32_t(std::uint32_t)>& choose,
                     Child child = Child::First, const OnRead& on_read = {});
  /// These two are what handle() and run_with_fakes() do with the first child.
  entities::Outcome handle_in(Child child, const entities::Event& event,
                              const entities::StoredState* state,
                              entities::Environment& environment);
  entities::AttemptRun attempt_in(Child child, const entities::TaskAttempt& attempt,
                                  const entities::FakeStates& fakes,
                                  entities::Environment& environment);

  /// The next request to this child starts a new process.
  void end_child(Child child);
  const entities::Signatures& signatures() const { return signatures_; }

  const entities::Schema& schema() const override { return schema_; }
  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment) override;
  std::string decoding_error(const entities::EntityId& entity,
                             const entities::StoredState& state) override;
  std::string arguments_error(const entities::StoredArguments& arguments) override;
  entities::TaskResult fake(const entities::TaskAttempt& attempt,
                            entities::Environment& environment) override;
  entities::AttemptRun run_with_fakes(const entities::TaskAttempt& attempt,
                                      const entities::FakeStates& fakes,
                                      entities::Environment& environment) override;
  entities::WorkerProgram worker() const override { return program_; }

 private:
  struct OwnChild;

  OwnChild& own_child(Child child);

  const std::string name_;
  entities::WorkerProgram program_;
  nlohmann::json hello_;
  std::uint32_t code_version_ = 0;
  std::uint32_t code_hash_ = 0;
  entities::Schema schema_;
  entities::Signatures signatures_;
  std::mutex mutex_;                                                      // guards children_
  std::map<std::pair<long, Child>, std::unique_ptr<OwnChild>> children_;  // by thread id
};

class WorkerLoader : public app::KindLoader {
 public:
  void search_beside(const std::string& file) override;
  void begin_simulation() override { is_simulating_ = true; }
  const app::AgentKind& load(const std::string& type) override;
  app::ProgramFiles files_of(const std::string& type) const override;
  /// Later loads get only WorkerProgram::start_timeout, because a box stands still during each.
  void begin_serving() { is_serving_ = true; }
  /// Returns why a load has failed, if one has failed for a reason that a restart may repair.
  const std::optional<std::string>& transient_failure() const { return transient_failure_; }
  /// See program_warnings().
  std::vector<base::Finding> warnings() const;

 protected:
  /// Called once for each new kind, in every command. May throw base::CannotStart.
  virtual void extend(app::AgentKind& /*kind*/,
                      const std::shared_ptr<WorkerApplication>& /*code*/) {}

 private:
  struct Failure {
    std::string why;
    base::Time retry_at;
  };

  app::HeldCode code_;
  bool is_simulating_ = false;
  bool is_serving_ = false;
  std::map<std::string, app::AgentKind> loaded_;
  std::map<std::string, std::shared_ptr<WorkerApplication>> programs_;  // of the loaded kinds
  std::map<std::string, Failure> failures_;
  std::optional<std::string> transient_failure_;
};

/// Returns null if the program has no "worker:" types.
WorkerLoader* worker_loader(const app::AgentKinds& kinds);

/// Returns a warning for each loaded program that is older than its source. In a test, it also
/// warns of the checks that a program has made but not listed.
std::vector<base::Finding> program_warnings(const app::AgentKinds& kinds);

/// Returns the kind whose loader provides all "worker:" types.
app::AgentKind worker_kinds(
    std::shared_ptr<WorkerLoader> loader = std::make_shared<WorkerLoader>());

}  // namespace ovid::workers
