#include "explore/leads_to.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>

#include <fmt/format.h>

#include "explore/fairness.hpp"

namespace ovid::explore {
namespace {

std::string encoded(const State& state) {
  std::string bytes;
  bytes.resize(encode(state, bytes, 0));
  return bytes;
}

/// Decides which moves are fair, and numbers them so that they can be recognized in other states.
class FairActions {
 public:
  explicit FairActions(StateSpace& space)
      : space_(space), is_lossy_(space.rules().model().network == sim::Delivery::Unreliable) {}

  std::vector<Index> enabled(const State& state) {
    std::vector<Index> actions;
    for (const Move& move : space_.moves(state))
      if (const auto action = action_of(state, move)) actions.push_back(*action);
    return actions;
  }

  /// Makes the move. The caller sets the ends of the edge.
  FairGraph::Edge take(State& state, const Move& move, const Step* step = nullptr) {
    FairGraph::Edge edge{.action = action_of(state, move)};
    std::vector<MessageId> sent = space_.advance(state, move, step);
    if (is_lossy_) edge.sent = std::move(sent);
    if (is_lossy_ && move.action == Action::Deliver) edge.delivered = move.subject;
    return edge;
  }

  std::string explain(const FairGraph::Unfairness& found) const {
    const Model& model = space_.rules().model();
    if (!found.starved.empty())
      return fmt::format("`{}` is always possible, but never taken",
                         text_of(model, steps_[*found.starved.begin()]));
    const bool is_lost = !found.undelivered.empty();
    const Message& message =
        space_.rules().message(*(is_lost ? found.undelivered : found.unsent).begin());
    return fmt::format(
        "`{}` {}",
        text_of(model, Step{Action::Deliver, message.channel, message.text, message.port}),
        is_lost ? "never follows the sending" : "repeats, but its message is not sent again");
  }

 private:
  std::optional<Index> action_of(const State& state, const Move& move) {
    const bool is_fair =
        move.action == Action::Timer || move.action == Action::Connect ||
        (move.action == Action::Deliver && !is_lossy_) ||
        (move.action == Action::Disconnect && state.links[move.subject] == Link::Stale);
    if (!is_fair) return std::nullopt;
    Step step = space_.step_for(state, move);
    const auto [at, is_new] = numbers_.try_emplace(
        {step.action, step.subject, step.action == Action::Timer ? step.text : ""},
        static_cast<Index>(steps_.size()));
    if (is_new) steps_.push_back(std::move(step));
    return at->second;
  }

  StateSpace& space_;
  const bool is_lossy_;
  std::map<std::tuple<Action, Index, std::string>, Index> numbers_;
  std::vector<Step> steps_;  // one example of each fair action
};

/// The graph of the states in which P has held, and Q has not since.
class PendingStates {
 public:
  PendingStates(StateSpace& space, const StateSet& states)
      : space_(space), states_(states), actions_(space) {}

  LeadsToResult check(const std::string& name) && {
    for (StateSet::Position position = 0; position != states_.last();) {
      position = states_.next(position);
      const Properties& all = space_.properties(state_at(position));
      const agent::LeadsTo holds = all.contains(name) ? all.at(name) : agent::LeadsTo();
      Known& known = known_[states_.at(position)] = {position, holds.q};
      if (holds.p && !holds.q) add_node(known, kNone);
    }
    for (Index node = 0; node < nodes_.size(); ++node) expand(node);
    if (const auto cycle = graph_.fair_cycle()) result_.counterexample = lasso_of(*cycle);
    return std::move(result_);
  }

 private:
  struct Known {
    StateSet::Position position = 0;
    bool has_q = false;
    Index node = kNone;
  };
  struct Node {
    StateSet::Position position;
    Index reached_by;  // an edge; kNone if P holds
  };

  State state_at(StateSet::Position position) const {
    State state = space_.first_state();
    decode(states_.at(position), state);
    return state;
  }

  void add_node(Known& known, Index edge) {
    known.node = static_cast<Index>(nodes_.size());
    nodes_.push_back({known.position, edge});
  }

  /// A move that is cut off still counts as enabled, so no fair behaviour can ignore it.
  void expand(Index node) {
    const State state = state_at(nodes_[node].position);
    graph_.enabled.push_back(actions_.enabled(state));
    for (const Move& move : space_.moves(state)) {
      if (!space_.is_expanded(nodes_[node].position))
        result_.cut_by.insert("--depth");
      else if (move.action == Action::Timer && state.left.timers == 0)
        result_.cut_by.insert("--timers");
      else
        for (std::optional each = move; each; each = space_.alternative(*each))
          if (!follow(node, state, *each)) result_.cut_by.insert("a constraint");
    }
  }

  /// Adds the edge of a move. Returns false if its target is not among the states of the search.
  bool follow(Index node, State state, const Move& move) {
    FairGraph::Edge edge = actions_.take(state, move);
    const auto found = known_.find(encoded(state));
    if (found == known_.end()) return false;
    Known& next = found->second;
    if (next.has_q) return true;
    if (next.node == kNone) add_node(next, static_cast<Index>(graph_.edges.size()));
    edge.from = node;
    edge.to = next.node;
    graph_.edges.push_back(std::move(edge));
    moves_.push_back(move);
    return true;
  }

  Schedule lasso_of(const FairGraph::Cycle& cycle) {
    FairGraph::Edges path = cycle.edges;
    Index node = cycle.entry;
    for (; nodes_[node].reached_by != kNone; node = graph_.edges[path.front()].from)
      path.insert(path.begin(), nodes_[node].reached_by);
    Schedule lasso = space_.path_to(nodes_[node].position);
    for (const Index edge : path)
      lasso.steps.push_back(
          space_.step_for(state_at(nodes_[graph_.edges[edge].from].position), moves_[edge]));
    lasso.cycle = lasso.steps.size() - cycle.edges.size();
    return lasso;
  }

  StateSpace& space_;
  const StateSet& states_;
  FairActions actions_;
  std::unordered_map<std::string_view, Known> known_;  // all states of the search
  std::vector<Node> nodes_;
  FairGraph graph_;
  std::vector<Move> moves_;  // by edge
  LeadsToResult result_;
};

std::optional<Move> move_for(StateSpace& space, const State& state, const Step& step) {
  if (step.action == Action::Call) return Move{step.action, step.subject};
  for (const Move& move : space.moves(state))
    if (const Step each = space.step_for(state, move);
        std::tie(each.action, each.subject, each.text, each.port) ==
        std::tie(step.action, step.subject, step.text, step.port))
      return move;
  return std::nullopt;
}

}  // namespace

LeadsToResult check_leads_to(StateSpace& space, const StateSet& states, const std::string& name) {
  return PendingStates(space, states).check(name);
}

LassoVerdict judge_lasso(StateSpace& space, const Schedule& lasso) {
  FairActions actions(space);
  FairGraph path{.enabled = std::vector<std::vector<Index>>(1)};
  FairGraph::Cycle cycle;
  State state = space.first_state();
  std::string entry;
  std::set<std::string> pending;
  std::set<std::string> met_in_cycle;
  for (std::size_t i = 0; i < lasso.steps.size(); ++i) {
    const Step& step = lasso.steps[i];
    if (step.action == Action::Lose) continue;  // The states of a search do not record losses.
    const auto move = move_for(space, state, step);
    if (!move) return {false, fmt::format("step {} does not repeat", i + 1)};
    const auto edge = static_cast<Index>(path.edges.size());
    path.edges.push_back(actions.take(state, *move, &step));
    path.edges.back().to = edge + 1;
    path.enabled.push_back(actions.enabled(state));
    const bool is_in_cycle = i >= lasso.cycle;
    if (is_in_cycle)
      cycle.edges.push_back(edge);
    else
      std::tie(cycle.entry, entry) = std::pair(edge + 1, encoded(state));
    for (const auto& [name, holds] : space.properties(state)) {
      if (holds.q && is_in_cycle) met_in_cycle.insert(name);
      if (holds.p) pending.insert(name);
      if (holds.q || met_in_cycle.contains(name)) pending.erase(name);
    }
  }
  if (encoded(state) != entry) return {false, "it does not return to its first state"};
  if (const auto found = path.unfairness(cycle); !found.empty())
    return {false, "it is not fair: " + actions.explain(found)};
  if (pending.empty()) return {false, "no leads-to check waits throughout it"};
  return {true, fmt::format("{}: {}", *pending.begin(),
                            cycle.edges.empty() ? "the system is stuck"
                                                : "a fair cycle makes no progress")};
}

}  // namespace ovid::explore
