#include "analysis/feed/overview.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::feed {
namespace {

using observe::LinkFigures;
using observe::LinkPhase;
using observe::NodeFigures;

/// Three digits and a unit: "12.3k"
std::string short_number(double value) {
  constexpr std::string_view kUnits = " kMGTP";
  std::size_t unit = 0;
  for (; value >= 999.5 && unit + 1 < kUnits.size(); ++unit) value /= 1000;
  const int digits = unit == 0 || value >= 99.95 ? 0 : 1;
  return fmt::format("{:.{}f}{}", value, digits, unit == 0 ? "" : kUnits.substr(unit, 1));
}

std::string short_time(double seconds) {
  if (seconds < 120) return fmt::format("{:.0f}s", seconds);
  if (seconds < 7200) return fmt::format("{:.0f}m", seconds / 60);
  return fmt::format("{:.0f}h", seconds / 3600);
}

std::string short_ms(double ms) {
  return ms == 0 ? "-" : fmt::format("{:.{}f}", ms, ms < 99.95 ? 1 : 0);
}

/// All but the name and the links in a row, with the spaces between them.
constexpr int kWidthOfOthers = 68;
constexpr int kLinksWidthMin = 5;
constexpr std::string_view kLinks = "links";

}  // namespace

struct Overview::Column {
  std::string_view name;
  int width;
  double (*value)(const Node&);
  std::string (*text)(double);
};

const std::vector<Overview::Column>& Overview::all_columns() {
  static const std::vector<Column> kColumns{
      {"up", 4, [](const Node& n) { return base::in_ms(n.own.now.up_since) / 1000; }, short_time},
      {kLinks, 0, links_up, short_number},
      {"out/s", 5, [](const Node& n) { return rate_of_links(n, &LinkFigures::offered); },
       short_number},
      {"in/s", 5, [](const Node& n) { return rate_of_links(n, &LinkFigures::received); },
       short_number},
      {"Bout", 5, [](const Node& n) { return rate_of_links(n, &LinkFigures::bytes_sent); },
       short_number},
      {"Bin", 5, [](const Node& n) { return rate_of_links(n, &LinkFigures::bytes_received); },
       short_number},
      {"rtt", 4, round_trip_ms, short_ms},
      {"queue", 5, [](const Node& n) { return sum(n, &LinkFigures::queued); }, short_number},
      {"unack", 5, [](const Node& n) { return sum(n, &LinkFigures::unacknowledged); },
       short_number},
      {"lost", 4, [](const Node& n) { return sum(n, &LinkFigures::fate_unknown); }, short_number},
      {"drop", 4,
       [](const Node& n) { return static_cast<double>(n.own.now.dropped + n.own.now.unreachable); },
       short_number},
      {"cpu%", 4, cpu_percent, short_number},
      {"mem", 5, [](const Node& n) { return static_cast<double>(n.own.now.memory_bytes); },
       short_number},
  };
  return kColumns;
}

/// An earlier process of the node has counted on its own.
template <typename Figures>
void Overview::renew(Latest<Figures>& latest, const Figures& figures, base::Time at) {
  latest.before = latest.at == base::Time{} ? std::nullopt : std::optional(latest.now);
  latest.before_at = std::exchange(latest.at, at);
  latest.now = figures;
}

void Overview::take(const Told& told) {
  told.add_names_to(names_);
  if (const auto* own = std::get_if<NodeFigures>(&told.event)) {
    Node& node = nodes_[told.node];
    if (node.own.now.incarnation != own->incarnation) node = {};
    renew(node.own, *own, told.stamp.at);
    const auto is_gone = [&](const auto& each) {
      return told.stamp.at - each.second.at > kFiguresExpire;
    };
    std::erase_if(node.groups, is_gone);
    if (std::ssize(node.links) >= own->nodes) std::erase_if(node.links, is_gone);
  } else if (const auto* group = std::get_if<observe::GroupFigures>(&told.event)) {
    renew(nodes_[told.node].groups[group->group], *group, told.stamp.at);
  } else if (const auto* link = std::get_if<LinkFigures>(&told.event)) {
    renew(nodes_[told.node].links[link->peer], *link, told.stamp.at);
  }
}

/// Of a count, per second.
template <typename Figures, typename Member>
double Overview::rate(const Latest<Figures>& latest, Member member) {
  const double seconds = base::in_ms(latest.at - latest.before_at) / 1000;
  if (!latest.before || seconds <= 0) return 0;
  const auto value = [member](const Figures& figures) {
    return static_cast<double>(std::invoke(member, figures));
  };
  return std::max(0.0, (value(latest.now) - value(*latest.before)) / seconds);
}

template <typename Member>
double Overview::rate_of_links(const Node& node, Member member) {
  double all = 0;
  for (const auto& [peer, link] : node.links) all += rate(link, member);
  return all;
}

template <typename Member>
double Overview::sum(const Node& node, Member member) {
  double all = 0;
  for (const auto& [peer, link] : node.links) all += static_cast<double>(link.now.*member);
  return all;
}

double Overview::links_up(const Node& node) {
  return static_cast<double>(
      std::count_if(node.links.begin(), node.links.end(),
                    [](const auto& each) { return each.second.now.state == LinkPhase::Up; }));
}

double Overview::cpu_percent(const Node& node) {
  const auto seconds = [](const NodeFigures& figures) { return base::in_ms(figures.cpu) / 1000; };
  return 100 * rate(node.own, seconds);
}

/// The longest one.
double Overview::round_trip_ms(const Node& node) {
  double longest = 0;
  for (const auto& [peer, link] : node.links)
    longest = std::max(longest, base::in_ms(link.now.round_trip));
  return longest;
}

int Overview::name_width() const {
  std::size_t width = 4;
  for (const auto& [id, name] : names_.all()) width = std::max(width, name.size());
  return static_cast<int>(width);
}

/// A character for each link if there is room, or else room for their number.
int Overview::links_width(const View& view) const {
  std::int64_t nodes = 0;
  for (const auto& [id, node] : nodes_) nodes = std::max(nodes, node.own.now.nodes);
  return nodes <= view.width - name_width() - kWidthOfOthers
             ? std::max(static_cast<int>(nodes), kLinksWidthMin)
             : kLinksWidthMin;
}

/// "+.+-": up to node 0, itself, up to node 2, down to node 3.
std::string Overview::link_states(const std::pair<const base::NodeId, Node>& node) const {
  std::string states(static_cast<std::size_t>(node.second.own.now.nodes), ' ');
  const auto set = [&](base::NodeId peer, char state) {
    if (!names_.empty() && peer.value >= states.size()) states.resize(peer.value + 1U, ' ');
    if (peer.value < states.size()) states[peer.value] = state;
  };
  set(node.first, '.');
  for (const auto& [peer, link] : node.second.links)
    set(peer, link.now.state == LinkPhase::Up     ? '+'
              : link.now.state == LinkPhase::Down ? '-'
                                                  : '~');
  if (!names_.empty()) std::erase(states, ' ');  // the ids of removed boxes
  return states;
}

std::size_t Overview::columns() {
  return all_columns().size() + 1;
}

std::string Overview::head(const View& view) const {
  std::string line = view.sort == 0 ? "NODE" : "node";
  if (!names_.empty()) line = fmt::format("{:>{}}", view.sort == 0 ? "BOX" : "box", name_width());
  for (std::size_t i = 0; i < all_columns().size(); ++i) {
    const Column& column = all_columns()[i];
    std::string name(column.name);
    if (view.sort == i + 1)
      std::transform(name.begin(), name.end(), name.begin(),
                     [](char c) { return 'a' <= c && c <= 'z' ? static_cast<char>(c - 32) : c; });
    if (column.name == kLinks)
      line += fmt::format(" {:<{}}", name, links_width(view));
    else
      line += fmt::format(" {:>{}}", name, column.width);
  }
  return line;
}

std::vector<Overview::Row> Overview::rows(const View& view) const {
  const int links = links_width(view);
  std::vector<std::pair<double, Row>> found;
  for (const auto& each : nodes_) {
    const auto& [id, node] = each;
    Row row{id, fmt::format("{:>{}}", names_.of(id), name_width())};
    for (const Column& column : all_columns()) {
      const std::string text = column.text(column.value(node));
      if (column.name != kLinks)
        row.text += fmt::format(" {:>{}}", text, column.width);
      else
        row.text +=
            fmt::format(" {:<{}}", node.own.now.nodes <= links ? link_states(each) : text, links);
    }
    const double key = view.sort == 0 ? 0 : -all_columns()[view.sort - 1].value(node);
    if (row.text.find(view.filter) != std::string::npos) found.emplace_back(key, std::move(row));
  }
  std::stable_sort(found.begin(), found.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<Row> rows;
  for (auto& [key, row] : found) rows.push_back(std::move(row));
  return rows;
}

std::vector<std::string> Overview::links_of(base::NodeId id) const {
  const auto node = nodes_.find(id);
  if (node == nodes_.end()) return {};
  const NodeFigures& own = node->second.own.now;
  std::vector<std::string> lines{
      fmt::format("{}, incarnation {:016x}, {} clients", names_.title(id), own.incarnation.value,
                  own.clients),
      fmt::format("dropped: {} invalid, {} for nodes that were not up", own.dropped,
                  own.unreachable),
      fmt::format("{:>{}} state      out/s  in/s queue unack   rtt silence limit ms", "peer",
                  name_width())};
  for (const auto& [peer, link] : node->second.links)
    lines.push_back(fmt::format(
        "{:>{}} {:<10} {:>5} {:>5} {:>5} {:>5} {:>5} {:>16.0f}", names_.of(peer), name_width(),
        text_of(link.now.state), short_number(rate(link, &LinkFigures::offered)),
        short_number(rate(link, &LinkFigures::received)),
        short_number(static_cast<double>(link.now.queued)),
        short_number(static_cast<double>(link.now.unacknowledged)),
        short_ms(base::in_ms(link.now.round_trip)), base::in_ms(link.now.limit)));
  return lines;
}

std::vector<std::string> Overview::replicas(std::optional<base::NodeId> box) const {
  std::size_t width = 5;
  for (const auto& [id, node] : nodes_)
    for (const auto& [name, group] : node.groups) width = std::max(width, name.size());
  const auto line = [&](std::string_view group, std::string_view on, const auto&... rest) {
    return fmt::format("{:<{}} {:<{}} {:<8} {:>9} {:>7} {:>5}", base::shown(group), width, on,
                       name_width(), rest...);
  };
  std::vector<std::string> lines;
  for (const auto& [id, node] : nodes_)
    for (const auto& [name, group] : node.groups)
      if (box.value_or(id) == id)
        lines.push_back(line(name, names_.of(id), group.now.role(),
                             short_number(rate(group, &observe::GroupFigures::applied)),
                             group.now.lag, short_number(static_cast<double>(group.now.bytes))));
  std::ranges::sort(lines);
  if (!lines.empty())
    lines.insert(lines.begin(), line("group", "box", "role", "commits/s", "lag", "size"));
  return lines;
}

bool Overview::complete() const {
  return std::all_of(nodes_.begin(), nodes_.end(), [](const auto& each) {
    const auto has_rate = [](const auto& group) { return group.second.before.has_value(); };
    return each.second.own.before && std::ranges::all_of(each.second.groups, has_rate) &&
           each.second.links.size() + 1 == static_cast<std::size_t>(each.second.own.now.nodes);
  });
}

}  // namespace ovid::feed
