#include "replication/cluster/box/peers.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/shown.hpp"
#include "replication/cluster/box/delta.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kFragmentBytes = agent::kContentsBytesMax - 64;

/// How a box's report differs from its previous one.
struct ReportChanges {
  ReportChanges(Report before, Report now) : header(std::move(now)) {
    const auto earlier = std::exchange(before.replicas, {});
    const auto replicas = std::exchange(header.replicas, {});
    before.drained = header.drained;  // Only the controller needs it.
    has_news = before != header;
    header.partial = true;
    has_removal = std::ranges::any_of(
        earlier, [&](const auto& each) { return !replicas.contains(each.first); });
    for (const auto& [group, status] : replicas) {
      const auto old = earlier.find(group);
      if (old != earlier.end() && old->second == status) continue;
      changed.insert(group);
      if (old == earlier.end() || !is_mere_progress(old->second, status)) for_all.insert(group);
    }
  }

  Report header;             // A partial report without replicas.
  bool has_news = false;     // Every peer needs the header.
  bool has_removal = false;  // Only a whole report can say that a replica is gone.
  std::set<GroupId> changed;
  std::set<GroupId> for_all;
};

}  // namespace

void Peers::down(BoxNumber peer) {
  sessions_.erase(peer);
  reports_.erase(peer);
}

bool Peers::is_member(BoxNumber peer, const Report& report) const {
  const auto listed = box_.latest.spec.boxes.find(report.box);
  return listed != box_.latest.spec.boxes.end() && listed->second == peer &&
         (report.grid == 0 || box_.latest.grid == 0 || report.grid == box_.latest.grid);
}

bool Peers::is_compatible(BoxNumber peer, const Message& message) {
  if (!sessions_.contains(peer)) return false;
  Session& session = sessions_.at(peer);
  const auto* report = std::get_if<Report>(&message);  // the first message of every session
  if (!report || session.incompatible) return !session.incompatible;
  if (box_.latest.grid == 0 || report->grid == box_.latest.grid)
    require_level("the grid", report->level, box_.settings.levels);
  const std::string why = incompatibility("it", report->levels);
  if (why.empty()) return true;
  session.incompatible = true;
  box_.perform(
      agent::Note{base::Severity::Error, "ignoring box " + base::shown(report->box) + ": " + why});
  return false;
}

void Peers::hear(BoxNumber peer, Report report) {
  std::optional<Report>& known = sessions_.at(peer).report;
  if (report.grid != 0 && box_.latest.grid != 0 && report.grid != box_.latest.grid &&
      (!known || known->grid != report.grid))
    box_.perform(agent::Note{
        base::Severity::Error,
        "ignoring box " + base::shown(report.box) +
            ": its data belongs to another grid; check the data directories of both boxes"});
  if (is_member(peer, report)) {
    reports_[peer] = report;
    if (report.levels.max < box_.latest.level)
      too_old_[report.box] = report.release;
    else
      too_old_.erase(report.box);
  } else {
    reports_.erase(peer);
  }
  known = std::move(report);
}

void Peers::review() {
  for (const auto& [peer, session] : sessions_)
    if (session.report) hear(peer, *session.report);
}

std::optional<std::string> Peers::join(BoxNumber peer, const Fragment& fragment) {
  std::string& joined = sessions_.at(peer).fragments;
  joined += fragment.bytes;
  return fragment.last ? std::optional(std::exchange(joined, {})) : std::nullopt;
}

const std::string* Peers::expand(BoxNumber peer, const LayoutDelta& delta) {
  std::string& text = sessions_.at(peer).received_base;
  text = apply_delta(text, delta.splices).value_or("");
  const bool is_intact = text.starts_with(Configure::kName) && base::text_hash(text) == delta.hash;
  return is_intact ? &text : nullptr;
}

void Peers::post(BoxNumber peer, std::string message) {
  const auto session = sessions_.find(peer);
  if (session == sessions_.end() || session->second.incompatible) return;
  if (!session->second.greeted) {
    // A peer whose report came in the turn of its connection is up, and senders rely on that.
    if (!box_.up.contains(peer) || !box_.up.contains(box_.self)) return;
    session->second.greeted = true;
    post(peer, tagged(box_.up.at(box_.self)));
  }
  std::vector<std::string>& unsent = session->second.unsent;
  if (message.size() <= kFragmentBytes) return unsent.push_back(std::move(message));
  for (std::size_t at = 0; at < message.size(); at += kFragmentBytes)
    unsent.push_back(tagged(Fragment{at + kFragmentBytes >= message.size(),
                                     std::string_view(message).substr(at, kFragmentBytes)}));
}

void Peers::flush() {
  for (auto& [peer, session] : sessions_)
    for (const std::string& message : std::exchange(session.unsent, {})) send_(peer, message);
}

void Peers::complete(BoxNumber peer, Report& report) {
  std::map<GroupId, ReplicaStatus>& known = sessions_.at(peer).replicas;
  if (std::exchange(report.partial, false)) report.replicas.merge(known);
  known = report.replicas;
}

/// Below kDeltaLevel, an operator's command may take the counters of all boxes from any one.
bool Peers::gets_all_progress(BoxNumber peer, const Session& session) const {
  return session.wants_progress || box_.latest.level < agent::kDeltaLevel ||
         may_control_change(box_.latest, peer);
}

void Peers::publish(const Report& own) {
  const ReportChanges changes(std::exchange(reports_[box_.self], own), own);
  std::map<std::vector<GroupId>, std::string> updates;  // Most peers get the same one.
  for (auto& [peer, session] : sessions_) {
    const bool gets_all = gets_all_progress(peer, session);
    session.wants_progress = false;
    if (!std::exchange(session.greeted, true) || changes.has_removal) {
      session.withheld.clear();
      session.drained_sent = own.drained;
      post(peer, tagged(own));
      continue;
    }
    session.withheld.insert(changes.changed.begin(), changes.changed.end());
    std::vector<GroupId> due;
    for (const GroupId group : session.withheld)
      if (gets_all || changes.for_all.contains(group) || needs_progress(box_.latest, peer, group))
        due.push_back(group);
    if (due.empty() && !changes.has_news && (!gets_all || session.drained_sent == own.drained))
      continue;
    std::string& text = updates[due];
    if (text.empty()) {
      Report update = changes.header;
      for (const GroupId group : due) update.replicas[group] = own.replicas.at(group);
      text = tagged(update);
    }
    for (const GroupId group : due) session.withheld.erase(group);
    session.drained_sent = own.drained;
    post(peer, text);
  }
}

void Peers::spread_layout() {
  const Layout& layout = box_.latest;
  std::shared_ptr<const std::string> text;
  std::map<Version, std::string> deltas;  // by the version that they build on
  for (auto& [peer, session] : sessions_) {
    if (!session.greeted || !session.report ||
        std::max(session.report->version, session.layout_sent) >= layout.version)
      continue;
    if (session.report->grid != layout.grid && !box_.up.contains(peer)) continue;
    if (!text) text = std::make_shared<const std::string>(tagged(Configure{layout}));
    const Version before = std::exchange(session.layout_sent, layout.version);
    if (session.report->levels.max < agent::kDeltaLevel ||
        box_.settings.levels.max < agent::kDeltaLevel) {
      post(peer, *text);
      continue;
    }
    const auto earlier = std::exchange(session.sent_base, text);
    std::string& delta = deltas[earlier ? before : 0];
    if (delta.empty())
      delta = tagged(LayoutDelta{layout.version, base::text_hash(*text),
                                 delta_between(earlier ? *earlier : std::string_view(), *text)});
    post(peer, delta);
  }
}

std::string Peers::founding_obstacle(std::uint64_t fingerprint) const {
  for (const auto& [peer, session] : sessions_)
    if (session.report && session.report->grid != 0)
      return "the grid exists; waiting to be admitted by `ovid apply`";
  std::vector<std::string> absent;
  for (const auto& [name, number] : box_.latest.spec.boxes) {
    const auto report = box_.up.find(number);
    if (report == box_.up.end() || report->second.box != name)
      absent.push_back(name);
    else if (report->second.fingerprint != fingerprint)
      return "cannot found the grid: the file of box " + name + " has other boxes or agents";
  }
  if (absent.empty()) return {};
  return fmt::format("waiting for {} {} to found or join the grid",
                     absent.size() == 1 ? "box" : "boxes", fmt::join(absent, ", "));
}

}  // namespace ovid::cluster
