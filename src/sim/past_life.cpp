#include "sim/past_life.hpp"

#include <optional>

namespace ovid::sim {

PastLife past_life(const Setting& setting, base::Duration length, base::NodeId node, int life) {
  std::optional<node::Recorder> recorder;  // outlives the world
  int lives = 0;
  WorldOptions options = setting.world;
  options.between = [&](base::NodeId id, const node::Services& host) {
    if (id != node || ++lives != life) return host;
    return recorder.emplace(host).services();
  };
  World world(options, setting.actions);
  world.run(length);
  if (options.unanswered) world.check_convergence();  // extends the run
  PastLife past{options.links, options.make_agents({node, life}), {}};
  past.config.self = node;
  past.config.nodes = options.nodes;
  if (recorder) past.entries = recorder->entries();
  return past;
}

}  // namespace ovid::sim
