#include <chrono>
#include <memory>
#include <string>
#include <thread>

#include "grid.hpp"
#include "patience.hpp"
#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include "platform/zeromq/loop.hpp"
#include "platform/zeromq/operator_client.hpp"

namespace ovid::net_test {
namespace {

using net::RequestError;
const std::chrono::seconds kOperatorPatience = scaled(60s);

/// Echoes requests. "join" and "part" change its peers, and "ignore" gets no reply.
class EchoBox {
 public:
  EchoBox(base::NodeId self, const net::KeyPair& key, const net::Membership& all)
      : loop_(context_,
              {.self = self,
               .nodes = 128,
               .elsewhere = {{self, all.members.at(self).address}},
               .key = key,
               .dynamic = true},
              {.port = 0}, {.self = self, .nodes = 128, .dynamic = true},
              node::alone("idle", std::make_unique<Idle>()), random_, witness.stream) {
    const net::Membership alone{.operator_keys = all.operator_keys};
    loop_.set_membership(alone);
    loop_.on_request([=, this](const net::OperatorRequest& request) {
      if (request.body == "join") loop_.set_membership(all);
      if (request.body == "part") loop_.set_membership(alone);
      if (request.body != "ignore") loop_.respond(request.reply_to, request.body);
    });
    thread_ = std::jthread([this] { loop_.run(stop_.number()); });
  }
  ~EchoBox() { eventfd_write(stop_.number(), 1); }

  Witness witness;

 private:
  struct Idle : agent::Agent {
    void step(const agent::Event&, agent::Effects&) override {}
  };
  zmq::context_t context_ = net::make_context();
  net::SystemRandom random_;
  net::Loop loop_;
  disk::Descriptor stop_{eventfd(0, EFD_CLOEXEC)};
  std::jthread thread_;
};

class Operators : public testing::Test {
 protected:
  net::Response ask(const net::Member& box, const std::string& request) {
    return client_.ask({box}, request, kOperatorPatience).front();
  }

  const Ports ports_;
  const net::KeyPair key_a_ = net::generate_key_pair();
  const net::KeyPair key_b_ = net::generate_key_pair();
  const net::KeyPair own_ = net::generate_key_pair();
  const net::Member a_{"a", {"127.0.0.1", ports_.mesh()}, {key_a_.public_key}};
  const net::Member b_{"b",
                       {"127.0.0.1", ports_.mesh() + 1},
                       {net::generate_key_pair().public_key, key_b_.public_key}};
  const net::Membership all_{{{{3}, a_}, {{90}, b_}}, {own_.public_key}};
  zmq::context_t context_ = net::make_context();
  net::OperatorClient client_{context_, own_, kOperatorPatience};
};

TEST_F(Operators, RequestsUpToTheLimitAreAnswered) {
  const EchoBox box({90}, key_b_, all_);
  for (const std::size_t size :
       {std::size_t{0}, net::kOperatorChunkBytes, net::kOperatorBytesMax}) {
    const net::Response response = ask(b_, std::string(size, 'x'));
    EXPECT_TRUE(response.ok() && response.body == std::string(size, 'x')) << size;
  }
  EXPECT_EQ(ask(b_, std::string(net::kOperatorBytesMax + 1, 'x')).error, RequestError::TooLarge);
}

TEST_F(Operators, AFailureTellsWhetherTheRequestMayHaveArrived) {
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(ask(a_, "").maybe_delivered());
    {
      const EchoBox box({3}, key_a_, all_);
      client_.send(a_, "ignore", kOperatorPatience);
      EXPECT_TRUE(ask(a_, "").ok());
      EXPECT_EQ(client_.ask({a_}, "ignore", {}).front().error, RequestError::ReplyTimeout);
    }
    const net::Response lost = client_.receive(kOperatorPatience).value();
    EXPECT_EQ(lost.error, RequestError::ConnectionLost);
    EXPECT_TRUE(lost.maybe_delivered());
  }
}

TEST_F(Operators, PeersAreAddedAndRemovedWhileTheNodeRuns) {
  const EchoBox a({3}, key_a_, all_);
  const EchoBox b({90}, key_b_, all_);
  const auto any = [](const auto&) { return true; };
  const auto sessions = [&] {
    return a.witness.count<observe::SessionBegan>(90, any) -
           a.witness.count<observe::SessionEnded>(90, any);
  };
  for (int round = 0; round < 2; ++round) {
    client_.ask({a_, b_}, "join", kOperatorPatience);
    EXPECT_TRUE(eventually([&] { return sessions() == 1; }));
    ask(a_, "part");
    EXPECT_TRUE(eventually([&] { return sessions() == 0; }));
  }
  EXPECT_FALSE(a.witness.last<observe::ConnectionRefused>(0));
}

}  // namespace
}  // namespace ovid::net_test
