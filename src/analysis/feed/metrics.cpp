#include "analysis/feed/metrics.hpp"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

namespace ovid::feed {
namespace {

using base::EndCause;
using observe::LinkFigures;
using observe::LinkPhase;
using observe::NodeFigures;

constexpr std::array kCauses{EndCause::Refused,  EndCause::Silent, EndCause::NewIncarnation,
                             EndCause::PeerLeft, EndCause::Gap,    EndCause::QueueFull,
                             EndCause::Unheard};
/// Those by which a node finds out that a peer is gone.
constexpr std::array kDetecting{EndCause::Refused, EndCause::Silent, EndCause::NewIncarnation};
/// A histogram is a series for each bound, one for infinity, the sum and the count.
constexpr std::size_t kSeriesOfHistogram = kDetectionBounds.size() + 3;

double seconds(base::Duration duration) {
  return base::in_ms(duration) / 1000;
}

double number(std::uint64_t count) {
  return static_cast<double>(count);
}

}  // namespace

void Histogram::add(double value) {
  for (std::size_t i = 0; i < up_to.size(); ++i)
    if (value <= kDetectionBounds[i]) ++up_to[i];
  ++count;
}

void Histogram::add(const Histogram& other) {
  for (std::size_t i = 0; i < up_to.size(); ++i) up_to[i] += other.up_to[i];
  count += other.count;
}

struct Metrics::OfNode {
  std::string_view name;
  std::string_view help;
  MetricType type;
  double (*value)(const NodeFigures&);
};

const std::vector<Metrics::OfNode>& Metrics::of_nodes() {
  static const std::vector<OfNode> kAll{
      {"ovid_uptime_seconds", "Time since the node started", MetricType::Gauge,
       [](const NodeFigures& node) { return seconds(node.up_since); }},
      {"ovid_cpu_seconds_total", "CPU time of the node", MetricType::Counter,
       [](const NodeFigures& node) { return seconds(node.cpu); }},
      {"ovid_memory_bytes", "Resident memory of the node", MetricType::Gauge,
       [](const NodeFigures& node) { return number(node.memory_bytes); }},
      {"ovid_dropped_messages_total", "Invalid messages that the node has dropped",
       MetricType::Counter, [](const NodeFigures& node) { return number(node.dropped); }},
      {"ovid_unreachable_messages_total",
       "Agent messages dropped because their destination was down", MetricType::Counter,
       [](const NodeFigures& node) { return number(node.unreachable); }},
  };
  return kAll;
}

struct Metrics::OfLink {
  std::string_view name;
  std::string_view help;
  MetricType type;
  bool adds_up;  ///< over the peers of a node; otherwise the greatest value counts
  double (*value)(const Link&);
};

const std::vector<Metrics::OfLink>& Metrics::of_links() {
  constexpr MetricType kCounter = MetricType::Counter;
  constexpr MetricType kGauge = MetricType::Gauge;
  static const std::vector<OfLink> kAll{
      {"ovid_offered_messages_total", "Messages that agents have sent to the peer", kCounter, true,
       [](const Link& link) { return number(link.now.offered); }},
      {"ovid_acknowledged_messages_total", "Sent messages that the peer has acknowledged", kCounter,
       true, [](const Link& link) { return number(link.now.acknowledged); }},
      {"ovid_unknown_fate_messages_total",
       "Sent messages in doubt: unacknowledged when the session ended", kCounter, true,
       [](const Link& link) { return number(link.now.fate_unknown); }},
      {"ovid_received_messages_total", "Agent messages received from the peer", kCounter, true,
       [](const Link& link) { return number(link.now.received); }},
      {"ovid_sent_bytes_total", "Bytes of messages sent to the peer", kCounter, true,
       [](const Link& link) { return number(link.now.bytes_sent); }},
      {"ovid_received_bytes_total", "Bytes of messages received from the peer", kCounter, true,
       [](const Link& link) { return number(link.now.bytes_received); }},
      {"ovid_unacknowledged_bytes", "Bytes that the peer has not acknowledged yet", kGauge, true,
       [](const Link& link) { return number(link.now.unacknowledged_bytes); }},
      {"ovid_round_trip_seconds", "Minimum recent round-trip time; 0 if unknown", kGauge, false,
       [](const Link& link) { return seconds(link.now.round_trip); }},
      {"ovid_silence_limit_seconds", "Current failure timeout of the peer", kGauge, false,
       [](const Link& link) { return seconds(link.now.limit); }},
      {"ovid_outage_seconds", "Time without a session with the peer; 0 while there is one", kGauge,
       false, [](const Link& link) { return seconds(link.outage); }},
  };
  return kAll;
}

void Metrics::take(const Told& told) {
  const base::Time now = told.stamp.at;
  told.add_names_to(names_);
  if (const auto* own = std::get_if<NodeFigures>(&told.event)) {
    Node& node = nodes_[told.node];
    // An earlier process of the node has counted on its own.
    if (node.own && node.own->incarnation != own->incarnation) node = {};
    node.own = *own;
    const auto is_gone = [now](const auto& each) { return now - each.second.at > kFiguresExpire; };
    std::erase_if(node.groups, is_gone);
    if (std::ssize(node.links) >= own->nodes) std::erase_if(node.links, is_gone);
  } else if (const auto* group = std::get_if<observe::GroupFigures>(&told.event)) {
    nodes_[told.node].groups[group->group] = {*group, now};
  } else if (const auto* figures = std::get_if<LinkFigures>(&told.event)) {
    Link& link = this->link(told.node, figures->peer, now);
    if (figures->state == LinkPhase::Up) link.last_up = now;
    link.outage = now - link.last_up;
    link.now = *figures;
  } else if (const auto* end = std::get_if<observe::SessionEnded>(&told.event)) {
    ++link(told.node, end->peer, now).ended[end->cause];
    Detections& detections = nodes_[told.node].detections[end->cause];
    detections.seconds += seconds(end->silent);
    detections.histogram.add(seconds(end->silent));
  }
}

Metrics::Link& Metrics::link(base::NodeId node, base::NodeId peer, base::Time now) {
  const auto [link, is_new] = nodes_[node].links.try_emplace(peer);
  link->second.at = now;
  if (is_new) {
    link->second.last_up = now;
    limit_series();
  }
  return link->second;
}

/// Series do not get their labels back: whoever has collected them would see all counts twice.
void Metrics::limit_series() {
  std::size_t links = 0;
  for (const auto& [id, node] : nodes_) links += node.links.size();
  const std::size_t per_node = of_nodes().size() + kDetecting.size() * kSeriesOfHistogram;
  const std::size_t per_link = of_links().size() + kCauses.size();
  per_node_only_ |= nodes_.size() * per_node + links * per_link > series_max_;
}

/// Series come ordered by node.
void Metrics::put(Family& family, Series series, bool adds_up) const {
  if (per_node_only_) {
    series.peer.reset();
    series.reason = {};
    if (!family.series.empty() && family.series.back().node == series.node) {
      Series& all = family.series.back();
      all.value = adds_up ? all.value + series.value : std::max(all.value, series.value);
      all.histogram.add(series.histogram);
      return;
    }
  }
  family.series.push_back(series);
}

/// Also of causes that have not occurred: the increase of a counter is known only if it was
/// collected before.
Family Metrics::ended_sessions() const {
  Family family{"ovid_ended_sessions_total", "Sessions that have ended, by cause",
                MetricType::Counter};
  for (const auto& [id, node] : nodes_)
    for (const auto& [peer, link] : node.links)
      for (const EndCause cause : kCauses) {
        const auto ended = link.ended.find(cause);
        const double value = ended == link.ended.end() ? 0 : number(ended->second);
        put(family, {id, peer, text_of(cause), value});
      }
  return family;
}

Family Metrics::detections() const {
  Family family{"ovid_detection_seconds",
                "Time from a peer's last message to the detection of its failure, which includes "
                "up to one heartbeat interval before a crash",
                MetricType::Histogram};
  for (const auto& [id, node] : nodes_)
    for (const EndCause cause : kDetecting) {
      const auto found = node.detections.find(cause);
      const Detections all = found == node.detections.end() ? Detections() : found->second;
      put(family, {id, std::nullopt, text_of(cause), all.seconds, all.histogram});
    }
  return family;
}

void Metrics::add_certificates(std::vector<Family>& families) const {
  const auto add = [&](Family family, std::int64_t NodeFigures::*time) {
    for (const auto& [id, node] : nodes_)
      if (node.own && (*node.own).*time != 0)
        put(family, {id, std::nullopt, {}, static_cast<double>((*node.own).*time)});
    if (!family.series.empty()) families.push_back(std::move(family));
  };
  add({"ovid_certificate_expiry_timestamp_seconds",
       "Earliest expiry among the TLS certificates of the box's gateways; absent without TLS"},
      &NodeFigures::certificate_expires);
  add({"ovid_certificate_warning_timestamp_seconds",
       "Time from which the box warns that a TLS certificate expires; absent without TLS"},
      &NodeFigures::certificate_warning);
}

/// A replica has the series of a capacity only if it reports its limit.
void Metrics::add_capacities(std::vector<Family>& families) const {
  using observe::GroupFigures;
  using Figure = std::uint64_t GroupFigures::*;
  const auto add = [&](Family family, Figure value, Figure limit) {
    for (const auto& [id, node] : nodes_)
      for (const auto& [name, group] : node.groups)
        if (group.now.*limit > 0)
          family.series.push_back({.node = id,
                                   .peer = {},
                                   .reason = {},
                                   .value = number(group.now.*value),
                                   .group = name});
    families.push_back(std::move(family));
  };
  add({"ovid_used_bytes",
       "Bytes that count towards the capacity of a shard of an application or a store"},
      &GroupFigures::used_bytes, &GroupFigures::capacity);
  add({"ovid_parked_bytes", "Size of the parked events"}, &GroupFigures::parked_bytes,
      &GroupFigures::parked_capacity);
  add({"ovid_idempotency_bytes", "Size of the idempotency keys and their replies"},
      &GroupFigures::idempotency_bytes, &GroupFigures::idempotency_capacity);
  const auto add_limit = [&](std::string_view name, std::string_view help, Figure limit) {
    add({name, help}, limit, limit);
  };
  add_limit("ovid_capacity_bytes", "Limit of ovid_used_bytes: the attribute capacity",
            &GroupFigures::capacity);
  add_limit("ovid_backlog_capacity_bytes",
            "Limit of ovid_backlog_bytes: the attribute backlog_capacity",
            &GroupFigures::backlog_capacity);
  add_limit("ovid_parked_capacity_bytes",
            "Limit of ovid_parked_bytes: the attribute parked_capacity",
            &GroupFigures::parked_capacity);
  add_limit("ovid_idempotency_capacity_bytes",
            "Limit of ovid_idempotency_bytes: the attribute idempotency_capacity",
            &GroupFigures::idempotency_capacity);
}

void Metrics::add_groups(std::vector<Family>& families) const {
  using observe::GroupFigures;
  const auto add = [&](Family family, const auto& value, bool is_of_entities = false) {
    for (const auto& [id, node] : nodes_)
      for (const auto& [name, group] : node.groups) {
        if (is_of_entities && !group.now.hosts_entities) continue;
        Histogram commits{.count = group.now.commits};
        std::ranges::copy(group.now.within, commits.up_to.begin());
        family.series.push_back(
            {id, {}, {}, static_cast<double>(std::invoke(value, group.now)), commits, name});
      }
    families.push_back(std::move(family));
  };
  add({"ovid_is_leader", "1 if the replica leads its group"}, &GroupFigures::leads);
  add({"ovid_has_leader", "1 if the replica leads or is connected to a leader"},
      &GroupFigures::has_leader);
  add({"ovid_is_voter", "1 if the replica votes; 0 while a new replica catches up"},
      &GroupFigures::votes);
  add({"ovid_applied_slots", "Log slots that the replica has applied"}, &GroupFigures::applied);
  add({"ovid_replication_lag_slots",
       "Log slots behind the most advanced reachable replica, whose position is up to 200 ms old"},
      &GroupFigures::lag);
  add({"ovid_state_bytes", "Size of the agent's durable state"}, &GroupFigures::bytes);
  add({"ovid_disk_state", "The disk of the replica's box: 0 healthy, 1 slow, 2 blocked"},
      &GroupFigures::disk);
  add({"ovid_agent_failing",
       "1 if the agent keeps failing, cannot start, is suspended for killing its box, is not "
       "deterministic, or cannot move slots"},
      &GroupFigures::failing);
  add({"ovid_failed_steps_total", "Steps of the agent that have failed, on the leader",
       MetricType::Counter},
      &GroupFigures::failed_steps);
  add({"ovid_discarded_messages_total",
       "Messages of the agent that were discarded because of a limit, on the leader",
       MetricType::Counter},
      &GroupFigures::discarded);
  add({"ovid_time_ahead_seconds",
       "Whole seconds by which the group's Unix time is ahead of the wall clocks of a majority of "
       "its voters"},
      &GroupFigures::time_ahead_s);
  add({"ovid_is_paused", "1 if a restore has paused the group"}, &GroupFigures::paused);
  add({"ovid_entities", "Entities of the shard"}, &GroupFigures::entities, true);
  add({"ovid_entity_timers", "Pending timers of the shard's entities"}, &GroupFigures::timers,
      true);
  add({"ovid_timer_lag_seconds", "How long the earliest pending timer has been overdue"},
      &GroupFigures::timer_lag_s, true);
  add({"ovid_open_tasks", "Tasks without a result, including the parked ones"},
      &GroupFigures::tasks, true);
  add({"ovid_oldest_task_seconds", "Age of the oldest open task"}, &GroupFigures::oldest_task_s,
      true);
  add({"ovid_parked_events", "Events whose handler has failed, and parked tasks"},
      &GroupFigures::parked, true);
  add({"ovid_backlog_bytes", "Size of the unacknowledged sends and the open tasks"},
      &GroupFigures::backlog_bytes, true);
  add({"ovid_limits_reached", "Capacities of the application that the shard has reached"},
      &GroupFigures::limits_reached, true);
  add({"ovid_leader_changes_total", "Leader changes that the replica has seen",
       MetricType::Counter},
      &GroupFigures::leader_changes);
  add({"ovid_commit_seconds",
       "Time from proposing a batch to applying it, on the leader",
       MetricType::Histogram,
       {},
       GroupFigures::kCommitBounds},
      [](const GroupFigures& group) { return seconds(group.commit_time); });
  add_capacities(families);
}

std::vector<Family> Metrics::families() const {
  std::vector<Family> families;
  for (const OfNode& each : of_nodes()) {
    Family& family = families.emplace_back(Family{each.name, each.help, each.type});
    for (const auto& [id, node] : nodes_)
      if (node.own) put(family, {id, std::nullopt, {}, each.value(*node.own)});
  }
  for (const OfLink& each : of_links()) {
    Family& family = families.emplace_back(Family{each.name, each.help, each.type});
    for (const auto& [id, node] : nodes_)
      for (const auto& [peer, link] : node.links)
        put(family, {id, peer, {}, each.value(link)}, each.adds_up);
  }
  families.push_back(ended_sessions());
  families.push_back(detections());
  add_certificates(families);
  if (!names_.empty()) add_groups(families);
  return families;
}

}  // namespace ovid::feed
