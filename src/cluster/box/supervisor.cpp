#include "cluster/box/supervisor.hpp"

#include <stdexcept>
#include <string_view>
#include <utility>

#include "cluster/box/box.hpp"

namespace ovid::cluster {
namespace {

/// A box that only reads its store.
class OfflineBox final : public Context, public agent::Platform {
 public:
  OfflineBox(const ReadStream& read, const FindKind& find_kind)
      : Context({{}, {}, find_kind}), read_(read) {
    platform = this;
    latest = read_layout(*this);
  }

 private:
  void post(BoxNumber /*to*/, std::string /*message*/) override {}
  void post_durably(BoxNumber /*to*/, std::string /*message*/) override {}
  void perform(agent::Effect /*effect*/) override {}
  void count_state(std::string_view /*name*/) override {}
  base::Time now() const override { return {}; }
  agent::Recovery recover(agent::StreamId stream) override { return read_(stream); }
  void write(agent::StreamId /*stream*/, std::string_view /*value*/) override {}
  void replace(agent::StreamId /*stream*/, std::string_view /*value*/) override {}
  std::uint64_t written() const override { return 0; }
  std::uint64_t durable() const override { return 0; }

  const ReadStream& read_;
};

}  // namespace

std::unique_ptr<Supervisor> make_supervisor(Settings settings) {
  return std::make_unique<Box>(std::move(settings));
}

Layout stored_layout(const ReadStream& read) {
  return OfflineBox(read, {}).latest;
}

std::vector<Image> salvage(const ReadStream& read, const std::string& agent,
                           const FindKind& find_kind) {
  OfflineBox box(read, find_kind);
  std::vector<Image> images;
  for (ReplicaStore& store : read_replica_stores(box)) {
    const auto plan = box.latest.groups.find(store.manifest().group);
    if (plan == box.latest.groups.end() || plan->second.agent != agent || plan->second.restored)
      continue;
    const std::string& type = box.latest.spec.agents.at(agent).type;
    if (!find_kind(type)) throw std::runtime_error("this program has no agent type " + type);
    Replica replica(box, std::move(store));
    replica.recover();
    images.push_back(replica.salvage());
  }
  return images;
}

}  // namespace ovid::cluster
