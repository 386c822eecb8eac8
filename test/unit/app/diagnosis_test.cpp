#include "app/commands/doctor/diagnosis.hpp"

#include <algorithm>

#include <gtest/gtest.h>

#include "core/wire/envelope.hpp"

namespace ovid::app {
namespace {

using net::Heard;

constexpr int kNodes = 3;
constexpr int kFirstProcess = 100;

Process process_of(int id) {
  Process process;
  process.id = kFirstProcess + id;
  process.program = "ovid";
  process.arguments = {"ovid", "node", std::to_string(id)};
  return process;
}

net::MeshConfig mesh_of_node(int id) {
  net::MeshConfig mesh;
  mesh.self = base::NodeId{static_cast<std::uint16_t>(id)};
  mesh.nodes = kNodes;
  return mesh;
}

RunningNode running(int id) {
  return {.process = process_of(id),
          .mesh = mesh_of_node(id),
          .grid = "",
          .door = {"127.0.0.1", 10000 + id},
          .wire_version = wire::kVersion};
}

/// Three nodes of this machine that see each other.
Examination healthy() {
  Examination all;
  all.plan.mesh.nodes = kNodes;
  all.descriptors_max = 1024;
  all.processors = kNodes;
  for (int id = 0; id < kNodes; ++id) {
    MeshPort port;
    port.address = {"127.0.0.1", 3000 + id};
    port.heard = Heard::ZeroMq;
    port.user = "me";
    port.holder = process_of(id);
    port.node = running(id);
    for (int peer = 0; peer < kNodes; ++peer)
      if (peer != id) port.connected_to.insert({"127.0.0.1", 3000 + peer});
    all.ports.push_back(port);
  }
  return all;
}

/// Nobody at the port, or somebody who cannot be looked at.
void forget_holder(MeshPort& port) {
  port.holder.reset();
  port.node.reset();
  port.connected_to.clear();
}

/// The examination has one finding: of this kind, about these nodes; its text contains `what`.
void expect_one(const Examination& all, std::string_view kind, const std::vector<int>& nodes,
                const std::string& what, bool wrong = true) {
  const std::vector<Finding> findings = diagnose(all);
  ASSERT_EQ(findings.size(), 1u);
  EXPECT_EQ(findings[0].kind, kind);
  EXPECT_EQ(findings[0].nodes, nodes);
  EXPECT_EQ(findings[0].wrong, wrong);
  EXPECT_NE((findings[0].what + findings[0].to_do).find(what), std::string::npos)
      << findings[0].what << findings[0].to_do;
}

TEST(Diagnosis, FindsNothingInAHealthyGrid) {
  EXPECT_TRUE(diagnose(healthy()).empty());
}

TEST(Diagnosis, NamesAMissingNodeAndHowToStartIt) {
  Examination all = healthy();
  forget_holder(all.ports[1]);
  all.ports[1].heard = Heard::Refused;
  all.plan.grid = "blue";
  for (MeshPort& port : all.ports)
    if (port.node) port.node->grid = "blue";
  expect_one(all, "not_running", {1}, "ovid node 1 3 10001 --grid blue");
}

TEST(Diagnosis, NamesAMissingNodeThatListensElsewhere) {
  Examination all = healthy();
  forget_holder(all.ports[1]);
  all.ports[1].heard = Heard::Refused;
  RunningNode strayed = running(1);
  strayed.mesh.base_port = 4000;
  all.elsewhere = {strayed};
  expect_one(all, "not_running", {1}, "Process 101 is running as node 1 on 127.0.0.1:4001");
  expect_one(all, "not_running", {1}, "(kill 101) and restart it: ovid node 1 3 10001");
}

TEST(Diagnosis, NamesASecondProcessWithTheIdOfANode) {
  Examination all = healthy();
  RunningNode second = running(1);
  second.process.id = 7;
  second.mesh.base_port = 4000;  // a grid of its own
  all.elsewhere = {second};
  EXPECT_TRUE(diagnose(all).empty());
  all.elsewhere[0].mesh.elsewhere[base::NodeId{0}] = {"127.0.0.1", 3000};
  expect_one(all, "twice", {1}, "stop one of them: kill 7");
}

TEST(Diagnosis, NamesAStoppedNodeAndHowToContinueIt) {
  Examination all = healthy();
  all.ports[2].holder->stopped = true;
  all.ports[2].heard = Heard::Silence;
  expect_one(all, "stopped", {2}, "kill -CONT 102");
}

TEST(Diagnosis, NamesEachDifferenceInHowANodeWasStarted) {
  Examination all = healthy();
  all.ports[1].node->mesh.nodes = 4;
  expect_one(all, "started_otherwise", {1}, "for a grid of 4 nodes, not 3");
  expect_one(all, "started_otherwise", {1}, "(kill 101) and restart it: ovid node 1 3 10001");
  all = healthy();
  all.ports[1].node->grid = "red";
  expect_one(all, "started_otherwise", {1}, "for the grid \"red\", not for an unnamed grid");
  all = healthy();
  all.ports[1].node->mesh.self = base::NodeId{0};
  all.ports[1].node->mesh.base_port = 3001;
  expect_one(all, "started_otherwise", {1}, "as node 0, with base port 3001, not 3000");
}

TEST(Diagnosis, NamesAForeignProgramAtAPort) {
  Examination all = healthy();
  all.ports[0].node.reset();
  all.ports[0].holder->program = "nc";
  all.ports[0].heard = Heard::Silence;
  expect_one(all, "taken", {0}, "process 100, nc");
}

TEST(Diagnosis, SaysWhatItMayNotSee) {
  Examination all = healthy();
  forget_holder(all.ports[0]);
  all.ports[0].user = "anna";
  expect_one(all, "not_known", {0}, "user anna", false);
  all.ports[0].heard = Heard::Silence;
  expect_one(all, "taken", {0}, "user anna");
}

TEST(Diagnosis, NamesARunningNodeThatDoesNotAnswerOrCannotConnect) {
  Examination all = healthy();
  all.ports[1].heard = Heard::Silence;
  expect_one(all, "no_answer", {1}, "does not respond at 127.0.0.1:3001");
  all.ports[1].holder->out_of_descriptors = true;
  expect_one(all, "no_descriptors", {1}, "ulimit -n");
  all = healthy();
  all.ports[1].silent = true;  // only its I/O thread answers
  expect_one(all, "no_answer", {1}, "does not respond to clients at 127.0.0.1:10001");
}

TEST(Diagnosis, BelievesNodesWhatTheySayOfTheirPeers) {
  Examination all = healthy();
  for (MeshPort& port : all.ports) port.alive = {0, 1, 2};
  all.ports[0].connected_to.clear();  // seen in the moment between two connections
  EXPECT_TRUE(diagnose(all).empty());
  all.ports[0].alive = {0, 1};
  expect_one(all, "not_connected", {0, 2}, "2 (at 127.0.0.1:3002)");
  all = healthy();
  all.ports[0].alive = {0, 1};
  all.ports[1].alive = {0, 1, 2};
  all.ports[2].alive = {1, 2};
  expect_one(all, "not_seen", {0, 2}, "Node 0 does not see node 2");
}

TEST(Diagnosis, NamesTheDirectionInWhichAConnectionIsMissing) {
  Examination all = healthy();
  all.ports[0].connected_to.erase({"127.0.0.1", 3002});
  expect_one(all, "not_connected", {0, 2}, "2 (at 127.0.0.1:3002)");
}

TEST(Diagnosis, CountsAConnectionThroughARelay) {
  Examination all = healthy();
  all.ports[0].connected_to = {{"127.0.0.1", 3001}, {"127.0.0.1", 7000}};
  all.ports[0].node->mesh.elsewhere[base::NodeId{2}] = {"127.0.0.1", 7000};
  EXPECT_TRUE(diagnose(all).empty());
}

/// The healthy grid with node 2 on another machine, which has connections to the others.
Examination healthy_on_two_machines() {
  Examination all = healthy();
  MeshPort& far = all.ports[2];
  forget_holder(far);
  far.here = false;
  far.address.host = "10.0.0.2";
  for (const int id : {0, 1}) {
    MeshPort& port = all.ports[static_cast<std::size_t>(id)];
    port.node->mesh.elsewhere[base::NodeId{2}] = far.address;
    port.connected_to.insert(far.address);
    port.connected_by = {"127.0.0.1", "10.0.0.2"};
  }
  return all;
}

TEST(Diagnosis, JudgesNodesOfOtherMachinesByWhatTheyAnswer) {
  Examination all = healthy_on_two_machines();
  expect_one(all, "not_known", {2}, "cannot be inspected", false);
  for (const auto& [heard, kind] :
       {std::pair(Heard::Refused, "not_running"), std::pair(Heard::Nothing, "not_reached"),
        std::pair(Heard::Otherwise, "taken"), std::pair(Heard::Silence, "taken")}) {
    all.ports[2].heard = heard;
    expect_one(all, kind, {2}, "10.0.0.2:3002");
  }
}

TEST(Diagnosis, NamesANodeOfAnotherMachineThatDoesNotReachOneHere) {
  Examination all = healthy_on_two_machines();
  all.ports[1].connected_by = {"127.0.0.1"};
  const std::vector<Finding> findings = diagnose(all);
  ASSERT_EQ(findings.size(), 2u);
  EXPECT_EQ(findings[1].kind, "not_connected");
  EXPECT_EQ(findings[1].nodes, (std::vector<int>{2, 1}));
  EXPECT_NE(findings[1].to_do.find("port 3001"), std::string::npos) << findings[1].to_do;
  all.ports[1].connected_by.insert("10.0.0.77");  // perhaps a relay
  EXPECT_EQ(diagnose(all).size(), 1u);
}

TEST(Diagnosis, NamesLimitsAndSettingsOfTheMachine) {
  Examination all = healthy();
  all.descriptors_max = 40;
  expect_one(all, "descriptor_limit", {}, "ulimit -n 79");
  all = healthy();
  all.surroundings.ephemeral = {3002, 60999};
  expect_one(all, "ephemeral_ports", {}, "ip_local_reserved_ports=3002");
  all.plan.ephemeral_ok = true;
  EXPECT_TRUE(diagnose(all).empty());
  all.clock_rate = 0.95;
  expect_one(all, "clock_rate", {}, "5.0 % too slow");
  all.clock_rate = 1.0005;  // time synchronisation at work
  EXPECT_TRUE(diagnose(all).empty());
  all.processors = 2;
  EXPECT_TRUE(diagnose(all).empty());
  all.sessions_first = true;
  expect_one(all, "processors", {}, "3 nodes share 2 processors", false);
}

TEST(Diagnosis, NotesNodesWhoseWireVersionIsUnknown) {
  Examination all = healthy();
  all.ports[2].node->wire_version = 0;
  expect_one(all, "versions_differ", {}, "unknown: 2", false);
  all.ports[0].alive = {0, 1};
  EXPECT_EQ(diagnose(all).front().kind, "not_seen");
}

}  // namespace
}  // namespace ovid::app
