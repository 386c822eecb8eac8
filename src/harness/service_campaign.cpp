#include "harness/service_campaign.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "cluster/box/supervisor.hpp"
#include "config/registry.hpp"
#include "config/topology.hpp"
#include "core/base/shown.hpp"
#include "harness/caller.hpp"
#include "harness/judged.hpp"
#include "harness/scripted.hpp"
#include "kinds/service_spec.hpp"
#include "labs/chatroom/chatroom.hpp"

namespace ovid::app {
namespace {

constexpr std::array kGroupRareStates{
    "batch of a former leader voided",  "batch spans several slots",
    "call sent again after a failover", "empty replica got a snapshot",
    "lagging replica got a snapshot",   "log replaced by a snapshot",
    "slot recovered by a new leader",   "state transferred in chunks",
    "wiped replica readmitted"};

/// What all seeds share.
struct Scenario {
  std::vector<config::Configuration> files;
  AgentKinds kinds;
  std::vector<cluster::Spec> specs{};                 // by file
  std::map<std::string, cluster::BoxNumber> boxes{};  // of all files
  config::Configuration all{};  // the first file, and the agents that others add
  std::map<std::string, config::PhysicalId> ids{};  // in `all`
  bool randomize = true;
  base::Duration length{};
};

void unite_agents(Scenario& scenario) {
  scenario.all = scenario.files.front();
  for (const config::Configuration& file : scenario.files) {
    for (const auto& [id, plan] : file.agents)
      scenario.ids.emplace(plan.name,
                           config::PhysicalId{static_cast<std::uint16_t>(scenario.ids.size() + 1)});
    for (auto [id, plan] : file.agents) {
      for (auto& [route, targets] : plan.routes)
        for (config::Target& target : targets)
          target.agent = scenario.ids.at(file.agents.at(target.agent).name);
      plan.box = 0;
      scenario.all.agents.emplace(scenario.ids.at(plan.name), plan)
          .first->second.routes.merge(plan.routes);
    }
  }
}

/// Plays `ovid apply`, at whichever box leads the controller. Time is counted in calls of act().
class Operator {
 public:
  Operator(const Scenario& scenario, RandomBelow random)
      : specs_(scenario.specs), random_(std::move(random)) {
    left_ = specs_.size() > 2 ? 2 + random_(4) : specs_.size() - 1;
    pause_max_ = static_cast<std::uint64_t>(scenario.length * 4 / 3 / kThinkTimeMax) /
                     std::max<std::uint64_t>(left_, 1) +
                 1;
    choose();
  }

  void act(cluster::Supervisor& box, sim::Coverage& coverage) {
    const cluster::Layout& layout = box.layout();
    if (left_ > 0 && layout.token == left_) {
      ++coverage.states["change begun"];
      --left_;
      choose();
    }
    if (layout.change && !layout.aborted && specs_.size() > 2 && random_(12) == 0 &&
        box.abort().empty())
      ++coverage.states["abort requested"];
    if (pause_ > 0) --pause_;
    if (left_ > 0 && pause_ == 0 && !layout.change)
      refusal_ = box.apply(specs_[next_], layout.version, true, left_);
  }
  void hurry() {
    pause_ = 0;
    pause_max_ = 1;
  }
  std::optional<std::string> unfinished() const {
    if (left_ == 0) return std::nullopt;
    return "the change has not begun" + (refusal_.empty() ? "" : " (" + refusal_.front() + ")");
  }

 private:
  void choose() {
    if (left_ > 0) next_ = (next_ + 1 + random_(specs_.size() - 1)) % specs_.size();
    pause_ = random_(pause_max_);
  }

  const std::vector<cluster::Spec>& specs_;
  RandomBelow random_;
  std::uint64_t left_ = 0;  // changes; also the token of the next one
  std::uint64_t pause_max_ = 1;
  std::uint64_t pause_ = 0;
  std::size_t next_ = 0;
  cluster::Supervisor::Refusal refusal_;
};

/// The state of one seed that outlives its processes.
struct SeedState {
  SeedState(std::shared_ptr<const Scenario> shared, std::uint64_t of)
      : scenario(std::move(shared)), seed(of) {
    checkers.add(scenario->all, scenario->kinds);
    for (const char* name : kGroupRareStates) coverage.states[name];
    for (const config::Configuration& file : scenario->files)
      for (const auto& [id, plan] : file.agents)
        add_kind(plan.type, kind_of(scenario->kinds, plan));
  }

  void add_kind(const std::string& type, const AgentKind& kind) {
    if (kind.type.protocol != config::kStoreProtocol)  // whose rare states are those of JSON files
      for (const std::string& name : kind.rare_states) coverage.states[name];
    cluster::Kind& added = kinds[type] = cluster_kind(kind);
    if (!kind.talks_to_person) return;
    added.make = [this, type, &kind, make = added.make](const std::string& name,
                                                        const config::Attributes& attributes) {
      const config::PhysicalId id = scenario->ids.at(name);
      auto agent = make(name, attributes);
      if (const auto checker = checkers.of(type))
        agent = std::make_unique<box::Judged>(std::move(agent), id, checker);
      const TerminalWorkload workload = typed_lines(kind, context_of(id));
      typists[name] = {workload.awaits_replies, &coverage.operations};
      const auto next = [this, lines = workload.next, last = each_of(workload.final_lines)] {
        return resting || !lines ? last() : lines();
      };
      return std::make_unique<box::Scripted>(std::move(agent), next, kThinkTimeMax, nullptr,
                                             &typists[name]);
    };
  }

  WorkloadContext context_of(config::PhysicalId id) {
    return workload_context(scenario->all, id, ++workloads, seed);
  }

  void judge(const std::string& name, const agent::Event& event, const cluster::Step& step) {
    const config::PhysicalId id = scenario->ids.at(name);
    const std::string& type = scenario->all.agents.at(id).type;
    const auto checker = checkers.of(type);
    if (!checker) return;
    if (!kinds.at(type).interactive) {  // those are judged behind their typist
      checker->turn_of(id.value);
      checker->event(event);
      for (const cluster::Operation& each : step.operations) checker->effect(effect_of(each));
      if (step.end != cluster::Step::End::Normal)
        checker->effect(agent::CrashNode{
            step.end == cluster::Step::End::Crash ? agent::Crash::AtOnce : agent::Crash::WhenSent});
      checker->stepped();
    }
    if (checker->violation()) groups.broken(name + ": " + *checker->violation());
  }

  std::optional<std::string> unfinished() const {
    if (auto what = groups.unsettled()) return what;
    for (const auto& [name, typist] : typists)
      if (typist.awaits_replies && !typist.finished && groups.layout().spec.agents.contains(name))
        return fmt::format("{} gets no reply to \"{}\"", name, base::shown(typist.last_line));
    for (const auto& [box, what] : unanswered)
      if (what) return *what + " at box " + box;
    return changes.unfinished();
  }

  const std::shared_ptr<const Scenario> scenario;
  const std::uint64_t seed;
  const RandomBelow random = generator_of(seed ^ 0x76617279);
  KindCheckers checkers;
  GroupChecker groups{[this](const auto&... step) { this->judge(step...); }};
  sim::Coverage coverage;
  CallLog calls{groups, coverage};
  Operator changes{*scenario, random};
  std::map<std::string, cluster::Kind> kinds;                    // by type
  std::map<std::string, box::Scripted::Progress> typists;        // by agent
  std::map<std::string, std::optional<std::string>> unanswered;  // by box
  int workloads = 0;
  bool resting = false;
};

cluster::Settings settings_of(SeedState& run, const std::string& box) {
  cluster::Settings settings{
      box,
      *std::ranges::find_if(run.scenario->specs,
                            [&](const cluster::Spec& spec) { return spec.boxes.contains(box); }),
      [&run](const std::string& type) { return &run.kinds.at(type); }};
  settings.observer = &run.groups;
  if (!run.scenario->randomize) return settings;
  const auto shrink = [&](std::size_t& value, std::size_t least, std::uint64_t bits) {
    if (run.random(4) > 0) value = least << run.random(bits);
  };
  shrink(settings.tuning.chunk_bytes, 256, 6);
  shrink(settings.tuning.snapshot_bytes, 512, 7);
  shrink(settings.tuning.retained_bytes, 64, 8);
  shrink(settings.tuning.pipeline_slots, 1, 4);
  return settings;
}

/// A supervisor with its callers and the operator.
class SimulatedBox final : public agent::Agent {
 public:
  SimulatedBox(SeedState& run, const std::string& name)
      : run_(run),
        name_(name),
        number_(run.scenario->boxes.at(name)),
        box_(cluster::make_supervisor(settings_of(run, name))) {
    for (const auto& [id, plan] : run.scenario->all.agents)
      if (const AgentKind& kind = kind_of(run.scenario->kinds, plan);
          has_callers(run.scenario->all, id, kind))
        callers_.try_emplace(plan.name, box_->calls(), run.calls, kind, run.context_of(id));
  }

  cluster::Supervisor& supervisor() { return *box_; }
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    const auto* timer = std::get_if<agent::Timer>(&event);
    const bool acts = timer && timer->id == kAct;
    if (acts || std::holds_alternative<agent::Start>(event))
      effects.timer(kAct, {}, run_.random(4) == 0 ? kThinkTimeMax / 50 : kThinkTimeMax * 2);
    if (acts) return act();
    if (std::holds_alternative<agent::ClientGone>(event)) {
      run_.resting = true;
      return run_.changes.hurry();
    }
    CountingEffects counting(effects, run_.coverage);
    box_->step(event, counting);
    const auto own = box_->reports().find(number_);
    if (!timer || own == box_->reports().end() || own->second == reported_) return;
    if (own->second.version != reported_.version) run_.groups.saw_layout(box_->layout());
    run_.groups.saw_report(number_, reported_ = own->second);
  }

 private:
  static constexpr agent::TimerId kAct{2};

  void act() {
    const cluster::Layout& layout = box_->layout();
    run_.unanswered[name_].reset();
    for (auto& [agent, caller] : callers_) {
      if (layout.grid == 0 || !layout.spec.boxes.contains(name_) ||
          !layout.spec.agents.contains(agent))
        continue;
      caller.act(run_.resting);
      if (auto what = caller.unanswered()) run_.unanswered[name_] = what;
    }
    if (leader_of(box_->reports(), layout.controller()) == number_)
      run_.changes.act(*box_, run_.coverage);
  }

  SeedState& run_;
  const std::string name_;
  const cluster::BoxNumber number_;
  const std::unique_ptr<cluster::Supervisor> box_;
  std::map<std::string, Caller> callers_;  // by agent
  cluster::Report reported_;
};

std::vector<node::Hosted> make_service_box(const std::shared_ptr<SeedState>& run,
                                           base::NodeId node) {
  auto box = std::make_unique<SimulatedBox>(
      *run, std::next(run->scenario->boxes.begin(), node.value)->first);
  const auto attach = [&supervisor = box->supervisor()](agent::Platform& platform) {
    supervisor.attach(platform);
  };
  auto hosted = node::alone("chatroom", std::make_unique<agents::Chatroom>());
  hosted.push_back(
      {"supervisor", std::move(box),
       std::make_unique<box::Judgement>(std::shared_ptr<const agent::Promises>(run, &run->groups)),
       attach});
  return hosted;
}

/// Boxes that are all empty cannot know of a grid beyond their file, and would found one.
bool permit_wipe(SeedState& run, cluster::BoxNumber wiped) {
  const auto remembers = [&](const auto& box) {
    return box.second != wiped && run.groups.has_joined(box.second);
  };
  return std::ranges::any_of(run.scenario->specs.front().boxes, remembers) &&
         run.groups.permit_wipe(wiped);
}

sim::Cast cast_of(const std::shared_ptr<SeedState>& run) {
  return {.make_agents = [run](const sim::Birth& birth) { return make_service_box(run, birth); },
          .judge =
              [run] {
                auto what =
                    run->groups.violation() ? run->groups.violation() : run->checkers.finish();
                return what ? what : run->calls.history.violation();
              },
          .restless = true,
          .calm = [run] { run->checkers.calm(); },
          .permit_wipe = [run](base::NodeId node) { return permit_wipe(*run, node.value); },
          .unanswered =
              [run] {
                auto what = run->unfinished();
                if (what) *what += ", long after the faults have stopped";
                return what;
              },
          .coverage = {run, &run->coverage}};
}

}  // namespace

std::string rehearsal_obstacle(const std::vector<config::Configuration>& files) {
  const config::Configuration& first = files.front();
  std::map<std::string, std::string> types;
  for (const config::Configuration& file : files) {
    if (!file.is_service() || file.name != first.name)
      return "all files must be service files with the same name";
    for (const config::Configuration& other : files)
      if (std::ranges::find_first_of(file.boxes, other.boxes, {}, &config::Box::name,
                                     &config::Box::name) == file.boxes.end())
        return "a change must keep at least one box";
    if (files.size() > 2 && file.agents.size() != first.agents.size())
      return "the files of a random sequence must have the same agents";
    for (const auto& [id, plan] : file.agents)
      if (types.emplace(plan.name, plan.type).first->second != plan.type)
        return "a rehearsal cannot change the type of " + plan.name;
  }
  return {};
}

std::string simulate_service(std::vector<config::Configuration> files, const AgentKinds& kinds,
                             sim::CampaignOptions& campaign) {
  const auto scenario = std::make_shared<Scenario>(Scenario{.files = std::move(files),
                                                            .kinds = kinds,
                                                            .randomize = campaign.draw,
                                                            .length = campaign.length});
  for (const config::Configuration& file : scenario->files) {
    const cluster::Spec& spec = scenario->specs.emplace_back(spec_of(file, kinds));
    scenario->boxes.insert(spec.boxes.begin(), spec.boxes.end());
  }
  campaign.nodes = 0;
  for (auto& [name, number] : scenario->boxes)
    number = static_cast<cluster::BoxNumber>(campaign.nodes++);
  for (cluster::Spec& spec : scenario->specs) {
    spec.file.clear();  // so that comments do not affect a seed
    for (auto& [name, number] : spec.boxes) number = scenario->boxes.at(name);
  }
  unite_agents(*scenario);
  campaign.names = observe::Names(scenario->boxes);
  campaign.service = true;
  campaign.cast = [scenario](std::uint64_t seed) {
    return cast_of(std::make_shared<SeedState>(scenario, seed));
  };
  const std::string changes =
      scenario->files.size() > 1
          ? "checked: each change, run as with --delete-data, ends unless a fault is permanent\n"
          : "";
  return changes +
         "checked: replicas agree, messages and calls take effect at most once, every group "
         "recovers\n" +
         SeedState(scenario, 0).checkers.describe(scenario->all, [&](config::PhysicalId id) {
           const config::AgentPlan& plan = scenario->all.agents.at(id);
           return plan.protocol == config::kStoreProtocol &&
                          has_callers(scenario->all, id, kind_of(kinds, plan))
                      ? "linearizability"
                      : "";
         });
}

}  // namespace ovid::app
