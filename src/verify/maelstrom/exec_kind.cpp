#include "verify/maelstrom/exec_kind.hpp"

#include <algorithm>
#include <filesystem>

#include "core/agent/caveats.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/words.hpp"
#include "ovid/agent/liveness.hpp"
#include "ovid/agent/peers.hpp"
#include "platform/os/executables.hpp"
#include "platform/os/releases.hpp"
#include "replication/config/kind_loader.hpp"
#include "verify/exec/process.hpp"
#include "verify/maelstrom/exec_agent.hpp"
#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {
namespace {

/// Each simulated caller draws its unique values from a range of this size.
constexpr std::int64_t kValuesPerCaller = 1'000'000;

/// A workload that owns its options.
struct ConfiguredWorkload {
  explicit ConfiguredWorkload(const config::Attributes& attributes)
      : options(options_of(attributes)) {}
  ConfiguredWorkload(const ConfiguredWorkload&) = delete;

  const TestOptions options;
  const std::unique_ptr<Workload> workload = make_workload(options);
};

app::TerminalWorkload simulated_calls(const app::WorkloadContext& context) {
  const config::Attributes& attributes = context.grid.agents.at(context.agent).attributes;
  if (!attributes.has("workload")) return {};
  const auto own = std::make_shared<ConfiguredWorkload>(attributes);
  // The second part of a unique word numbers the callers.
  own->workload->first_value =
      kValuesPerCaller * std::stoll(std::string(base::halves_of(context.unique(), '.').second));
  app::TerminalWorkload calls{
      [own, random = std::make_shared<sim::SeededRandom>(context.random(UINT64_MAX))] {
        Operation operation{own->workload->plan(*random)};
        operation.worker = random->below(2 * own->options.nodes.size());
        own->workload->assign(operation);
        return json_text(operation.request);
      }};
  if (Json read = own->workload->final_request; !read.is_null()) {
    read[kFinalMember] = true;
    calls.final_delay = kConvergenceDelay;
    calls.final_lines.push_back(json_text(read));
  }
  return calls;
}

/// Unlike in Maelstrom, faults may fill a whole run, and afterwards every node must converge.
bool fails_simulation(const base::Finding& finding) {
  for (const Problem each : {Problem::MalformedReply, Problem::IncompleteNode,
                             Problem::FailedFinalRead, Problem::Undecided})
    if (is(finding, each)) return true;
  return finding.severity == base::Finding::Severity::Error && !is(finding, Problem::NoProgress);
}

/// Checks the calls of each set that has a workload. Its clock counts steps, one per millisecond.
class WorkloadChecks final : public agent::Promises, public agent::Liveness, public agent::Caveats {
 public:
  WorkloadChecks(const config::Configuration& service, const std::string& type) {
    for (const auto& [id, plan] : service.agents) {
      if (plan.type != type || !plan.attributes.has("workload")) continue;
      const std::string set = plan.attributes.has(agent::kSetAttribute)
                                  ? plan.attributes.text(agent::kSetAttribute)
                                  : plan.name;
      agents_[id.value] = {plan.name, &sets_.try_emplace(set, plan.attributes).first->second};
    }
  }

  void turn_of(std::uint16_t agent) override { current_ = &agents_[agent]; }
  void stepped() override { time_ += std::chrono::milliseconds(1); }

  void event(const agent::Event& event) override {
    const auto* call = std::get_if<agent::Delivery>(&event);
    if (!current_->set || !call || call->port.value < agent::kFirstCallPort) return;
    History& history = current_->set->history;
    Operation operation{.request = parse_json(call->contents),
                        .process = history.size(),
                        .node = current_->name,
                        .invoked = time_,
                        .may_meet_fault = true,
                        .counts_steps = true};
    if (operation.request.is_object() && operation.request.erase(kFinalMember) > 0)
      operation.role = Operation::Role::Final;
    current_->open[call->port.value] = history.size();
    history.push_back(std::move(operation));
  }

  void effect(const agent::Effect& effect) override {
    const auto* send = std::get_if<agent::Send>(&effect);
    const auto* route = send ? std::get_if<agent::Route>(&send->to) : nullptr;
    if (const auto call = current_->open.extract(route ? route->to.value : 0)) {
      Operation& operation = current_->set->history[call.mapped()];
      operation.reply = parse_json(send->contents);
      operation.completed = time_;
    }
  }

  void finish() override {
    if (auto problem = first_problem(false)) broken(*std::move(problem));
  }
  std::optional<std::string> eventually() override { return first_problem(true); }
  std::string invariant_names() const override {
    return "the program keeps the protocol" + (names(false).empty() ? "" : ", " + names(false));
  }
  std::string liveness_names() const override { return names(true); }

 private:
  struct Set : ConfiguredWorkload {
    using ConfiguredWorkload::ConfiguredWorkload;
    /// Convergence is a liveness property, which is not checked under a permanent fault.
    bool must_converge() const { return !workload->final_request.is_null(); }
    History history;
  };
  struct Member {
    std::string name{};
    Set* set = nullptr;
    std::map<std::uint16_t, std::size_t> open{};  // positions in the history, by port
  };

  std::string names(bool converging) const {
    std::string text;
    for (const auto& [name, set] : sets_)
      if (set.must_converge() == converging)
        text += (text.empty() ? "" : ", ") + set.options.workload;
    return text;
  }

  std::optional<std::string> first_problem(bool converging) try {
    for (const auto& [name, set] : sets_) {
      if (set.must_converge() != converging) continue;
      History history = set.history;
      Findings findings;
      for (Operation& each : history) set.workload->classify(each);
      if (set.options.workload == "echo")  // a crash may cost a reply
        std::erase_if(history, [](const Operation& each) { return each.reply.is_null(); });
      set.workload->check(history, findings);
      check_progress(set.options, *set.workload, history, findings);
      for (const base::Finding& each : findings.problems) {
        if (fails_simulation(each)) return each.full_text();
        const std::string_view text =
            is(each, Problem::NoProgress) ? base::halves_of(each.details, '\n').first : each.text;
        warnings.insert(base::warning(each.kind, name + ": " + std::string(text)));
      }
    }
    return std::nullopt;
  } catch (const std::exception&) {
    return "a request is not one of the agent's workload";
  }

  std::map<std::string, Set> sets_;
  std::map<std::uint16_t, Member> agents_;
  Member* current_ = nullptr;
  base::Duration time_{};
};

config::AgentType exec_type(const std::string& name) {
  std::vector<std::string> workloads = workload_names(), models;
  std::erase(workloads, "kafka");  // its clients depend on their replies
  for (const auto& each : transactions::model_names()) models.push_back(each.first);
  config::AgentType type{
      .name = name,
      .attributes = {{.name = "args", .kind = config::AttributeKind::Texts, .required = false},
                     {.name = "workload", .required = false, .choices = workloads},
                     {.name = "consistency_model", .required = false, .choices = models}},
      .protocol = name};
  type.check_wiring = [](const config::Configuration& service,
                         config::PhysicalId id) -> std::vector<config::WiringError> {
    if (!service.is_service()) return {{"type", "a program needs a service file", ""}};
    if (service.agents.at(id).replicas == 1) return {};
    return {{"replicas",
             "a program cannot be replicated, because its state can be neither saved nor "
             "reproduced on another box",
             "1; use `instances` for several nodes"}};
  };
  return type;
}

class ExecLoader final : public app::KindLoader {
 public:
  explicit ExecLoader(std::function<void(app::AgentKind&)> extend) : extend_(std::move(extend)) {}

  void search_beside(const std::string& file) override { code_ = app::HeldCode(file); }

  void begin_simulation() override {
    is_simulating_ = true;
    if (const std::string why = kinds_.empty() ? "" : exec::virtual_time_obstacle(); !why.empty())
      throw base::CannotStart(why + "; `ovid maelstrom test` also runs in real time");
  }

  const app::AgentKind& load(const std::string& type) override {
    if (kinds_.contains(type)) return kinds_.at(type);
    const std::filesystem::path program = base::halves_of(type, ':').second;
    const std::string directory = directory_of(program);
    const std::string path = (directory / program).lexically_normal();
    if (const std::string why = app::obstacle_to_running(path); !why.empty())
      throw base::CannotStart(path + " " + why);
    app::AgentKind kind{.type = exec_type(type), .restless = true, .calls = simulated_calls};
    kind.make = [this, path, directory](const config::Attributes& attributes) {
      return make_exec_agent(path, attributes,
                             is_simulating_ ? std::nullopt : std::optional(directory));
    };
    kind.promises = [type](const config::Configuration& service) {
      return std::make_unique<WorkloadChecks>(service, type);
    };
    if (extend_) extend_(kind);
    return kinds_.emplace(type, std::move(kind)).first->second;
  }

 private:
  /// A program that the release does not bring along is one that the operator has installed.
  std::filesystem::path directory_of(const std::filesystem::path& program) const {
    std::error_code ignored;
    const std::string real = std::filesystem::canonical(code_.directory() / program, ignored);
    return real.starts_with((code_.directory() / "").string()) ? code_.directory()
                                                               : code_.service_directory();
  }

  const std::function<void(app::AgentKind&)> extend_;
  app::HeldCode code_;
  bool is_simulating_ = false;
  std::map<std::string, app::AgentKind> kinds_;
};

}  // namespace

bool has_programs(const config::Configuration& service) {
  return std::ranges::any_of(
      service.agents, [](const auto& each) { return each.second.type.starts_with(kExecPrefix); });
}

app::AgentKind exec_kinds(std::function<void(app::AgentKind&)> extend) {
  const auto loader = std::make_shared<ExecLoader>(std::move(extend));
  const auto load = [loader](const std::string& name) -> const config::AgentType& {
    return loader->load(name).type;
  };
  return {.type = {.name = kExecPrefix, .built = false, .load = load}, .loader = loader};
}

}  // namespace ovid::maelstrom
