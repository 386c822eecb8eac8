// Simulated nodes tell the stream what real ones do.

#include <set>
#include <string>
#include <variant>
#include <vector>

#include "scripted_world.hpp"
#include <gtest/gtest.h>

#include "core/record/reader.hpp"

namespace ovid::sim {
namespace {

using namespace std::chrono_literals;

/// What the nodes of a scenario have told.
std::vector<observe::Event> told_in(std::string_view scenario, int nodes, base::Duration length) {
  std::string recording;
  WorldOptions options{.nodes = nodes, .make_agents = make_chatroom, .links = {}};
  options.links.unacked_bytes_max = kUnackedBytesMax;
  options.links.silence_max = 3s;
  options.record = [&recording](std::string_view piece) { recording += piece; };
  World world(options, std::get<std::vector<Action>>(parse_script(scenario, nodes, length)), {});
  world.run(length);
  world.finish_recording();
  const auto run = record::Run::of({{"run", recording}});
  std::vector<observe::Event> events;
  for (const record::Process& process : std::get<record::Run>(run).processes()) {
    record::Reader reader(process);
    while (const auto entry = reader.next())
      if (const auto* event = std::get_if<observe::Event>(&entry->what)) events.push_back(*event);
  }
  return events;
}

TEST(SimulatedNodes, TellEveryKindOfEventThatTheirDriverCanHave) {
  std::set<std::string_view> names;
  const std::string much(kUnackedBytesMax, 'x');
  for (const observe::Event& event : told_in("t=1 line 0 broadcast hello\nline 0 alive\n"
                                             "t=1.5 partition 0 | 1,2 for_ms=3000\n"
                                             "t=1.6 line 0 broadcast " +
                                                 much +
                                                 "\n"
                                                 "t=6 corrupt per_thousand=900 for_ms=500\n"
                                                 "t=7 late 1 by_ms=200 for_ms=900\n"
                                                 "t=9 line 2 crash\n"
                                                 "t=10 poor 0 > 1 delay_ms=200 for_ms=3000\n",
                                             3, 14s))
    names.insert(observe::name_of(event));
  for (const char* name :
       {"backpressure",      "connection_made", "connection_refused", "connection_timed_out",
        "dropped",           "epoch_drawn",     "incarnation_drawn",  "late",
        "line_read",         "link_state",      "node_crashes",       "records_acknowledged",
        "records_delivered", "records_offered", "records_sent",       "replied",
        "session_began",     "session_ended",   "silence_limit",      "socket_event",
        "text_of_record"})
    EXPECT_TRUE(names.contains(name)) << name;
}

TEST(SimulatedNodes, TellTheirSocketsEventsWithThePeer) {
  std::set<std::string> about_1;
  for (const observe::Event& event : told_in("t=1 crash 1 for_ms=1000\n", 2, 4s)) {
    const auto* socket = std::get_if<observe::SocketEvent>(&event);
    if (!socket) continue;
    EXPECT_EQ(socket->peer_known_by, observe::PeerKnownBy::OwnDialer);
    if (socket->peer == base::NodeId{1}) about_1.insert(socket->what);
  }
  EXPECT_TRUE(about_1.contains("handshake_succeeded"));
  EXPECT_TRUE(about_1.contains("closed"));
}

}  // namespace
}  // namespace ovid::sim
