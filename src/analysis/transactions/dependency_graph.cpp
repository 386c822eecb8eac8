#include "analysis/transactions/dependency_graph.hpp"

#include <algorithm>
#include <deque>
#include <stdexcept>
#include <utility>

namespace ovid::transactions {
namespace {

constexpr std::size_t kCycleCandidatesMax = 50;
/// The readers and writers of one version have a quadratic number of edges.
constexpr std::size_t kEdgesMax = 4'000'000, kEdgesPerTransaction = 100;

}  // namespace

void DependencyGraph::add(const Dependency& edge) {
  if (edge.from == edge.to) return;
  if (++edge_count_ > kEdgesMax + kEdgesPerTransaction * transactions_)
    throw std::length_error(
        "too many dependencies to check; lower --max-writes-per-key in the test");
  edges_[edge.from].push_back(edge);
}

std::size_t DependencyGraph::follow(const Query& query, std::size_t state, const Dependency& edge) {
  const bool is_limited =
      edge.kind == Dependency::Kind::ReadWrite && !query.allows_adjacent_read_writes;
  if (edge.kind > query.last_kind || (is_limited && state % 2 == 1)) return kNoState;
  return 2 * edge.to + (is_limited ? 1 : 0);
}

/// The transactions nearest to the first back edges of a depth-first search.
std::vector<std::size_t> DependencyGraph::states_on_cycles(const Query& query) const {
  enum class Mark : std::uint8_t { New, Open, Done };
  std::vector<Mark> marks(2 * edges_.size());
  std::vector<std::size_t> found;
  std::vector<std::pair<std::size_t, std::size_t>> path;  // states, with their next edges
  for (std::size_t root = 0; root < marks.size(); root += 2) {
    if (marks[root] == Mark::New) path.emplace_back(root, 0);
    while (!path.empty() && found.size() < kCycleCandidatesMax) {
      auto& [state, edge] = path.back();
      marks[state] = edge < edges_[state / 2].size() ? Mark::Open : Mark::Done;
      if (marks[state] == Mark::Done) {
        path.pop_back();
        continue;
      }
      const std::size_t next = follow(query, state, edges_[state / 2][edge++]);
      if (next == kNoState || marks[next] == Mark::Done) continue;
      if (marks[next] == Mark::New)
        path.emplace_back(next, 0);
      else
        found.push_back(std::find_if(path.rbegin(), path.rend(), [this](const auto& each) {
                          return each.first / 2 < transactions_;
                        })->first);
    }
  }
  return found;
}

std::vector<Dependency> DependencyGraph::shortest_cycle(const Query& query,
                                                        std::size_t start) const {
  std::vector<std::pair<std::size_t, const Dependency*>> reached_by(2 * edges_.size());
  for (std::deque<std::size_t> queue{start}; !reached_by[start].second;) {
    const std::size_t state = queue.at(0);
    queue.pop_front();
    for (const Dependency& edge : edges_[state / 2]) {
      const std::size_t next = follow(query, state, edge);
      if (next == kNoState || reached_by[next].second) continue;
      reached_by[next] = {state, &edge};
      queue.insert(edge.to < transactions_ ? queue.end() : queue.begin(), next);
    }
  }
  std::vector<Dependency> cycle;
  for (std::size_t state = start; cycle.empty() || state != start;
       state = reached_by[state].first) {
    const Dependency& edge = *reached_by[state].second;
    if (edge.to < transactions_) cycle.push_back(edge);
    cycle.back().from = edge.from;
  }
  std::ranges::reverse(cycle);
  return cycle;
}

std::vector<Dependency> DependencyGraph::find_cycle(const Query& query) const {
  std::vector<Dependency> best;
  for (const std::size_t state : states_on_cycles(query)) {
    if (auto cycle = shortest_cycle(query, state); best.empty() || cycle.size() < best.size())
      best = std::move(cycle);
    if (best.size() == 2) break;
  }
  std::rotate(best.begin(), std::ranges::min_element(best, {}, &Dependency::from), best.end());
  return best;
}

}  // namespace ovid::transactions
