#include "replication/config/service/plan.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "ovid/agent/peers.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/service/matrix.hpp"
#include "replication/config/table.hpp"

namespace ovid::config {
namespace {

using cluster::BoxNumber;
using cluster::GroupId;

/// "kv/shard2/replica1"; a group of one has no replica number.
std::string replica_name(const cluster::Layout& layout, GroupId group, std::size_t index) {
  const std::string name = layout.group_name(group);
  if (layout.groups.at(group).boxes.size() == 1) return name;
  return fmt::format("{}/replica{}", name, index + 1);
}

std::string proxy_name(const std::string& agent) {
  return agent + "/proxy";
}

bool leads_to_peer(const cluster::AgentSpec& agent, std::uint16_t route) {
  return std::ranges::count(agent::peers_in(agent.attributes), VirtualId{route},
                            &agent::Peer::route) > 0;
}

/// The routes of a group, as "virtual id:port" by receiving agent.
std::map<std::string, std::vector<std::string>> receivers_of(const cluster::Layout& layout,
                                                             const cluster::GroupPlan& group) {
  std::map<std::string, std::vector<std::string>> receivers;
  if (group.agent == cluster::kController) return receivers;
  const cluster::AgentSpec& agent = layout.spec.agents.at(group.agent);
  for (const auto& [id, targets] : agent.routes)
    for (const cluster::RouteTarget& target : targets)
      receivers[target.agent].push_back(
          leads_to_peer(agent, id) ? "peer" : fmt::format("{}:{}", id, target.port));
  return receivers;
}

std::string listed(const std::vector<std::string>& items) {
  return items.empty() ? "-" : fmt::format("{}", fmt::join(items, ", "));
}

Table group_table(const cluster::Layout& layout) {
  Table rows{{"GROUP", "TYPE", "BOXES", "SLOTS", "ROUTES"}};
  for (const auto& [id, group] : layout.groups) {
    const auto agent = group.agent == cluster::kController ? cluster::AgentSpec{"-"}
                                                           : layout.spec.agents.at(group.agent);
    std::vector<std::string> boxes;
    for (const BoxNumber box : group.boxes) boxes.push_back(layout.box_name(box));
    std::vector<std::string> slots;
    for (const agent::SlotRange range : group.slots)
      if (agent.shards > 1) slots.push_back(fmt::format("{}-{}", range.first, range.end - 1));
    std::vector<std::string> routes;
    for (const agent::Peer& peer : agent::peers_in(agent.attributes))
      if (routes.empty() || routes.back() != "<-> " + peer.set) routes.push_back("<-> " + peer.set);
    for (const auto& [route, targets] : agent.routes) {
      if (leads_to_peer(agent, route)) continue;
      routes.push_back(fmt::format("{} ->", route));
      for (const auto& target : targets)
        routes.back() += fmt::format(" {}:{}", target.agent, target.port);
    }
    rows.push_back(
        {layout.group_name(id), agent.type, listed(boxes), listed(slots), listed(routes)});
  }
  return rows;
}

Table part_table(const Configuration& service, const cluster::Layout& layout) {
  Table rows{{"BOX", "ADDRESS", "PART", "ROLE"}};
  for (const Box& box : service.boxes) {
    const std::size_t first = rows.size();
    std::set<std::string> proxies;
    for (const auto& [id, group] : layout.groups)
      for (std::size_t i = 0; i < group.boxes.size(); ++i) {
        if (group.boxes[i] != layout.spec.boxes.at(box.name)) continue;
        const char* role = group.boxes.size() == 1 ? "not replicated" : "preferred leader";
        rows.push_back({"", "", replica_name(layout, id, i), i == 0 ? role : "follower"});
        for (const auto& [agent, routes] : receivers_of(layout, group)) proxies.insert(agent);
      }
    for (const Gateway& gateway : service.gateways) {
      if (!gateway.listen.contains(box.name)) continue;
      rows.push_back({"", "", gateway.name,
                      fmt::format("{} gateway to {} on {}", gateway.protocol, gateway.to,
                                  address_text(gateway.listen.at(box.name)))});
      proxies.insert(gateway.to);
    }
    for (const std::string& agent : proxies) rows.push_back({"", "", proxy_name(agent), "proxy"});
    if (rows.size() == first) rows.push_back({"", "", "-", "spare"});
    rows[first][0] = box.name;
    rows[first][1] = address_text({box.host, box.port});
    if (!box.zone.empty()) rows[first][1] += " in " + box.zone;
  }
  return rows;
}

std::vector<MatrixRow> matrix_of(const Configuration& service, const cluster::Layout& layout) {
  std::vector<MatrixRow> rows;
  std::map<std::string, MatrixRow> proxies;
  const auto send = [&](MatrixRow& sender, const std::string& agent, const std::string& label) {
    proxies[agent].name = proxy_name(agent);
    sender.arrows[proxy_name(agent)] = label;
    for (const auto& [box, part] : sender.cells) proxies[agent].cells[box] = proxy_name(agent);
  };
  for (const Gateway& gateway : service.gateways) {
    MatrixRow& row = rows.emplace_back();
    for (const auto& [box, address] : gateway.listen)
      row.cells[box] = fmt::format("{} gateway :{}", gateway.name, address.port);
    send(row, gateway.to, "");
  }
  std::map<std::string, std::vector<MatrixRow>> groups;
  for (const auto& [id, group] : layout.groups) {
    MatrixRow& row = groups[group.agent].emplace_back();
    row.name = layout.group_name(id);
    row.leader = layout.box_name(group.boxes.front());
    for (std::size_t i = 0; i < group.boxes.size(); ++i)
      row.cells[layout.box_name(group.boxes[i])] = replica_name(layout, id, i);
    for (const auto& [agent, routes] : receivers_of(layout, group))
      send(row, agent, listed(routes));
    proxies[group.agent].arrows[row.name] = "";
  }
  for (const auto& [agent, spec] : layout.spec.agents) {
    if (!proxies[agent].cells.empty()) rows.push_back(proxies[agent]);
    rows.insert(rows.end(), groups[agent].begin(), groups[agent].end());
  }
  rows.push_back(groups.at(cluster::kController).front());
  return rows;
}

}  // namespace

std::string table_of(const Configuration& service, const cluster::Layout& layout) {
  return aligned(group_table(layout)) + "\n" + aligned(part_table(service, layout));
}

std::string svg_of(const Configuration& service, const cluster::Layout& layout) {
  std::vector<std::string> boxes;
  for (const Box& box : service.boxes) boxes.push_back(box.name);
  return draw_matrix(boxes, matrix_of(service, layout));
}

}  // namespace ovid::config
