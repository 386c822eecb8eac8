// How much a node reads before it lets its answers leave.

#include <algorithm>
#include <string>

#include "patience.hpp"
#include "ports.hpp"
#include <gtest/gtest.h>

#include "core/link/receiver.hpp"
#include "platform/zeromq/mesh.hpp"

namespace ovid::net_test {
namespace {

constexpr base::NodeId kSender{0};
constexpr base::NodeId kReader{1};

struct Process final : link::Receiver {
  Process(base::NodeId self, const Ports& ports) : mesh(context, config(self, ports), stream) {}
  static net::MeshConfig config(base::NodeId self, const Ports& ports) {
    net::MeshConfig config;
    config.self = self;
    config.nodes = 2;
    config.base_port = ports.mesh();
    return config;
  }
  void report(base::NodeId, link::Report what) override {
    connected |= what == link::Report::Connected;
  }
  void frames(const link::Frames&) override { ++messages; }

  zmq::context_t context = net::make_context();
  observe::Stream stream;
  net::Mesh mesh;
  bool connected = false;
  int messages = 0;
};

TEST(Portions, OfLargeMessagesANodeReadsFewAtATime) {
  constexpr int kRounds = 100;  // in some of them, several are there at the same time
  constexpr int kAtOnce = 6;
  constexpr int kBudget = 64;
  const base::Bytes body = base::Bytes::of(std::string(20'000, 'x'));
  const Ports ports;
  Process sender(kSender, ports);
  Process reader(kReader, ports);
  sender.mesh.connect(kReader, {1s, 1s});
  ASSERT_TRUE(eventually([&] {
    sender.mesh.report_connections(sender);
    return sender.connected;
  }));
  wire::Envelope envelope{};
  envelope.from = kSender;
  envelope.to = kReader;
  int most = 0;
  for (int round = 1; round <= kRounds; ++round) {
    for (int i = 0; i < kAtOnce; ++i) ASSERT_TRUE(sender.mesh.send(kReader, envelope, body));
    ASSERT_TRUE(eventually([&] {
      most = std::max(most, reader.mesh.receive_some(reader, kBudget).messages);
      return reader.messages == round * kAtOnce;
    }));
  }
  EXPECT_EQ(most, 2) << "the second one makes a full batch";
}

}  // namespace
}  // namespace ovid::net_test
