#include "core/observe/chronicle.hpp"

#include <algorithm>
#include <cstddef>

namespace ovid::observe {

void Chronicle::give(Sink& sink, Kinds kinds, Kinds counted) {
  const auto found = std::find_if(subscriptions_.begin(), subscriptions_.end(),
                                  [&](const Subscription& each) { return each.sink == &sink; });
  const bool hears = (kinds | counted) != Kinds();
  if (found == subscriptions_.end() && hears)
    subscriptions_.push_back({&sink, kinds, counted});
  else if (hears)
    *found = {&sink, kinds, counted};  // in its place: the sink may be taking an event
  else if (found != subscriptions_.end())
    subscriptions_.erase(found);
  const Kinds before = heard_;
  wanted_ = heard_ = {};
  for (const Subscription& each : subscriptions_) {
    wanted_ = wanted_ | each.kinds;
    heard_ = heard_ | each.kinds | each.counted;
  }
  leave_gaps(before - heard_);
  stream_.give(*this, heard_);
}

void Chronicle::leave_gaps(Kinds kinds) {
  [&]<std::size_t... Index>(std::index_sequence<Index...>) {
    ((counts_[Index] += kinds.has<std::variant_alternative_t<Index, Event>>() ? 1 : 0), ...);
  }
  (std::make_index_sequence<std::variant_size_v<Event>>());
}

void Chronicle::read(const Event& event) {
  const std::uint64_t seq = ++counts_[event.index()];
  if (!wanted_.has(event)) return;
  const Moment now = clock_();
  const Stamp stamp{seq, now.at, now.wall};
  for (const Subscription& each : subscriptions_)
    if (each.kinds.has(event)) each.sink->take(stamp, event);
}

}  // namespace ovid::observe
