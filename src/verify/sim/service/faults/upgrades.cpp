#include "verify/sim/service/faults/upgrades.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/application.hpp"
#include "agents/kvs/command.hpp"
#include "replication/cluster/layout/key_levels.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/service/service_reader.hpp"
#include "replication/config/topology.hpp"
#include "verify/sim/faults/schedule.hpp"
#include "verify/sim/service/clients/redis_clients.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kBoxUpgraded = "box upgraded";
constexpr const char* kBoxRolledBack = "box rolled back";
constexpr const char* kRollbackRaces = "box rolled back during an upgrade command";
constexpr const char* kLevelRaised = "level raised";
constexpr const char* kRaiseAborted = "raise of the level aborted";
constexpr const char* kOldRefused = "old program refused by a raised grid";
constexpr const char* kPledgeHeld = "old program refused during a raise";
constexpr const char* kOldJoinerRefused = "old program refused with an empty directory";
constexpr const char* kNewCommandRefused = "new store command refused below its level";
constexpr const char* kNewCommandRan = "new store command executed";

constexpr std::uint64_t kRollbackOdds = 60;
constexpr std::uint64_t kUpgradeCommandOdds = 10;

std::string served_at(int level) {
  return fmt::format("grid served at level {}", level);
}

/// Returns the lowest level that has all that the files and the code of the service may use.
cluster::Level lowest_level_of(const ServiceRun& run) {
  cluster::Level lowest = cluster::kLevels.min;
  if (run.scenario.mix != sim::Mix::Releases) return lowest;
  const auto need = [&lowest](cluster::Level level) { lowest = std::max(lowest, level); };
  for (const cluster::Spec& spec : run.scenario.specs)
    need(cluster::level_for(cluster::keys_of_agents(spec)));
  for (const config::Configuration& file : run.scenario.files)
    need(cluster::level_for(config::keys_outside_agents(file.text)));
  for (const auto& [id, plan] : run.grid.agents) {
    const app::AgentKind& kind = run.kind_of(id);
    if (!kind.application) continue;
    if (std::ranges::any_of(kind.application->schema().types, &entities::Schema::Type::is_workflow))
      need(agent::kWorkflowLevel);
    // A schema does not say whether an author's code uses tables, or a later feature of its
    // library.
    if (app::loader_of(*run.kinds, kind.type.name))
      need(static_cast<cluster::Level>(cluster::kLevels.max - 1));
  }
  return lowest;
}

/// Leaves out the text of error replies, which a release may reword.
std::uint64_t digest_without_wording(cluster::Step step) {
  for (cluster::Operation& each : step.operations)
    if (each.text.starts_with('-')) each.text = each.text.substr(0, each.text.find(' '));
  return step.digest();
}

/// Sends a store what releases may disagree on: a request that fails and, like a gateway of the new
/// release, the commands that the old one lacks. Its keys begin with "u:".
class UpgradeClient final : public Client {
 public:
  UpgradeClient(ServiceRun& run, SimulatedBox& box, std::string agent, app::RandomBelow random,
                bool is_old, cluster::Level old_level)
      : run_(run), box_(box), agent_(std::move(agent)), random_(std::move(random)) {
    for (const agents::redis::Family& family : agents::redis::families())
      for (const agents::redis::Command& command : family.commands)
        if (!is_old && command.since > old_level && command.keys.first == 1)
          commands_.push_back(&command);
  }

  void tick() override {
    if (is_waiting_ || !box_.serves(agent_) || run_.world().idle() || random_(3) != 0) return;
    const std::string key = fmt::format("u:{}", random_(4));
    resp::Arguments words{"incrby", key, "x"};
    is_new_command_ = !commands_.empty() && random_(3) != 0;
    if (is_new_command_) {
      const agents::redis::Command& command = *commands_[random_(commands_.size())];
      words = {command.name, key};
      words.resize(static_cast<std::size_t>(std::abs(command.arity)), "1");
    }
    cluster::Calls& calls = box_.supervisor().calls();
    if (!client_)
      client_ = calls.connect(
          agent_, [this](const cluster::Result& result) { returned(result); },
          std::chrono::seconds(3));
    const std::string request = resp::command(words);
    is_waiting_ = true;
    run_.groups.called(agent_, request);
    calls.call(*client_, request);
  }

 private:
  void returned(const cluster::Result& result) {
    is_waiting_ = false;
    if (!is_new_command_ || result.outcome != cluster::Outcome::Replied) return;
    const bool is_unknown = result.text.starts_with("-ERR unknown command");
    ++run_.coverage.states[is_unknown ? kNewCommandRefused : kNewCommandRan];
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  const std::string agent_;
  const app::RandomBelow random_;
  std::vector<const agents::redis::Command*> commands_;
  std::optional<base::ClientId> client_;
  bool is_waiting_ = false;
  bool is_new_command_ = false;  // the open request
};

}  // namespace

Upgrades::Upgrades(ServiceRun& run)
    : run_(run),
      random_(generator_of(run.seed ^ 0x6c6576656c)),
      lowest_level_(lowest_level_of(run)),
      enabled_(run.scenario.mix == sim::Mix::Releases && run.scenario.randomize &&
               !run.scenario.checks_progress && lowest_level_ < cluster::kLevels.max &&
               std::ranges::count(run.scenario.faults, sim::Verb::Crash) > 0) {
  if (!enabled_) return;
  for (const char* name :
       {kBoxUpgraded, kBoxRolledBack, kRollbackRaces, kLevelRaised, kRaiseAborted, kOldRefused,
        kPledgeHeld, kOldJoinerRefused, kNewCommandRefused, kNewCommandRan})
    run.coverage.states[name];
  for (int level = lowest_level_; level < cluster::kLevels.max; ++level)
    run.coverage.states[served_at(level)];
  const auto old_levels = static_cast<std::uint64_t>(cluster::kLevels.max - lowest_level_);
  old_level_ = static_cast<cluster::Level>(lowest_level_ + random_(old_levels));
  const bool begins_mixed = random_(4) == 0;
  for (const auto& [name, number] : run.scenario.boxes)
    if (!begins_mixed || random_(2) == 0) old_installed_.insert(name);
  upgrade_odds_ = std::uint64_t{4} << random_(3);
  const auto span = static_cast<std::uint64_t>(sim::quiet_from(run.scenario.length).count());
  commands_from_ = base::Time(base::Duration(static_cast<std::int64_t>(random_(span * 2 / 3))));
}

bool Upgrades::draw_command() {
  const base::Time now = run_.world().now();
  if (!enabled_ || is_raised() || now < commands_from_ || random_(kUpgradeCommandOdds) != 0)
    return false;
  has_run_command_ = true;
  const auto& boxes = run_.groups.layout().spec.boxes;
  const auto victim = std::next(boxes.begin(), static_cast<std::ptrdiff_t>(random_(boxes.size())));
  if (random_(3) == 0) race_ = {victim->first, now + std::chrono::milliseconds(random_(400))};
  return true;
}

void Upgrades::refused(const SimulatedBox& box, const std::string& why) {
  const cluster::Layout& layout = run_.groups.layout();
  if (!old_running_.contains(box.name) || !(has_run_command_ || is_raised() || layout.grid == 0))
    return run_.fail("box " + box.name + " refuses to run: " + why);
  const bool has_data = run_.groups.has_joined(box.number);
  ++run_.coverage.states[!is_raised() ? kPledgeHeld : has_data ? kOldRefused : kOldJoinerRefused];
  old_installed_.erase(box.name);
  run_.world().inject(
      sim::action_at({box.number}, sim::Verb::Crash, std::chrono::milliseconds(1 + random_(300))));
}

void Upgrades::configure(cluster::Settings& settings) {
  old_running_.erase(settings.box);
  if (!old_installed_.contains(settings.box)) return;
  old_running_.insert(settings.box);
  settings.levels.max = old_level_;
  ++settings.program;
}

void Upgrades::started(SimulatedBox& box) {
  if (!enabled_) return;
  for (const std::string& agent : redis_stores(run_))
    box.add(std::make_unique<UpgradeClient>(run_, box, agent, random_,
                                            old_running_.contains(box.name), old_level_));
}

void Upgrades::switch_program(const SimulatedBox& box, std::uint64_t downtime_ms_max) {
  const std::chrono::milliseconds downtime(1 + random_(downtime_ms_max));
  if (box.stopping_since ||
      run_.world().now() + downtime > base::Time(sim::quiet_from(run_.scenario.length)))
    return;
  const sim::Verb verb = random_(2) == 0 ? sim::Verb::Crash : sim::Verb::Shutdown;
  run_.world().inject(sim::action_at({box.number}, verb, downtime));
  const bool is_old = old_running_.contains(box.name);
  ++run_.coverage.states[is_old ? kBoxUpgraded : kBoxRolledBack];
  if (is_old)
    old_installed_.erase(box.name);
  else
    old_installed_.insert(box.name);
}

void Upgrades::tick(SimulatedBox& box) {
  if (!enabled_) return;
  const bool is_old = old_running_.contains(box.name);
  // After the raise, some boxes that have yet to join keep the old program.
  if (is_old && is_raised()) return;
  if (random_(is_old ? upgrade_odds_ : kRollbackOdds) == 0) switch_program(box, 600);
}

void Upgrades::turn_ends(SimulatedBox& box) {
  if (!enabled_) return;
  const cluster::Layout& layout = run_.groups.layout();
  if (layout.is_upgrading())
    followed_token_ = layout.token;
  else if (std::exchange(followed_token_, 0) != 0)
    ++run_.coverage.states[is_raised() ? kLevelRaised : kRaiseAborted];
  if (!race_ || race_->box != box.name || (run_.world().now() < race_->at && !followed_token_))
    return;
  race_.reset();
  if (old_running_.contains(box.name)) return;
  ++run_.coverage.states[kRollbackRaces];
  switch_program(box, 50);
}

void Upgrades::stepped(SimulatedBox& box, const cluster::Machine& machine,
                       const cluster::Input& input, const cluster::Step& step, bool is_read) {
  if (!enabled_) return;
  const cluster::Wiring& wiring = machine.wiring();
  const cluster::MachineState& state = machine.state();
  if (state.level == old_level_ && !std::exchange(has_served_at_old_level_, true))
    ++run_.coverage.states[served_at(old_level_)];
  if (state.level > old_level_ && old_running_.contains(box.name))
    return run_.fail(
        fmt::format("box {} executes a step at level {}, which its program does not support",
                    box.name, state.level));
  if (is_read || wiring.agent.type != config::kStoreProtocol) return;
  const std::pair outcome(state.level, digest_without_wording(step));
  const auto first = steps_.try_emplace({wiring.group, state.life, state.steps}, outcome).first;
  if (first->second != outcome)
    run_.fail(
        fmt::format("step {} of {} (\"{}\") is executed under other rules than first executed it",
                    state.steps, wiring.layout.group_name(wiring.group), cluster::text_of(input)));
}

std::string Upgrades::describe() const {
  if (lowest_level_ == cluster::kLevels.max)
    return fmt::format("not checked: earlier releases, because the service needs level {}\n",
                       lowest_level_);
  if (!enabled_) return {};
  return fmt::format(
      "checked: releases of levels {} to {} serve together, and replay each step alike\n",
      lowest_level_, cluster::kLevels.max);
}

}  // namespace ovid::service_sim
