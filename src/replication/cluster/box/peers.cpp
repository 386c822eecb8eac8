#include "replication/cluster/box/peers.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/shown.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kFragmentBytes = agent::kContentsBytesMax - 64;

/// Leaves out the unchanged replicas, so that a change costs only the groups that it touches.
Report changes_since(const Report& before, Report now) {
  now.partial = std::ranges::all_of(
      before.replicas, [&](const auto& each) { return now.replicas.contains(each.first); });
  std::erase_if(now.replicas, [&](const auto& each) {
    const auto old = before.replicas.find(each.first);
    return now.partial && old != before.replicas.end() && old->second == each.second;
  });
  return now;
}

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

void Peers::publish(const Report& own) {
  Report& published = reports_[box_.self];
  std::string update;
  if (published != own) {
    update = tagged(changes_since(published, own));
    published = own;
  }
  for (auto& [peer, session] : sessions_) {
    if (!std::exchange(session.greeted, true))
      post(peer, tagged(own));
    else if (!update.empty())
      post(peer, update);
  }
}

void Peers::spread_layout() {
  const Layout& layout = box_.latest;
  std::string text;
  for (auto& [peer, session] : sessions_) {
    if (!session.greeted || !session.report ||
        std::max(session.report->version, session.layout_sent) >= layout.version)
      continue;
    if (session.report->grid != layout.grid && !box_.up.contains(peer)) continue;
    if (text.empty()) text = tagged(Configure{layout});
    session.layout_sent = layout.version;
    post(peer, text);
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
