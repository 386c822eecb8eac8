#include "verify/sim/service/faults/wrong_clocks.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {
namespace {

/// Changes its rate or jumps every few seconds, until the faults end.
class FaultyClock {
 public:
  FaultyClock(app::RandomBelow random, base::Time end) : random_(std::move(random)), end_(end) {}

  cluster::ClockValues read(base::Time now) {
    while (next_change_ <= now) {
      run_until(next_change_);
      change();
    }
    run_until(now);
    return shown_;
  }
  /// Nullopt unless it has changed since the last call.
  std::optional<std::string> take_change(base::Time now) {
    read(now);
    if (!std::exchange(has_changed_, false)) return std::nullopt;
    const std::chrono::duration<double> monotonic = shown_.monotonic - now.time_since_epoch();
    const std::chrono::duration<double> wall =
        shown_.wall - kSimulatedEpoch - now.time_since_epoch();
    return fmt::format("wrong clocks: monotonic {:+.3f} s, wall {:+.3f} s, running at {} %",
                       monotonic.count(), wall.count(), percent_);
  }

 private:
  void run_until(base::Time now) {
    const base::Duration passed = (now - std::exchange(read_at_, now)) * percent_ / 100;
    shown_.monotonic += passed;
    shown_.wall += passed;
  }

  void change() {
    constexpr std::array kPercents{0, 50, 99, 101, 200, 1000};
    const base::Duration jump = std::chrono::milliseconds(std::int64_t{20} << random_(20));
    percent_ = 100;
    has_changed_ = true;
    next_change_ =
        read_at_ >= end_ ? base::kNever : read_at_ + std::chrono::milliseconds(100 + random_(4000));
    if (next_change_ == base::kNever) return;
    const std::uint64_t kind = random_(5);
    if (kind == 0) shown_.monotonic += jump;
    if (kind == 1) shown_.wall += jump;
    if (kind == 2) shown_.wall -= jump;
    if (kind == 3) percent_ = kPercents.at(random_(kPercents.size()));
  }

  app::RandomBelow random_;
  base::Time end_;
  cluster::ClockValues shown_{.wall = kSimulatedEpoch};
  base::Time read_at_{};
  base::Time next_change_{};
  int percent_ = 100;
  bool has_changed_ = false;
};

class WrongClocks final : public Plugin {
 public:
  explicit WrongClocks(ServiceRun& run) : run_(run) {
    run.groups.on_call = [this](const std::string& agent, const std::string& request) {
      first_called_.try_emplace({agent, request}, run_.world().now());
    };
    const app::RandomBelow random = generator_of(run.seed ^ 0x636c6f636b);
    if (std::ranges::count(run.scenario.faults, sim::Verb::Drift) == 0 || random(4) == 0) return;
    const auto& boxes = run.scenario.boxes;
    victim_ = std::next(boxes.begin(), static_cast<int>(random(boxes.size())))->first;
    faulty_.emplace(random, base::Time(sim::quiet_from(run.scenario.length)));
  }

  void configure(cluster::Settings& settings) override {
    settings.read_clocks = [this, is_wrong = settings.box == victim_] {
      const base::Time now = run_.world().now();
      if (is_wrong) return faulty_->read(now);
      return cluster::ClockValues{now.time_since_epoch(), kSimulatedEpoch + now.time_since_epoch()};
    };
  }

  void started(SimulatedBox& box) override {
    if (box.name == victim_) box.add(std::make_unique<Reporter>(*this));
  }

  void applied(const cluster::Machine& machine) override {
    const cluster::GroupPlan& plan = machine.wiring().plan;
    if (faulty_ && plan.boxes.size() < 3 && plan.is_on(run_.scenario.boxes.at(victim_)))
      unprotected_.insert(plan.agent);
  }

  void stepped(SimulatedBox& /*box*/, const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override {
    if (!step.asked_time) return;
    const cluster::Wiring& wiring = machine.wiring();
    const std::string name = wiring.layout.group_name(wiring.group);
    const agent::StepTime time = machine.state().timestamp.time;
    if (is_read) return run_.fail(name + " used the time in a read that is not logged");
    Group& group = groups_[{wiring.group, machine.state().life}];
    const auto [at, is_new] = group.times.emplace(machine.state().steps, time);
    if (at->second != time) run_.fail("replicas of " + name + " saw different times in one step");
    if (!is_new) return;
    if (at != group.times.begin() && (time.unix_time < std::prev(at)->second.unix_time ||
                                      time.elapsed < std::prev(at)->second.elapsed))
      run_.fail("the time of " + name + " went backwards");
    if (faulty_) ++run_.coverage.states["time used while a box has a wrong clock"];
    // A restored application has yet to count the age of its image, which EntityModel checks.
    if (machine.is_keyed() && wiring.plan.restored) return;
    if (!unprotected_.contains(wiring.plan.agent))
      check_not_early(name, group, time, earliest(wiring.plan.agent, input));
  }

  bool has_victim() const { return faulty_.has_value(); }

  base::Duration tolerance(const std::string& agent) const {
    return unprotected_.contains(agent) ? ovid::agent::kTimerMax : base::Duration();
  }

  base::Time earliest(const std::string& agent, const cluster::Input& input) const {
    const auto* call = std::get_if<agent::Delivery>(std::get_if<agent::Event>(&input));
    if (!call || call->port.value < agent::kFirstCallPort) return {};
    const auto found = first_called_.find({agent, std::string(call->contents)});
    return found == first_called_.end() ? base::Time() : found->second;
  }

 private:
  /// Shows the state of the faulty clock in the trace, once an agent uses the time.
  struct Reporter final : Client {
    explicit Reporter(WrongClocks& of) : clocks(of) {}
    void tick() override {}
    bool intercept(const agent::Event& /*event*/, agent::Effects& /*effects*/) override {
      if (clocks.groups_.empty()) return false;
      sim::Control& world = clocks.run_.world();
      if (const auto text = clocks.faulty_->take_change(world.now());
          text && world.traces_agents()) {
        observe::AgentEvent fault{.kind = observe::AgentEvent::Kind::Fault,
                                  .text = fmt::format("box {} has {}", clocks.victim_, *text)};
        world.trace_agents({&fault, 1});
      }
      return false;
    }
    WrongClocks& clocks;
  };

  struct Group {
    std::map<std::uint64_t, agent::StepTime> times;  // by step
    /// The least difference so far between the elapsed time of a step, and the true time from which
    /// a client would count its deadline.
    base::Duration origin = base::Duration::max();
  };

  void check_not_early(const std::string& name, Group& group, agent::StepTime time,
                       base::Time since) {
    const base::Duration now = run_.world().now().time_since_epoch();
    if (const base::Duration ahead = time.unix_time - kSimulatedEpoch - now; ahead.count() > 0)
      run_.fail(fmt::format("the Unix time of {} is {:.3f} ms ahead", name, base::in_ms(ahead)));
    group.origin = std::min(group.origin, time.elapsed - since.time_since_epoch());
    const base::Duration gained = time.elapsed - group.origin - now;
    if (gained > base::Duration())
      run_.fail(
          fmt::format("a deadline of {} would end {:.3f} ms early", name, base::in_ms(gained)));
  }

  ServiceRun& run_;
  std::string victim_;  // the box with the faulty clock
  std::optional<FaultyClock> faulty_;
  std::set<std::string> unprotected_;  // agents that have had too few voters to outvote it
  std::map<std::pair<cluster::GroupId, std::uint64_t>, Group> groups_;      // by group and life
  std::map<std::pair<std::string, std::string>, base::Time> first_called_;  // by agent and text
};

}  // namespace

std::unique_ptr<Plugin> make_wrong_clocks(ServiceRun& run) {
  return std::make_unique<WrongClocks>(run);
}

bool has_wrong_clock(const ServiceRun& run) {
  return run.find<WrongClocks>()->has_victim();
}

base::Duration deadline_tolerance(const ServiceRun& run, const std::string& agent) {
  return run.find<WrongClocks>()->tolerance(agent);
}

base::Time earliest_time(const ServiceRun& run, const std::string& agent,
                         const cluster::Input& input) {
  return run.find<WrongClocks>()->earliest(agent, input);
}

}  // namespace ovid::service_sim
