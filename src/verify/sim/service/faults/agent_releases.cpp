#include "verify/sim/service/faults/agent_releases.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include <fmt/format.h>

#include "replication/cluster/layout/agent_versions.hpp"
#include "verify/sim/service/checkers/entity_checker.hpp"

namespace ovid::service_sim {
namespace {

/// The operator leaves a process alone for so long.
constexpr base::Duration kReleaseUptime = std::chrono::milliseconds(1500);
/// Further restarts of a box after the faults are no progress.
constexpr int kFinalRestartsMax = 8;

class AgentReleases final : public Plugin {
 public:
  explicit AgentReleases(ServiceRun& run)
      : run_(run), random_(generator_of(run.seed ^ 0x636f6465)) {
    for (const auto& [id, plan] : run.grid.agents)
      if (!releases_.contains(plan.type)) add_releases(plan.type, run.kind_of(id));
  }

  void configure(cluster::Settings& settings) override {
    if (releases_.empty()) return;
    Installed& box = boxes_[settings.box];
    if (is_rolling()) box.next = draw_release();
    box.release = box.next;
    box.since = run_.world().now();
    box.pending = "has just started";
    settings.find_kind = [this, release = box.release,
                          others = settings.find_kind](const std::string& type) {
      return releases_.contains(type) ? &kind_at(type, release) : others(type);
    };
  }

  void tick(SimulatedBox& box) override {
    if (releases_.empty() || box.is_draining || box.stopping_since) return;
    Installed& installed = boxes_.at(box.name);
    installed.pending = outstanding(box.supervisor(), box.number);
    if (run_.world().now() < installed.since + kReleaseUptime) return;
    if (is_rolling()) {
      if (installed.release == newest() || random_(6) > 0) return;
    } else {
      installed.next = wanted_release(box);
      if (installed.next == installed.release) return;
      if (++installed.final_restarts <= kFinalRestartsMax) run_.world().note_progress();
      if (installed.next < last_) ++run_.coverage.states["old version started once"];
    }
    installed.since = run_.world().now();
    run_.world().inject(sim::action_at({box.number}, sim::Verb::Shutdown,
                                       std::chrono::milliseconds(1 + random_(300))));
  }

  void stepped(SimulatedBox& box, const cluster::Machine& machine, const cluster::Input& /*input*/,
               const cluster::Step& /*step*/, bool is_read) override {
    const cluster::Wiring& wiring = machine.wiring();
    if (is_read || wiring.plan.logging != cluster::Logging::Inputs ||
        !releases_.contains(wiring.agent.type))
      return;
    const cluster::AgentVersion own =
        kind_at(wiring.agent.type, boxes_.at(box.name).release).version;
    const cluster::AgentVersion first =
        executed_by_.try_emplace({wiring.group, machine.state().steps}, own).first->second;
    if (first != own)
      run_.fail(fmt::format("version {} of {} replays step {}, which version {} has executed", own,
                            wiring.plan.agent, machine.state().steps, first));
  }

  std::optional<std::string> pending() const override {
    for (const auto& [name, box] : boxes_) {
      if (!run_.groups.layout().spec.boxes.contains(name)) continue;
      if (box.release != last_) return "box " + name + " lacks the current release";
      if (!box.pending.empty()) return "box " + name + " " + box.pending;
    }
    return std::nullopt;
  }

  std::string describe() const override {
    return releases_.empty() ? "" : "checked: agents are upgraded from their earlier releases\n";
  }

 private:
  struct Installed {
    std::size_t release = 0;
    std::size_t next = 0;  // of the next process
    base::Time since{};
    std::string pending{};
    int final_restarts = 0;
  };

  void add_releases(const std::string& type, const app::AgentKind& current) {
    std::vector<cluster::Kind> all;
    const auto add = [&](const app::AgentKind& kind) {
      all.push_back(simulated_kind(run_, kind));
      all.back().code_hash = all.size();
    };
    const app::AgentKinds& kinds = *run_.scenario.kinds;
    for (;;) {
      const auto earlier = std::ranges::find(kinds, fmt::format("{}@{}", type, all.size() + 1),
                                             [](const auto& each) { return each.type.name; });
      if (earlier == kinds.end()) break;
      add(*earlier);
    }
    if (all.empty()) return;
    add(current);
    last_ = std::max(last_, all.size() - 1);
    releases_[type] = std::move(all);
  }

  const cluster::Kind& kind_at(const std::string& type, std::size_t release) const {
    const std::vector<cluster::Kind>& all = releases_.at(type);
    return all[std::min(release, all.size() - 1)];
  }

  base::Duration rolling_time() const { return sim::quiet_from(run_.scenario.length); }
  bool is_rolling() const { return run_.world().now().time_since_epoch() < rolling_time(); }
  /// Releases appear at equal intervals.
  std::size_t newest() const {
    return static_cast<std::size_t>(run_.world().now().time_since_epoch() *
                                    static_cast<int>(last_ + 1) / rolling_time());
  }
  std::size_t draw_release() { return random_(5) > 0 ? newest() : random_(newest() + 1); }

  std::size_t wanted_release(SimulatedBox& box) const {
    const cluster::Layout& layout = box.supervisor().layout();
    const cluster::Reports& reports = box.supervisor().reports();
    for (const auto& [group, plan] : layout.groups) {
      const cluster::ReplicaStatus* own = status_of(reports, box.number, group);
      if (!own || version_outage(layout, reports, group).replaying_box != box.name) continue;
      for (std::size_t release = 0; release <= last_; ++release)
        if (kind_at(layout.spec.agents.at(plan.agent).type, release).version == own->code.needed)
          return release;
    }
    return last_;
  }

  static std::string outstanding(const cluster::Supervisor& supervisor, cluster::BoxNumber box) {
    const cluster::Reports& reports = supervisor.reports();
    for (const auto& [group, plan] : supervisor.layout().groups) {
      const cluster::ReplicaStatus* own = status_of(reports, box, group);
      const auto leader = leader_of(reports, group);
      if (!own || !leader) continue;
      if (own->code.logged != own->code.version || own->code.deferred > 0)
        return "does not run the current version of " + plan.agent;
      if (own->code.lineage != status_of(reports, *leader, group)->code.lineage)
        return "has not taken the snapshot of the leader of " + plan.agent;
    }
    return {};
  }

  ServiceRun& run_;
  const app::RandomBelow random_;
  std::map<std::string, std::vector<cluster::Kind>> releases_;  // by type; the current one last
  std::size_t last_ = 0;
  std::map<std::string, Installed> boxes_;
  std::map<std::tuple<cluster::GroupId, std::uint64_t>, cluster::AgentVersion> executed_by_;
};

}  // namespace

std::unique_ptr<Plugin> make_agent_releases(ServiceRun& run) {
  return std::make_unique<AgentReleases>(run);
}

}  // namespace ovid::service_sim
