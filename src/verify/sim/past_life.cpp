#include "verify/sim/past_life.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace ovid::sim {
namespace {

/// Tells the clients of a replayed process that the workload has ended at the same poll as in its
/// run. They ask for nothing else.
struct RecordedControl final : Control {
  base::Time now() const override { return {}; }
  void inject(Action /*action*/) override {}
  bool idle() override {
    if (!world) return busy_polls-- <= 0;
    busy_polls += world->idle() ? 0 : 1;
    return world->idle();
  }

  Control* world = nullptr;  // while recording
  std::int64_t busy_polls = 0;
};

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
    host.stream.give(reader, observe::kRecordable);
    return host;
  });
}

PastLife past_life(const Setting& setting, base::Duration length, base::NodeId node, int life) {
  std::optional<node::Recorder> recorder;  // outlives the world
  const WorldOptions& options = setting.world;
  auto control = std::make_unique<RecordedControl>();
  Setting recorded = setting;
  recorded.world.make_agents = [&](Birth birth) {
    if (birth.node == node && birth.life == life)
      control->world = std::exchange(birth.control, control.get());
    return options.make_agents(birth);
  };
  rerun(recorded, length, {node, life},
        [&](const node::Services& host) { return recorder.emplace(host).services(); });

  control->world = nullptr;
  Birth again(node, life);
  again.control = control.get();
  PastLife past{options.links, std::move(control), options.make_agents(again), {}};
  past.config.self = node;
  past.config.nodes = options.nodes;
  if (recorder) past.entries = recorder->entries();
  return past;
}

}  // namespace ovid::sim
