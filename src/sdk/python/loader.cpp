#include "sdk/python/loader.hpp"

#include <cstdlib>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include <unistd.h>

#include "agents/entities/kind.hpp"
#include "app/commands/explore/previous_release.hpp"
#include "app/commands/sim/interpreter.hpp"
#include "app/commands/sim/report.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "platform/os/child_process.hpp"
#include "platform/os/releases.hpp"
#include "sdk/python/application.hpp"
#include "sdk/python/exploration.hpp"
#include "sdk/python/hosted_agent.hpp"
#include "sdk/python/simulation.hpp"
#include "verify/explore/application/worker_checks.hpp"
#include "verify/maelstrom/exec_kind.hpp"

namespace ovid::python {
namespace {

/// `kind` is an ovid._agents.kind.Kind.
config::AgentType type_of(const std::string& name, const Reference& kind) {
  using Limits = std::numeric_limits<std::int64_t>;
  using Rules = std::vector<std::tuple<std::string, int, bool>>;
  config::AgentType type{.name = name, .protocol = name};
  for (const auto& [attribute, holds, required] : kind->attr("attributes").cast<Rules>())
    type.attributes.push_back({.name = attribute,
                               .kind = static_cast<config::AttributeKind>(holds),
                               .required = required,
                               .min = Limits::min(),
                               .max = Limits::max()});
  for (const auto& [route, id] :
       kind->attr("routes").cast<std::map<std::string, std::uint16_t>>()) {
    type.route_names[route] = {id};
    type.destinations.push_back({id});
  }
  type.check_wiring = [kind](const config::Configuration& grid, config::PhysicalId id) {
    const config::AgentPlan& plan = grid.agents.at(id);
    const Gil gil;
    std::vector<config::WiringError> errors;
    std::vector<std::uint16_t> routes;
    for (const auto& [route, targets] : plan.routes) routes.push_back(route.value);
    for (const py::handle error : kind->attr("check")(plan.attributes.all(), plan.shards, routes)) {
      const auto [key, problem, expected] = error.cast<std::array<std::string, 3>>();
      errors.push_back({key, problem, expected});
    }
    return errors;
  };
  return type;
}

agent::Scope scope_of(const py::object& kind, std::string_view message) {
  const Gil gil;
  const auto [key, read_only] =
      kind.attr("scope")(py::bytes(message)).cast<std::pair<std::string, bool>>();
  return {.slots = agent::SlotRange::of_key(key), .read_only = read_only};
}

/// `os.environ` is a copy from the interpreter's start, which lacks the service file's variables.
void copy_environment_to_python() {
  const py::object copy = py::module_::import("os").attr("environb");
  for (const py::handle name : py::list(copy))
    if (!std::getenv(name.cast<std::string>().c_str())) copy.attr("pop")(name);
  py::dict changed;
  for (char** entry = environ; *entry; ++entry)
    if (const auto [name, value] = base::halves_of(*entry, '=');
        !copy.attr("get")(py::bytes(name)).equal(py::bytes(value)) && !name.empty())
      changed[py::bytes(name)] = py::bytes(value);
  copy.attr("update")(changed);
}

class Loader final : public app::Interpreter, public app::PreviousPython, public PythonLanguage {
 public:
  explicit Loader(const py::object& runtime)
      : PythonLanguage(hold(runtime)), runtime_(hold(runtime)) {
    if (runtime.attr("replaying").cast<bool>()) watchdog_.stop();  // a debugger may take its time
    if (runtime.attr("simulating").cast<bool>())
      watchdog_.give_up_with(hold(runtime.attr("stuck")));
  }

  void search_beside(const std::string& file) override {
    const Gil gil;
    copy_environment_to_python();
    code_ = app::HeldCode(file);
    runtime_->attr("search_in")(py::bytes(code_.directory().string()),
                                code_.directory() != code_.service_directory());
  }

  const app::AgentKind& load(const std::string& type) override {
    if (const auto known = kinds_.find(type); known != kinds_.end()) return known->second;
    const Gil gil;
    const Reference loaded = hold(runtime_->attr("load")(py::bytes(type)));
    if (py::isinstance<py::str>(*loaded)) throw base::CannotStart(loaded->cast<std::string>());
    const auto version = loaded->attr("version").cast<std::uint32_t>();
    const auto code_hash = loaded->attr("code_hash").cast<std::uint32_t>();
    app::AgentKind kind =
        py::hasattr(*loaded, "schema")
            ? entities::kind_of(type, make_application(*loaded, watchdog_), version, code_hash)
            : agent_kind(type, loaded, version, code_hash);
    add_python_checks(kind, runtime_);
    return kinds_.emplace(type, std::move(kind)).first->second;
  }

  app::ProgramFiles files_of(const std::string& type) const override {
    if (!kinds_.contains(type)) return {};
    const Gil gil;
    const py::object needs = runtime_->attr("needs")(py::bytes(type));
    return {needs.attr("files").cast<std::map<std::string, std::string>>(),
            needs.attr("packages").cast<std::set<std::string>>(),
            needs.attr("origins").cast<std::map<std::string, std::string>>()};
  }

  Workload workload_source(const config::Configuration& service,
                           const config::AgentPlan& plan) const override {
    std::vector<std::string> agents;
    for (const auto& [id, each] : service.agents) agents.push_back(each.name);
    const Gil gil;
    return static_cast<Workload>(
        runtime_->attr("workload_source")(plan.type, plan.name, agents).cast<int>());
  }

  std::vector<std::string> previous_command(const std::string& type, const std::string& directory,
                                            const std::string& module) const override {
    const Gil gil;
    return runtime_->attr("previous_command")(type, py::bytes(directory), module)
        .cast<std::vector<std::string>>();
  }

  void exec_interpreter(const std::vector<std::string>& arguments) const override {
    std::vector<std::string> words{command().front()};
    words.insert(words.end(), arguments.begin(), arguments.end());
    app::exec_program(words.front(), words);
  }

  std::vector<std::string> command() const override {
    const Gil gil;
    return runtime_->attr("command").cast<std::vector<std::string>>();
  }

  void work(const std::function<void()>& tasks) override {
    const Gil gil;  // throughout, so that each step takes it cheaply
    py::module_::import("gc").attr("freeze")();
    tasks();
    py::module_::import("ovid._base.coverage").attr("save")();
  }

  Checked check_seed(std::uint64_t seed, const Run& run) override {
    const Gil gil;
    const auto [problem, steps] =
        runtime_->attr("check_seed")(seed, fails(run)).cast<std::array<std::string, 2>>();
    return {problem, steps};
  }

  std::string repeat_seed(const Run& run, const std::string& violation,
                          const std::string& steps) override {
    const Gil gil;
    return runtime_->attr("repeat_seed")(fails(run), base::on_one_line(violation), py::bytes(steps))
        .cast<std::string>();
  }

  std::string traceback() const override {
    const Gil gil;
    return runtime_->attr("traceback")().cast<std::string>();
  }

  std::string skipped_checks() const override {
    const Gil gil;
    return runtime_->attr("skipped_checks")().cast<std::string>();
  }

  std::string unimported_checks() const override {
    const Gil gil;
    return runtime_->attr("unimported_checks")().cast<std::string>();
  }

 private:
  app::AgentKind agent_kind(const std::string& type, const Reference& loaded, std::uint32_t version,
                            std::uint32_t code_hash) {
    app::AgentKind kind{.type = type_of(type, loaded),
                        .restless = loaded->attr("has_timers").cast<bool>(),
                        .version = version,
                        .code_hash = code_hash};
    kind.make = [this, loaded](const config::Attributes& attributes) {
      const Gil gil;
      return make_hosted_agent(runtime_->attr("make")(*loaded, attributes.all()), watchdog_);
    };
    if (loaded->attr("scoped").cast<bool>())
      kind.traits.scope = [loaded](std::string_view message) { return scope_of(*loaded, message); };
    return kind;
  }

  static py::cpp_function fails(const Run& run) {
    return {[&run] { return run().has_value(); }};
  }

  const Reference runtime_;
  Watchdog watchdog_;
  app::HeldCode code_;
  std::map<std::string, app::AgentKind> kinds_;
};

}  // namespace

app::AgentKinds kinds_with_python(const py::object& runtime) {
  app::AgentKinds kinds = app::kinds_of_ovid();
  if (runtime.attr("has_test_code").cast<bool>()) {
    const auto extend = [held = hold(runtime)](app::AgentKind& kind) {
      add_python_checks(kind, held);
    };
    for (app::AgentKind& kind : kinds) extend(kind);
    kinds.push_back(maelstrom::exec_kinds(extend));
    kinds.push_back(explore::checked_worker_kinds(
        {app::RunReport::give_up, app::RunReport::set_traceback},
        "the invariants and workloads that a Python test passes cannot see this application; "
        "declare them in its program, and those of Python agents in their modules"));
  }
  const auto loader = std::make_shared<Loader>(runtime);
  const auto load = [loader](const std::string& name) -> const config::AgentType& {
    return loader->load(name).type;
  };
  kinds.push_back({.type = {.name = "python:", .built = false, .load = load}, .loader = loader});
  return kinds;
}

}  // namespace ovid::python
