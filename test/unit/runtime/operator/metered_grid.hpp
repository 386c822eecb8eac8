#pragma once

// Three boxes that count the calls of an application "shop", of which box 0 leads the only shard.

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/application.hpp"
#include "agents/entities/call_meter.hpp"
#include "runtime/operator/method_health.hpp"

namespace ovid::app {

class MeteredGrid {
 public:
  MeteredGrid() {
    grid_.layout.spec.agents["shop"].logging = cluster::Logging::Keyed;
    grid_.layout.groups[kGroup].agent = "shop";
    for (cluster::BoxNumber box = 0; box < 3; ++box) {
      grid_.layout.spec.boxes[std::to_string(box)] = box;
      grid_.reports[box].box = std::to_string(box);
      replica(box).epoch = 1;
      restart(box, 1);
    }
    replica(0).leads = true;
  }

  void restart(cluster::BoxNumber box, std::uint32_t version) {
    ++grid_.reports[box].stamp.incarnation;
    replica(box).code.version = version;
    meters_.erase(box);
    meters_.try_emplace(box, entities::CallMeter::Settings{
                                 schema_, version, [this] { return now; },
                                 [this] { return running_code(grid_.health(), "shop"); }});
  }
  cluster::ReplicaStatus& replica(cluster::BoxNumber box) {
    return grid_.reports[box].replicas[kGroup];
  }

  /// Calls Order.place, through each box in turn.
  void call(int key, const std::string& reply, base::Duration latency = base::Duration(1)) {
    next_ = static_cast<cluster::BoxNumber>((next_ + 1) % 3);
    entities::MeteredCall metered(&meters_.at(next_), "Order/" + std::to_string(key) + "/place");
    now += latency;
    metered.end({cluster::Outcome::Replied, reply});
    metered.count();
  }

  Survey survey() const {
    Survey found = grid_;
    for (const auto& [box, meter] : meters_) {
      rpc::Status::Reply& reply = found.replies[std::to_string(box)];
      reply.reports = grid_.reports;
      reply.traffic = cluster::decode_stored<entities::Traffic>(
          cluster::encode(entities::Traffic{{{"shop", meter.figures(hanging_on(box))}}}));
    }
    return found;
  }

  base::Time now{};
  std::set<cluster::BoxNumber> hanging;  ///< The breakers of these boxes report Order.place.

 private:
  static constexpr cluster::GroupId kGroup = 2;

  std::vector<std::pair<std::string, std::string>> hanging_on(cluster::BoxNumber box) const {
    if (!hanging.contains(box)) return {};
    return {{"Order", "place"}};
  }

  const entities::Schema schema_{
      .types = {{"Order", "Order", {{"place", "place", entities::Schema::Access::Public}}}}};
  Survey grid_;
  std::map<cluster::BoxNumber, entities::CallMeter> meters_;
  cluster::BoxNumber next_ = 0;
};

}  // namespace ovid::app
