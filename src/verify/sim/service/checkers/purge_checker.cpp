#include "verify/sim/service/checkers/purge_checker.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include <fmt/format.h>

namespace ovid::service_sim {
namespace {

/// An entry begins with random ids, so this much identifies it.
constexpr std::size_t kEntryPrefixBytes = 48;

class PurgeChecker final : public Plugin {
 public:
  explicit PurgeChecker(ServiceRun& run)
      : run_(run), random_(generator_of(run.seed ^ 0x70757267)) {}

  void configure(cluster::Settings& settings) override {
    settings.tuning.purge_interval = std::chrono::seconds(20);
  }

  void decided(cluster::GroupId group, paxos::Slot slot, std::string_view command) override {
    const cluster::GroupPlans& plans = run_.groups.layout().groups;
    if (command.empty() || !plans.contains(group) || plans.at(group).agent == cluster::kController)
      return;
    if (Logged& last = latest_[group]; slot >= last.slot)
      last = {slot, std::string(command.substr(0, kEntryPrefixBytes))};
  }

  void tick(SimulatedBox& box) override {
    const cluster::Layout& layout = run_.groups.layout();
    if (!open_.contains(box.number)) {
      if (layout.change || box.supervisor().layout().version != layout.version ||
          run_.world().idle() || random_(20) != 0)
        return;
      open_[box.number] = {++last_token_, layout.version, latest_};
    }
    const OpenPurge& purge = open_.at(box.number);
    const cluster::PurgeStatus status = box.supervisor().purge(purge.token);
    if (!status.has_ended) return;
    if (status.obstacle.empty() && purge.version == layout.version) check_files(box, purge);
    open_.erase(box.number);
  }

 private:
  struct Logged {
    paxos::Slot slot = 0;
    std::string prefix{};
  };
  struct OpenPurge {
    std::uint64_t token = 0;
    cluster::Version version = 0;
    std::map<cluster::GroupId, Logged> entries{};
  };

  void check_files(const SimulatedBox& box, const OpenPurge& purge) {
    ++run_.coverage.states["disk purged on request"];
    for (const store::File& file : run_.world().files_of({box.number}))
      for (const auto& [group, entry] : purge.entries)
        if (file.bytes.find(entry.prefix) != std::string_view::npos)
          run_.fail(fmt::format("box {} still has slot {} of group {} in {} after a purge",
                                box.name, entry.slot, group, file.name));
  }

  ServiceRun& run_;
  const app::RandomBelow random_;
  std::map<cluster::GroupId, Logged> latest_;
  std::map<cluster::BoxNumber, OpenPurge> open_;
  std::uint64_t last_token_ = 0;
};

}  // namespace

std::unique_ptr<Plugin> make_purge_checker(ServiceRun& run) {
  return std::make_unique<PurgeChecker>(run);
}

}  // namespace ovid::service_sim
