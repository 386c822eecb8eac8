// Nodes with real sockets: they start, lose connections, restart and end.

#include <algorithm>
#include <atomic>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <functional>
#include <optional>
#include <thread>

#include "grid.hpp"
#include "patience.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>
#include <zmq.h>

#include "core/base/cannot_start.hpp"
#include "platform/zeromq/monitor.hpp"

namespace ovid::net_test {
namespace {

using Strings = std::vector<std::string>;

/// Broadcasts "1", "2", ... as one client, `count` at a time. Each number is followed by `padding`
/// dots.
class Counting {
 public:
  explicit Counting(Tcp client, std::size_t padding = 0)
      : client_(std::move(client)), padding_(padding, '.') {}

  void say(int count) {
    std::string lines;
    for (int i = 0; i < count; ++i) lines += fmt::format("broadcast {}{}\n", ++said_, padding_);
    ASSERT_TRUE(client_.send(lines));
  }
  int said() const { return said_; }
  /// Returns when the node has read everything that was sent.
  void taken() { ASSERT_TRUE(client_.ask("count").starts_with("count ")); }

 private:
  Tcp client_;
  std::string padding_;
  int said_ = 0;
};

Strings numbers(int first, int last, std::size_t padding = 0) {
  Strings all;
  for (int i = first; i <= last; ++i) all.push_back(std::to_string(i) + std::string(padding, '.'));
  return all;
}

testing::AssertionResult receives(const Grid& grid, int here, int from, const Strings& expected) {
  if (eventually([&] { return grid.witness(here).received(from).size() >= expected.size(); }) &&
      grid.witness(here).received(from) == expected)
    return testing::AssertionSuccess();
  const Strings got = grid.witness(here).received(from);
  const auto [wrong, unused] =
      std::mismatch(got.begin(), got.end(), expected.begin(), expected.end());
  return testing::AssertionFailure() << "node " << here << " has " << got.size() << " of "
                                     << expected.size() << " records of node " << from
                                     << ", the first wrong one at " << wrong - got.begin() << "\n"
                                     << grid.witness(here).log();
}

/// How often the node has made a lost connection to the peer again within their session.
std::size_t reconnections(const Grid& grid, int here, int peer) {
  return grid.witness(here).count<observe::ConnectionMade>(
      peer, [](const observe::ConnectionMade& made) { return made.in_session; });
}

TEST(Mesh, AllNodesSeeAllAndReceiveTheMessagesOfEachInOrder) {
  constexpr int kNodes = 5;
  constexpr int kRecords = 3000;
  Grid grid(kNodes);
  ASSERT_TRUE(grid.all_see_all());
  for (int id = 0; id < kNodes; ++id) Counting(grid.client(id)).say(kRecords);
  for (int here = 0; here < kNodes; ++here)
    for (int from = 0; from < kNodes; ++from) {
      if (here == from) continue;
      EXPECT_TRUE(receives(grid, here, from, numbers(1, kRecords)));
    }
  for (int id = 0; id < kNodes; ++id) {
    EXPECT_EQ(grid.witness(id).strays(), 0);
    EXPECT_EQ(grid.witness(id).changes(), std::size_t{kNodes - 1});
  }
}

TEST(Mesh, AGridOfOneServesItsClient) {
  Grid grid(1);
  Tcp client = grid.client(0);
  EXPECT_EQ(client.ask("alive"), "alive 0");
  EXPECT_EQ(client.ask("get"), "messages ");
  EXPECT_TRUE(client.send("broadcast alone\n"));
  EXPECT_EQ(client.ask("get"), "messages alone");
}

TEST(Mesh, PeersThatWereNeverStartedAreNotAlive) {
  Grid grid(16);
  for (int id = 0; id < 16; ++id)
    if (id != 3 && id != 12) grid.end(id);
  ASSERT_TRUE(grid.all_see_all());
  EXPECT_EQ(grid.client(3).ask("alive"), "alive 3,12");
  EXPECT_EQ(grid.client(12).ask("alive"), "alive 3,12");
}

TEST(Mesh, ATakenPortIsNamed) {
  Grid grid(2);
  const auto complaint = [&](int mesh_base, int master_port) -> std::string {
    net::MeshConfig mesh;
    mesh.nodes = 2;
    mesh.base_port = mesh_base;
    link::Config links;
    links.nodes = 2;
    try {
      const RunningNode second(mesh, master_port, links);
    } catch (const base::CannotStart& error) {
      return error.what();
    }
    return "it started";
  };
  const Ports free;
  EXPECT_EQ(complaint(grid.ports().mesh(), free.master(0)),
            fmt::format("mesh port {} on 127.0.0.1 is taken", grid.ports().mesh(0)));
  EXPECT_EQ(complaint(free.mesh(), grid.ports().master(1)),
            fmt::format("master port {} on 127.0.0.1 is taken", grid.ports().master(1)));
  EXPECT_EQ(complaint(free.mesh(), free.master(0)), "it started");
}

TEST(Mesh, PortsCanBeBoundAgainAtOnce) {
  Grid grid(3);
  for (int i = 0; i < 20; ++i) {
    const int id = i % 3;
    if (i > 3) {
      ASSERT_TRUE(grid.all_see_all());  // connections exist in both directions
    }
    Tcp client = grid.client(id);
    ASSERT_TRUE(client.ask("alive").starts_with("alive"));
    grid.end(id);
    ASSERT_NO_THROW(grid.start(id));
    EXPECT_EQ(client.line(), "(end)");
  }
}

/// No ping is due that could carry the acknowledgements. Their exact delay is tested in virtual
/// time (test/unit/core/link/records_test.cpp).
TEST(Mesh, ALoneRecordIsAcknowledgedLongBeforeTheNextPing) {
  link::Config links;
  links.ping = 3 * kPatience;
  links.silence = 2 * links.ping;
  Grid grid(2, links);
  ASSERT_TRUE(grid.all_see_all());
  Tcp client = grid.client(0);
  for (int said = 1; said <= 15; ++said) {
    ASSERT_TRUE(client.send("broadcast x\n"));
    const std::string acknowledged = fmt::format(",acknowledged={},", said);
    ASSERT_TRUE(
        eventually([&] { return client.ask("ledger").find(acknowledged) != std::string::npos; }));
  }
}

/// Cuts the connections to one node after the other, while all nodes broadcast.
TEST(Mesh, LostConnectionsLoseDuplicateAndReorderNoRecords) {
  constexpr int kCuts = 30;
  constexpr int kRecords = 200;  // broadcasts between two cuts
  constexpr std::size_t kPadding = 500;
  Grid grid(3);
  ASSERT_TRUE(grid.all_see_all());
  std::vector<Counting> clients;
  for (int id = 0; id < 3; ++id) clients.emplace_back(grid.client(id), kPadding);
  for (int cut = 0; cut < kCuts; ++cut) {
    const int victim = cut % 3;
    for (Counting& client : clients) client.say(kRecords);
    ASSERT_EQ(cut_connections_to(grid.ports().mesh(victim)), 2);
    // The next cut happens while records are being sent again.
    for (int id = 0; id < 3; ++id)
      ASSERT_TRUE(id == victim || eventually([&] {
                    return reconnections(grid, id, victim) == static_cast<std::size_t>(cut / 3 + 1);
                  }))
          << grid.witness(id).log();
  }
  for (int here = 0; here < 3; ++here)
    for (int from = 0; from < 3; ++from) {
      if (here == from) continue;
      EXPECT_TRUE(receives(grid, here, from, numbers(1, kCuts * kRecords, kPadding)));
    }
  for (int id = 0; id < 3; ++id)
    EXPECT_EQ(grid.witness(id).changes(), 2u) << grid.witness(id).log();
}

TEST(Mesh, ALostConnectionIsMadeAgainWithinTheSession) {
  Grid grid(2);
  ASSERT_TRUE(grid.all_see_all());
  const base::Epoch before = grid.session(0, 1).mine;
  ASSERT_EQ(cut_connections_to(grid.ports().mesh(1)), 1);
  EXPECT_TRUE(eventually([&] { return reconnections(grid, 0, 1) > 0; }));
  Counting(grid.client(0)).say(1);
  EXPECT_TRUE(receives(grid, 1, 0, numbers(1, 1)));
  EXPECT_EQ(grid.session(0, 1).mine, before);
  EXPECT_EQ(grid.witness(0).changes(), 1u);
  EXPECT_EQ(grid.witness(1).changes(), 1u);
}

std::vector<pid_t> other_threads() {
  std::vector<pid_t> threads;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task"))
    threads.push_back(std::stoi(task.path().filename()));
  std::erase(threads, gettid());
  return threads;
}

/// Moves the nodes' threads to one processor, where a loop that wakes up preempts libzmq's I/O
/// thread.
void let_loops_preempt_io_threads() {
  cpu_set_t processor{};
  CPU_SET(static_cast<std::size_t>(sched_getcpu()), &processor);
  const int nice = getpriority(PRIO_PROCESS, 0) + 5;
  for (const pid_t thread : other_threads()) {
    sched_setaffinity(thread, sizeof processor, &processor);
    std::string name;
    std::ifstream(fmt::format("/proc/self/task/{}/comm", thread)) >> name;
    if (name.starts_with("ZMQbg/IO")) setpriority(PRIO_PROCESS, static_cast<id_t>(thread), nice);
  }
}

void expect_all_records_around_reconnections(Grid& grid) {
  constexpr std::size_t kCuts = 200;
  Counting client(grid.client(0));
  Counting peer(grid.client(1));
  for (std::size_t cut = 1; cut <= kCuts; ++cut) {
    // A node that has heard from its peer connects again without a pause.
    peer.say(1);
    ASSERT_TRUE(receives(grid, 0, 1, numbers(1, peer.said())));
    client.say(1);
    ASSERT_EQ(cut_connections_to(grid.ports().mesh(1)), 1);
    client.say(1);
    ASSERT_TRUE(eventually([&] { return reconnections(grid, 0, 1) == cut; }));
    client.say(1);
    ASSERT_TRUE(receives(grid, 1, 0, numbers(1, client.said()))) << "cut " << cut;
  }
  EXPECT_EQ(grid.witness(1).changes(), 1u);
}

/// The loop can learn of a lost connection before libzmq has closed that connection's queue.
TEST(Mesh, RecordsSentAroundAQuickReconnectionArriveWithinTheSession) {
  Grid grid(2);
  ASSERT_TRUE(grid.all_see_all());
  let_loops_preempt_io_threads();
  expect_all_records_around_reconnections(grid);
}

/// Interrupts the system calls of these threads during `work`, as a wall-clock profiler does.
void with_signals_to(const std::vector<pid_t>& threads, std::chrono::microseconds pause,
                     const std::function<void()>& work) {
  const auto former = std::signal(SIGURG, [](int) {});
  {
    const std::jthread profiler([&](const std::stop_token& stop) {
      // Without a pause, signals can starve their target, so their number is limited.
      for (int sent = 0; sent < 500'000 && !stop.stop_requested(); ++sent) {
        for (const pid_t thread : threads) tgkill(getpid(), thread, SIGURG);
        std::this_thread::sleep_for(pause);
      }
    });
    work();
  }
  static_cast<void>(std::signal(SIGURG, former));
}

/// libzmq passes EINTR on to its caller.
TEST(Mesh, SignalsWithAHandlerDoNotDisturbReconnections) {
  Grid grid(2);
  ASSERT_TRUE(grid.all_see_all());
  with_signals_to(other_threads(), std::chrono::microseconds(1),
                  [&] { expect_all_records_around_reconnections(grid); });
}

/// libzmq sends this event on the calling thread, and drops a frame if a signal interrupts that.
TEST(Mesh, SignalsWithAHandlerDoNotTruncateAMonitorsEvents) {
  with_signals_to({gettid()}, std::chrono::microseconds(0), [] {
    for (int round = 0; round < 10; ++round) {
      // libzmq releases the descriptors of closed sockets late, at the latest with their context.
      zmq::context_t context = net::make_context();
      zmq::socket_t socket(context, zmq::socket_type::dealer);
      net::Monitor monitor(context, socket, "interrupted", ZMQ_EVENT_ALL);
      for (int change = 0; change < 100; ++change) {
        monitor.change(ZMQ_EVENT_ALL);
        ASSERT_EQ(monitor.next().value_or(net::MonitorEvent{}).kind, ZMQ_EVENT_MONITOR_STOPPED);
      }
    }
  });
}

/// A peer ends and starts again while others broadcast. It receives nothing that was sent to its
/// earlier incarnation. Of what is sent to the new one, it receives everything from some message
/// on.
TEST(Mesh, ARestartedNodeReceivesNothingThatWasSentToItsEarlierIncarnation) {
  constexpr int kRestarts = 20;
  Grid grid(3);
  ASSERT_TRUE(grid.all_see_all());
  std::vector<Counting> clients;
  for (const int id : {0, 1}) clients.emplace_back(grid.client(id));
  for (int restart = 0; restart < kRestarts; ++restart) {
    for (Counting& client : clients) {
      client.say(200);
      client.taken();
    }
    const std::vector<int> old = {clients[0].said(), clients[1].said()};
    grid.end(2);
    for (Counting& client : clients) client.say(200);
    grid.start(2);
    for (Counting& client : clients) client.say(200);
    ASSERT_TRUE(grid.all_see_all());
    for (const int id : {0, 1})  // the session must be the one with the new incarnation
      ASSERT_TRUE(
          eventually([&] { return grid.session(id, 2).mine == grid.session(2, id).theirs; }));
    for (Counting& client : clients) client.say(1);
    for (const int from : {0, 1}) {
      const int last = clients[static_cast<std::size_t>(from)].said();
      ASSERT_TRUE(eventually([&] {
        const Strings got = grid.witness(2).received(from);
        return !got.empty() && got.back() == std::to_string(last);
      })) << "restart "
          << restart << "\n"
          << grid.witness(2).log();
      const Strings got = grid.witness(2).received(from);
      const int first = std::stoi(got.front());
      EXPECT_GT(first, old[static_cast<std::size_t>(from)])
          << "said before the end of the earlier life";
      EXPECT_EQ(got, numbers(first, last));
    }
    EXPECT_EQ(grid.witness(2).strays(), 0);
  }
  for (const int here : {0, 1})
    EXPECT_TRUE(receives(grid, here, 1 - here, numbers(1, clients[0].said())));
}

/// Another program listens on the port of an absent peer.
TEST(Mesh, AStrangerAtAPeersPortIsNotThatPeer) {
  Grid grid(2);
  ASSERT_TRUE(grid.all_see_all());
  grid.end(1);
  ASSERT_TRUE(grid.all_see_all());
  for (const int type : {ZMQ_ROUTER, ZMQ_PULL, ZMQ_STREAM}) {
    const std::size_t changes = grid.witness(0).changes();
    zmq::context_t context(1);
    {
      zmq::socket_t stranger(context, static_cast<zmq::socket_type>(type));
      stranger.set(zmq::sockopt::linger, 0);
      stranger.set(zmq::sockopt::rcvtimeo, kPatienceMs);
      ASSERT_TRUE(eventually([&] {
        return zmq_bind(stranger.handle(),
                        fmt::format("tcp://127.0.0.1:{}", grid.ports().mesh(1)).c_str()) == 0;
      }));
      if (type != ZMQ_PULL) {  // a DEALER does not even complete a handshake with a PULL socket
        zmq::message_t frame;
        ASSERT_TRUE(stranger.recv(frame)) << "the node never came";
      }
      EXPECT_EQ(grid.client(0).ask("alive"), "alive 0");
    }
    EXPECT_EQ(grid.witness(0).changes(), changes);
  }
  ASSERT_TRUE(eventually([&] {
    try {
      grid.start(1);
      return true;
    } catch (const base::CannotStart&) {
      return false;
    }
  }));
  EXPECT_TRUE(grid.all_see_all());
}

TEST(Mesh, ARecordOnItsWayWhenTheSessionEndsIsInTheLedger) {
  Grid grid(2);
  ASSERT_TRUE(grid.all_see_all());
  Counting client(grid.client(0));
  client.say(5000);
  grid.end(1);
  ASSERT_TRUE(grid.all_see_all());
  const auto ended = grid.witness(0).last<observe::SessionEnded>(1);
  ASSERT_TRUE(ended);
  EXPECT_EQ(ended->offered, ended->acknowledged + ended->fate_unknown);
  EXPECT_LE(ended->offered, 5000u);
}

}  // namespace
}  // namespace ovid::net_test
