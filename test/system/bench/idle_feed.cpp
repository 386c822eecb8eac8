// The turns of nodes that broadcast to one another in the simulator, with a feed that nobody
// listens to or without one: for callgrind, which counts the instructions in Talk::turn().
//   idle_feed with|without

#include <cstdio>
#include <memory>
#include <string_view>
#include <vector>

#include "../../unit/verify/sim/small_world.hpp"

#include "core/observe/chronicle.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "platform/zeromq/feed.hpp"

namespace ovid::bench_test {
namespace {

using namespace std::chrono_literals;

constexpr int kNodes = 3;
constexpr int kBroadcasts = 2000;

std::vector<node::Hosted> make_chatroom(base::NodeId) {
  return node::alone("chat", std::make_unique<agents::Chatroom>());
}

class Talk : private sim::SmallWorld {
 public:
  explicit Talk(net::Feed* feed) : SmallWorld(kNodes), feed_(feed) {
    for (std::uint16_t id = 0; id < kNodes; ++id)
      add({.self = {id}, .nodes = kNodes}, make_chatroom).start();
    run_until(base::Time(100ms));
  }

  /// Returns how many texts arrived at other nodes.
  std::uint64_t broadcast() {
    arrived_ = 0;
    for (int i = 0; i < kBroadcasts; ++i) {
      host({static_cast<std::uint16_t>(i % kNodes)}).line("broadcast a text of about thirty bytes");
      run_until(agenda_.now() + 500us);
    }
    return arrived_;
  }

 private:
  /// What net::Loop::turn() does with a node and its feed.
  [[gnu::noinline]] void turn(sim::Host& host) override {
    host.turn();
    if (feed_) feed_->turn(agenda_.now(), false);
  }
  void event(sim::Host&, agent::AgentId, const agent::Event& event) override {
    arrived_ += std::holds_alternative<agent::Message>(event) ? 1 : 0;
  }

  net::Feed* const feed_;
  std::uint64_t arrived_ = 0;
};

int run(bool with_feed) {
  zmq::context_t context(1);
  observe::Stream stream;
  observe::Chronicle chronicle(stream, [] { return observe::Moment{}; });
  net::Feed feed(context, {0}, "inproc://feed", chronicle);
  feed.turn({}, true);
  std::printf("%llu\n",
              static_cast<unsigned long long>(Talk(with_feed ? &feed : nullptr).broadcast()));
  return 0;
}

}  // namespace
}  // namespace ovid::bench_test

int main(int count, char** arguments) {
  if (count != 2) return 2;
  return ovid::bench_test::run(std::string_view(arguments[1]) == "with");
}
