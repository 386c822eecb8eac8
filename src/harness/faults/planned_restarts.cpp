#include "harness/faults/planned_restarts.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <fmt/format.h>

#include "config/topology.hpp"
#include "harness/service_run.hpp"

namespace ovid::harness {
namespace {

constexpr const char* kHandedOver = "leadership handed over at a shutdown";
constexpr base::Duration kExitWithin = std::chrono::seconds(1);
/// An earlier fault may have effects for so long.
constexpr base::Duration kFaultEffects = std::chrono::seconds(4);

class PlannedRestarts final : public Plugin {
 public:
  explicit PlannedRestarts(ServiceRun& run) : run_(run) { run.coverage.states[kHandedOver]; }

  void started(SimulatedBox& box) override {
    signals_.erase(box.number);
    box.add(std::make_unique<Process>(*this, box));
    run_.world().on_shutdown([this](const sim::Action& action) {
      const base::Time now = run_.world().now();
      signals_.try_emplace(action.node().value, Signal{now, action.lasting});
      run_.world().wake_at(action.node(), now);
    });
  }

  std::optional<std::string> pending() const override {
    if (signals_.empty()) return std::nullopt;
    return "a box has not restarted after its shutdown";
  }

 private:
  struct Signal {
    base::Time at;
    base::Duration lasting;  // 0: the box stays down
  };

  class Process final : public Client {
   public:
    Process(PlannedRestarts& all, SimulatedBox& box) : all_(all), run_(all.run_), box_(box) {}
    void tick() override {}

    bool intercept(const agent::Event& event, agent::Effects& /*effects*/) override {
      const auto* timer = std::get_if<agent::Timer>(&event);
      if (timer && timer->id == agent::kTurnEnd && !box_.stopping_since &&
          all_.signals_.contains(box_.number))
        begin();
      return false;
    }

    void turn_ended() override {
      if (!box_.stopping_since) return;
      const base::Time now = run_.world().now();
      const Signal signal = all_.signals_.at(box_.number);
      const base::Time since = signal.at - kFaultEffects;
      if (now > signal.at + kExitWithin && run_.world().last_fault({box_.number}) < since &&
          !may_snapshot())
        fail("has not exited after a second");
      if (!box_.supervisor().may_exit()) return;
      if (box_.open_calls > 0) fail("exits with unanswered calls");
      if (is_grid_healthy(since)) check_handover();
      const base::Duration downtime =
          signal.lasting == base::Duration()
              ? signal.lasting
              : std::max<base::Duration>(signal.at + signal.lasting - now,
                                         std::chrono::microseconds(50));
      run_.world().inject(sim::action_at({box_.number}, sim::Verb::Crash, downtime));
    }

   private:
    void fail(const std::string& what) {
      run_.fail(fmt::format("box {} is shutting down, and {}", box_.name, what));
    }

    /// A last snapshot takes as long as the disk needs.
    bool may_snapshot() const {
      return std::ranges::any_of(box_.supervisor().layout().spec.agents, [](const auto& each) {
        return each.second.logging == cluster::Logging::Inputs &&
               each.second.type != config::kStoreProtocol;
      });
    }

    void begin() {
      box_.stopping_since = run_.world().now();
      box_.supervisor().shut_down({});
      const cluster::Layout& layout = box_.supervisor().layout();
      const cluster::Reports& reports = box_.supervisor().reports();
      if (layout.grid != 0 && !layout.change) steady_version_ = layout.version;
      for (const auto& [group, plan] : layout.groups) {
        for (const cluster::BoxNumber voter : plan.boxes) {
          const cluster::ReplicaStatus* status = status_of(reports, voter, group);
          if (!status || !status->is_ready()) steady_version_.reset();
        }
        if (plan.boxes.size() >= 3 && leader_of(reports, group) == box_.number) led_.insert(group);
      }
    }

    bool is_grid_healthy(base::Time since) const {
      const sim::Control& world = run_.world();
      if (!world.is_fast() || all_.signals_.size() > 1 ||
          steady_version_ != run_.groups.layout().version)
        return false;
      for (const auto& [name, box] : run_.scenario.boxes)
        for (const auto& [other_name, other] : run_.scenario.boxes)
          if (std::max(world.last_fault({box}), world.last_path_fault({box}, {other})) >= since)
            return false;
      return true;
    }

    void check_handover() {
      if (box_.calls_cut_short > 0) fail("has failed a call although all boxes are healthy");
      for (const cluster::GroupId group : led_) {
        if (leader_of(box_.supervisor().reports(), group).value_or(box_.number) == box_.number)
          fail("exits before " + box_.supervisor().layout().group_name(group) +
               " has another leader");
        ++run_.coverage.states[kHandedOver];
      }
    }

    PlannedRestarts& all_;
    ServiceRun& run_;
    SimulatedBox& box_;
    std::optional<cluster::Version> steady_version_;  // if every replica could lead at the signal
    std::set<cluster::GroupId> led_;                  // then, and with a majority elsewhere
  };

  ServiceRun& run_;
  std::map<cluster::BoxNumber, Signal> signals_;  // until the next process starts
};

}  // namespace

std::unique_ptr<Plugin> make_planned_restarts(ServiceRun& run) {
  return std::make_unique<PlannedRestarts>(run);
}

}  // namespace ovid::harness
