#include "verify/sim/service/service_run.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

#include "core/base/text_hash.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/topology.hpp"
#include "verify/sim/service/agent_trace.hpp"
#include "verify/sim/service/box_services.hpp"
#include "verify/sim/service/checkers/attempt_checker.hpp"
#include "verify/sim/service/checkers/entity_checker.hpp"
#include "verify/sim/service/checkers/expiry_checker.hpp"
#include "verify/sim/service/checkers/handover_checker.hpp"
#include "verify/sim/service/checkers/http_checker.hpp"
#include "verify/sim/service/checkers/leader_checker.hpp"
#include "verify/sim/service/checkers/message_checker.hpp"
#include "verify/sim/service/checkers/placement_checker.hpp"
#include "verify/sim/service/checkers/progress_checker.hpp"
#include "verify/sim/service/checkers/purge_checker.hpp"
#include "verify/sim/service/checkers/salvage_checker.hpp"
#include "verify/sim/service/clients/caller.hpp"
#include "verify/sim/service/clients/operator.hpp"
#include "verify/sim/service/clients/redis_clients.hpp"
#include "verify/sim/service/clients/redis_waiters.hpp"
#include "verify/sim/service/clients/redis_workers.hpp"
#include "verify/sim/service/faults/agent_network.hpp"
#include "verify/sim/service/faults/agent_releases.hpp"
#include "verify/sim/service/faults/change_stress.hpp"
#include "verify/sim/service/faults/disk_losses.hpp"
#include "verify/sim/service/faults/fake_tasks.hpp"
#include "verify/sim/service/faults/late_handlers.hpp"
#include "verify/sim/service/faults/planned_restarts.hpp"
#include "verify/sim/service/faults/scriptless_boxes.hpp"
#include "verify/sim/service/faults/upgrades.hpp"
#include "verify/sim/service/faults/wrong_clocks.hpp"
#include "verify/sim/service/faults/zone_outage.hpp"
#include "verify/sim/service/judged.hpp"

namespace ovid::service_sim {
namespace {

constexpr agent::TimerId kClientTick{2};

constexpr std::array kGroupRareStates{
    "batch of a former leader voided",  "batch spans several slots",
    "call sent again after a failover", "input dropped by a full queue",
    "empty replica got a snapshot",     "lagging replica got a snapshot",
    "log replaced by a snapshot",       "slot recovered by a new leader",
    "state transferred in chunks",      "wiped replica readmitted"};

}  // namespace

ServiceRun::ServiceRun(Scenario varied, std::uint64_t of)
    : Run(varied.united(), varied.kinds, of),
      scenario(std::move(varied)),
      random(generator_of(seed ^ 0x76617279)),
      groups([this](const auto&... step) { this->check_invariants(step...); }) {
  for (const char* name : kGroupRareStates) coverage.states[name];
  for (const auto& [id, plan] : grid.agents) {
    ids_[plan.name] = id;
    add_kind(plan.type, kind_of(id));
  }
  for (const auto& [type, invariants] : invariants_) inspection_.add(invariants.get());
  plugins_.push_back(std::make_unique<BoxServices>(*this));  // first: its wipes are unconditional
  plugins_.push_back(make_disk_losses(*this));
  plugins_.push_back(make_planned_restarts(*this));
  plugins_.push_back(make_agent_releases(*this));
  if (scenario.mix == sim::Mix::Features) plugins_.push_back(make_scriptless_boxes(*this));
  plugins_.push_back(make_wrong_clocks(*this));
  plugins_.push_back(std::make_unique<FakeTasks>(*this));
  plugins_.push_back(make_late_handlers(*this));
  plugins_.push_back(make_handover_checker(*this));
  plugins_.push_back(std::make_unique<EntityChecker>(*this));
  plugins_.push_back(make_attempt_checker(*this));
  plugins_.push_back(std::make_unique<HttpChecker>(*this));
  plugins_.push_back(std::make_unique<Callers>(*this));
  plugins_.push_back(make_redis_clients(*this));
  plugins_.push_back(make_redis_waiters(*this));
  plugins_.push_back(make_redis_workers(*this));
  plugins_.push_back(make_expiry_checker(*this));
  plugins_.push_back(make_salvage_checker(*this));
  // A purge says nothing about the code of a user's agent, so plain runs of such agents have none.
  if (scenario.randomize && !scenario.checks_progress && seed % 4 == 3 &&
      (scenario.files.size() > 1 || !redis_stores(*this).empty()))
    plugins_.push_back(make_purge_checker(*this));
  plugins_.push_back(std::make_unique<AgentNetwork>(*this));
  network_ = find<AgentNetwork>();
  if (!scenario.is_unreliable) plugins_.push_back(make_message_checker(*this));
  plugins_.push_back(make_change_stress(*this));
  plugins_.push_back(std::make_unique<ZoneOutage>(*this));
  if (scenario.files.size() > 1) plugins_.push_back(make_placement_checker(*this));
  if (scenario.files.size() > 1 || scenario.checks_progress)
    plugins_.push_back(make_leader_checker(*this));
  plugins_.push_back(std::make_unique<ProgressChecker>(*this));
  plugins_.push_back(std::make_unique<Upgrades>(*this));
  plugins_.push_back(make_operator(*this));
  plugins_.push_back(make_agent_trace(*this));
}

bool ServiceRun::try_inject(const sim::Action& fault) {
  const bool may = std::ranges::count(scenario.faults, fault.verb) > 0 &&
                   world().now() + fault.lasting <= base::Time(sim::quiet_from(scenario.length));
  if (may) world().inject(fault);
  return may;
}

void ServiceRun::add_kind(const std::string& type, const app::AgentKind& kind) {
  if (kind.type.protocol != config::kStoreProtocol)  // whose rare states are those of JSON files
    for (const std::string& name : kind.rare_states) coverage.states[name];
  cluster::Kind& added = cluster_kinds_[type] = simulated_kind(*this, kind);
  if (!kind.talks_to_person) return;
  added.make = [this, make = added.make](const std::string& name,
                                         const config::Attributes& attributes) {
    return instrument(make(name, attributes), id_of(name), ++incarnations_, world());
  };
}

cluster::Settings ServiceRun::settings_of(const std::string& box, cluster::Observer& observer) {
  cluster::Settings settings{
      box,
      *std::ranges::find_if(scenario.specs,
                            [&](const cluster::Spec& spec) { return spec.boxes.contains(box); }),
      [this](const std::string& type) { return &cluster_kinds_.at(type); }};
  settings.observer = &observer;
  const auto shrink = [&](std::size_t& value, std::size_t least, std::uint64_t bits) {
    if (scenario.randomize && random(4) > 0) value = least << random(bits);
  };
  shrink(settings.tuning.chunk_bytes, 256, 6);
  shrink(settings.tuning.snapshot_bytes, 512, 7);
  shrink(settings.tuning.retained_bytes, 64, 8);
  shrink(settings.tuning.pipeline_slots, 1, 4);
  // So that queues reach their bound. That delays calls.
  if (scenario.randomize && scenario.may_overload() && seed % 4 == 0)
    settings.tuning.queue_bytes = 2048;
  // These seeds have slow steps; see SimulatedBox::cost_of.
  if (scenario.randomize && seed % 8 == 0) settings.tuning.snapshot_cost = cluster::kStepsCostMax;
  // Most runs are too short for the default to let leadership return between their faults.
  if (scenario.randomize && seed % 5 != 0) settings.tuning.settling_time = std::chrono::seconds(1);
  // A busy application that uses the time would otherwise never see a stale timestamp.
  if (scenario.randomize && scenario.may_overload() && seed % 3 == 1)
    settings.tuning.anticipates_rounds = false;
  const auto expects_overload = [this](const auto& each) {
    return std::ranges::count(kind_of(each.first).rare_states, kOverloadState) > 0;
  };
  if (scenario.randomize && scenario.may_overload() && seed % 3 == 0 &&
      std::ranges::any_of(grid.agents, expects_overload)) {
    settings.tuning.overload_wait = std::chrono::milliseconds(4 << random(6));
    settings.tuning.overload_calls = 1 + random(3);
  }
  for (const auto& plugin : plugins_) plugin->configure(settings);
  return settings;
}

std::vector<node::Hosted> ServiceRun::make_box(const sim::Birth& birth) {
  world_ = birth.control;
  auto box = std::make_unique<SimulatedBox>(*this, birth.node.value);
  for (const auto& plugin : plugins_) plugin->started(*box);
  const auto attach = [&supervisor = box->supervisor()](agent::Platform& platform) {
    supervisor.attach(platform);
  };
  const std::shared_ptr<const agent::Promises> unowned(std::shared_ptr<void>(), &groups);
  auto hosted = node::alone("chatroom", std::make_unique<agents::Chatroom>());
  hosted.push_back({"supervisor", count_states(std::move(box)),
                    std::make_unique<box::Judgement>(unowned), attach});
  return hosted;
}

void ServiceRun::check_invariants(const std::string& name, const agent::Event& event,
                                  const cluster::Step& step) {
  const config::PhysicalId id = id_of(name);
  if (kind_of(id).application) return;  // Its invariants see handlers; see EntityChecker.
  const auto invariants = invariants_of(id);
  if (invariants && !kind_of(id).talks_to_person)  // those are instrumented
    box::show_step(*invariants, id, event, step);
  if (invariants && invariants->violation()) fail(name + ": " + *invariants->violation());
  const auto is_awaited = [this](const auto& each) {
    return is_inspected(each.first) && !inspection_.has_started(each.first);
  };
  if (inspection_.empty() || std::ranges::any_of(scenario.specs.front().agents, is_awaited)) return;
  if (const auto what = inspection_.check()) fail(name + ": " + *what);
}

/// Not applications, those of other languages, or those that the simulator wraps in a terminal
/// client.
bool ServiceRun::is_inspected(const std::string& agent) const {
  if (inspection_.empty() || !ids_.contains(agent)) return false;
  const app::AgentKind& kind = kind_of(id_of(agent));
  return !kind.application && !kind.talks_to_person && !app::loader_of(*kinds, kind.type.name);
}

bool ServiceRun::permit_wipe(base::NodeId box) {
  for (const auto& plugin : plugins_)
    if (const auto permitted = plugin->permit_wipe(box.value)) return *permitted;
  return permit_redundant_wipe(box.value);
}

bool ServiceRun::permit_redundant_wipe(cluster::BoxNumber box) {
  // Boxes that are all empty cannot know of a grid beyond their file, and would found one.
  const auto remembers = [&](const auto& other) {
    return other.second != box && groups.has_joined(other.second);
  };
  return std::ranges::any_of(scenario.specs.front().boxes, remembers) && groups.permit_wipe(box);
}

bool ServiceRun::is_deployed(config::PhysicalId agent) const {
  return groups.layout().spec.agents.contains(grid.agents.at(agent).name);
}

std::optional<std::string> ServiceRun::pending() const {
  if (auto what = groups.unsettled()) return what;
  if (auto what = Run::pending()) return what;
  for (const auto& [box, what] : pending_requests_) return what + " at box " + box;
  for (const auto& plugin : plugins_)
    if (auto what = plugin->pending()) return what;
  return std::nullopt;
}

bool ServiceRun::defers_liveness(const std::string& type) const {
  // Other agents do not run in the model, and may need the time that the run would give them.
  const auto is_application = [&](const auto& each) {
    return kind_of(each.first).application != nullptr;
  };
  return std::ranges::all_of(grid.agents, is_application) &&
         find<EntityChecker>()->has_remaining_timers(type);
}

std::optional<std::string> ServiceRun::finish() {
  if (groups.violation()) return groups.violation();
  find<EntityChecker>()->prepare_final_checks();
  if (groups.violation()) return groups.violation();
  if (auto what = Run::finish()) return *what + find<EntityChecker>()->recurrence();
  for (const auto& plugin : plugins_) plugin->finish();
  return groups.violation();
}

std::string ServiceRun::builtin_check(config::PhysicalId agent) const {
  return is_checked_store(*this, agent) ? "linearizability" : Run::builtin_check(agent);
}

std::string ServiceRun::describe() const {
  std::string lines;
  for (const auto& plugin : plugins_) lines += plugin->describe();
  return lines + "checked: replicas agree, " + (scenario.is_unreliable ? "" : "messages and ") +
         "calls take effect at most once, every group recovers\n" + Run::describe();
}

SimulatedBox::SimulatedBox(ServiceRun& run, cluster::BoxNumber node)
    : number(node),
      name(std::next(run.scenario.boxes.begin(), node)->first),
      run_(run),
      supervisor_(cluster::make_supervisor(run.settings_of(name, *this))) {}

bool SimulatedBox::serves(const std::string& agent) const {
  const cluster::Layout& layout = supervisor_->layout();
  return !run_.holds_clients && !stopping_since && layout.grid != 0 &&
         layout.spec.boxes.contains(name) && layout.spec.agents.contains(agent);
}

void SimulatedBox::step(const agent::Event& event, agent::Effects& effects) try {
  if (!is_refused_) handle(event, effects);
  run_.groups.report_failed_step();
} catch (const cluster::ProgramTooOld& error) {
  is_refused_ = true;
  run_.find<Upgrades>()->refused(*this, error.what());
}

void SimulatedBox::handle(const agent::Event& event, agent::Effects& effects) {
  const auto* timer = std::get_if<agent::Timer>(&event);
  const bool ticks = timer && timer->id == kClientTick;
  if (ticks || std::holds_alternative<agent::Start>(event))
    effects.timer(kClientTick, {}, run_.random(4) == 0 ? kThinkTimeMax / 50 : kThinkTimeMax * 2);
  if (ticks) return tick();
  for (const auto& client : clients_)
    if (client->intercept(event, effects)) return;
  if (timer && timer->id == agent::kTurnEnd)
    for (const auto& plugin : run_.plugins_) plugin->turn_ends(*this);
  supervisor_->step(event, effects);
  if (timer && timer->id == agent::kTurnEnd)
    for (const auto& client : clients_) client->turn_ended();
  const auto own = supervisor_->reports().find(number);
  if (!timer || own == supervisor_->reports().end() || own->second == reported_) return;
  if (own->second.version != reported_.version) run_.groups.saw_layout(supervisor_->layout());
  run_.groups.saw_report(number, reported_ = own->second);
}

void SimulatedBox::tick() {
  run_.pending_requests_.erase(name);
  for (const auto& client : clients_) {
    client->tick();
    if (auto what = client->pending()) run_.pending_requests_[name] = *std::move(what);
  }
  for (const auto& plugin : run_.plugins_) plugin->tick(*this);
}

/// Steps take no time, but in some seeds a few count as slow, which ends their entries and batches.
std::chrono::microseconds SimulatedBox::cost_of(const cluster::Machine& machine,
                                                const cluster::Step& step) {
  // The calls behind a slow step are sent again, which takes a distant box several round trips.
  const bool is_slow = run_.scenario.randomize && run_.scenario.may_overload() &&
                       run_.seed % 4 == 0 &&
                       base::text_hash("slow step", run_.seed + machine.state().steps) % 16 == 0;
  return is_slow ? cluster::kStepsCostMax : step.cost;
}

void SimulatedBox::transmits(const cluster::Machine& machine, cluster::Packet& packet) {
  run_.network_->transmits(machine, packet);
}

base::Duration SimulatedBox::timer_duration(const cluster::Machine& machine,
                                            const cluster::Operation& timer, std::uint64_t ordinal,
                                            base::Duration drawn) {
  return run_.network_->timer_duration(machine, timer, ordinal, drawn);
}

void SimulatedBox::stepped(const cluster::Machine& machine, const cluster::Input& input,
                           const cluster::Step& step, bool is_read) {
  if (!is_read && run_.is_inspected(machine.wiring().plan.agent))
    run_.inspection_.follow(machine, input);
  run_.groups.stepped(machine, input, step, is_read);
  for (const auto& plugin : run_.plugins_) plugin->stepped(*this, machine, input, step, is_read);
}

}  // namespace ovid::service_sim
