#include "runtime/workers/worker_application.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <limits>
#include <memory>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>
#include <sys/syscall.h>
#include <unistd.h>

#include "agents/entities/kind.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/os/dependency_paths.hpp"
#include "platform/os/executables.hpp"
#include "platform/os/files.hpp"
#include "platform/os/journal.hpp"
#include "platform/os/source_files.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/workers/program_files.hpp"
#include "runtime/workers/program_sources.hpp"
#include "runtime/workers/supervision/request_queue.hpp"
#include "runtime/workers/worker_messages.hpp"
#include "runtime/workers/worker_process.hpp"

namespace ovid::workers {

/// A worker of handlers for a command, which waits for each reply.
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

DirectWorker::DirectWorker(WorkerProcess::Setup setup)
    : setup_(std::move(setup)),
      queue_({.launch =
                  [this](base::Time now) {
                    auto process = std::make_unique<WorkerProcess>(setup_, nullptr, now);
                    process_ = process.get();
                    return process;
                  },
              .send =
                  [this](RequestQueue::Id id, HandlerProcess& /*process*/) {
                    process_->request(
                        *request_,
                        [this, id](nlohmann::json& reply) {
                          queue_.answered(id, net::now());
                          reply_ = std::move(reply);
                        },
                        *on_read_);
                  },
              .fail =
                  [this](RequestQueue::Id /*id*/, const RequestQueue::Failure& failure) {
                    if (failure.kind != RequestQueue::Failure::Kind::Obstacle)
                      reply_ = {{"error", failure.text}};
                  },
              .log = setup_.log}) {}

nlohmann::json DirectWorker::ask(const nlohmann::json& request,
                                 const WorkerProcess::OnRead& on_read) {
  request_ = &request;
  on_read_ = &on_read;
  queue_.add(1, setup_.program.handler_deadline);
  queue_.dispatch(net::now());
  while (!queue_.empty()) {
    const base::Time now = net::now();
    if (const base::Time next = queue_.deadline(); now >= next)
      queue_.work(now);
    else
      queue_.process()->wait(next - now);
  }
  return std::exchange(reply_, nullptr);
}

namespace {

/// A first worker that exits by itself is started so often before its program counts as broken.
constexpr std::uint32_t kCrashedFirstStartsMax = 2;
/// Each draw repeats the request.
constexpr std::size_t kDecidedDrawsMax = 4096;
/// A box stands still while it loads a program, so it spends at most this share on failing loads.
constexpr int kFailingLoadsShare = 20;

/// See Lifecycle::Ending::is_transient.
struct TransientFailure : base::CannotStart {
  using CannotStart::CannotStart;
};

std::string worker_trouble(const std::string& name, const std::string& predicate) {
  return fmt::format("the program {} {}", name, predicate);
}

/// Returns an empty string if the reply has no error.
std::string error_text_in(nlohmann::json reply) {
  const nlohmann::json& error = reply["error"];
  return error.is_null() ? "" : error.is_string() ? error.get<std::string>() : error.dump();
}

/// Returns an empty string if all packages in these sections of package.json are installed.
std::string install_advice(const std::filesystem::path& script,
                           std::initializer_list<const char*> sections) {
  std::error_code ignored;
  const auto directory = weakly_canonical(absolute(script, ignored), ignored).parent_path();
  const std::filesystem::path file = app::find_upwards(directory, "package.json");
  if (!is_regular_file(file, ignored)) return "";
  const auto manifest = nlohmann::json::parse(std::ifstream(file), nullptr, false);
  for (const char* section : sections) {
    const auto packages = manifest.find(section);
    if (packages == manifest.end() || !packages->is_object()) continue;
    for (const auto& package : packages->items())
      if (app::find_upwards(directory, "node_modules/" + package.key()).empty())
        return fmt::format("the package {} is not installed, so run `npm install` in {}",
                           package.key(), file.parent_path().string());
  }
  return "";
}

/// The program's own error follows any advice, because a bundle runs without its packages.
std::string failed_start_text(const std::string& name, const entities::WorkerProgram& program,
                              const std::string& why) {
  const std::string advice =
      is_node_script(name) ? install_advice(program.command.back(), {"dependencies"}) : "";
  return worker_trouble(
      name, advice.empty() ? why : fmt::format("cannot start: {}. The program {}", advice, why));
}

/// A stack trace is unreadable on one line, so this prints it. Returns a remark for the error.
std::string show_output(const std::string& output) {
  if (!output.contains('\n')) return quoted_output(output);
  app::print_diagnostic(base::Severity::Error, output + '\n');
  return "; its output is above";
}

/// Runs the program until it has greeted, and returns that process. Throws base::CannotStart.
std::unique_ptr<WorkerProcess> first_worker(const std::string& name,
                                            const WorkerProcess::Setup& setup,
                                            base::Duration timeout) {
  for (std::uint32_t starts = 1;; ++starts) {
    auto process = std::make_unique<WorkerProcess>(setup, nullptr, net::now(), timeout);
    const Lifecycle& lifecycle = process->lifecycle();
    while (!lifecycle.has_greeted() && !lifecycle.ending()) {
      const base::Time now = net::now();
      process->wait(std::max(process->deadline(), now) - now);
      process->work(net::now());
    }
    if (lifecycle.has_greeted()) return process;
    const auto& [cause, why, is_transient] = *lifecycle.ending();
    if ((cause == Lifecycle::Cause::Interruption && starts < kInterruptedStartsMax) ||
        (cause == Lifecycle::Cause::Crash && starts < kCrashedFirstStartsMax))
      continue;
    std::string text = failed_start_text(name, setup.program, why);
    if (!setup.quotes_output) text += show_output(process->first_output());
    if (is_transient) throw TransientFailure(text);
    throw base::CannotStart(text);
  }
}

std::string missing_program_advice(const std::filesystem::path& path) {
  std::error_code ignored;
  if (path.filename().native().find(' ') != std::string::npos)
    return "; the type names one file, without an interpreter or arguments";
  if (is_node_script(path)) {
    if (!exists(path.parent_path() / "tsconfig.json", ignored) &&
        !exists(path.parent_path().parent_path() / "tsconfig.json", ignored))
      return "";
    const std::string advice = install_advice(path, {"dependencies", "devDependencies"});
    return advice.empty() ? "; build it first, with `npx tsc`"
                          : fmt::format("; {}, and then build with `npx tsc`", advice);
  }
  if (app::is_source_file(path.native())) return "";
  for (const char* extension : {".mjs", ".js", ".cjs"})
    if (exists(std::filesystem::path(path) += extension, ignored))
      return fmt::format("; add the extension {}", extension);
  if (!exists(path.parent_path() / "go.mod", ignored)) return "; build it first";
  return "; build it first, with `CGO_ENABLED=0 go build -trimpath -buildvcs=false -o " +
         path.filename().string() + "`";
}

/// Returns a source that has changed since it was built, relative to `directory`, or an empty path.
std::filesystem::path newer_source(const app::ProgramFiles& program,
                                   const std::filesystem::path& directory) {
  std::error_code error;
  const std::filesystem::path root = weakly_canonical(directory, error);
  for (const auto& [path, contents] : program.contents) {
    const std::filesystem::path file = canonical(root / program.location_of(path), error);
    const auto built = last_write_time(file, error);
    if (error) continue;
    for (const std::filesystem::path& source : sources_of_built(file, contents, root))
      if (last_write_time(source, error) > built) return source.lexically_proximate(root);
  }
  return {};
}

std::vector<std::string> unlisted_checks_in(const nlohmann::json& hello) {
  std::vector<std::string> names;
  for (const nlohmann::json& each : hello.value("unlisted_checks", nlohmann::json()))
    if (each.is_string()) names.push_back(each.get<std::string>());
  return names;
}

}  // namespace

std::vector<std::string> worker_command_for(const std::string& name,
                                            const std::filesystem::path& path) {
  const auto refuse = [&](const std::string& why) {
    throw base::CannotStart(worker_trouble(name, why));
  };
  std::error_code error;
  const bool is_script = is_node_script(path);
  if (!exists(path, error) && !error)
    refuse(
        fmt::format("is missing: there is no {}{}", path.string(), missing_program_advice(path)));
  if (!is_script || is_directory(path, error)) {
    if (app::is_source_file(path.native()) && app::needs_shell(path))
      refuse("is source code, not an executable");
    if (const std::string why = app::obstacle_to_running(path); !why.empty()) refuse(why);
    return {path};
  }
  const std::string node = app::program_in_path("node");
  if (node.empty())
    refuse("needs Node.js, but there is no `node` in PATH; install it on this host");
  return {std::filesystem::absolute(node), path};
}

bool is_node_script(const std::filesystem::path& program) {
  const std::filesystem::path extension = program.extension();
  return extension == ".js" || extension == ".mjs" || extension == ".cjs";
}

struct WorkerApplication::OwnChild {
  const pid_t parent = getpid();
  std::optional<DirectWorker> worker{};
};

WorkerApplication::WorkerApplication(std::string name, entities::WorkerProgram program,
                                     bool is_tested, bool is_serving)
    : name_(std::move(name)), program_(std::move(program)) {
  const WorkerProcess::Setup setup{.program = program_,
                                   .role = WorkerProcess::Role::Handlers,
                                   .log = [](base::Severity, std::string_view) {},
                                   .wants_constants = is_tested,
                                   .quotes_output = is_serving};
  const std::unique_ptr<WorkerProcess> process =
      first_worker(name_, setup, is_serving ? program_.start_timeout : kWorkerStartTimeout);
  hello_ = process->hello();
  code_version_ = process->code().version;
  code_hash_ = process->code().hash;
  if (const auto sources = hello_.find("sources"); sources != hello_.end() && sources->is_string())
    program_.sources = sources->get<std::string>();
  try {
    schema_ = schema_in(hello_);
  } catch (const std::exception& error) {
    throw base::CannotStart(
        worker_trouble(name_, fmt::format("has an invalid description: {}", error.what())));
  }
  signatures_ = entities::Signatures(schema_);
}

WorkerApplication::~WorkerApplication() {
  // After a fork, the children of the original process are not this one's to kill.
  for (auto& [key, child] : children_)
    if (child->parent != getpid()) std::ignore = child.release();
}

WorkerApplication::OwnChild& WorkerApplication::own_child(Child child) {
  const std::lock_guard lock(mutex_);
  std::unique_ptr<OwnChild>& own = children_[{syscall(SYS_gettid), child}];
  if (!own) own = std::make_unique<OwnChild>();
  return *own;
}

void WorkerApplication::end_child(Child child) {
  own_child(child).worker.reset();
}

nlohmann::json WorkerApplication::ask(const nlohmann::json& request, Child child,
                                      const OnRead& on_read) {
  std::optional<DirectWorker>& worker = own_child(child).worker;
  const auto log = [child](base::Severity severity, std::string_view line) {
    // The caller learns of everything but the worker's own output from the reply.
    if (severity != base::Severity::Info || child != Child::First) return;
    // Unlike print_diagnostic, this keeps the tabs and colors of the program's output.
    std::string text = std::string(line) + '\n';
    if (app::is_journal(fileno(stderr))) text = app::journal_lines(severity, text);
    std::fputs(text.c_str(), stderr);
  };
  if (!worker)
    worker.emplace(WorkerProcess::Setup{program_, WorkerProcess::Role::Handlers,
                                        WorkerProcess::Code{code_version_, code_hash_}, log});
  nlohmann::json reply = worker->ask(request, on_read);
  if (!reply.is_null()) return reply;
  const std::string why = worker_trouble(name_, worker->obstacle());
  worker.reset();
  throw base::CannotStart(why);
}

nlohmann::json WorkerApplication::ask(nlohmann::json request,
                                      const std::function<std::uint32_t(std::uint32_t)>& choose,
                                      Child child, const OnRead& on_read) {
  nlohmann::json& choices = request["choices"] = nlohmann::json::array();
  while (choices.size() <= kDecidedDrawsMax) {
    nlohmann::json reply = ask(request, child, on_read);
    const auto bounds = reply.find("choices");
    if (bounds == reply.end() || !bounds->is_array() || bounds->size() <= choices.size())
      return reply;
    // Later bounds may depend on this draw.
    const nlohmann::json& bound = (*bounds)[choices.size()];
    if (!bound.is_number_unsigned() || bound == 0 ||
        bound > std::numeric_limits<std::uint32_t>::max())
      return {{"error", "it has drawn a number below the invalid bound " + bound.dump()}};
    choices.push_back(choose(bound.get<std::uint32_t>()));
  }
  return {{"error", fmt::format("it has drawn over {} random numbers, which is the limit in a test",
                                kDecidedDrawsMax)}};
}

entities::Outcome WorkerApplication::handle(const entities::Event& event,
                                            const entities::StoredState* state,
                                            entities::Environment& environment) {
  return handle_in(Child::First, event, state, environment);
}

entities::Outcome WorkerApplication::handle_in(Child child, const entities::Event& event,
                                               const entities::StoredState* state,
                                               entities::Environment& environment) {
  entities::HandlerInput input{event, state ? std::optional(*state) : std::nullopt,
                               environment.peek_time(), environment.level()};
  if (std::string why = program_.checks_json ? "" : signatures_.bind(input.event); !why.empty())
    return {entities::Outcome::End::Invalid, std::move(why)};
  std::string line;
  write_handle_request(line, input);
  nlohmann::json request = nlohmann::json::parse(line);
  request["in_test"] = true;
  if (child == Child::Second) request["repeats"] = true;
  const nlohmann::json reply = ask(
      std::move(request), [&](std::uint32_t count) { return environment.choose(count); }, child,
      reader_of(input));
  if (has_used_time(reply)) environment.now();
  entities::Outcome outcome =
      outcome_in(reply, event.cause, program_.checks_json, awaited_of(event));
  if (!reply.contains("id") && !is_node_script(name_) && program_.sources.empty())
    outcome.text +=
        "; in a test, SIGSYS (signal 31) means that the handler has opened a socket or started a "
        "process, which only a task may do";
  return outcome;
}

std::string WorkerApplication::decoding_error(const entities::EntityId& entity,
                                              const entities::StoredState& state) {
  return error_text_in(ask({{"type", "decode"},
                            {"entity_type", entity.type},
                            {"entity_key", entity.key},
                            {"state", state.json},
                            {"state_version", state.version}},
                           Child::First, entities::TableReader(state.tables, false)));
}

std::string WorkerApplication::arguments_error(const entities::StoredArguments& arguments) {
  using Use = entities::StoredArguments::Use;
  // An earlier library would reply with an error, as to any unknown request.
  if (hello().value("decodes_arguments", nlohmann::json()) != true) return {};
  return error_text_in(
      ask({{"type", "decode_arguments"},
           {"entity_type", arguments.type},
           {arguments.use == Use::Task ? "name" : "method", arguments.name},
           {arguments.use == Use::Continuation ? "context" : "arguments", arguments.json}}));
}

entities::TaskResult WorkerApplication::fake(const entities::TaskAttempt& attempt,
                                             entities::Environment& environment) {
  const auto choose = [&](std::uint32_t count) { return environment.choose(count); };
  return task_result_in(ask(task_request("fake", attempt), choose));
}

entities::AttemptRun WorkerApplication::run_with_fakes(const entities::TaskAttempt& attempt,
                                                       const entities::FakeStates& fakes,
                                                       entities::Environment& environment) {
  return attempt_in(Child::First, attempt, fakes, environment);
}

entities::AttemptRun WorkerApplication::attempt_in(Child child,
                                                   const entities::TaskAttempt& attempt,
                                                   const entities::FakeStates& fakes,
                                                   entities::Environment& environment) {
  nlohmann::json request = attempt_request(attempt, fakes, environment.peek_time());
  if (child == Child::Second) request["repeats"] = true;
  const nlohmann::json reply = ask(
      std::move(request), [&](std::uint32_t count) { return environment.choose(count); }, child);
  if (has_used_time(reply)) environment.now();
  if (reply.contains("id")) return attempt_run_in(reply);
  // The worker has not replied, so the calls that the body has made are unknown.
  return {.mistake = error_text_in(reply) +
                     (is_node_script(name_) ? ""
                                            : "; in a test, SIGSYS (signal 31) means that the "
                                              "body has opened a socket or started a process")};
}

void WorkerLoader::search_beside(const std::string& file) {
  code_ = app::HeldCode(file);
}

const app::AgentKind& WorkerLoader::load(const std::string& type) {
  if (const auto known = loaded_.find(type); known != loaded_.end()) return known->second;
  const base::Time began = net::now();
  if (const auto failed = failures_.find(type);
      failed != failures_.end() && began < failed->second.retry_at)
    throw base::CannotStart(failed->second.why);
  const std::string name = type.substr(std::string_view(kWorkerPrefix).size());
  if (name.empty()) throw base::CannotStart("expected a program after \"worker:\"");
  // No release contains a program that is outside the directory of the service file.
  const bool is_outside = *std::filesystem::path(name).lexically_normal().begin() == "..";
  const auto& directory = is_outside ? code_.service_directory() : code_.directory();
  try {
    const entities::WorkerProgram program{
        worker_command_for(name, (directory / name).lexically_normal())};
    const auto code =
        std::make_shared<WorkerApplication>(name, program, is_simulating_, is_serving_);
    app::AgentKind kind = entities::kind_of(type, code, code->code_version(), code->code_hash());
    extend(kind, code);
    programs_[type] = code;
    return loaded_.emplace(type, std::move(kind)).first->second;
  } catch (const std::runtime_error& error) {
    // A system error means that no process or descriptor was left.
    if (dynamic_cast<const TransientFailure*>(&error) ||
        dynamic_cast<const std::system_error*>(&error))
      transient_failure_ = error.what();
    failures_[type] = {error.what(), began + (net::now() - began) * kFailingLoadsShare};
    throw base::CannotStart(error.what());
  }
}

app::ProgramFiles WorkerLoader::files_of(const std::string& type) const {
  const auto found = programs_.find(type);
  return found == programs_.end() ? app::ProgramFiles{}
                                  : program_files(code_.directory(), *found->second);
}

std::vector<base::Finding> WorkerLoader::warnings() const {
  std::vector<base::Finding> found;
  for (const auto& [type, program] : programs_) {
    const auto warn = [&found, &name = program->name()](const char* kind, const std::string& what) {
      found.push_back(base::warning(kind, base::on_one_line(worker_trouble(name, what))));
    };
    // The times of a release's files are those of its installation.
    const bool is_release = code_.directory() != code_.service_directory();
    const std::string source = is_release ? "" : newer_source(files_of(type), code_.directory());
    if (!source.empty())
      warn("stale-program", fmt::format("is older than its source {}; rebuild it", source));
    if (const auto names = unlisted_checks_in(program->hello()); is_simulating_ && !names.empty())
      warn("unlisted-check",
           fmt::format("has checks that do not run, because they are not in {}: {}",
                       is_node_script(type) ? "`checks` of ovid.serve" : "App.Checks",
                       fmt::join(names, ", ")));
  }
  return found;
}

WorkerLoader* worker_loader(const app::AgentKinds& kinds) {
  return dynamic_cast<WorkerLoader*>(app::loader_of(kinds, kWorkerPrefix));
}

std::vector<base::Finding> program_warnings(const app::AgentKinds& kinds) {
  const WorkerLoader* loader = worker_loader(kinds);
  return loader ? loader->warnings() : std::vector<base::Finding>{};
}

app::AgentKind worker_kinds(std::shared_ptr<WorkerLoader> loader) {
  const auto load = [loader](const std::string& name) -> const config::AgentType& {
    return loader->load(name).type;
  };
  return {.type = {.name = kWorkerPrefix, .built = false, .load = load},
          .loader = std::move(loader)};
}

}  // namespace ovid::workers
