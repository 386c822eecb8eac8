#include "analysis/view/causes.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include "core/base/match.hpp"

namespace ovid::view {
namespace {

/// Records first .. end - 1 of a session, and the event that tells of them.
struct Range {
  std::uint64_t first;
  std::uint64_t end;
  EventNumber event;
};
/// Ascending, and no record is in two of them.
using Ranges = std::vector<Range>;

/// What became of the records that one side of a session has sent.
struct Direction {
  Ranges offered;
  Ranges sent;
  Ranges delivered;
  Ranges acknowledged;
};

/// Adds the records up to `end` - 1 that are not there yet; false if there are none.
bool add(Ranges& ranges, std::uint64_t first, std::uint64_t end, EventNumber event) {
  if (!ranges.empty()) first = std::max(first, ranges.back().end);
  if (first >= end) return false;
  ranges.push_back({first, end, event});
  return true;
}

/// The range with that record; null if there is none.
const Range* find(const Ranges& ranges, std::uint64_t record) {
  const auto next =
      std::upper_bound(ranges.begin(), ranges.end(), record,
                       [](std::uint64_t x, const Range& range) { return x < range.end; });
  return next != ranges.end() && next->first <= record ? &*next : nullptr;
}

/// Which part of a session's name is this node's depends on the node: the sender's stands first.
using SessionName = std::pair<std::uint64_t, std::uint64_t>;

class Finder {
 public:
  Causes find_all(const Run& run) {
    for (const Process& process : run.processes) read(process);
    for (const auto& [name, direction] : directions_) connect(direction);
    for (const auto& [effect, epoch] : began_) {
      const auto drawn = drawn_.find(epoch);
      if (drawn != drawn_.end())
        link(drawn->second, effect);
      else if (!drawn_.empty())
        found_.lost.push_back(effect);
    }
    std::sort(found_.lost.begin(), found_.lost.end());
    std::sort(found_.all.begin(), found_.all.end(), [](const Cause& a, const Cause& b) {
      return std::pair(a.effect, a.cause) < std::pair(b.effect, b.cause);
    });
    return std::move(found_);
  }

 private:
  /// A process's session with a peer. Its name is known from its beginning or from its end.
  struct Side {
    std::uint64_t mine = 0;
    std::uint64_t theirs = 0;
    Direction out;
    Ranges in;
  };

  void link(EventNumber cause, EventNumber effect) { found_.all.push_back({cause, effect}); }

  void read(const Process& process) {
    act_.reset();
    for (const Told& each : process.events) {
      if (const auto* event = std::get_if<observe::Event>(&each.what))
        std::visit([this](const auto& e) { see(e); }, *event);
      ++at_;
    }
    for (auto& [peer, side] : sides_) close(side);
    sides_.clear();
  }

  template <typename E>
  void see(const E&) {
    act_.reset();
  }
  void see(const observe::AgentNote&) {}
  void see(const observe::LineRead&) { act_ = Act{at_, std::nullopt}; }
  void see(const observe::EpochDrawn& e) { drawn_.emplace(e.mine.value, at_); }

  void see(const observe::SessionBegan& e) {
    Side& side = sides_[e.peer];
    close(side);  // its end was not recorded
    side.mine = e.mine.value;
    side.theirs = e.theirs.value;
    began_.emplace_back(at_, e.theirs.value);
  }
  void see(const observe::SessionEnded& e) {
    Side& side = sides_[e.peer];
    side.mine = e.mine.value;
    side.theirs = e.theirs.value;
    close(side);
  }

  /// Offers in a row, to peers in ascending order, are one broadcast.
  void see(const observe::RecordsOffered& e) {
    if (act_ && (!act_->last || *act_->last < e.peer))
      link(act_->begin, at_);
    else
      act_ = Act{at_, std::nullopt};
    act_->last = e.peer;
    add(sides_[e.peer].out.offered, e.first, e.first + e.count, at_);
  }
  void see(const observe::RecordsSent& e) {
    Ranges& sent = sides_[e.peer].out.sent;
    if (add(sent, e.first, e.first + e.count, at_)) return;
    if (const Range* before = find(sent, e.first)) link(before->event, at_);  // sent again
  }
  void see(const observe::RecordsDelivered& e) {
    act_.reset();
    add(sides_[e.peer].in, e.first, e.first + e.count, at_);
  }
  void see(const observe::RecordsAcknowledged& e) {
    add(sides_[e.peer].out.acknowledged, 1, e.last + 1, at_);
  }
  /// Told just after the records were.
  void see(const observe::RecordText& e) {
    const Side& side = sides_[e.peer];
    if (const Range* told = find(e.arrived ? side.in : side.out.offered, e.number))
      link(told->event, at_);
  }

  /// Hands over what is known of a session, and begins anew.
  void close(Side& side) {
    const bool named = side.mine != 0 && side.theirs != 0;
    // Without a name, the other side cannot be found: everything from there counts as lost.
    const SessionName own =
        named ? SessionName(side.mine, side.theirs) : SessionName(0, ++unnamed_);
    const SessionName other =
        named ? SessionName(side.theirs, side.mine) : SessionName(0, ++unnamed_);
    Direction& out = directions_[own];
    out.offered = std::move(side.out.offered);
    out.sent = std::move(side.out.sent);
    out.acknowledged = std::move(side.out.acknowledged);
    directions_[other].delivered = std::move(side.in);
    side = {};
  }

  void connect(const Direction& records) {
    connect(records.offered, records.sent, {}, nullptr);
    // A node that is killed while it sends may have told only that the records were offered.
    connect(records.sent, records.delivered, records.offered, &found_.lost);
    connect(records.delivered, records.acknowledged, {}, &found_.lost);
  }

  /// Events of the same records. One whose last record has no cause, nor one of the `earlier` ones,
  /// is added to `lost`.
  void connect(const Ranges& causes, const Ranges& effects, const Ranges& earlier,
               std::vector<EventNumber>* lost) {
    auto cause = causes.begin();
    for (const Range& effect : effects) {
      while (cause != causes.end() && cause->end <= effect.first) ++cause;
      auto each = cause;
      for (; each != causes.end() && each->first < effect.end; ++each)
        link(each->event, effect.event);
      if (!lost || (each != cause && std::prev(each)->end >= effect.end)) continue;
      if (const Range* before = find(earlier, effect.end - 1))
        link(before->event, effect.event);
      else
        lost->push_back(effect.event);
    }
  }

  /// What a client's line or the first record of a broadcast has begun.
  struct Act {
    EventNumber begin;
    std::optional<base::NodeId> last;  // peer
  };

  EventNumber at_ = 0;
  std::optional<Act> act_;
  std::map<base::NodeId, Side> sides_;  // of the present process, by peer
  std::map<SessionName, Direction> directions_;
  std::uint64_t unnamed_ = 0;
  std::map<std::uint64_t, EventNumber> drawn_;                // by epoch
  std::vector<std::pair<EventNumber, std::uint64_t>> began_;  // with the peer's epoch
  Causes found_;
};

}  // namespace

std::span<const Cause> Causes::of(EventNumber effect) const {
  const auto [begin, end] =
      std::equal_range(all.begin(), all.end(), Cause{0, effect},
                       [](const Cause& a, const Cause& b) { return a.effect < b.effect; });
  return {begin, end};
}

Causes causes_of(const Run& run) {
  return Finder().find_all(run);
}

}  // namespace ovid::view
