#include "app/commands/explore/previous_release.hpp"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <sys/mman.h>
#include <unistd.h>

#include "app/commands/sim/report.hpp"
#include "app/commands/sim/workers.hpp"
#include "core/base/cannot_start.hpp"
#include "platform/cli/results.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/os/environment.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "platform/os/releases.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/registry.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/workers/worker_application.hpp"
#include "verify/explore/application/application_checks.hpp"
#include "verify/explore/application/worker_checks.hpp"

namespace ovid::app {
namespace {

constexpr std::string_view kPreviousPythonPrefix = "python:";
constexpr std::size_t kPreviousFileBytesMax = std::size_t{64} << 20;

const config::AgentPlan* plan_named(const config::Configuration& service, const std::string& name) {
  for (const auto& [id, plan] : service.agents)
    if (plan.name == name) return &plan;
  return nullptr;
}

/// Returns the file in this directory that describes the same service. The file's own name does not
/// matter, because `ovid deploy` changes it. Of several, the one that is most like the new file
/// wins.
std::optional<config::Configuration> previous_service(const std::filesystem::path& directory,
                                                      const config::Configuration& service) {
  std::vector<std::filesystem::path> files;
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(directory, error))
    if (std::error_code ignored;
        each.path().extension() == ".toml" && each.is_regular_file(ignored))
      files.push_back(each.path());
  if (error) throw base::CannotStart("cannot read the directory: " + error.message());
  std::ranges::sort(files);
  const auto likeness = [&service](const config::Configuration& other) {
    const auto has_same_type = [&other](const auto& each) {
      const config::AgentPlan* const plan = plan_named(other, each.second.name);
      return plan && plan->type == each.second.type;
    };
    return std::pair(std::ranges::count_if(service.agents, has_same_type),
                     other.environment == service.environment);
  };
  std::optional<config::Configuration> best;
  for (const std::filesystem::path& file : files) {
    std::string bytes;
    if (!read_file(file, bytes, kPreviousFileBytesMax).empty()) continue;
    ParsedFile parsed = parse_service(as_utf8(bytes));
    auto* const found = std::get_if<config::Configuration>(&parsed);
    if (found && found->name == service.name && (!best || likeness(*found) > likeness(*best)))
      best = std::move(*found);
  }
  return best;
}

/// Returns shell commands that replace the variables of the new service file with the previous
/// file's. As on a box, an inherited variable takes precedence.
std::string variables_script(const config::Configuration& service,
                             const config::Configuration& previous) {
  std::string script;
  for (const auto& [name, value] : service.environment)
    if (is_set_by_service(name)) script += fmt::format("unset {}\n", name);
  for (const auto& [name, value] : previous.environment)
    script += fmt::format("[ \"${{{0}+set}}\" ] || export {0}={1}\n", name, shell_word(value));
  for (const std::string& name : previous.secrets)
    script += fmt::format("[ \"${0}\" ] || export {0}=placeholder\n", name);
  return script;
}

/// The output of `ovid deploy` has no executable files, so such a program runs from a copy in
/// memory. The result is closed if the program needs no copy.
disk::Descriptor executable_copy(const std::filesystem::path& program) {
  std::string bytes;
  std::error_code ignored;
  if (access(program.c_str(), X_OK) == 0 || !is_regular_file(program, ignored) ||
      !read_file(program, bytes).empty() || !bytes.starts_with("\177ELF"))
    return {};
  disk::Descriptor copy(memfd_create(program.filename().c_str(), MFD_CLOEXEC));
  if (copy && disk::write_all(copy, bytes)) return copy;
  return {};
}

/// Continues a workload of Python's worker, which has one generator for each caller and seed. It
/// takes from the context just what sdk/python/simulation.cpp does for the new code.
TerminalWorkload previous_python_workload(const std::shared_ptr<workers::WorkerApplication>& code,
                                          const WorkloadContext& context) {
  const auto request = std::make_shared<nlohmann::json>(
      nlohmann::json{{"type", "workload"},
                     {"agent", context.grid.agents.at(context.agent).name},
                     {"seed", context.random(std::numeric_limits<std::int64_t>::max())},
                     {"caller", explore::caller_number(context)},
                     {"round", 0}});
  return {[code, request, random = context.random]() -> std::optional<std::string> {
    (*request)["round"] = request->at("round").get<std::uint64_t>() + 1;
    const nlohmann::json reply = code->ask(*request);
    if (reply.contains("error"))
      RunReport::give_up(fmt::format("the previous workload of {}: {}\n{}",
                                     request->value("agent", ""), reply.value("error", ""),
                                     reply.value("traceback", "")));
    if (reply.value("used_random", false)) random(2);  // This marks the search as a sample.
    if (!reply.contains("request")) return std::nullopt;
    return reply.value("request", "");
  }};
}

class PreviousDirectory {
 public:
  /// Borrows its first two arguments.
  PreviousDirectory(const config::Configuration& service, const AgentKinds& kinds,
                    const std::string& directory)
      : service_(service), kinds_(kinds) {
    std::error_code error;
    root_ = std::filesystem::canonical(directory, error);
    if (error == std::errc::no_such_file_or_directory)
      throw base::CannotStart(
          "there is no such directory" +
          (directory.starts_with('/') ? "" : " in " + std::filesystem::current_path().string()));
    if (error) throw base::CannotStart(error.message());
    if (!is_directory(root_, error))
      throw base::CannotStart("expected the directory that has the previous code, not a file");
    previous_ = previous_service(root_, service);
    code_ = code_directory(root_ / "service.toml");
    script_ = (previous_ ? variables_script(service, *previous_) : "") +
              fmt::format("cd {} && exec \"$@\"", shell_word(code_));
  }

  /// Returns nullopt if the previous service file has no such agent.
  std::optional<explore::Release> load(const config::AgentPlan& plan) const {
    const config::AgentPlan* const before = previous_ ? plan_named(*previous_, plan.name) : &plan;
    if (!before) return std::nullopt;
    if (before->type.starts_with(workers::kWorkerPrefix))
      return load_program(plan,
                          before->type.substr(std::string_view(workers::kWorkerPrefix).size()));
    if (before->type.starts_with(kPreviousPythonPrefix) && python_of(plan))
      return load_module(plan, before->type.substr(kPreviousPythonPrefix.size()));
    throw base::CannotStart(fmt::format("its type was {}, which cannot be searched along with {}",
                                        before->type, plan.type));
  }

  /// Returns the new code, in the role of the previous one.
  explore::Release unchanged(const config::AgentPlan& plan) const {
    const AgentKind& kind = kind_of(kinds_, plan);
    const explore::ApplicationChecks* const checks = explore::checks_of(kind);
    explore::Release release{kind.application, kind.version};
    if (checks ? checks->has_workload : workload_source(plan) != PreviousPython::Workload::None)
      release.calls = kind.calls;
    return release;
  }

 private:
  const PreviousPython* python_of(const config::AgentPlan& plan) const {
    return dynamic_cast<const PreviousPython*>(loader_of(kinds_, plan.type));
  }

  PreviousPython::Workload workload_source(const config::AgentPlan& plan) const {
    const PreviousPython* const python = python_of(plan);
    return python ? python->workload_source(service_, plan) : PreviousPython::Workload::None;
  }

  /// The command runs in the previous directory, so that relative paths lead to no new file.
  std::vector<std::string> in_directory(std::vector<std::string> command) const {
    command.insert(command.begin(), {"/bin/sh", "-c", script_, "sh"});
    return command;
  }

  explore::Release load_program(const config::AgentPlan& plan, const std::string& name) const {
    const bool is_outside =
        std::filesystem::path(name).lexically_normal().native().starts_with("../");
    const std::filesystem::path path = ((is_outside ? root_ : code_) / name).lexically_normal();
    std::error_code ignored;
    if (equivalent(path, kind_of(kinds_, plan).application->worker().command.back(), ignored) &&
        !canonical(path, ignored).native().starts_with((code_ / "").native()))
      throw base::CannotStart(fmt::format(
          "worker:{} leads to the new program; name the previous one in a service file in {}", name,
          root_.string()));
    struct Held {
      disk::Descriptor copy;
      std::optional<workers::WorkerApplication> code{};
    };
    const auto held = std::make_shared<Held>();
    held->copy = executable_copy(path);
    std::vector<std::string> command{fmt::format("/proc/{}/fd/{}", getpid(), held->copy.number())};
    if (!held->copy) command = workers::worker_command_for(name, path);
    held->code.emplace(name, entities::WorkerProgram{.command = in_directory(std::move(command))});
    const std::shared_ptr<workers::WorkerApplication> code(held, &*held->code);
    return {code, code->code_version(),
            explore::workload_of(code, {RunReport::give_up, RunReport::set_traceback})};
  }

  explore::Release load_module(const config::AgentPlan& plan, const std::string& module) const {
    const AgentKind& kind = kind_of(kinds_, plan);
    entities::WorkerProgram program = kind.application->worker();
    program.command = in_directory(python_of(plan)->previous_command(plan.type, code_, module));
    program.sources.clear();
    const auto code = std::make_shared<workers::WorkerApplication>(module, std::move(program));
    if (Workers::assignment().empty())
      for (const std::string& file : code->hello().value("shared", std::vector<std::string>()))
        print_error(fmt::format(
            "ovid: warning: the previous code imports {}, which is beside the new code, because {} "
            "has no such module\n",
            file, code_.string()));
    explore::Release release{code, code->code_version()};
    if (workload_source(plan) == PreviousPython::Workload::OfTest)
      release.calls = kind.calls;
    else if (code->hello().value("story", false))
      release.calls = explore::workload_of(code, {RunReport::give_up, RunReport::set_traceback});
    else if (code->hello().value("workload", false))
      release.calls = [code](const WorkloadContext& context) {
        return previous_python_workload(code, context);
      };
    return release;
  }

  const config::Configuration& service_;
  const AgentKinds& kinds_;
  std::filesystem::path root_;
  std::filesystem::path code_;  // differs from root_ if that has installed releases
  std::optional<config::Configuration> previous_;
  std::string script_;  // executes its arguments
};

}  // namespace

explore::Releases load_previous_release(const config::Configuration& service,
                                        const AgentKinds& kinds, const std::string& directory) {
  const PreviousDirectory previous(service, kinds, directory);
  explore::Releases releases;
  bool has_previous_code = false;
  for (const auto& [id, plan] : service.agents) {
    const AgentKind& kind = kind_of(kinds, plan);
    if (!kind.application) continue;
    try {
      const std::optional<explore::Release> release = previous.load(plan);
      if (release && release->version > kind.version)
        throw base::CannotStart(fmt::format(
            "the previous code has version {}, and the new code only {}; a lower version never "
            "runs after a higher one",
            release->version, kind.version));
      has_previous_code |= release.has_value();
      releases.emplace(plan.name, release ? *release : previous.unchanged(plan));
    } catch (const base::CannotStart& error) {
      throw base::CannotStart(fmt::format("agent {}: {}", plan.name, error.what()));
    }
  }
  if (!has_previous_code)
    throw base::CannotStart("the previous service file has none of this service's applications");
  return releases;
}

}  // namespace ovid::app
