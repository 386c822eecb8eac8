#include "sim/past_life.hpp"

#include <optional>

namespace ovid::sim {
namespace {

void rerun(const Setting& setting, base::Duration length, const Birth& process,
           const node::Between& between) {
  int lives = 0;
  WorldOptions options = setting.world;
  options.between = [&](base::NodeId id, const node::Services& host) {
    return id == process.node && ++lives == process.life ? between(host) : host;
  };
  World world(options, setting.actions);
  world.run(length);
  if (options.unanswered) world.check_convergence();  // extends the run
}

}  // namespace

void observe_life(const Setting& setting, base::Duration length, const Birth& process,
                  observe::Reader& reader) {
  rerun(setting, length, process, [&](const node::Services& host) {
    host.stream.give(reader, observe::Kinds::all());
    return host;
  });
}

PastLife past_life(const Setting& setting, base::Duration length, base::NodeId node, int life) {
  std::optional<node::Recorder> recorder;  // outlives the world
  rerun(setting, length, {node, life},
        [&](const node::Services& host) { return recorder.emplace(host).services(); });

  const WorldOptions& options = setting.world;
  PastLife past{options.links, options.make_agents({node, life}), {}};
  past.config.self = node;
  past.config.nodes = options.nodes;
  if (recorder) past.entries = recorder->entries();
  return past;
}

}  // namespace ovid::sim
