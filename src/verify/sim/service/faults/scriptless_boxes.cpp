#include "verify/sim/service/faults/scriptless_boxes.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/script.hpp"
#include "replication/config/topology.hpp"
#include "verify/sim/service/clients/redis_clients.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kStartedWithLua = "box with Lua started beside a store without scripts";
constexpr const char* kScriptRefused = "script refused by its store";

const std::optional<std::string>& simulated_script_obstacle() {
  static const std::optional<std::string> kObstacle = "the simulated box lacks Lua";
  return kObstacle;
}

/// Calls the store as another agent could, because a gateway would refuse the script itself.
class ScriptClient final : public Client {
 public:
  ScriptClient(ServiceRun& run, SimulatedBox& box, std::string agent, app::RandomBelow random)
      : run_(run), box_(box), agent_(std::move(agent)), random_(std::move(random)) {}

  void tick() override {
    if (is_waiting_ || !box_.serves(agent_) || run_.world().idle() || random_(3) != 0) return;
    cluster::Calls& calls = box_.supervisor().calls();
    if (!client_)
      client_ = calls.connect(
          agent_, [this](const cluster::Result& result) { returned(result); },
          std::chrono::seconds(3));
    const std::string request =
        resp::command({"eval", "return 1", "1", fmt::format("s:{}", random_(64))});
    is_waiting_ = true;
    run_.groups.called(agent_, request);
    calls.call(*client_, request);
  }

 private:
  void returned(const cluster::Result& result) {
    is_waiting_ = false;
    if (result.outcome != cluster::Outcome::Replied) return;
    ++run_.coverage.states[kScriptRefused];
    if (result.text != agents::kScriptsOffError)
      run_.fail(agent_ + " ran a script, although its founders lack Lua");
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  const std::string agent_;
  const app::RandomBelow random_;
  std::optional<base::ClientId> client_;
  bool is_waiting_ = false;
};

class ScriptlessBoxes final : public Plugin {
 public:
  explicit ScriptlessBoxes(ServiceRun& run)
      : run_(run), random_(generator_of(run.seed ^ 0x6c7561)) {
    for (const char* name : {kStartedWithLua, kScriptRefused}) run.coverage.states[name];
  }

  void configure(cluster::Settings& settings) override {
    if (are_stores_founded() && random_(2) == 0) {
      ++run_.coverage.states[kStartedWithLua];
      return;
    }
    settings.find_kind = [this, find = settings.find_kind](const std::string& type) {
      const cluster::Kind* kind = find(type);
      if (kind == nullptr || kind->script_obstacle == nullptr) return kind;
      cluster::Kind& without_lua = kinds_.try_emplace({type, kind->code_hash}, *kind).first->second;
      without_lua.script_obstacle = simulated_script_obstacle;
      return &std::as_const(without_lua);
    };
  }

  void started(SimulatedBox& box) override {
    for (const std::string& agent : redis_stores(run_))
      box.add(std::make_unique<ScriptClient>(run_, box, agent, random_));
  }

  std::string describe() const override {
    return "checked: a store that was founded without Lua refuses scripts on every box\n";
  }

 private:
  /// For good: no file adds or replaces a store.
  bool are_stores_founded() const {
    const auto is_founded = [this](const auto& agent) {
      const config::AgentPlan& plan = agent.second;
      const auto keeps_it = [&](const cluster::Spec& spec) {
        return spec.agents.contains(plan.name) && spec.agents.at(plan.name).type == plan.type;
      };
      return plan.protocol != config::kStoreProtocol ||
             std::ranges::all_of(run_.scenario.specs, keeps_it);
    };
    return run_.groups.layout().grid != 0 && std::ranges::all_of(run_.grid.agents, is_founded);
  }

  ServiceRun& run_;
  const app::RandomBelow random_;
  std::map<std::pair<std::string, std::uint64_t>, cluster::Kind> kinds_;  // by type and code
};

}  // namespace

std::unique_ptr<Plugin> make_scriptless_boxes(ServiceRun& run) {
  return std::make_unique<ScriptlessBoxes>(run);
}

}  // namespace ovid::service_sim
