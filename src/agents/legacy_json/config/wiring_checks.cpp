#include "agents/legacy_json/config/wiring_checks.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "replication/config/wiring_report.hpp"

namespace ovid::config {
namespace {

// The ports of a replica.
constexpr int kPeerPort = 1;
constexpr int kRequestPort = 2;
constexpr int kControlPort = 9;

std::vector<std::int64_t> sorted_replicas(const AgentPlan& plan) {
  std::vector<std::int64_t> ids = plan.attributes.numbers("replicas");
  std::sort(ids.begin(), ids.end());
  return ids;
}

/// A service replies to its replica at the port with the client's id.
void expect_free_port(WiringReport& report, const char* key, std::int64_t client) {
  if (client == kPeerPort || client == kRequestPort || client == kControlPort)
    report.errors.push_back({key,
                             fmt::format("client id {} is a reserved port of the replicas", client),
                             "an id other than 1, 2 and 9"});
}

void check_peer(WiringReport& report, std::int64_t member) {
  for (const Target& target : targets_of(report.plan, member)) {
    if (!report.expect(member, target, kReplicaProtocol, kPeerPort)) continue;
    const AgentPlan& peer = report.at(target);
    const std::string agent = report.name(target.agent);
    if (const std::int64_t its_id = peer.attributes.number("myid"); its_id != member)
      report.add(member, fmt::format("agent {} has myid {}", agent, its_id),
                 fmt::format("the replica with myid {}", member));
    else if (member == report.my_id() && target.agent != report.id)
      report.add(member, fmt::format("agent {} has the same myid", agent),
                 "a route to this agent itself");
    else if (sorted_replicas(peer) != sorted_replicas(report.plan))
      report.errors.push_back(
          {"attrs.replicas",
           fmt::format("{} differs from {} of agent {}", sorted_replicas(report.plan),
                       sorted_replicas(peer), agent),
           "the same list in every replica of a group"});
    else
      report.expect_reply_route(member, target, report.my_id(), {report.id, kPeerPort},
                                [](int) { return true; });
  }
}

/// Every member executes a store client's requests, and waits for its service's reply.
void check_service(WiringReport& report, PhysicalId replica) {
  const auto port = static_cast<std::uint16_t>(report.my_id());
  const auto services = service_of(report.grid.agents.at(replica));
  for (const Target& service : services) {
    if (report.at(service).protocol == kStoreProtocol)
      report.expect_reply_route(2, service, port, {replica, port},
                                [port](int each) { return each == port; });
    else if (services.size() == 1 && report.is_built_in(service))
      report.add(2,
                 fmt::format("the service of agent {} has type {}", report.name(replica),
                             report.at(service).type),
                 kStoreProtocol);
  }
}

}  // namespace

std::vector<WiringError> check_replica(const Configuration& grid, PhysicalId id) {
  WiringReport report{grid, id};
  const auto members = sorted_replicas(report.plan);
  if (!std::ranges::binary_search(members, report.my_id()))
    return {{"attrs.replicas", fmt::format("myid {} is missing", report.my_id()),
             "all members of the group, including this one"}};
  if (const auto twice = std::ranges::adjacent_find(members); twice != members.end())
    return {{"attrs.replicas", fmt::format("{} is listed twice", *twice), "each member once"}};
  for (const std::int64_t member : members) check_peer(report, member);
  for (const std::int64_t client : report.plan.attributes.numbers("clients")) {
    if (std::ranges::binary_search(members, client))
      report.errors.push_back({"attrs.clients", fmt::format("{} is also a replica", client),
                               "different ids for clients and replicas"});
    else if (!service_of(report.plan).empty())
      expect_free_port(report, "attrs.clients", client);
  }
  return report.errors;
}

std::vector<WiringError> check_paxos_client(const Configuration& grid, PhysicalId id) {
  WiringReport report{grid, id};
  const auto members = sorted_replicas(report.plan);
  if (members.empty()) return {{"attrs.replicas", "the list is empty", "at least one replica"}};
  for (const std::int64_t member : members)
    for (const Target& target : targets_of(report.plan, member)) {
      if (!report.expect(member, target, kReplicaProtocol, kRequestPort)) continue;
      if (!service_of(report.at(target)).empty())
        report.add(member, fmt::format("agent {} has a `service`", report.name(target.agent)),
                   "a replica without one, or a client of type kvs_client");
      report.expect_reply_route(member, target, report.my_id(), {id, 1},
                                [](int port) { return port != kControlPort; });
      report.expect_unique_id(target);
    }
  return report.errors;
}

std::vector<WiringError> check_store_client(const Configuration& grid, PhysicalId id) {
  WiringReport report{grid, id};
  std::vector<PhysicalId> group;
  for (const Target& server : targets_of(report.plan, 2)) {
    if (report.at(server).protocol == kReplicaProtocol) {
      report.expect(2, server, kReplicaProtocol, kRequestPort);
      if (service_of(report.at(server)).empty())
        report.add(2, fmt::format("agent {} has no `service`", report.name(server.agent)),
                   "a replica with a store behind it");
      if (group.empty()) group = group_of(grid, server.agent);
      if (group.size() == sorted_replicas(grid.agents.at(group.front())).size() &&
          !std::ranges::binary_search(group, server.agent))
        report.add(2,
                   fmt::format("agents {} and {} are in different groups",
                               report.name(group.front()), report.name(server.agent)),
                   "replicas with the same `replicas`");
    } else if (report.at(server).protocol != kStoreProtocol) {
      continue;
    }
    report.expect_reply_route(2, server, report.my_id(), {id, 2},
                              [](int port) { return port != kTerminalPort; });
    report.expect_unique_id(server);
  }
  for (const PhysicalId member : group) check_service(report, member);
  if (!group.empty()) expect_free_port(report, "attrs.myid", report.my_id());
  return report.errors;
}

}  // namespace ovid::config
