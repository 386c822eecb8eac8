#include "replication/cluster/box/supervisor.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "replication/cluster/box/box.hpp"
#include "replication/cluster/box/free_space.hpp"
#include "replication/cluster/box/offline_box.hpp"
#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/planner.hpp"

namespace ovid::cluster {

std::unique_ptr<Supervisor> make_supervisor(Settings settings) {
  return make_supervisor(std::move(settings), {});
}

std::unique_ptr<Supervisor> make_supervisor(Settings settings, DiskSpace space) {
  return std::make_unique<Box>(std::move(settings), std::move(space));
}

Layout stored_layout(const ReadStream& read) {
  OfflineBox box(read, {});
  return read_layout(box);
}

std::string rehearse_start(const Spec& spec, const std::string& agent,
                           const std::vector<Image>& images, const FindKind& find_kind,
                           const LoadImage& load) {
  std::vector<SlotSet> slots(images.size());
  std::ranges::transform(images, slots.begin(), &Image::slots);
  const auto objections = objections_to_restore({.spec = spec}, agent, slots);
  if (!objections.empty()) return objections.front();
  const AgentSpec& wanted = spec.agents.at(agent);
  if (std::string why = version_refusal(images, agent, *find_kind(wanted.type)); !why.empty())
    return why;
  GroupPlan plan{agent, 1, wanted.logging};
  for (const Image& each : images) {
    const Image image = load(each);
    Instance instance(plan, find_kind(wanted.type), [](std::string_view) {});
    instance.load(image);
    Step step = instance.run(Boot{wanted.attributes, image, {1}, image.level}, image.time);
    for (const agent::SlotRange foreign : without(SlotSet(1), image.slots))
      if (step.end == Step::End::Normal) step = instance.run(Drop{foreign}, image.time);
    if (step.end != Step::End::Normal)
      return agent + " " + kCannotStart + (step.failure.empty() ? "crashed" : step.failure);
    ++plan.shard;
  }
  return {};
}

}  // namespace ovid::cluster
