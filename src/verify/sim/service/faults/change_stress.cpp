#include "verify/sim/service/faults/change_stress.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "replication/config/topology.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kLongResharding = "resharding in steps of at most 256 slots";
constexpr const char* kSlowReceiver = "receiver slowed down during a change";
constexpr const char* kNameReused = "name of a removed box given to an empty one";

class ChangeStress final : public Plugin {
 public:
  explicit ChangeStress(ServiceRun& run) : run_(run) {
    if (run.scenario.specs.size() == 1 || !run.scenario.randomize) return;
    for (const char* name : {kLongResharding, kSlowReceiver, kNameReused})
      run.coverage.states[name];
    // The number of steps is that of the state's bytes over these. It is known only for our kinds.
    std::size_t least = 4;
    for (const auto& [id, plan] : run.grid.agents) {
      if (plan.type != plan.protocol) return;
      if (plan.protocol == config::kStoreProtocol) least = std::max<std::size_t>(least, 128);
      if (run.kind_of(id).application) least = 1024;
    }
    if (run.random(2) == 0) move_bytes_ = least << run.random(3);
  }

  void configure(cluster::Settings& settings) override {
    if (move_bytes_ > 0) settings.tuning.move_bytes = move_bytes_;
  }

  void tick(SimulatedBox& /*box*/) override {
    const cluster::Layout& layout = run_.groups.layout();
    if (std::exchange(version_, layout.version) == layout.version) return;
    if (layout.move) run_.world().note_progress();
    if (!run_.scenario.randomize) return;
    const bool begins = layout.change && std::exchange(token_, layout.token) != layout.token;
    if (begins && run_.random(2) == 0) slow_down_receivers(layout);
    if (layout.move && move_bytes_ > 0 && cluster::count_of({layout.move->slots}) <= 256)
      ++run_.coverage.states[kLongResharding];
    for (const auto& [name, number] : run_.scenario.boxes) follow_box(layout, name, number);
  }

 private:
  enum class Membership : std::uint8_t { Outside, Member, Replaced };

  /// The receivers of one route get slow disks, so that messages queue up at its senders.
  void slow_down_receivers(const cluster::Layout& layout) {
    std::set<std::string> receivers;
    for (const auto& [name, sender] : layout.spec.agents)
      for (const auto& [route, targets] : sender.routes)
        for (const cluster::RouteTarget& target : targets) receivers.insert(target.agent);
    if (receivers.empty()) return;
    const std::string& receiver =
        *std::next(receivers.begin(), static_cast<std::ptrdiff_t>(run_.random(receivers.size())));
    std::set<cluster::BoxNumber> boxes;
    for (const auto& [id, plan] : layout.groups)
      if (plan.agent == receiver) boxes.merge(plan.hosts());
    const std::chrono::milliseconds lasting(1000 + run_.random(4000));
    for (const cluster::BoxNumber box : boxes)
      if (run_.try_inject(sim::action_at({box}, sim::Verb::DiskSlow, lasting,
                                         20 + static_cast<std::int64_t>(run_.random(200)))))
        ++run_.coverage.states[kSlowReceiver];
  }

  void follow_box(const cluster::Layout& layout, const std::string& name, cluster::BoxNumber box) {
    Membership& membership = boxes_[box];
    if (layout.spec.boxes.contains(name)) {
      if (std::exchange(membership, Membership::Member) == Membership::Replaced)
        ++run_.coverage.states[kNameReused];
    } else if (membership == Membership::Member) {
      const bool replaced =
          run_.random(4) == 0 && run_.try_inject(sim::action_at({box}, sim::Verb::DiskWipe,
                                                                std::chrono::milliseconds(100)));
      membership = replaced ? Membership::Replaced : Membership::Outside;
    }
  }

  ServiceRun& run_;
  std::size_t move_bytes_ = 0;    // 0: the default
  cluster::Version version_ = 0;  // as of the last tick
  std::uint64_t token_ = 0;       // of the last change
  std::map<cluster::BoxNumber, Membership> boxes_;
};

}  // namespace

std::unique_ptr<Plugin> make_change_stress(ServiceRun& run) {
  return std::make_unique<ChangeStress>(run);
}

}  // namespace ovid::service_sim
