#include "story.hpp"

#include <algorithm>

namespace ovid::test {
namespace {

base::NodeId id(int node) {
  return {static_cast<std::uint16_t>(node)};
}

}  // namespace

void Story::start(int node, base::Duration at) {
  processes_[node].emplace_back();
  tell(node, at, observe::IncarnationDrawn{{random()}});
}

void Story::meet(int a, int b, base::Duration at) {
  const base::Epoch epochs[] = {{random()}, {random()}};
  tell(a, at, observe::EpochDrawn{id(b), epochs[0]});
  tell(b, at, observe::EpochDrawn{id(a), epochs[1]});
  const base::Duration answered = at + std::chrono::milliseconds(1);
  tell(a, answered, observe::SessionBegan{id(b), {1}, epochs[0], epochs[1]});
  tell(b, answered, observe::SessionBegan{id(a), {1}, epochs[1], epochs[0]});
  sessions_[{a, b}] = {epochs[0], epochs[1]};
  sessions_[{b, a}] = {epochs[1], epochs[0]};
}

void Story::tell(int node, base::Duration at, observe::Event event) {
  processes_[node].back().events.emplace_back(at, std::move(event));
}

void Story::broadcast(int node, base::Duration at, const std::string& text, base::Duration time) {
  tell(node, at, observe::LineRead{{1}, "broadcast " + text});
  std::vector<std::pair<int, std::uint64_t>> sent;
  for (auto& [ends, session] : sessions_) {
    if (ends.first != node) continue;
    sent.emplace_back(ends.second, ++session.offered);
    tell(node, at, observe::RecordsOffered{id(ends.second), session.offered, 1});
  }
  base::Duration takes{};
  for (const auto& [peer, record] : sent) {
    takes += time;
    const base::Duration arrives = at + trip(takes);
    tell(node, at, observe::RecordsSent{id(peer), record, 1, text.size(), record});
    tell(peer, arrives, observe::RecordsDelivered{id(node), record, 1, record});
    tell(peer, arrives, observe::RecordText{id(node), record, true, text});
    tell(node, arrives + trip(takes), observe::RecordsAcknowledged{id(peer), record, record});
  }
}

void Story::crash(int node, base::Duration at) {
  processes_[node].back().crashed = true;
  for (auto each = sessions_.begin(); each != sessions_.end();) {
    const auto [from, to] = each->first;
    if (to == node) {
      at += std::chrono::milliseconds(1);
      observe::SessionEnded ended{id(node), {1}, each->second.mine, each->second.theirs};
      ended.cause = base::EndCause::Refused;
      tell(from, at, ended);
    }
    each = from == node || to == node ? sessions_.erase(each) : std::next(each);
  }
}

void Story::stop(int node, base::Duration at) {
  tell(node, at, observe::SignalEndsNode{"SIGTERM", ""});
}

view::Run Story::run() const {
  view::Run run;
  for (const auto& [node, processes] : processes_)
    for (Process process : processes) {
      std::stable_sort(process.events.begin(), process.events.end(),
                       [](const auto& a, const auto& b) { return a.first < b.first; });
      view::Process& told = run.processes.emplace_back(view::Process{id(node), {}});
      std::map<std::size_t, std::uint64_t> seen;  // by kind
      const auto skew = skews_.find(node);
      const auto begin =
          observe::WallTime() + (skew == skews_.end() ? base::Duration() : skew->second);
      for (auto& [at, event] : process.events) {
        const observe::Stamp stamp{++seen[event.index()], base::Time() + at, begin + at};
        told.events.push_back({stamp, std::move(event)});
      }
      if (process.crashed) told.events.push_back({told.events.back().stamp, view::Crashed{}});
    }
  return run;
}

}  // namespace ovid::test
