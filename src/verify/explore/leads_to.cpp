#include "verify/explore/leads_to.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <span>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "verify/explore/fairness.hpp"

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
  FairGraph::Edge take(State& state, const Move& move, std::optional<Index> action,
                       const Step* step = nullptr) {
    FairGraph::Edge edge{.action = action};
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

  /// Returns nullopt for a move that is not fair.
  std::optional<Index> action_of(const State& state, const Move& move) {
    const bool is_fair =
        is_work(move.action) || move.action == Action::Timer || move.action == Action::Connect ||
        (move.action == Action::Deliver && !is_lossy_) ||
        (move.action == Action::Disconnect && state.links[move.subject] == Link::Stale);
    if (!is_fair) return std::nullopt;
    const auto [at, is_new] = numbers_.try_emplace(
        {move.action,
         move.action == Action::Deliver ? space_.rules().channel_of(move.subject) : move.subject,
         is_pending(move.action) ? space_.step_for(state, move).text : ""},
        static_cast<Index>(steps_.size()));
    if (is_new) steps_.push_back(space_.step_for(state, move));
    return at->second;
  }

 private:
  StateSpace& space_;
  const bool is_lossy_;
  std::map<std::tuple<Action, Index, std::string>, Index> numbers_;
  std::vector<Step> steps_;  // one example of each fair action
};

/// The graph of the states in which P has held, and Q has not since. Its nodes are slots of the
/// state set, and its edges are computed on demand, because storing them would take many times the
/// memory of the search. Tarjan's algorithm splits it into strongly connected components, and only
/// one in which no action starves becomes a FairGraph.
class PendingStates {
 public:
  PendingStates(StateSpace& space, const StateSet& states, const std::string& name)
      : space_(space), states_(states), name_(name), actions_(space), marks_(states.slots()) {
    base::check(states.slots() < kNone, "a slot of the state set fits an Index");
  }

  LeadsToResult check() && {
    try {
      for_each_root([this](Index root) { find_components(root); });
    } catch (const Stop&) {
      if (!best_) throw;
    }
    if (!best_) return std::move(result_);
    space_.lift_limits();
    Schedule lasso = pending_path_to(best_->entry);
    lasso.cycle = lasso.steps.size();
    lasso.steps.insert(lasso.steps.end(), best_->steps.begin(), best_->steps.end());
    return {std::move(lasso)};
  }

 private:
  /// A set of fair actions. It omits those whose number is above 63, which only costs time.
  using ActionBits = std::uint64_t;
  /// A lower rank is preferred: first a stuck state, and then one that the search reached earlier.
  using Rank = std::pair<bool, StateSet::Position>;

  struct Lasso {
    Rank rank;
    Index entry = 0;
    std::vector<Step> steps{};  // of the cycle
  };
  /// A node on the path of the depth-first search.
  struct Frame {
    Index node = 0;
    Index low = 0;               // Tarjan's low link
    std::size_t first_open = 0;  // in open_
    std::size_t first_arc = 0;   // in arcs_
    // These two cover the node and the finished nodes of its component below it.
    ActionBits always_enabled = 0;
    ActionBits taken = 0;
  };
  /// An edge that the depth-first search has yet to follow.
  struct Arc {
    Index to = 0;
    std::optional<Index> action{};
  };

  static ActionBits bit_of(std::optional<Index> action) {
    return action && *action < 64 ? ActionBits{1} << *action : 0;
  }

  /// Decodes the state into state_, and evaluates P and Q there.
  agent::LeadsTo load(StateSet::Position position) {
    decode(states_.at(position), state_);
    const Properties& all = space_.properties(state_);
    const auto found = all.find(name_);
    return found == all.end() ? agent::LeadsTo() : found->second;
  }

  /// Visits the nodes in which P holds, in the order of the search.
  void for_each_root(const auto& visit) {
    for (StateSet::Position position = 0; position != states_.last();) {
      position = states_.next(position);
      if (const agent::LeadsTo holds = load(position); holds.p && !holds.q)
        visit(static_cast<Index>(*states_.find(states_.at(position))));
    }
  }

  /// Loads the node, and fills enabled_, edges_ and moves_ for it. A move that is cut off has no
  /// edge but still counts as enabled, so no fair behaviour can ignore it.
  void expand(Index node) {
    const StateSet::Position position = states_.position_in(node);
    decode(states_.at(position), state_);
    enabled_.clear();
    edges_.clear();
    moves_.clear();
    for (const Move& move : space_.moves(state_)) {
      const std::optional<Index> action = actions_.action_of(state_, move);
      if (action) enabled_.push_back(*action);
      if (!space_.is_expanded(position))
        result_.cut_by.insert("--depth");
      else if (move.action == Action::Timer && state_.left.timers == 0)
        result_.cut_by.insert("--timers");
      else
        for (std::optional each = move; each; each = space_.alternative(*each))
          follow(node, *each, action);
    }
  }

  void follow(Index node, const Move& move, std::optional<Index> action) {
    next_ = state_;
    FairGraph::Edge edge = actions_.take(next_, move, action);
    const std::size_t size = encode(next_, bytes_, 0);
    const std::string_view bytes(bytes_.data(), size);
    const auto found = bytes == states_.at(states_.position_in(node)) ? node : states_.find(bytes);
    if (!found) {
      result_.cut_by.insert(space_.exceeds_in_flight(next_) ? "--in-flight" : "a constraint");
      return;
    }
    edge.from = node;
    edge.to = static_cast<Index>(*found);
    edges_.push_back(std::move(edge));
    moves_.push_back(move);
  }

  /// Adds a new node to the path, unless Q holds in it.
  void enter(Index node) {
    space_.count_examined();
    marks_[node] = kNone;
    if (load(states_.position_in(node)).q) return;
    expand(node);
    Frame& frame = path_.emplace_back(Frame{node, ++numbered_, open_.size(), arcs_.size()});
    marks_[node] = numbered_;
    open_.push_back(node);
    for (const Index action : enabled_) frame.always_enabled |= bit_of(action);
    for (const FairGraph::Edge& edge : edges_)
      if (edge.to == node)
        frame.taken |= bit_of(edge.action);
      else
        arcs_.push_back({edge.to, edge.action});
  }

  void find_components(Index root) {
    if (marks_[root] == 0) enter(root);
    while (!path_.empty()) {
      Frame& frame = path_.back();
      if (arcs_.size() == frame.first_arc) {
        leave();
      } else if (const Arc arc = arcs_.back(); marks_[arc.to] == 0) {
        enter(arc.to);
      } else {
        // An edge stays within a component exactly if its target is still open.
        if (marks_[arc.to] != kNone) frame.taken |= bit_of(arc.action);
        frame.low = std::min(frame.low, marks_[arc.to]);
        arcs_.pop_back();
      }
    }
  }

  void leave() {
    const Frame frame = path_.back();
    path_.pop_back();
    if (frame.low < marks_[frame.node]) {
      Frame& parent = path_.back();
      parent.low = std::min(parent.low, frame.low);
      parent.always_enabled &= frame.always_enabled;
      parent.taken |= frame.taken;
      return;
    }
    const std::span component = std::span(open_).subspan(frame.first_open);
    for (const Index node : component) marks_[node] = kNone;
    if ((frame.always_enabled & ~frame.taken) == 0)
      find_fair_cycle(component, component.size() == 1 && frame.always_enabled == 0);
    open_.resize(frame.first_open);
  }

  /// Updates best_ if the component has a fair cycle of a lower rank.
  void find_fair_cycle(std::span<Index> component, bool may_be_stuck) {
    const auto position_of = [this](Index node) { return states_.position_in(node); };
    std::ranges::sort(component, [&](Index one, Index other) {
      space_.add_work(1);
      return position_of(one) < position_of(other);
    });
    if (best_ && best_->rank < Rank(!may_be_stuck, position_of(component.front()))) return;
    std::unordered_map<Index, Index> numbers;  // in the graph, by node
    for (const Index node : component) numbers.emplace(node, numbers.size());
    FairGraph graph{.on_visit = [this] { space_.add_work(1); }};
    std::vector<Move> moves;  // by edge
    for (const Index node : component) {
      expand(node);
      graph.enabled.push_back(enabled_);
      for (std::size_t i = 0; i < edges_.size(); ++i)
        if (const auto to = numbers.find(edges_[i].to); to != numbers.end()) {
          FairGraph::Edge& edge = graph.edges.emplace_back(std::move(edges_[i]));
          edge.from = numbers.at(node);
          edge.to = to->second;
          moves.push_back(moves_[i]);
        }
    }
    const auto cycle = graph.fair_cycle();
    if (!cycle) return;
    const Index entry = component[cycle->entry];
    Lasso found{{!cycle->edges.empty(), position_of(entry)}, entry};
    for (const Index edge : cycle->edges) {
      decode(states_.at(position_of(component[graph.edges[edge].from])), state_);
      found.steps.push_back(space_.step_for(state_, moves[edge]));
    }
    if (!best_ || found.rank < best_->rank) best_ = std::move(found);
  }

  /// Returns a schedule that reaches P, and then the node in as few steps as possible without Q.
  Schedule pending_path_to(Index node) {
    std::vector<Index> parents = std::move(marks_);  // A root is its own parent.
    std::ranges::fill(parents, kNone);
    std::deque<Index> queue;
    if (load(states_.position_in(node)).p)
      parents[node] = node;
    else
      for_each_root([&](Index root) { queue.push_back(parents[root] = root); });
    for (; parents[node] == kNone; queue.pop_front()) {
      base::check(!queue.empty(), "a pending state follows one in which P holds");
      expand(queue.front());
      for (const FairGraph::Edge& edge : edges_)
        if (parents[edge.to] == kNone && !load(states_.position_in(edge.to)).q) {
          parents[edge.to] = edge.from;
          queue.push_back(edge.to);
        }
    }
    std::vector<Step> steps;
    for (; parents[node] != node; node = parents[node]) {
      expand(parents[node]);
      const auto edge = std::ranges::find(edges_, node, &FairGraph::Edge::to) - edges_.begin();
      steps.push_back(space_.step_for(state_, moves_.at(static_cast<std::size_t>(edge))));
    }
    Schedule path = space_.path_to(states_.position_in(node));
    path.steps.insert(path.steps.end(), steps.rbegin(), steps.rend());
    return path;
  }

  StateSpace& space_;
  const StateSet& states_;
  const std::string& name_;
  FairActions actions_;
  LeadsToResult result_;
  std::optional<Lasso> best_;

  // The mark of a node is 0 until it is entered, then its number, and kNone once its component is
  // finished or if Q holds in it.
  std::vector<Index> marks_;
  Index numbered_ = 0;
  std::vector<Frame> path_;
  std::vector<Arc> arcs_;
  std::vector<Index> open_;  // the entered nodes whose component is not finished

  // These describe the node that was expanded last.
  State state_ = space_.first_state();
  std::vector<Index> enabled_;
  std::vector<FairGraph::Edge> edges_;
  std::vector<Move> moves_;  // by edge
  // Reused buffers.
  State next_;
  std::string bytes_;
};

std::optional<Move> move_for(StateSpace& space, const State& state, const Step& step) {
  if (step.action == Action::Call) return Move{step.action, step.subject};
  if (step.action == Action::Wait)
    return Move{step.action, 0, static_cast<std::uint32_t>(std::stoul(step.text))};
  for (const Move& move : space.moves(state))
    if (const Step each = space.step_for(state, move);
        std::tie(each.action, each.subject, each.text, each.port) ==
        std::tie(step.action, step.subject, step.text, step.port))
      return move;
  return std::nullopt;
}

}  // namespace

LeadsToResult check_leads_to(StateSpace& space, const StateSet& states, const std::string& name) {
  return PendingStates(space, states, name).check();
}

std::size_t leads_to_bytes(const StateSet& states) {
  return states.slots() * sizeof(Index);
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
    path.edges.push_back(actions.take(state, *move, actions.action_of(state, *move), &step));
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
