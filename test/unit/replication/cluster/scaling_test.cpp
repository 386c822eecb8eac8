// Counts the traffic of the busiest of 48 simulated boxes, each of which forwards uniform writes.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/kinds/service_spec.hpp"
#include "agents/legacy_json/box/own_sending.hpp"
#include "replication/cluster/box/supervisor.hpp"
#include "verify/sim/world.hpp"

namespace ovid::test {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kScalingBoxes = 48;
constexpr int kWritesPerShardAndSecond = 200;

struct Traffic {
  std::array<double, kScalingBoxes> messages{};
  std::array<double, kScalingBoxes> bytes{};
  double requests = 0;
};

class CountedBox final : public agent::Agent {
 public:
  CountedBox(const cluster::Settings& settings, Traffic& traffic)
      : box(cluster::make_supervisor(settings)),
        number_(settings.spec.boxes.at(settings.box)),
        pause_(base::Duration(2s) * kScalingBoxes / kWritesPerShardAndSecond /
               settings.spec.agents.at("kv").shards),
        traffic_(traffic),
        client_(box->calls().connect(
            "kv",
            [&traffic](const cluster::Result& result) {
              traffic.requests += result.text == "ok" ? 1 : 0;
            },
            10s)) {}

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override {
    const auto* timer = std::get_if<agent::Timer>(&event);
    const bool writes = timer && timer->id.value == 2;
    if (writes || std::holds_alternative<agent::Start>(event)) effects.timer({2}, {}, pause_);
    if (writes)
      return box->calls().call(client_, fmt::format("put {}.{} {:0100}", number_, ++keys_, 0));
    if (const auto* message = std::get_if<agent::Message>(&event)) count(message->contents);
    box::OwnSending counting(effects, [&](const agent::Destination& to, std::string_view text) {
      count(text);
      effects.send(to, text);
    });
    box->step(event, counting);
  }

  const std::unique_ptr<cluster::Supervisor> box;

 private:
  void count(std::string_view message) {
    if (message.starts_with(cluster::Report::kName)) return;  // the heartbeats
    traffic_.messages[number_] += 1;
    traffic_.bytes[number_] += static_cast<double>(message.size());
  }

  cluster::BoxNumber number_;
  base::Duration pause_;
  Traffic& traffic_;
  base::ClientId client_;
  int keys_ = 0;
};

/// Messages and bytes per request.
std::pair<double, double> at_busiest_box(std::uint16_t shards) {
  cluster::Spec spec{"scaling"};
  cluster::AgentSpec& store = spec.agents["kv"];
  store = {
      .type = "kvs_replica", .replicas = 3, .shards = shards, .logging = cluster::Logging::Inputs};
  for (std::uint16_t i = 0; i < kScalingBoxes; ++i)
    spec.boxes[store.boxes.emplace_back(fmt::format("{:02}", i))] = i;
  Traffic traffic;
  const auto make = [&, kinds = app::kind_finder(app::kinds_of_ovid())](base::NodeId node) {
    auto counted = std::make_unique<CountedBox>(
        cluster::Settings{store.boxes[node.value], spec, kinds}, traffic);
    cluster::Supervisor& box = *counted->box;
    auto hosted = node::alone("supervisor", std::move(counted));
    hosted.front().attach = [&box](agent::Platform& platform) { box.attach(platform); };
    return hosted;
  };
  sim::World world({.nodes = kScalingBoxes, .make_agents = make, .links = {}}, {});
  world.run(2s);
  traffic = {};
  world.run(5s);
  EXPECT_EQ(world.violation(), std::nullopt);
  EXPECT_GT(traffic.requests, 2.5 * kWritesPerShardAndSecond * shards);
  const std::pair result(std::ranges::max(traffic.messages) / traffic.requests,
                         std::ranges::max(traffic.bytes) / traffic.requests);
  fmt::print("shards = {}: {:.2f} messages and {:.0f} bytes per request\n", shards, result.first,
             result.second);
  return result;
}

TEST(Scaling, SixteenShardsCutTheTrafficOfTheBusiestBoxTenfold) {
  const auto [messages, bytes] = at_busiest_box(1);
  const auto [sharded_messages, sharded_bytes] = at_busiest_box(16);
  EXPECT_GE(messages, 10 * sharded_messages);
  EXPECT_GE(bytes, 10 * sharded_bytes);
}

}  // namespace
}  // namespace ovid::test
