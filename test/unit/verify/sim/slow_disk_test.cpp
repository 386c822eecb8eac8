// A disk that hangs for seconds holds back what depends on it, and nothing else: its node suspects
// nobody and is not suspected.

#include <memory>
#include <string>
#include <vector>

#include "small_world.hpp"
#include <gtest/gtest.h>

namespace ovid::sim {
namespace {

using namespace std::chrono_literals;

constexpr int kWritingNodes = 3;
constexpr base::NodeId kSlow{0};
constexpr base::NodeId kOther{1};
constexpr std::size_t kUnackedMax = std::size_t{64} << 10;

/// Appends and answers every message, and broadcasts every line.
class Clerk final : public agent::Agent {
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* line = std::get_if<agent::Line>(&event)) {
      effects.broadcast(line->text);
      effects.reply(line->client, {base::Bytes::of("sent\n")});
    }
    const auto* message = std::get_if<agent::Message>(&event);
    if (!message || message->contents == "noted") return;
    effects.append("value");
    effects.send(message->from, "noted");
  }
};

class ASlowDisk : public ::testing::Test, protected SmallWorld {
 protected:
  ASlowDisk() : SmallWorld(kWritingNodes) {
    for (std::uint16_t id = 0; id < kWritingNodes; ++id)
      add({.self = {id}, .nodes = kWritingNodes, .unacked_bytes_max = kUnackedMax},
          [](base::NodeId) { return node::alone("clerk", std::make_unique<Clerk>()); })
          .start();
    run_until(base::Time(50ms));
    host(kSlow).disk().takes({5s, 5s});
  }
  void run(base::Duration time) { run_until(agenda_.now() + time); }

  int lost_ = 0;     // sessions
  int noted_ = 0;    // answers that the other node has got from the slow one
  int answers_ = 0;  // replies of the slow node to its client

 private:
  void event(Host& host, agent::AgentId, const agent::Event& event) override {
    if (std::holds_alternative<agent::PeerDown>(event)) ++lost_;
    const auto* message = std::get_if<agent::Message>(&event);
    if (message && host.id() == kOther && message->from.node == kSlow &&
        message->contents == "noted")
      ++noted_;
  }
  void reply(Host& host, const base::Rope&) override { answers_ += host.id() == kSlow ? 1 : 0; }
};

TEST_F(ASlowDisk, DelaysOnlyWhatDependsOnIt) {
  host(kSlow).line("before");
  run(10ms);
  EXPECT_EQ(answers_, 1);
  host(kOther).line("question");
  run(10ms);
  host(kSlow).line("after");
  run(4s);
  EXPECT_EQ(noted_, 0);
  EXPECT_EQ(answers_, 1);
  run(1s + 100ms);
  EXPECT_EQ(noted_, 1);
  EXPECT_EQ(answers_, 2);
  EXPECT_EQ(lost_, 0);
}

TEST_F(ASlowDisk, EndsNoSessionUnderALoadThatReachesEveryBound) {
  constexpr int kLines = 3000;
  for (int i = 0; i < kLines; ++i) host(kOther).line("question " + std::string(100, 'x'));
  run(4s);
  EXPECT_TRUE(host(kOther).peer(kSlow).ledger.unacknowledged > 0);
  EXPECT_FALSE(host(kOther).has_line()) << "it does not read its client";
  EXPECT_EQ(noted_, 0);
  run(60s);
  EXPECT_EQ(noted_, kLines);
  EXPECT_EQ(lost_, 0);
}

TEST_F(ASlowDisk, DoesNotDelayTheEndOfAProcessThatIsKilled) {
  host(kOther).line("question");
  run(10ms);
  host(kSlow).kill();
  run(10ms);
  EXPECT_EQ(lost_, kWritingNodes - 1);
  host(kSlow).start();
  run(10s);
  EXPECT_EQ(noted_, 0) << "held for a session that is over";
}

}  // namespace
}  // namespace ovid::sim
