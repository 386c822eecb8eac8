#include "cluster/box/supervisor.hpp"

#include <string_view>
#include <utility>

#include "cluster/box/box.hpp"
#include "cluster/box/offline_box.hpp"
#include "cluster/box/salvage.hpp"

namespace ovid::cluster {

std::unique_ptr<Supervisor> make_supervisor(Settings settings) {
  return std::make_unique<Box>(std::move(settings));
}

Layout stored_layout(const ReadStream& read) {
  OfflineBox box(read, {});
  return read_layout(box);
}

std::vector<Image> salvage(const ReadStream& read, const std::string& agent,
                           const FindKind& find_kind) {
  SalvagedStore whole;
  for (agent::StreamId stream = kLayoutStream;; ++stream) {
    const agent::Recovery kept = read(stream);
    if (!kept.checkpoint) return salvage_agent({&whole, 1}, agent, find_kind).images;
    auto& values = whole.contents.agents[{stream}] = {{1, true, kept.checkpoint}};
    for (const std::string_view each : kept.appended) values.push_back({1, false, each});
  }
}

}  // namespace ovid::cluster
