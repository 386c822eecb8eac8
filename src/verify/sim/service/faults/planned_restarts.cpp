#include "verify/sim/service/faults/planned_restarts.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <fmt/format.h>

#include "replication/cluster/layout/relay.hpp"
#include "replication/config/topology.hpp"
#include "runtime/operator/shutdown.hpp"
#include "verify/sim/service/faults/fake_tasks.hpp"
#include "verify/sim/service/faults/late_handlers.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kHandedOver = "leadership handed over at a shutdown";
constexpr base::Duration kExitWithin = std::chrono::seconds(1);
/// An earlier fault may have effects for so long.
constexpr base::Duration kFaultEffects = std::chrono::seconds(4);
/// A box that restarts needs this long to count as up again.
constexpr base::Duration kRejoinTime = std::chrono::seconds(1);

class PlannedRestarts final : public Plugin {
 public:
  explicit PlannedRestarts(ServiceRun& run) : run_(run) { run.coverage.states[kHandedOver]; }

  void started(SimulatedBox& box) override {
    if (signals_.size() > 1) overlapped_at_ = run_.world().now();
    signals_.erase(box.number);
    if (const auto exit = exits_.find(box.number); exit != exits_.end()) {
      if (exit->second.restarted == base::kNever)
        exit->second.restarted = run_.world().now();
      else
        exits_.erase(exit);
    }
    box.add(std::make_unique<Process>(*this, box));
    run_.world().on_shutdown([this](const sim::Action& action) {
      const base::Time now = run_.world().now();
      for (const auto& [other, exit] : exits_)
        if (other != action.node().value && exit.restarted > now - kRejoinTime)
          overlapped_at_ = now;
      signals_.try_emplace(action.node().value, Signal{now, action.lasting});
      run_.world().wake_at(action.node(), now);
    });
  }

  std::optional<std::string> pending() const override {
    if (signals_.empty()) return std::nullopt;
    return "a box has not restarted after its shutdown";
  }

  void note_exit(cluster::BoxNumber box) { exits_[box] = {last_unplanned_fault(box)}; }

  bool has_only_planned_changes(base::Time since) const {
    const sim::Control& world = run_.world();
    since -= kFaultEffects;
    if (!world.is_fast() || signals_.size() > 1 || overlapped_at_ >= since ||
        has_had_worker_fault(run_))
      return false;
    for (const auto& [name, box] : run_.scenario.boxes) {
      if (last_unplanned_fault(box) >= since) return false;
      for (const auto& [other_name, other] : run_.scenario.boxes)
        if (world.last_path_fault({box}, {other}) >= since) return false;
    }
    return true;
  }

 private:
  /// The simulator takes a planned exit and the restart after it for faults.
  struct Exit {
    base::Time earlier_fault;
    base::Time restarted = base::kNever;
  };

  base::Time last_unplanned_fault(cluster::BoxNumber box) const {
    const base::Time last = run_.world().last_fault({box});
    const auto exit = exits_.find(box);
    return exit != exits_.end() && last <= exit->second.restarted ? exit->second.earlier_fault
                                                                  : last;
  }

  struct Signal {
    base::Time at;
    base::Duration lasting;  // 0: the box stays down
  };

  class Process final : public Client, private app::Shutdown::Host {
   public:
    Process(PlannedRestarts& all, SimulatedBox& box) : all_(all), run_(all.run_), box_(box) {}
    void tick() override {}

    bool intercept(const agent::Event& event, agent::Effects& /*effects*/) override {
      const auto* timer = std::get_if<agent::Timer>(&event);
      if (!timer || timer->id != agent::kTurnEnd) return false;
      // The operator waits for the exit, so a box gets only its first signal.
      if (const auto signal = all_.signals_.find(box_.number); signal != all_.signals_.end())
        shutdown_.signal(signal->second.at);
      shutdown_.begin_turn(run_.world().now());
      return false;
    }

    void turn_ended() override {
      if (shutdown_.accepts_requests()) return;
      const base::Time now = run_.world().now();
      const base::Time signalled_at = all_.signals_.at(box_.number).at;
      const base::Time since = signalled_at - kFaultEffects;
      if (now > signalled_at + drained_for_ + kExitWithin &&
          run_.world().last_fault({box_.number}) < since && !may_snapshot())
        fail("has not exited after a second");
      const bool was_handing_over = shutdown_.state() == State::HandingOver;
      shutdown_.end_turn(now);
      // The supervisor's own timers must end the handover, so polls get no turns before that.
      if (shutdown_.state() == State::HandingOver) return;
      if (box_.open_calls > 0) fail("exits with unanswered calls");
      if (was_handing_over && is_grid_healthy(since)) check_handover();
      run_.world().wake_at({box_.number}, shutdown_.deadline());
    }

   private:
    using State = app::Shutdown::State;

    // Simulated clients have no sockets, and get each result at once.
    bool is_delivering(base::Time /*now*/) override { return false; }
    void stop_reading() override {}
    void log(const std::string& /*text*/) override {}
    bool may_exit() const override { return box_.supervisor().may_exit(); }

    void stop() override {
      const Signal signal = all_.signals_.at(box_.number);
      const base::Duration downtime =
          signal.lasting == base::Duration()
              ? signal.lasting
              : std::max<base::Duration>(signal.at + signal.lasting - run_.world().now(),
                                         std::chrono::microseconds(50));
      all_.note_exit(box_.number);
      run_.world().inject(sim::action_at({box_.number}, sim::Verb::Crash, downtime));
    }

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

    void begin_drain() override { draining_since_ = run_.world().now(); }

    bool drain() override {
      drained_for_ = run_.world().now() - draining_since_;
      box_.is_draining = !box_.supervisor().drain();
      if (box_.is_draining) check_drain();
      return !box_.is_draining;
    }

    void check_drain() {
      const base::Time now = run_.world().now();
      base::Duration limit{};
      for (const auto& [name, agent] : box_.supervisor().layout().spec.agents)
        if (agent.logging == cluster::Logging::Keyed)
          limit =
              std::max(limit, cluster::with_drain_margin(cluster::drain_time_of(agent.attributes)));
      if (drained_for_ >= limit + limit / FakedAttempt::kDriftDivisor) fail("drains for too long");
      const base::Time busy = run_.find<FakeTasks>()->last_busy(box_.name).value_or(base::Time());
      if (now > std::max(busy, draining_since_) + cluster::kDrainMargin &&
          all_.has_only_planned_changes(draining_since_) && !run_.groups.layout().change)
        fail("drains long after its last attempt has ended");
    }

    void begin_handover() override {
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
    app::Shutdown shutdown_{*this};
    base::Time draining_since_ = base::kNever;
    base::Duration drained_for_{};
    std::optional<cluster::Version> steady_version_;  // if every replica could lead after that
    std::set<cluster::GroupId> led_;                  // then, and with a majority elsewhere
  };

  ServiceRun& run_;
  std::map<cluster::BoxNumber, Signal> signals_;  // until the next process starts
  std::map<cluster::BoxNumber, Exit> exits_;      // until a process ends in another way
  base::Time overlapped_at_{};                    // when two boxes were last shut down together
};

}  // namespace

std::unique_ptr<Plugin> make_planned_restarts(ServiceRun& run) {
  return std::make_unique<PlannedRestarts>(run);
}

void note_planned_exit(const ServiceRun& run, cluster::BoxNumber box) {
  run.find<PlannedRestarts>()->note_exit(box);
}

bool has_only_planned_changes(const ServiceRun& run, base::Time since) {
  return run.find<PlannedRestarts>()->has_only_planned_changes(since);
}

}  // namespace ovid::service_sim
