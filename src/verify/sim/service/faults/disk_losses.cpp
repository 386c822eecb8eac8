#include "verify/sim/service/faults/disk_losses.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "replication/cluster/box/box_store.hpp"
#include "replication/paxos/message.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {
namespace {

using cluster::BoxIdentity;
using cluster::BoxNumber;

constexpr const char* kLogCut = "box restarted with a log cut short";
constexpr const char* kOlderCopy = "box restarted with an older copy";
constexpr const char* kUnseenClone = "clone that a peer knows only from others";

bool is_vote(std::string_view text) {
  const auto message = cluster::decode<cluster::Message>(text);
  const auto* consensus = message ? std::get_if<cluster::Consensus>(&*message) : nullptr;
  const auto letter = consensus ? paxos::decode(consensus->letter) : std::nullopt;
  return letter && (std::holds_alternative<paxos::P1b>(letter->message) ||
                    std::holds_alternative<paxos::P2b>(letter->message));
}

class DiskLosses final : public Plugin {
 public:
  explicit DiskLosses(ServiceRun& run) : run_(run) {
    for (const char* name : {kLogCut, kOlderCopy, kUnseenClone}) run.coverage.states[name];
  }

  void started(SimulatedBox& box) override {
    run_.world().restrict_losses(std::bind_front(&DiskLosses::permit, this));
    box.add(std::make_unique<VoteWatcher>(*this, box));
  }

  void tick(SimulatedBox& box) override {
    const cluster::Reports& reports = box.supervisor().reports();
    if (!loss_ || loss_->box != box.number || !reports.contains(box.number)) return;
    if (reports.at(box.number).stamp.store != loss_->store) loss_.reset();  // it was replaced
  }

  /// A wipe could destroy the evidence.
  std::optional<bool> permit_wipe(BoxNumber /*box*/) override {
    return loss_ ? std::optional(false) : std::nullopt;
  }

 private:
  struct Loss {
    BoxNumber box;
    std::uint64_t store;
    const char* what;
    std::set<std::uint64_t> incarnations{};  // that have started since
  };

  class VoteWatcher final : public Client {
   public:
    VoteWatcher(DiskLosses& losses, SimulatedBox& box) : losses_(losses), box_(box) {}
    void tick() override {}
    bool intercept(const agent::Event& event, agent::Effects& /*effects*/) override {
      if (losses_.loss_) losses_.watch(box_, event);
      return false;
    }

   private:
    DiskLosses& losses_;
    SimulatedBox& box_;
  };

  void watch(SimulatedBox& box, const agent::Event& event) {
    if (const auto* start = std::get_if<agent::Start>(&event); start && box.number == loss_->box)
      loss_->incarnations.insert(start->incarnation.value);
    const auto* message = std::get_if<agent::Message>(&event);
    const cluster::Reports& reports = box.supervisor().reports();
    if (!message || message->from.node.value != loss_->box || !reports.contains(loss_->box)) return;
    const cluster::Report& sender = reports.at(loss_->box);
    if (sender.stamp.store == loss_->store &&
        loss_->incarnations.contains(sender.stamp.incarnation) && is_vote(message->contents))
      run_.fail(fmt::format("box {} votes with {}", sender.box, loss_->what));
  }

  /// A copy that is the only replica of a group needs no peer, so it need not meet a witness.
  bool may_serve_alone(BoxNumber box) const {
    for (const cluster::Spec& spec : run_.scenario.specs)
      for (const auto& [name, agent] : spec.agents)
        for (const std::string& host : agent.boxes)
          if (agent.replicas == 1 && agent.is_durable() && run_.scenario.boxes.at(host) == box)
            return true;
    return false;
  }

  bool permit(const sim::DiskLoss& loss) {
    const auto identity_of = [](const std::optional<std::string>& stored) {
      return stored ? cluster::decode_stored<BoxIdentity>(*stored) : BoxIdentity();
    };
    const BoxNumber box = loss.node.value;
    const std::uint64_t store = identity_of(loss.read(loss.node, cluster::kIdentityStream)).store;
    if (loss_ || store == 0) return false;
    bool is_unseen = false;
    if (loss.read_copy) {
      BoxIdentity copy = identity_of(loss.read_copy(cluster::kIdentityStream));
      if (copy.store != store || may_serve_alone(box)) return false;
      // Every other box must hold a sighting that the copy does not reach.
      for (const auto& [name, peer] : run_.scenario.boxes) {
        if (peer == box) continue;
        std::set<BoxNumber> witnesses;
        for (const auto& [key, seen] :
             identity_of(loss.read({peer}, cluster::kIdentityStream)).sightings)
          if (key.store == store && seen.count > copy.generations[key.witness].count)
            witnesses.insert(key.witness);
        if (witnesses.empty()) return false;
        is_unseen |= !witnesses.contains(peer);
      }
    }
    if (!run_.permit_redundant_wipe(box)) return false;
    ++run_.coverage.states[!loss.read_copy ? kLogCut : is_unseen ? kUnseenClone : kOlderCopy];
    loss_ = Loss{box, store, loss.read_copy ? "an older copy of its disk" : "a log cut short"};
    return true;
  }

  ServiceRun& run_;
  std::optional<Loss> loss_;  // until the disk is replaced
};

}  // namespace

std::unique_ptr<Plugin> make_disk_losses(ServiceRun& run) {
  return std::make_unique<DiskLosses>(run);
}

}  // namespace ovid::service_sim
