#include "app/commands/doctor/diagnosis.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/doctor/machine_diagnosis.hpp"
#include "app/commands/doctor/node_diagnosis.hpp"

namespace ovid::app {
namespace {

const MeshPort& port_of(const Examination& all, int id) {
  return all.ports[static_cast<std::size_t>(id)];
}

/// Where the node looks for its peer.
net::Address sought_by(const RunningNode& node, int peer) {
  net::Address address = net::address_of(node.mesh, base::NodeId{static_cast<std::uint16_t>(peer)});
  if (address.host == "0.0.0.0") address.host = "127.0.0.1";  // as connect(2) does
  if (address.host == "::") address.host = "::1";
  return address;
}

/// By its own answer. A node sees a peer if records pass in both directions.
bool sees(const Examination& all, int id, int peer) {
  return port_of(all, id).alive.contains(peer);
}

/// The connection on which the node speaks. Each direction has one of its own.
void check_calls(const Examination& all, int id, const std::vector<int>& sound,
                 std::vector<Finding>& findings) {
  std::string peers;
  Finding finding{.kind = "not_connected", .nodes = {id}, .what = {}, .to_do = {}};
  for (const int peer : sound) {
    net::Address address = sought_by(*port_of(all, id).node, peer);
    if (!net::is_numeric_host(address.host)) address.host = port_of(all, peer).address.host;
    if (peer == id || sees(all, id, peer) || port_of(all, id).connected_to.contains(address))
      continue;
    finding.nodes.push_back(peer);
    peers += fmt::format("{}{} (at {})", peers.empty() ? "" : ", ", peer, net::text_of(address));
  }
  if (peers.empty()) return;
  finding.what = fmt::format("Node {} has no connection to these running nodes: {}.", id, peers);
  finding.to_do =
      fmt::format("check the --host and --peer options of node {}, its log, and any firewall", id);
  findings.push_back(std::move(finding));
}

/// Whether a host that is no node's address has a connection to the port: any node may be behind
/// it, as behind a relay.
bool has_unknown_callers(const Examination& all, const MeshPort& port) {
  std::set<std::string> callers = port.connected_by;
  for (const MeshPort& each : all.ports) callers.erase(each.address.host);
  return !callers.empty();
}

/// The connections on which nodes of other machines speak to the node.
void check_callers(const Examination& all, int id, const std::vector<int>& sound,
                   std::vector<Finding>& findings) {
  if (has_unknown_callers(all, port_of(all, id))) return;
  for (const int peer : sound) {
    const MeshPort& other = port_of(all, peer);
    if (other.here || sees(all, id, peer) ||
        port_of(all, id).connected_by.contains(other.address.host))
      continue;
    findings.push_back(
        {"not_connected",
         {peer, id},
         fmt::format("Node {} is running at {}, but that host has no connection to node {}.", peer,
                     other.address.host, id),
         fmt::format("run doctor on that host. A firewall may block port {} here, or the --host of "
                     "node {} may be unreachable from there",
                     port_of(all, id).address.port, id)});
  }
}

/// Whether the findings explain already why the two do not see each other.
bool are_named(const std::vector<Finding>& findings, int id, int peer) {
  return std::any_of(findings.begin(), findings.end(), [&](const Finding& each) {
    const auto names = [&each](int node) {
      return std::find(each.nodes.begin(), each.nodes.end(), node) != each.nodes.end();
    };
    return names(id) && names(peer);
  });
}

/// Those that the node does not see for no other reason.
void check_sight(const Examination& all, int id, const std::vector<int>& sound,
                 std::vector<Finding>& findings) {
  if (port_of(all, id).alive.empty()) return;
  Finding finding{.kind = "not_seen", .nodes = {id}, .what = {}, .to_do = {}};
  for (const int peer : sound)
    if (peer != id && !sees(all, id, peer) && !are_named(findings, id, peer))
      finding.nodes.push_back(peer);
  if (finding.nodes.size() < 2) return;
  const std::vector<int> peers(finding.nodes.begin() + 1, finding.nodes.end());
  finding.what = fmt::format(
      "Node {} does not see node {}, although they are connected. Messages are being dropped or "
      "rejected.",
      id, fmt::join(peers, ", "));
  finding.to_do = fmt::format(
      "check the log of node {}, that both use the same service file or options and the same "
      "version, and any relay "
      "or firewall between them",
      id);
  findings.push_back(std::move(finding));
}

void check_versions(const Examination& all, std::vector<Finding>& findings) {
  std::vector<std::size_t> unknown;
  for (std::size_t id = 0; id < all.ports.size(); ++id)
    if (const auto& node = all.ports[id].node; node && node->wire_version == 0)
      unknown.push_back(id);
  if (unknown.empty()) return;
  findings.push_back(
      {"versions_differ",
       {},
       fmt::format("These nodes run a different executable, so their wire version is unknown: {}.",
                   fmt::join(unknown, ", ")),
       "if they do not see their peers, restart all nodes from the same executable",
       false});
}

}  // namespace

std::vector<Finding> diagnose(const Examination& examination) {
  std::vector<Finding> findings;
  std::vector<int> sound;
  for (int id = 0; id < static_cast<int>(examination.ports.size()); ++id) {
    auto finding = diagnose_node(examination, id);
    if (!finding || !finding->wrong) sound.push_back(id);
    if (finding) findings.push_back(std::move(*finding));
  }
  for (const int id : sound) {
    if (!port_of(examination, id).node) continue;
    check_calls(examination, id, sound, findings);
    check_callers(examination, id, sound, findings);
  }
  for (const int id : sound)
    if (port_of(examination, id).node) check_sight(examination, id, sound, findings);
  check_versions(examination, findings);
  for (Finding& each : diagnose_machine(examination)) findings.push_back(std::move(each));
  return findings;
}

}  // namespace ovid::app
