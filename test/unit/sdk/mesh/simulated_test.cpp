// Programs use the library's queues on simulated nodes, through resets, partitions and kills.

#include <array>
#include <deque>
#include <map>

#include "../../verify/sim/small_world.hpp"
#include <gtest/gtest.h>

#include "sdk/mesh/queues/bridge.hpp"

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kNodes = 3;
constexpr std::size_t kLimit = 20'000;
constexpr std::size_t kPadding = 5000;

/// This is one direction of a session, as its sender sees it.
struct Channel {
  std::vector<std::string> sent;
  std::size_t received = 0;
  std::size_t unconfirmed = 0;
};

struct Program {
  Queues queues{{.nodes = kNodes, .outbox_bytes_max = kLimit, .inbox_bytes_max = kLimit}};
  std::map<int, Channel*> to;
  std::map<int, Channel*> from;  // A peer has an entry between its PeerUp and its PeerDown.
  bool reads = true;
};

class MeshWorld : sim::SmallWorld {
 public:
  explicit MeshWorld(std::uint64_t seed) : SmallWorld(kNodes), dice_(seed) {
    for (std::uint16_t id = 0; id < kNodes; ++id)
      add(link::Config::for_grid({id}, kNodes, kNodes), [this, id](const sim::Birth&) {
        programs_[id].emplace();
        return make_bridge([this, id](const auto& change) { change(programs_[id]->queues); });
      });
    for (const auto& each : hosts_) each->start();
  }

  void run(bool ends_sessions) {
    for (int step = 0; step < 1500 && !testing::Test::HasFailure(); ++step) {
      const auto id = static_cast<std::uint16_t>(below(kNodes));
      const auto other = static_cast<std::uint16_t>((id + 1 + below(kNodes - 1)) % kNodes);
      for (auto count = below(5); count > 0; --count) send(id, below(3) == 0 ? kAllPeers : other);
      if (programs_[id]->reads) receive(id, below(20));
      if (below(80) == 0) programs_[id]->reads = !programs_[id]->reads;
      if (below(100) == 0) network_.cut({id}, {other});
      if (ends_sessions && below(60) == 0) end_session({id}, {other});
      pass(std::chrono::milliseconds(below(20)));
    }
    for (int round = 0; round < 20; ++round) {
      pass(500ms);
      for (std::uint16_t id = 0; id < kNodes; ++id) receive(id);
    }
    for (const Channel& channel : channels_)
      EXPECT_GE(channel.received + channel.unconfirmed, channel.sent.size());
  }

  int downs = 0;
  int blocked = 0;

 private:
  std::uint64_t below(std::uint64_t count) { return dice_.next() % count; }

  void pass(base::Duration duration) {
    for (std::uint16_t id = 0; id < kNodes; ++id)
      if (programs_[id]->queues.needs_turn()) host({id}).wake(agenda_.now());
    run_until(now_ += duration);
  }

  void end_session(base::NodeId id, base::NodeId other) {
    if (below(2) == 0) {
      network_.block(id, other);
      pass(2s);
      return network_.unblock(id, other);
    }
    receive(id.value);  // The inbox has all that the node has confirmed.
    Program& program = *programs_[id.value];
    for (const auto& [peer, channel] : program.to)
      channel->unconfirmed = program.queues.unconfirmed(peer);
    host(id).kill();
    host(id).start();
  }

  void send(std::uint16_t id, int to) {
    Program& program = *programs_[id];
    const std::string bytes = std::to_string(++serial_) + std::string(below(kPadding), ' ');
    const Sent result = program.queues.send(to, bytes);
    if (result == Sent::WouldBlock) ++blocked;
    for (int peer = 0; peer < kNodes && result == Sent::Queued; ++peer) {
      if (to == kAllPeers ? program.queues.admits(peer) == Sent::PeerDown : peer != to) continue;
      Channel*& channel = program.to[peer];
      if (channel == nullptr) channel = &channels_.emplace_back();
      channel->sent.push_back(bytes);
      channel_of_[{serial_, peer}] = channel;
    }
  }

  void receive(std::uint16_t id, std::uint64_t count = UINT64_MAX) {
    Program& program = *programs_[id];
    std::size_t bytes = 0;
    for (; count > 0 && program.queues.has_event(); --count) {
      const Event event = program.queues.receive().value();
      if (const auto* up = std::get_if<PeerUp>(&event)) {
        EXPECT_TRUE(program.from.emplace(up->peer, nullptr).second);
      } else if (const auto* down = std::get_if<PeerDown>(&event)) {
        ++downs;
        EXPECT_EQ(program.from.erase(down->peer), 1);
        const auto ended = program.to.extract(down->peer);
        EXPECT_LE(down->unconfirmed, ended ? ended.mapped()->sent.size() : 0);
        if (ended) ended.mapped()->unconfirmed = down->unconfirmed;
      } else {
        check(id, std::get<Message>(event));
        bytes += std::get<Message>(event).bytes.size();
      }
    }
    // Each peer has a window for the turn that fills the inbox, and for two sessions afterwards.
    EXPECT_LE(bytes, kLimit + (kLimit + kPadding) * 3 * (kNodes - 1));
  }

  void check(std::uint16_t id, const Message& message) {
    Channel* const channel = channel_of_.at({std::stoi(message.bytes), id});
    Channel* const previous = std::exchange(programs_[id]->from.at(message.from), channel);
    EXPECT_EQ(previous, channel->received == 0 ? nullptr : channel) << "sessions are mixed";
    EXPECT_TRUE(message.bytes == channel->sent.at(channel->received++)) << "out of order";
  }

  sim::SeededRandom dice_;
  base::Time now_{};
  std::array<std::optional<Program>, kNodes> programs_;
  std::deque<Channel> channels_;
  std::map<std::pair<int, int>, Channel*> channel_of_;  // The key is a serial and its receiver.
  int serial_ = 0;
};

TEST(SimulatedMesh, ResetsAndFullInboxesEndNoSessionAndLoseNothing) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    MeshWorld world(seed);
    world.run(false);
    EXPECT_EQ(world.downs, 0);
    EXPECT_GT(world.blocked, 0);
  }
}

TEST(SimulatedMesh, EveryMessageArrivesInItsSessionOrIsCountedAsUnconfirmed) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    MeshWorld world(seed);
    world.run(true);
    EXPECT_GT(world.downs, 0);
  }
}

}  // namespace
}  // namespace ovid::mesh
