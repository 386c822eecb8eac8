#include "analysis/view/drawn_times.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <queue>
#include <utility>

namespace ovid::view {
namespace {

using observe::WallTime;

/// The events of a process: numbers first .. end - 1.
struct Part {
  base::NodeId node;
  EventNumber first;
  EventNumber end;
};

std::vector<Part> parts_of(const Run& run) {
  std::vector<Part> parts;
  EventNumber first = 0;
  for (const Process& each : run.processes) {
    const auto end = static_cast<EventNumber>(first + each.events.size());
    parts.push_back({each.node, first, end});
    first = end;
  }
  return parts;
}

/// Ascending.
std::vector<base::NodeId> nodes_of(const std::vector<Part>& parts) {
  std::vector<base::NodeId> nodes;
  for (const Part& each : parts) nodes.push_back(each.node);
  std::sort(nodes.begin(), nodes.end());
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  return nodes;
}

std::vector<Part>::const_iterator part_of(const std::vector<Part>& parts, EventNumber event) {
  return std::prev(
      std::upper_bound(parts.begin(), parts.end(), event,
                       [](EventNumber number, const Part& part) { return number < part.first; }));
}

std::vector<WallTime> clock_times(const Run& run) {
  std::vector<WallTime> times;
  for (const Process& process : run.processes)
    for (const Told& each : process.events) {
      const observe::Stamp& start = process.events.front().stamp;
      times.push_back(start.wall + (each.stamp.at - start.at));
    }
  return times;
}

/// By how much more one node's clock must be put forward than another's, at least. Nodes are known
/// by their places in a list.
class Leads {
 public:
  explicit Leads(std::size_t nodes) : nodes_(nodes), leads_(nodes * nodes, kNone) {}

  std::size_t nodes() const { return nodes_; }
  base::Duration between(std::size_t from, std::size_t to) const {
    return leads_[from * nodes_ + to];
  }
  void need(std::size_t from, std::size_t to, base::Duration lead) {
    base::Duration& known = leads_[from * nodes_ + to];
    known = std::max(known, lead);
  }
  bool agree(std::size_t a, std::size_t b) const {
    return between(a, b) <= base::Duration() && between(b, a) <= base::Duration();
  }

  /// Adds what follows from two leads in a row (the method of Floyd and Warshall); false if no
  /// shifts can do, because clocks run at different speeds.
  bool follow_paths() {
    for (std::size_t by = 0; by < nodes_; ++by)
      for (std::size_t from = 0; from < nodes_; ++from) {
        if (between(from, by) == kNone) continue;
        for (std::size_t to = 0; to < nodes_; ++to)
          if (between(by, to) != kNone) need(from, to, between(from, by) + between(by, to));
        if (between(from, from) > base::Duration()) return false;
      }
    return true;
  }

  static constexpr base::Duration kNone = base::Duration::min();

 private:
  std::size_t nodes_;
  std::vector<base::Duration> leads_;
};

Leads leads_between(const std::vector<base::NodeId>& nodes, const std::vector<Part>& parts,
                    const std::vector<WallTime>& times, const Causes& causes) {
  std::vector<std::size_t> place;  // of each event's node
  place.reserve(times.size());
  for (const Part& part : parts)
    place.resize(part.end, std::lower_bound(nodes.begin(), nodes.end(), part.node) - nodes.begin());
  Leads leads(nodes.size());
  for (const auto& [cause, effect] : causes.all)
    if (place[cause] != place[effect])
      leads.need(place[cause], place[effect], times[cause] - times[effect]);
  return leads;
}

/// Nodes whose clocks agree with those of most others come first.
std::vector<std::size_t> most_trusted_first(const Leads& leads) {
  std::vector<std::size_t> agreeing(leads.nodes());
  std::vector<std::size_t> order(leads.nodes());
  for (std::size_t node = 0; node < order.size(); ++node) {
    order[node] = node;
    for (std::size_t other = 0; other < order.size(); ++other)
      agreeing[node] += leads.agree(node, other);
  }
  std::stable_sort(order.begin(), order.end(),
                   [&](std::size_t a, std::size_t b) { return agreeing[a] > agreeing[b]; });
  return order;
}

/// One clock after the other is shifted as little as those before it allow.
std::vector<base::Duration> smallest_shifts(Leads leads) {
  const Leads direct = leads;
  if (!leads.follow_paths()) leads = direct;
  std::vector<base::Duration> shifts(leads.nodes());
  std::vector<std::size_t> done;
  for (const std::size_t node : most_trusted_first(leads)) {
    base::Duration least = base::Duration::min();
    base::Duration most = base::Duration::max();
    for (const std::size_t other : done) {
      if (const auto lead = leads.between(other, node); lead != Leads::kNone)
        least = std::max(least, shifts[other] + lead);
      if (const auto lead = leads.between(node, other); lead != Leads::kNone)
        most = std::min(most, shifts[other] - lead);
    }
    shifts[node] = least <= most ? std::clamp(base::Duration(), least, most)
                                 : most + (least - most) / 2;  // nearly enough
    done.push_back(node);
  }
  return shifts;
}

/// Puts events in order: of all processes whose next event has its causes behind it, the one with
/// the earliest goes on.
class Merger {
 public:
  Merger(const std::vector<Part>& parts, const Causes& causes, DrawnTimes& drawn)
      : parts_(parts), causes_(causes), drawn_(drawn), done_(drawn.at.size()) {}

  void merge() {
    for (std::size_t part = 0; part < parts_.size(); ++part) go_on(part, parts_[part].first, {});
    while (!next_.empty() || free_one()) {
      const auto [time, event, part] = next_.top();
      next_.pop();
      draw(event, time);
      go_on(part, event + 1, time);
      for (auto waits = waiting_.find(event); waits != waiting_.end();
           waits = waiting_.find(event)) {
        const Next freed = waits->second;
        waiting_.erase(waits);
        go_on(freed.part, freed.event, freed.time);
      }
    }
  }

 private:
  struct Next {
    WallTime time;  ///< the least possible
    EventNumber event;
    std::size_t part;
    auto operator<=>(const Next&) const = default;
  };

  void draw(EventNumber event, WallTime time) {
    if (time > drawn_.at[event]) {
      ++drawn_.delayed;
      drawn_.delay_max = std::max(drawn_.delay_max, time - drawn_.at[event]);
    }
    drawn_.at[event] = time;
    drawn_.order.push_back(event);
    done_[event] = true;
  }

  /// The part's next event can be drawn, but not before `least`, or waits for a cause.
  void go_on(std::size_t part, EventNumber event, WallTime least) {
    if (event == parts_[part].end) return;
    Next next{std::max(least, drawn_.at[event]), event, part};
    for (const Cause& each : causes_.of(event)) {
      if (!done_[each.cause]) {
        waiting_.emplace(each.cause, next);
        return;
      }
      next.time = std::max(next.time, drawn_.at[each.cause]);
    }
    next_.push(next);
  }

  /// Events that wait for each other: no node has recorded that. They are drawn all the same.
  bool free_one() {
    if (waiting_.empty()) return false;
    next_.push(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
    return true;
  }

  const std::vector<Part>& parts_;
  const Causes& causes_;
  DrawnTimes& drawn_;
  std::vector<bool> done_;
  std::priority_queue<Next, std::vector<Next>, std::greater<>> next_;
  std::multimap<EventNumber, Next> waiting_;  // by the cause that is missing
};

/// Whether a node has seen that the process of its peer is gone.
bool notices_end(const observe::Event& event) {
  return std::holds_alternative<observe::ConnectionLost>(event) ||
         std::holds_alternative<observe::SessionEnded>(event);
}

/// Moves crashes to where they were noticed.
void draw_crashes(const Run& run, const std::vector<Part>& parts, DrawnTimes& drawn) {
  std::map<base::NodeId, EventNumber> crashed;  // and not noticed yet
  for (const EventNumber number : drawn.order) {
    const auto part = part_of(parts, number);
    const auto& what = run.processes[part - parts.begin()].events[number - part->first].what;
    crashed.erase(part->node);  // another process of the node runs
    if (std::holds_alternative<Crashed>(what)) crashed[part->node] = number;
    const auto* event = std::get_if<observe::Event>(&what);
    const auto peer = event && notices_end(*event) ? observe::peer_of(*event) : std::nullopt;
    if (const auto found = peer ? crashed.find(*peer) : crashed.end(); found != crashed.end()) {
      drawn.at[found->second] = drawn.at[number];
      crashed.erase(found);
    }
  }
  std::stable_sort(drawn.order.begin(), drawn.order.end(),
                   [&](EventNumber a, EventNumber b) { return drawn.at[a] < drawn.at[b]; });
}

}  // namespace

DrawnTimes drawn_times(const Run& run, const Causes& causes) {
  const std::vector<Part> parts = parts_of(run);
  DrawnTimes drawn;
  drawn.at = clock_times(run);
  const std::vector<base::NodeId> nodes = nodes_of(parts);
  const std::vector<base::Duration> shifts =
      smallest_shifts(leads_between(nodes, parts, drawn.at, causes));
  for (std::size_t i = 0; i < nodes.size(); ++i) drawn.shifts[nodes[i]] = shifts[i];
  for (const Part& part : parts)
    for (EventNumber event = part.first; event < part.end; ++event)
      drawn.at[event] += drawn.shifts[part.node];
  drawn.order.reserve(drawn.at.size());
  Merger(parts, causes, drawn).merge();
  draw_crashes(run, parts, drawn);
  return drawn;
}

}  // namespace ovid::view
