#include "sdk/mesh/queues/bridge.hpp"

#include <memory>
#include <utility>

#include "core/agent/platform.hpp"
#include "core/base/match.hpp"

namespace ovid::mesh {
namespace {

base::NodeId node_id(int id) {
  return {static_cast<std::uint16_t>(id)};
}

class Bridge final : public agent::Agent {
 public:
  explicit Bridge(WithQueues with_queues) : with_queues_(std::move(with_queues)) {}
  void attach(agent::Platform& platform) { platform_ = &platform; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    std::visit(base::Match{
                   [this](const agent::Message& message) { collect(message); },
                   [this](const agent::PeerUp& up) {
                     ++peers_up_;
                     update([&](Queues& queues) { queues.peer_up(up.peer.value); });
                   },
                   [this](const agent::PeerDown& down) {
                     --peers_up_;
                     update([&](Queues& queues) {
                       queues.peer_down(down.peer.value, base::text_of(down.cause));
                     });
                   },
                   [&](const agent::Timer& /*turn_end*/) { end_turn(effects); },
                   [](const auto&) {},
               },
               event);
  }

 private:
  void collect(const agent::Message& message) {
    const int from = message.from.node.value;
    if (arrived_.empty() || arrived_.back().from != from ||
        !arrived_.back().batch.has_room(message.contents.size()))
      arrived_.push_back({from});
    arrived_.back().batch.push(message.contents);
  }

  /// Gives the queues all messages and confirmations so far, and then applies the change.
  template <typename Change>
  void update(const Change& change) {
    with_queues_([this, &change](Queues& queues) {
      for (Incoming& each : arrived_) queues.deliver(std::move(each));
      for (const int id : queues.alive())
        if (queues.unconfirmed(id) > 0) queues.confirm(id, platform_->acknowledged(node_id(id)));
      change(queues);
    });
    arrived_.clear();
  }

  void end_turn(agent::Effects& effects) {
    Queues::Turn turn;
    update([&turn](Queues& queues) { turn = queues.exchange(); });
    platform_->withhold_acknowledgements(turn.withholds);
    platform_->request_acknowledgements(turn.hurries);
    for (Outgoing& each : turn.outgoing) {
      const Batch batch = std::move(each.batch);  // The links can reuse its memory for the next.
      if (each.to.size() == peers_up_) {
        batch.for_each([&](std::string_view bytes) { effects.broadcast(bytes); });
        continue;
      }
      for (const int id : each.to)
        batch.for_each([&](std::string_view bytes) { effects.send(node_id(id), bytes); });
    }
  }

  const WithQueues with_queues_;
  agent::Platform* platform_ = nullptr;
  std::vector<Incoming> arrived_;
  std::size_t peers_up_ = 0;
};

}  // namespace

std::vector<node::Hosted> make_bridge(WithQueues with_queues) {
  auto bridge = std::make_unique<Bridge>(std::move(with_queues));
  auto attach = [agent = bridge.get()](agent::Platform& platform) { agent->attach(platform); };
  std::vector<node::Hosted> hosted = node::alone("mesh", std::move(bridge));
  hosted.front().attach = attach;
  return hosted;
}

}  // namespace ovid::mesh
