#include "verify/explore/fairness.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <iterator>
#include <map>
#include <unordered_map>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::explore {
namespace {

/// A subset of the edges of a borrowed graph.
class Subgraph {
 public:
  using Id = FairGraph::Id;
  using Edge = FairGraph::Edge;
  using Edges = FairGraph::Edges;

  Subgraph(const FairGraph& graph, Edges edges) : graph_(graph), edges_(std::move(edges)) {
    for (const Id edge : edges_) {
      graph.on_visit();
      nodes_[graph.edges[edge].from].out.push_back(edge);
    }
  }

  /// Returns the internal edges of each strongly connected component that has any.
  std::vector<Edges> components() && {
    for (const Id edge : edges_)
      if (Node& root = nodes_[graph_.edges[edge].from]; root.number == 0) label_components(root);
    std::map<Id, Edges> by_label;
    for (const Id edge : edges_) {
      graph_.on_visit();
      if (const Id label = nodes_[graph_.edges[edge].from].component;
          label == nodes_[graph_.edges[edge].to].component)
        by_label[label].push_back(edge);
    }
    std::vector<Edges> all;
    all.reserve(by_label.size());
    for (auto& [label, edges] : by_label) all.push_back(std::move(edges));
    return all;
  }

  /// Builds a fair cycle through `entry`. The subgraph must be strongly connected and fair.
  FairGraph::Cycle fair_cycle(Id entry) const {
    FairGraph::Cycle cycle{entry};
    for (Id at = entry;; at = graph_.edges[cycle.edges.back()].to) {
      const FairGraph::Unfairness owed = graph_.unfairness(cycle);
      if (owed.empty() && at == entry) return cycle;
      const Edges path = path_from(at, [&](const Edge& edge) {
        return owed.empty() ? edge.to == entry : reduces(edge, owed);
      });
      cycle.edges.insert(cycle.edges.end(), path.begin(), path.end());
    }
  }

 private:
  struct Node {
    Edges out{};
    // Tarjan's algorithm assigns these; 0 means not yet assigned.
    Id number = 0;
    Id low = 0;
    Id component = 0;
  };

  /// Runs Tarjan's algorithm from `root` without recursion, and empties the visited edge lists.
  void label_components(Node& root) {
    std::vector<Node*> open;
    for (std::vector path{&root}; !path.empty();) {
      graph_.on_visit();
      Node& node = *path.back();
      if (node.number == 0) {
        node.number = node.low = ++numbered_;
        open.push_back(&node);
      }
      if (node.out.empty()) {
        for (; node.low == node.number && node.component == 0; open.pop_back())
          open.back()->component = node.number;
        path.pop_back();
      } else if (Node& next = nodes_[graph_.edges[node.out.back()].to]; next.number == 0) {
        path.push_back(&next);
      } else {
        if (next.component == 0) node.low = std::min(node.low, next.low);
        node.out.pop_back();
      }
    }
  }

  bool reduces(const Edge& edge, const FairGraph::Unfairness& owed) const {
    const auto serves = [&](Id action) {
      return edge.action == action || std::ranges::count(graph_.enabled[edge.to], action) == 0;
    };
    return std::ranges::any_of(owed.starved, serves) ||
           (edge.delivered && owed.undelivered.contains(*edge.delivered)) ||
           std::ranges::any_of(edge.sent, [&](Id each) { return owed.unsent.contains(each); });
  }

  /// Returns a shortest path from `start` whose last edge satisfies the predicate.
  template <typename Predicate>
  Edges path_from(Id start, const Predicate& is_wanted) const {
    std::unordered_map<Id, Id> reached_by;
    for (std::deque queue{start};; queue.pop_front()) {
      base::check(!queue.empty(), "a fair component has an edge for each obligation");
      for (const Id edge : nodes_.at(queue.front()).out) {
        graph_.on_visit();
        if (reached_by.emplace(graph_.edges[edge].to, edge).second)
          queue.push_back(graph_.edges[edge].to);
        if (!is_wanted(graph_.edges[edge])) continue;
        Edges path{edge};
        while (graph_.edges[path.back()].from != start)
          path.push_back(reached_by.at(graph_.edges[path.back()].from));
        return {path.rbegin(), path.rend()};
      }
    }
  }

  const FairGraph& graph_;
  const Edges edges_;
  std::unordered_map<Id, Node> nodes_;
  Id numbered_ = 0;
};

}  // namespace

FairGraph::Unfairness FairGraph::unfairness(const Cycle& cycle) const {
  Unfairness found{{enabled[cycle.entry].begin(), enabled[cycle.entry].end()}};
  std::set<Id> sent;
  std::set<Id> delivered;
  for (const Id each : cycle.edges) {
    on_visit();
    const Edge& edge = edges[each];
    std::erase_if(found.starved, [&](Id action) {
      return edge.action == action || std::ranges::count(enabled[edge.to], action) == 0;
    });
    sent.insert(edge.sent.begin(), edge.sent.end());
    if (edge.delivered) delivered.insert(*edge.delivered);
  }
  std::ranges::set_difference(sent, delivered,
                              std::inserter(found.undelivered, found.undelivered.end()));
  std::ranges::set_difference(delivered, sent, std::inserter(found.unsent, found.unsent.end()));
  return found;
}

std::optional<FairGraph::Cycle> FairGraph::fair_cycle() const {
  for (Id node = 0; node < enabled.size(); ++node)
    if (enabled[node].empty()) return Cycle{node};
  std::optional<Cycle> best;
  std::deque<Edges> candidates(1);
  for (Id edge = 0; edge < edges.size(); ++edge) candidates.front().push_back(edge);
  for (; !candidates.empty(); candidates.pop_front())
    for (Edges& within : Subgraph(*this, std::move(candidates.front())).components()) {
      const Id lowest = std::ranges::min(within, {}, [this](Id each) { return edges[each].from; });
      Cycle all{edges[lowest].from, std::move(within)};
      const Unfairness owed = unfairness(all);
      // An action that starves in a component also starves in each of its parts.
      if (!owed.starved.empty() || (best && best->entry < all.entry)) continue;
      const std::size_t removed = std::erase_if(all.edges, [&](Id each) {
        const Edge& edge = edges[each];
        return (edge.delivered && owed.unsent.contains(*edge.delivered)) ||
               std::ranges::any_of(edge.sent, [&](Id id) { return owed.undelivered.contains(id); });
      });
      if (removed == 0)
        best = std::move(all);
      else
        candidates.push_back(std::move(all.edges));
    }
  if (!best) return std::nullopt;
  return Subgraph(*this, std::move(best->edges)).fair_cycle(best->entry);
}

}  // namespace ovid::explore
