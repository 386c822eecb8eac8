#include "analysis/view/sequence.hpp"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "analysis/view/sequence_figure.hpp"
#include "core/base/check.hpp"
#include "core/base/counted.hpp"

namespace ovid::view {
namespace {

using AgentKind = observe::AgentEvent::Kind;

auto natural_order(const std::string& name) {
  const std::size_t digits = name.find_last_not_of("0123456789") + 1;
  return std::tuple(name.substr(0, digits), name.size(), name);
}

/// Makes the rows of a whole run.
class SequenceBuilder {
 public:
  using Event = Sequence::Event;

  SequenceBuilder(std::span<const Event> events, Sequence& sequence) : sequence_(sequence) {
    add_lifelines(events);
    for (std::size_t at = 0; at < events.size();) {
      const Event& event = events[at];
      const std::size_t first = ++at;
      while (at < events.size() && events[at].is_consequence()) ++at;
      add(event, events.subspan(first, at - first));
    }
    for (const auto& [id, sends] : in_flight_)
      for (const Sent& each : sends) give_up(each, false);
    for (Sequence::Row& row : sequence_.rows)
      std::ranges::sort(row.undelivered, {}, &Sequence::Undelivered::send);
  }

 private:
  struct Sent {
    const Event* send;
    std::uint32_t row;
  };

  void add_lifelines(std::span<const Event> events) {
    std::set<std::string> names;
    for (const Event& event : events) {
      if (event.kind <= AgentKind::Crash) names.insert(event.agent);
      if (event.kind == AgentKind::Deliver) names.insert(event.peer);
    }
    for (const Event& event : events) {
      const auto shard = names.lower_bound(event.peer + "/");
      if (event.kind == AgentKind::Send &&
          (shard == names.end() || !shard->starts_with(event.peer + "/")))
        names.insert(event.peer);
    }
    for (const std::string& name : names) sequence_.lifelines.push_back({name});
    std::ranges::sort(sequence_.lifelines, {},
                      [](const Sequence::Lifeline& each) { return natural_order(each.name); });
    for (std::size_t i = 0; i < names.size(); ++i) places_[sequence_.lifelines[i].name] = i;
  }

  /// That of the first shard, for the name of a sharded agent.
  std::size_t lifeline(const std::string& name) const {
    auto found = places_.find(name);
    if (found == places_.end()) found = places_.lower_bound(name + "/");
    return found == places_.end() ? 0 : found->second;
  }

  std::optional<Sent> take_send(std::uint64_t id, bool latest = false) {
    const auto found = in_flight_.find(id);
    if (found == in_flight_.end()) return std::nullopt;
    const auto taken = latest ? found->second.end() - 1 : found->second.begin();
    const Sent sent = *taken;
    found->second.erase(taken);
    if (found->second.empty()) in_flight_.erase(found);
    return sent;
  }

  void give_up(const Sent& sent, bool is_lost) {
    sequence_.rows[sent.row].undelivered.push_back({sent.send, lifeline(sent.send->peer), is_lost});
  }

  void add(const Event& event, std::span<const Event> consequences) {
    if (event.kind == AgentKind::Lose) {
      if (const auto sent = take_send(event.id, true)) give_up(*sent, true);
      return;
    }
    if (event.kind > AgentKind::Violation || event.is_consequence()) return;
    Sequence::Row row{&event, lifeline(event.agent), consequences};
    if (event.kind == AgentKind::Deliver) {
      row.sender = lifeline(event.peer);
      const auto sent = take_send(event.id);
      if (sent) delivered_[event.id] = sent->row;
      if (delivered_.contains(event.id)) row.sent_in = delivered_.at(event.id);
      row.is_repeated = row.sent_in && !sent;
    }
    if (event.kind == AgentKind::Start) {
      sequence_.lifelines[row.lifeline].boxes = event.peer;
      row.is_repeated = !started_.insert(event.agent).second;
    }
    for (const Event& each : consequences)
      if (each.kind == AgentKind::Send)
        in_flight_[each.id].push_back({&each, static_cast<std::uint32_t>(sequence_.rows.size())});
    sequence_.rows.push_back(std::move(row));
  }

  Sequence& sequence_;
  std::map<std::string, std::size_t> places_;
  std::map<std::uint64_t, std::deque<Sent>> in_flight_;
  std::map<std::uint64_t, std::uint32_t> delivered_;  // by id: the row of the latest send
  std::set<std::string> started_;
};

bool is_first_start(const Sequence::Row& row) {
  return row.event->kind == AgentKind::Start && !row.is_repeated;
}

/// Whether the lifeline's head says all about it.
bool is_implied(const Sequence::Row& row) {
  return is_first_start(row) && std::ranges::all_of(row.consequences, [](const auto& each) {
           return each.kind == AgentKind::Change;
         });
}

/// A field such as `log` and its items such as `log[0]` replace each other.
void set_field(std::map<std::string, std::string>& fields, const std::string& name,
               const std::string& value) {
  fields.erase(name.substr(0, name.find('[')));
  fields.erase(fields.lower_bound(name + "["), fields.lower_bound(name + "\\"));  // '[' + 1
  fields[name] = value;
  if (value == "(removed)") fields.erase(name);
}

/// For the rows [first, end).
void add_fields(Sequence& sequence, std::size_t first, std::size_t end) {
  std::vector<std::map<std::string, std::string>> fields(sequence.lifelines.size());
  std::set<std::pair<std::size_t, std::string>> changed;
  for (std::size_t i = 0; i < end; ++i) {
    const Sequence::Row& row = sequence.rows[i];
    for (const observe::AgentEvent& each : row.consequences) {
      if (each.kind != AgentKind::Change || row.lifeline >= fields.size()) continue;
      const std::string before = std::exchange(fields[row.lifeline][each.peer], each.text);
      Sequence::Lifeline& lifeline = sequence.lifelines[row.lifeline];
      if (i < first || is_first_start(row)) continue;
      if (changed.emplace(row.lifeline, each.peer).second && !before.empty())
        lifeline.first[each.peer] = before;
      set_field(lifeline.last, each.peer, each.text);
    }
  }
}

}  // namespace

Sequence::Sequence(std::span<const Event> events, const Window& window, std::size_t rows_max) {
  const SequenceBuilder builder(events, *this);
  const auto time = [&](std::size_t row) { return rows[row].event->at.value_or(base::Duration()); };
  std::size_t first = 0;
  std::size_t end = rows.size();
  while (first < end && time(first) < window.from) ++first;
  while (first < end && time(end - 1) > window.to) --end;
  if (end - first > rows_max) {
    remarks.push_back(fmt::format("{} not shown; select others with --window.",
                                  base::counted(end - first - rows_max, "earlier step")));
    first = end - rows_max;
  }
  add_fields(*this, first, end);
  std::vector<std::optional<std::uint32_t>> kept_as(end);
  std::vector<Row> kept;
  for (std::size_t i = first; i < end; ++i) {
    if (is_implied(rows[i])) continue;
    if (rows[i].sent_in) rows[i].sent_in = kept_as[*rows[i].sent_in];
    kept_as[i] = static_cast<std::uint32_t>(kept.size());
    kept.push_back(std::move(rows[i]));
  }
  rows = std::move(kept);
}

std::string figure_of(const Sequence& sequence) {
  return draw_sequence(sequence);
}

std::string page_of(const Sequence& sequence) {
  constexpr std::string_view kPlace = "<main>";
  const std::size_t at = kSequencePage.find(kPlace);
  base::check(at != std::string_view::npos, "the page has a place for its diagram");
  return std::string(kSequencePage).insert(at + kPlace.size(), figure_of(sequence));
}

}  // namespace ovid::view
