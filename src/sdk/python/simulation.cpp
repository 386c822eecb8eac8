#include "sdk/python/simulation.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "agents/entities/check/application_state.hpp"
#include "core/agent/caveats.hpp"
#include "core/base/check.hpp"
#include "ovid/agent/liveness.hpp"
#include "replication/config/topology.hpp"
#include "sdk/python/exploration.hpp"
#include "verify/explore/application/worker_checks.hpp"
#include "verify/explore/language.hpp"

namespace ovid::python {
namespace {

/// Reports each logical step to an ovid._testing.run.Run, and to the kind's own invariants.
class PythonInvariants final : public agent::Promises,
                               public agent::Liveness,
                               public agent::Caveats,
                               public entities::Observer,
                               public explore::MixedChecks {
 public:
  /// The run's checks always execute, but are only listed for a kind that `is_covered` by them.
  PythonInvariants(const py::object& run, std::unique_ptr<agent::Promises> own, bool is_covered)
      : run_(hold(run)),
        stepped_(hold(run.attr("stepped"))),
        own_(std::move(own)),
        is_covered_(is_covered) {}

  void turn_of(std::uint16_t agent) override {
    agent_ = agent;
    if (own_) own_->turn_of(agent);
  }

  void event(const agent::Event& event) override {
    if (own_) own_->event(event);
    step_ = {};
    if (const auto* start = std::get_if<agent::Start>(&event))
      step_.started = start->incarnation.value;
    const auto* delivery = std::get_if<agent::Delivery>(&event);
    if (delivery && delivery->port.value >= agent::kFirstCallPort)
      step_.requests.emplace_back(delivery->port.value, delivery->contents);
  }

  void effect(const agent::Effect& effect) override {
    if (own_) own_->effect(effect);
    const auto* send = std::get_if<agent::Send>(&effect);
    const auto* route = send ? std::get_if<agent::Route>(&send->to) : nullptr;
    if (route && route->to.value >= agent::kFirstCallPort)
      step_.replies.emplace_back(route->to.value, send->contents);
  }

  void stepped() override {
    if (own_) own_->stepped();
    const Gil gil;
    judge((*stepped_)(agent_, step_.started, as_list(step_.requests), as_list(step_.replies)));
  }

  /// Returns the function through which the checks read an application.
  py::cpp_function reader_of(std::uint16_t agent) {
    return [state = applications_[agent] = std::make_shared<entities::ApplicationState>()](
               int kind, std::string_view type, const py::object& /*method*/,
               const py::object& /*is_refused*/) { return items_of(*state, kind, type); };
  }

  void observed(const entities::Observation& observation, std::uint32_t version) override {
    if (!has_checks_) return;
    applications_.at(agent_)->apply(observation, version);
    // The end of a task and the handler of its result are one step.
    if (observation.kind == entities::Observation::Kind::Handled) run_checks();
  }

  void called_fakes(std::span<const entities::OutsideCall> calls) override {
    if (!has_checks_) return;
    applications_.at(agent_)->apply(calls);
    run_checks();
  }

  bool checks_short_runs() const override {
    const Gil gil;
    return run_->attr("checks_short_runs")().cast<bool>();
  }

  std::vector<std::string> drop_final_checks() override {
    std::vector<std::string> names;
    const Gil gil;
    for (const py::handle each : run_->attr("drop_final_checks")())
      names.push_back(each.cast<std::string>());
    return names;
  }

  bool wants_remaining_timers() const override { return true; }
  std::optional<std::string> failing_final_check() override {
    const Gil gil;
    return run_->attr("failing_final_check")().cast<std::optional<std::string>>();
  }

  bool tolerates_restores() const override { return !has_checks_; }

  void restored(const std::map<entities::EntityId, entities::StoredState>& /*states*/) override {
    base::check(!has_checks_, "a run with Python checks has no restore");
  }

  void application_stepped(std::uint16_t agent, const entities::ApplicationState& state) override {
    show_application(agent, state);
    if (has_checks_) run_checks();
  }
  void show_application(std::uint16_t agent, const entities::ApplicationState& state) override {
    agent_ = agent;
    if (has_checks_) *applications_.at(agent) = state;
  }

  bool has_memory() const override {
    const Gil gil;
    return own_ || py::bool_(run_->attr("_world").attr("memory"));
  }

  void remove_agent(std::uint16_t agent) override {
    const Gil gil;
    judge(run_->attr("remove_agent")(agent));
  }

  std::vector<explore::CheckStatus> statuses() override {
    std::vector<explore::CheckStatus> all;
    const Gil gil;
    for (const py::handle each : run_->attr("statuses")()) {
      const auto [kind, name, status] = each.cast<std::array<std::string, 3>>();
      all.push_back({kind, name, status});
    }
    return all;
  }

  void keep_only(std::optional<bool> allows_further_calls) override {
    if (allows_further_calls) own_.reset();  // those of the built-in kinds do not say
    const Gil gil;
    run_->attr("keep_only")(allows_further_calls);
  }

  void calm() override {
    if (own_) own_->calm();
  }

  void finish() override {
    if (own_) own_->finish();
    const Gil gil;
    judge(run_->attr("finish")());
    if (const auto* own = dynamic_cast<const agent::Caveats*>(own_.get())) warnings = own->warnings;
    for (const py::handle each : run_->attr("warnings")) {
      auto [kind, text] = each.cast<std::array<std::string, 2>>();
      warnings.insert(base::warning(kind, std::move(text)));
    }
  }

  std::string invariant_names() const override {
    if (!is_covered_) return "determinism";
    const Gil gil;
    return (own_ ? own_->invariant_names() + ", " : "") + run_->attr("names").cast<std::string>();
  }

  std::optional<std::string> eventually() override {
    if (auto* own = dynamic_cast<agent::Liveness*>(own_.get()))
      if (auto what = own->eventually()) return what;
    const Gil gil;
    return run_->attr("unmet")().cast<std::optional<std::string>>();
  }

  std::string liveness_names() const override {
    const auto* own = dynamic_cast<const agent::Liveness*>(own_.get());
    const std::string first = own ? own->liveness_names() : "";
    const Gil gil;
    const auto second = run_->attr("liveness_names").cast<std::string>();
    return first + (first.empty() || second.empty() ? "" : ", ") + second;
  }

  bool covers_agent(std::uint16_t agent) const override {
    return own_ && own_->covers_agent(agent);
  }

  bool tolerates_wipe(std::uint16_t agent, const std::set<std::uint16_t>& wiped) const override {
    return own_ && own_->tolerates_wipe(agent, wiped);
  }

 private:
  using ByPort = std::vector<std::pair<std::uint16_t, std::string>>;
  struct Step {
    std::optional<std::uint64_t> started;
    ByPort requests;
    ByPort replies;
  };

  static py::list as_list(const ByPort& messages) {
    py::list list;
    for (const auto& [port, contents] : messages)
      list.append(py::make_tuple(port, py::bytes(contents)));
    return list;
  }

  void run_checks() {
    const Gil gil;
    judge((*stepped_)(agent_, py::none(), py::list(), py::list()));
  }

  void judge(const py::object& failure) {
    if (!failure.is_none()) broken(failure.cast<std::string>());
    if (const auto what = own_ ? own_->violation() : std::nullopt) broken(*what);
  }

  const Reference run_;
  const Reference stepped_;
  std::unique_ptr<agent::Promises> own_;  // may be null
  const bool is_covered_;
  const bool has_checks_ = run_->attr("has_checks").cast<bool>();
  std::uint16_t agent_ = 0;
  Step step_;
  std::map<std::uint16_t, std::shared_ptr<entities::ApplicationState>> applications_;  // by agent
};

bool is_routed_to(const app::WorkloadContext& context) {
  for (const auto& [id, plan] : context.grid.agents)
    for (const auto& [route, targets] : plan.routes)
      for (const config::Target& target : targets)
        if (target.agent == context.agent) return true;
  return false;
}

}  // namespace

void add_python_checks(app::AgentKind& kind, const Reference& runtime) {
  const std::string& type = kind.type.name;
  kind.promises = [runtime, type, own = kind.promises, interactive = kind.talks_to_person,
                   is_application = kind.application != nullptr](
                      const config::Configuration& grid) -> std::unique_ptr<agent::Promises> {
    std::map<std::uint16_t, std::string> names;
    std::vector<std::string> of_kind;
    std::vector<std::string> types;
    for (const auto& [id, plan] : grid.agents) {
      names[id.value] = agent_name(grid, id);
      types.push_back(plan.type);
      if (plan.type == type) of_kind.push_back(names[id.value]);
    }
    const Gil gil;
    if (runtime->attr("searching").cast<bool>()) return own ? own(grid) : nullptr;
    const py::object run = runtime->attr("run_for")(type, names, types);
    std::unique_ptr<agent::Promises> promises = own ? own(grid) : nullptr;
    const bool is_covered =
        promises || interactive || runtime->attr("covers")(type, of_kind).cast<bool>();
    auto made = std::make_unique<PythonInvariants>(run, std::move(promises), is_covered);
    for (const auto& [id, plan] : grid.agents)
      if (is_application && plan.type == type)
        runtime->attr("add_application")(run, type, names[id.value], made->reader_of(id.value));
    return made;
  };
  kind.calls = [runtime, type, own = kind.calls, interactive = kind.talks_to_person,
                application = kind.application](
                   const app::WorkloadContext& context) -> app::TerminalWorkload {
    const Gil gil;
    std::vector<std::string> agents;
    for (const auto& [id, plan] : context.grid.agents)
      agents.push_back(agent_name(context.grid, id));
    const py::object story =
        runtime->attr("story")(type, context.grid.agents.at(context.agent).name, agents);
    if (!story.is_none())
      return {entities::StoryCalls{
          explore::read_story(story.cast<std::string>(), application->schema())}};
    const py::cpp_function number([&context] { return explore::caller_number(context); });
    const Reference next = hold(runtime->attr("requests")(
        type, context.grid.agents.at(context.agent).name,
        context.random(std::numeric_limits<std::int64_t>::max()), number));
    if (!next->is_none())
      return {[next] {
        const Gil inner;
        return (*next)().cast<std::optional<std::string>>();
      }};
    if (own) return own(context);
    if (interactive || is_routed_to(context)) return {};
    return {context.unique};
  };
}

}  // namespace ovid::python
