// These tests use the public header on real sockets. With OVID_LONG=1, a receiver pauses for a
// minute.

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include "../../platform/zeromq/patience.hpp"
#include "../../platform/zeromq/ports.hpp"
#include "../../platform/zeromq/tcp.hpp"
#include <gtest/gtest.h>
#include <poll.h>
#include <spawn.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <zmq.hpp>

#include "ovid/mesh.hpp"
#include "platform/zeromq/mesh_config.hpp"
#include "sdk/mesh/port_watch.hpp"
#include "sdk/mesh/settings.hpp"

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

const std::chrono::seconds kLong = net_test::scaled(60s);

template <typename Expected>
Expected next(Node& node) {
  return std::get<Expected>(node.receive(kLong).value());
}

std::string numbered(int number, std::size_t size = 10'000) {
  return std::to_string(number) + std::string(size, '\0');
}

/// Sends until the peer's inbox is full, and returns the number of messages.
int fill(Node& node, int peer) {
  int count = 0;
  while (count < 10'000 &&
         node.send(peer, numbered(count), count < 200 ? kLong : 1s) == Sent::Queued)
    ++count;
  return count;
}

bool is_readable(const Node& node, std::chrono::milliseconds timeout) {
  zmq::pollitem_t item{nullptr, node.descriptor(), ZMQ_POLLIN, 0};
  return zmq::poll(&item, 1, timeout) == 1;
}

/// Runs the call on another thread, and returns once that thread sleeps in it.
template <typename Call>
auto blocked_in(Call call) {
  std::promise<pid_t> started;
  std::future<pid_t> thread = started.get_future();
  auto result = std::async(std::launch::async, [call, started = std::move(started)]() mutable {
    started.set_value(gettid());
    return call();
  });
  const std::string path = "/proc/self/task/" + std::to_string(thread.get()) + "/stat";
  for (std::string stat; std::getline(std::ifstream(path), stat); std::this_thread::yield())
    if (stat.find(") S ") != std::string::npos) break;
  return result;
}

template <typename Error, typename Action>
void expect_error(const std::string& part, const Action& action) {
  try {
    action();
    ADD_FAILURE() << "no error with " << part;
  } catch (const Error& error) {
    EXPECT_PRED_FORMAT2(testing::IsSubstring, part, error.what());
  }
}

class MeshNode : public testing::Test {
 protected:
  Options options(int id, int nodes) const {
    return {.id = id,
            .nodes = nodes,
            .base_port = ports_.mesh(),
            .silence = 10s,
            .linger = 0s,
            .outbox_bytes_max = kMessageBytesMax,
            .inbox_bytes_max = kMessageBytesMax,
            .feed = false};
  }
  std::vector<Node> connect(int count, const std::function<void(Options&)>& change = {}) const {
    std::vector<Node> nodes;
    for (int id = 0; id < count; ++id) {
      Options each = options(id, count);
      if (change) change(each);
      nodes.emplace_back(each);
    }
    for (Node& node : nodes)
      for (int peer = 1; peer < count; ++peer) next<PeerUp>(node);
    return nodes;
  }

  /// A member of an open mesh, on the port with that number. The one on port 0 is the seed.
  Options member(int id, int port) const {
    Options open = options(id, 1);
    open.peers = {{id, address(port)}};
    open.seeds = {address(0)};
    return open;
  }
  std::string address(int port) const { return "127.0.0.1:" + std::to_string(ports_.mesh(port)); }

  net_test::Ports ports_;
};

TEST_F(MeshNode, BroadcastsOfAllSizesArriveOnceAndInOrderThroughResets) {
  auto nodes = connect(3);
  const auto text = [](int i) {
    if (i % 1000 < 2) return std::string(i % 1000 == 0 ? 0 : kMessageBytesMax, '\xff');
    return numbered(i, static_cast<std::size_t>(i % 5000));
  };
  const std::jthread sender([&] {
    for (int i = 0; i < 10'000; ++i) ASSERT_EQ(nodes[0].broadcast(text(i), kLong), Sent::Queued);
    EXPECT_TRUE(nodes[0].flush(std::chrono::hours::max()));
  });
  int resets = 0;
  for (int i = 0; i < 10'000; ++i) {
    if (i % 700 == 0) resets += net_test::cut_connections_to(ports_.mesh(i % 3));
    ASSERT_TRUE(next<Message>(nodes[1]).bytes == text(i)) << i;
    ASSERT_TRUE(next<Message>(nodes[2]).bytes == text(i)) << i;
  }
  EXPECT_GT(resets, 0);
}

TEST_F(MeshNode, AReceiverThatPausesSlowsOnlyItsSendersAndLosesNothing) {
  auto nodes = connect(3);
  const int count = fill(nodes[0], 1);
  EXPECT_LT(count, 400);
  EXPECT_EQ(nodes[0].send(2, "other"), Sent::Queued);
  EXPECT_EQ(next<Message>(nodes[2]).bytes, "other");
  net_test::cut_connections_to(ports_.mesh(1));
  EXPECT_FALSE(nodes[0].flush(std::getenv("OVID_LONG") != nullptr ? 60s : 1s));
  EXPECT_EQ(nodes[0].alive(), (std::vector{1, 2}));
  EXPECT_TRUE(is_readable(nodes[1], 0s));
  for (int i = 0; i < count; ++i) ASSERT_TRUE(next<Message>(nodes[1]).bytes == numbered(i));
  EXPECT_FALSE(is_readable(nodes[1], 0s));
  EXPECT_TRUE(is_readable(nodes[0], kLong));
  EXPECT_FALSE(nodes[0].receive(0s));
  EXPECT_FALSE(is_readable(nodes[0], 0s));
  EXPECT_TRUE(nodes[0].flush(kLong));
}

TEST_F(MeshNode, TwoNodesFloodEachOtherFromSeveralThreads) {
  constexpr int kEach = 20'000;
  auto nodes = connect(2);
  std::vector<std::jthread> threads;
  for (Node& node : nodes) {
    for (const std::size_t size : {10U, 1000U})
      threads.emplace_back([&node, size] {
        for (int i = 0; i < kEach; ++i) ASSERT_EQ(node.broadcast(numbered(i, size)), Sent::Queued);
        EXPECT_TRUE(node.flush(kLong));
      });
    threads.emplace_back([&node] {
      std::map<bool, int> counts;
      for (int i = 0; i < 2 * kEach; ++i) {
        ASSERT_TRUE(is_readable(node, kLong));
        const std::string bytes = std::get<Message>(node.receive(0s).value()).bytes;
        ASSERT_EQ(std::stoi(bytes), counts[bytes.size() > 1000]++);
      }
    });
  }
}

TEST_F(MeshNode, TwoNodesThatOnlySendThrowInsteadOfHanging) {
  auto nodes = connect(2);
  const auto flood = [](Node& node) {
    expect_error<Deadlock>("receive()", [&node] {
      for (int i = 0; i < 10'000; ++i) node.broadcast(numbered(i));
    });
  };
  const std::jthread other(flood, std::ref(nodes[1]));
  flood(nodes[0]);
}

TEST_F(MeshNode, AKillEndsAWaitingSendAndCountsTheUnconfirmedMessages) {
  Options own = options(0, 2);
  own.base_port = 3000;
  own.silence = 600ms;  // The worker expects pings at the default rate.
  own.silence_max = 60s;
  std::string id = "1";
  std::string count = "2";
  const std::array<char*, 4> command{std::getenv("MESH_VENTILATOR"), id.data(), count.data()};
  ASSERT_NE(command[0], nullptr);
  Node node(own);
  pid_t worker = 0;
  ASSERT_EQ(posix_spawn(&worker, command[0], nullptr, nullptr, command.data(), environ), 0);
  next<PeerUp>(node);
  node.send(1, "7");
  EXPECT_EQ(next<Message>(node).bytes, "49");
  kill(worker, SIGSTOP);
  waitpid(worker, nullptr, WUNTRACED);
  std::uint64_t queued = 0;
  while (node.send(1, numbered(1), 0s) == Sent::Queued) ++queued;
  auto waiting = std::async(std::launch::async, [&node] { return node.send(1, "waits"); });
  waiting.wait_for(50ms);
  kill(worker, SIGKILL);
  waitpid(worker, nullptr, 0);
  EXPECT_EQ(waiting.get(), Sent::PeerDown);
  EXPECT_FALSE(node.flush(kLong));
  const PeerDown down = next<PeerDown>(node);
  EXPECT_EQ(down.unconfirmed, queued);
  EXPECT_FALSE(down.clean());
}

TEST_F(MeshNode, TheDestructorDeliversWhatIsQueued) {
  auto nodes = connect(2, [](Options& each) { each.linger = kLong; });
  for (int i = 0; i < 50; ++i) nodes[1].send(0, numbered(i));
  nodes.pop_back();
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(next<Message>(nodes[0]).bytes == numbered(i));
  EXPECT_TRUE(next<PeerDown>(nodes[0]).clean());
  EXPECT_EQ(nodes[0].broadcast("nobody"), Sent::PeerDown);
}

TEST_F(MeshNode, TheDestructorConfirmsWhatHasArrivedAndLogsWhatRemains) {
  std::string log;
  auto nodes = connect(2, [&log](Options& each) {
    if (each.id == 0) return;
    each.linger = 2s;
    each.log = [&log](std::string_view line) { log += line; };
  });
  fill(nodes[1], 0);
  fill(nodes[0], 1);
  nodes.pop_back();
  EXPECT_TRUE(nodes[0].flush(kLong));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "unconfirmed messages for peer 0", log);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "unread messages", log);
}

TEST_F(MeshNode, CloseEndsEveryWaitAndLeavesTheCounts) {
  auto nodes = connect(2);
  Node& node = nodes[0];
  const int count = fill(node, 1);
  auto receiving = blocked_in([&] { return node.receive(); });
  auto sending = blocked_in([&] { return node.send(1, "waits"); });
  auto broadcasting = blocked_in([&] { return node.broadcast("waits", 1h); });
  auto counting = blocked_in([&] { return node.wait_for_peers(2, 1h); });
  auto flushing = blocked_in([&] { return node.flush(1h); });
  const std::jthread second_closer([&] { node.close(); });
  node.close();
  EXPECT_THROW(receiving.get(), Closed);
  EXPECT_THROW(sending.get(), Closed);
  EXPECT_THROW(broadcasting.get(), Closed);
  EXPECT_FALSE(counting.get());
  EXPECT_FALSE(flushing.get());
  EXPECT_TRUE(is_readable(node, 0s));
  EXPECT_THROW(node.receive(0s), Closed);
  EXPECT_FALSE(node.flush(kLong));
  EXPECT_TRUE(node.alive().empty());
  const PeerStatus status = node.status(1);
  EXPECT_EQ(status.sent, count);
  EXPECT_GT(status.unconfirmed_bytes, kMessageBytesMax / 2);
  EXPECT_NO_THROW(Node(options(0, 2))) << "the port is still taken";
}

TEST_F(MeshNode, AnExitWithABacklogThatHasNotArrivedIsNotClean) {
  // The link's window lets only a few MiB pass beyond what the full inbox has confirmed.
  constexpr int kCount = 20'000;
  auto nodes = connect(2, [](Options& each) {
    each.linger = 2s;
    each.outbox_bytes_max = 256 << 20;
  });
  for (int i = 0; i < kCount; ++i) nodes[1].send(0, numbered(i));
  nodes[1].close();
  EXPECT_FALSE(nodes[1].flush(0s));
  int received = 0;
  Event event = nodes[0].receive();
  for (; std::holds_alternative<Message>(event); event = nodes[0].receive()) ++received;
  EXPECT_LT(received, kCount);
  EXPECT_EQ(std::get<PeerDown>(event).reason, "incomplete close");
}

TEST_F(MeshNode, OneThreadWakesAnotherWithAMulticastThatIncludesItsOwnNode) {
  auto nodes = connect(3);
  auto woken = blocked_in([&] { return std::get<Message>(nodes[0].receive()); });
  EXPECT_EQ(nodes[0].multicast({2, 0, 2}, "wake"), Sent::Queued);
  EXPECT_EQ(woken.get().from, 0);
  EXPECT_EQ(next<Message>(nodes[2]).bytes, "wake");
  EXPECT_TRUE(nodes[0].flush(kLong));
  EXPECT_EQ(nodes[1].status(0).received, 0);
  const PeerStatus status = nodes[2].status(0);
  EXPECT_TRUE(status.up && status.reason.empty() && status.round_trip > 0s);
  EXPECT_EQ(status.received, 1);
  EXPECT_EQ(status.address, address(0));
}

TEST_F(MeshNode, ADisconnectionFreesABroadcastFromAHungReaderUntilThePauseEnds) {
  auto nodes = connect(3);
  fill(nodes[0], 2);
  auto waiting = blocked_in([&] { return nodes[0].broadcast("goes on"); });
  nodes[0].disconnect(2, 1h);
  EXPECT_EQ(waiting.get(), Sent::Queued);
  EXPECT_EQ(next<Message>(nodes[1]).bytes, "goes on");
  EXPECT_GT(next<PeerDown>(nodes[0]).unconfirmed, 0);
  Event event = nodes[2].receive();
  while (std::holds_alternative<Message>(event)) event = nodes[2].receive();
  EXPECT_FALSE(std::get<PeerDown>(event).clean());
  EXPECT_FALSE(nodes[0].wait_for_peers(2, 500ms));
  nodes[0].disconnect(2, 0s);
  EXPECT_TRUE(nodes[0].wait_for_peers(2, kLong));
}

TEST_F(MeshNode, LongMessagesArriveWholeAndInOrderThroughResets) {
  constexpr std::size_t kLongest = 80 << 20;
  auto nodes = connect(2, [](Options& each) { each.message_bytes_max = kLongest; });
  // The sizes lie around the ends of the parts in which a sender and a receiver keep a message.
  const std::vector<std::size_t> sizes{kLongest,  34'604'960, 34'604'961, 0, 1'056'768,
                                       1'056'769, 32'170,     32'171,     7, kLongest};
  std::string pattern(kLongest, '\0');
  for (std::size_t at = 0; at < kLongest; ++at) pattern[at] = static_cast<char>(at % 251);
  const std::jthread sender([&] {
    for (const std::size_t size : sizes)
      ASSERT_EQ(nodes[0].multicast({0, 1}, {pattern.data(), size}, kLong), Sent::Queued);
  });
  for (const std::size_t size : sizes) {
    const std::string_view expected(pattern.data(), size);
    ASSERT_TRUE(next<Message>(nodes[0]).bytes == expected) << size;
    net_test::cut_connections_to(ports_.mesh(1));
    ASSERT_TRUE(next<Message>(nodes[1]).bytes == expected) << size;
  }
}

TEST_F(MeshNode, ASenderMayOverwriteItsBufferAtOnceAlthoughResetsInterruptItsMessages) {
  auto nodes = connect(2, [](Options& each) { each.outbox_bytes_max = 8 << 20; });
  const auto text = [](int i) {
    return std::string(i % 3 == 0 ? 100'000 : kMessageBytesMax, static_cast<char>('a' + i % 26));
  };
  const std::jthread sender([&] {
    for (int i = 0; i < 300; ++i) {
      std::string buffer = text(i);
      ASSERT_EQ(nodes[0].send(1, buffer, kLong), Sent::Queued);
      std::ranges::fill(buffer, '!');
    }
  });
  int resets = 0;
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(next<Message>(nodes[1]).bytes == text(i)) << i;
    if (i % 20 == 0) resets += net_test::cut_connections_to(ports_.mesh(1));
  }
  EXPECT_GT(resets, 0);
}

/// A heartbeat makes up for a lost wake-up, so these tests must not wait for as long.
void make_heartbeats_rare(Options& options) {
  options.silence = 60s;
}
constexpr Timeout kBeforeHeartbeat = 15s;

std::string next_bytes(Node& node) {
  const auto began = std::chrono::steady_clock::now();
  std::string bytes = next<Message>(node).bytes;
  EXPECT_TRUE(std::chrono::steady_clock::now() - began < kBeforeHeartbeat);
  return bytes;
}

TEST_F(MeshNode, SeveralThreadsThatAskAndAnswerLoseNoWakeUp) {
  constexpr int kThreads = 3;
  constexpr int kRequests = 2000;
  auto nodes = connect(2, make_heartbeats_rare);
  std::vector<std::jthread> threads;
  for (int thread = 0; thread < kThreads; ++thread) {
    threads.emplace_back([&] {
      for (int i = 0; i < kRequests; ++i) nodes[1].send(0, next_bytes(nodes[1]));
    });
    threads.emplace_back([&, thread] {
      for (int i = 0; i < kRequests; ++i) {
        nodes[0].send(i % 7 == thread ? 0 : 1, "request");
        if (i % 7 == thread) nodes[0].send(1, next_bytes(nodes[0]));
        if (i % 50 == 0) {
          ASSERT_TRUE(nodes[0].flush(kBeforeHeartbeat));
        }
        ASSERT_EQ(next_bytes(nodes[0]), "request");
      }
    });
  }
}

TEST_F(MeshNode, TheNodeGoesOnAloneAfterACallHasTakenItsTurns) {
  auto nodes = connect(2, make_heartbeats_rare);
  for (int round = 0; round < 20; ++round) {
    auto reply = blocked_in([&] { return nodes[1].send(0, next_bytes(nodes[1])); });
    nodes[0].send(1, "read");
    ASSERT_EQ(reply.get(), Sent::Queued);
    ASSERT_EQ(next_bytes(nodes[0]), "read");
    nodes[0].send(1, "unread");
    ASSERT_TRUE(nodes[0].flush(kBeforeHeartbeat));
    ASSERT_EQ(std::get<Message>(nodes[1].receive(0s).value()).bytes, "unread");
  }
}

TEST_F(MeshNode, ACallThatWaitsNeverRunsTheLogger) {
  std::atomic<int> lines = 0;
  Options logging = options(0, 2);
  logging.log = [&lines](std::string_view) {
    std::array<char, 16> name{};
    pthread_getname_np(pthread_self(), name.data(), name.size());
    EXPECT_STREQ(name.data(), "ovid-mesh");
    ++lines;
  };
  Node node(logging);
  for (int round = 0; round < 10; ++round) {
    auto up = blocked_in([&] { return next<PeerUp>(node); });
    Node peer(options(1, 2));
    up.get();
    auto down = blocked_in([&] { return next<PeerDown>(node); });
    peer.close();
    down.get();
  }
  node.close();
  EXPECT_GE(lines, 20);
}

TEST_F(MeshNode, AThreadWithALowerPriorityLeavesThePortToTheNode) {
  auto nodes = connect(2);
  if (getpriority(PRIO_PROCESS, 0) == 19) GTEST_SKIP() << "there is no lower priority";
  std::atomic<pid_t> thread = 0;
  auto waiting = blocked_in([&] {
    thread = gettid();
    setpriority(PRIO_PROCESS, 0, 19);
    return next<Message>(nodes[1]).bytes;
  });
  long call = 0;
  const std::string path = "/proc/self/task/" + std::to_string(thread) + "/syscall";
  const bool knows_call = static_cast<bool>(std::ifstream(path) >> call);
  nodes[0].send(1, "wake up");
  EXPECT_EQ(waiting.get(), "wake up");
  if (!knows_call) GTEST_SKIP() << path << " names no system call";
  EXPECT_EQ(call, SYS_futex);
}

TEST_F(MeshNode, IdleNodesSleepWhileTheirProgramWaits) {
  auto nodes = connect(2);
  nodes[0].send(1, "one");
  next<Message>(nodes[1]);
  const std::clock_t before = std::clock();
  EXPECT_FALSE(nodes[1].receive(1s));
  EXPECT_LT(std::clock() - before, CLOCKS_PER_SEC / 5);
}

TEST(MeshSettings, BodiesAreLongOnlyWhereNoPathCanBeSlow) {
  EXPECT_TRUE(settings_of({.nodes = 2}).links.long_bodies);
  EXPECT_FALSE(settings_of({.nodes = 2, .peers = {{1, "127.0.0.1:5000"}}}).links.long_bodies);
  EXPECT_FALSE(settings_of({.nodes = 2, .silence_max = 600ms}).links.long_bodies);
}

TEST(MeshPortWatch, EachArrivalWakesTheThreadThatWaitsOrElseThatOfTheNode) {
  const disk::Descriptor inbound = make_eventfd();
  const PortWatch port(inbound.number());
  pollfd node{port.descriptor(), POLLIN, 0};
  for (int round = 0; round < 3; ++round) {
    eventfd_t count = 0;
    auto waiting = blocked_in([&] { return port.wait(std::chrono::hours(1)); });
    eventfd_write(inbound.number(), 1);
    EXPECT_TRUE(waiting.get());
    eventfd_read(inbound.number(), &count);
    EXPECT_EQ(poll(&node, 1, 0), 0);
    eventfd_write(inbound.number(), 1);
    EXPECT_EQ(poll(&node, 1, 0), 1);
    eventfd_read(inbound.number(), &count);
    port.interrupt();
    EXPECT_FALSE(port.wait(std::chrono::hours(1)));
  }
}

TEST_F(MeshNode, MembersFindEachOtherThroughASeedAndMayReturnAtAnotherAddress) {
  Node early(member(999, 1));
  Node seed(member(5, 0));
  std::optional<Node> mover(member(17, 2));
  for (Node* const node : {&early, &seed, &*mover}) ASSERT_TRUE(node->wait_for_peers(2, kLong));
  EXPECT_EQ(early.alive(), (std::vector{5, 17}));
  EXPECT_EQ(early.send(3, "unknown"), Sent::PeerDown);
  EXPECT_EQ(early.status(3).reason, "not a member");

  Node rival(member(17, 3));
  expect_error<std::runtime_error>("live member at " + address(2), [&] { rival.receive(kLong); });
  rival.close();
  EXPECT_EQ(early.status(17).address, address(2));

  mover.emplace(member(17, 3));
  ASSERT_TRUE(mover->wait_for_peers(2, kLong));
  EXPECT_EQ(mover->send(999, "moved"), Sent::Queued);
  for (int ups = 0; ups < 2; ++ups) next<PeerUp>(early);
  EXPECT_TRUE(next<PeerDown>(early).clean());
  EXPECT_EQ(next<PeerUp>(early).peer, 17);
  EXPECT_EQ(next<Message>(early).bytes, "moved");
  EXPECT_EQ(early.status(17).address, address(3));
}

TEST_F(MeshNode, OnlyANodeWithTheSharedKeyJoinsAndAFixedMeshAdmitsNobody) {
  const auto expect_refusal = [this](const std::string& key, const std::string& why) {
    std::promise<std::string> warning;
    Options wrong = member(2, 2);
    wrong.secret_key = key;
    wrong.log = [&warning, is_first = true](std::string_view line) mutable {
      if (line.find("seed ") != std::string_view::npos && std::exchange(is_first, false))
        warning.set_value(std::string(line));
    };
    const Node stranger(wrong);
    EXPECT_PRED_FORMAT2(testing::IsSubstring, why, warning.get_future().get());
    EXPECT_EQ(stranger.status(0).address, "");
  };
  {
    const Node fixed(options(0, 3));
    expect_refusal("", "admits nobody");
  }
  Options first = member(0, 0);
  Options second = member(1, 1);
  first.secret_key = second.secret_key = generate_key_pair().secret_key;
  Node seed(first);
  Node joiner(second);
  ASSERT_TRUE(seed.wait_for_peers(1, kLong));
  expect_refusal("", "only one side uses keys");
  expect_refusal(generate_key_pair().secret_key, "another secret_key");
  EXPECT_EQ(seed.status(2).address, "");
}

TEST_F(MeshNode, KeysAdmitOnlyTheirOwners) {
  const std::vector keys{generate_key_pair(), generate_key_pair(), generate_key_pair()};
  auto nodes = connect(2, [&keys](Options& each) {
    each.secret_key = keys[static_cast<std::size_t>(each.id)].secret_key;
    each.public_keys = {keys[0].public_key, keys[1].public_key};
    each.feed.reset();
  });
  EXPECT_FALSE(net::is_port_taken({"127.0.0.1", ports_.mesh() + net::kFeedAbove}));
  nodes[1].send(0, "secret");
  EXPECT_EQ(next<Message>(nodes[0]).bytes, "secret");
  nodes.pop_back();
  next<PeerDown>(nodes[0]);
  std::promise<void> rejected;
  Options wrong = options(1, 2);
  wrong.secret_key = keys[2].secret_key;
  wrong.public_keys = {keys[0].public_key, keys[2].public_key};
  wrong.log = [&rejected](std::string_view line) {
    if (line.ends_with("rejected this node's key")) rejected.set_value();
  };
  const Node stranger(wrong);
  EXPECT_EQ(rejected.get_future().wait_for(kLong), std::future_status::ready);
  EXPECT_FALSE(nodes[0].receive(0s));
}

TEST_F(MeshNode, ErrorsNameTheValue) {
  const std::map<std::string, Options> bad{
      {"nodes 1001", {.nodes = 1001}},
      {"id -1", {.id = -1}},
      {"tcp://x", {.host = "tcp://x"}},
      {"65535", {.nodes = 2, .base_port = 65535}},
      {"id 7", {.peers = {{7, "localhost:1"}}}},
      {"\"localhost\"", {.nodes = 2, .peers = {{1, "localhost"}}}},
      {"\"*\"", {.bind = "*"}},
      {"same address 127.0.0.1:3000", {.nodes = 2, .peers = {{1, "127.0.0.1:3000"}}}},
      {"my grid", {.grid = "my grid"}},
      {"(ms) 5", {.silence = 5ms}},
      {"inbox_bytes_max 9", {.inbox_bytes_max = 9}},
      {"secret_key", {.secret_key = "short"}},
      {"message_bytes_max 1073741825", {.message_bytes_max = (1 << 30) + 1}},
      {"id 1000", {.id = 1000, .seeds = {"localhost:1"}}},
      {"seeds[1] \"beta\"", {.seeds = {"localhost:1", "beta"}}},
      {"seed 192.0.2.1:3000", {.seeds = {"192.0.2.1:3000"}}},
      {"\"0.0.0.0\"", {.host = "0.0.0.0", .seeds = {"localhost:1"}}}};
  for (const auto& each : bad)
    expect_error<std::invalid_argument>(each.first, [&each] { return Node(each.second); });
  Node node(options(0, 2));
  expect_error<std::runtime_error>(std::to_string(ports_.mesh()),
                                   [&] { return Node(options(0, 2)); });
  for (const int peer : {-1, 2}) {
    const std::string value = std::to_string(peer);
    expect_error<std::invalid_argument>(value, [&] { node.send(peer, ""); });
    expect_error<std::invalid_argument>(value, [&] { node.multicast({1, peer}, ""); });
    expect_error<std::invalid_argument>(value, [&] { node.status(peer); });
    expect_error<std::invalid_argument>(value, [&] { node.disconnect(peer); });
  }
  expect_error<std::invalid_argument>("itself", [&] { node.disconnect(0); });
  expect_error<std::invalid_argument>("1048577",
                                      [&] { node.broadcast(numbered(1, kMessageBytesMax)); });
}

TEST_F(MeshNode, EachNodeHasItsOwnIoThreadAndTakesNoSignal) {
  const auto nodes = connect(2);
  std::map<std::string, int> threads;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream status(task.path() / "status");
    std::string name;
    std::string word;
    status >> word >> name;
    if (name != "ovid-mesh" && !name.ends_with("ZMQbg/IO/0")) continue;
    ++threads[name];
    while (status >> word && word != "SigBlk:") {
    }
    std::uint64_t blocked = 0;
    status >> std::hex >> blocked;
    for (const int signal : {SIGINT, SIGTERM, SIGUSR1, SIGCHLD})
      EXPECT_EQ(blocked >> (signal - 1) & 1, 1) << name;
  }
  EXPECT_EQ(threads.size(), 3);
  EXPECT_EQ(threads["ovid-mesh"], 2);
}

}  // namespace
}  // namespace ovid::mesh
