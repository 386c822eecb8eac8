#pragma once
// Which event has led to which. A record is sent after it was offered, delivered after it was sent,
// and acknowledged after it was delivered; a session begins after the peer has drawn the epoch that
// names it. Nothing here trusts a clock: sessions and numbers of records decide. Pictures, exports
// and checks all use this.

#include <span>
#include <vector>

#include "analysis/view/run.hpp"

namespace ovid::view {

struct Cause {
  EventNumber cause;
  EventNumber effect;
  bool operator==(const Cause&) const = default;
};

struct Causes {
  /// By effect, ascending. An effect may have several causes: records that were sent one by one can
  /// be delivered together.
  std::vector<Cause> all;
  /// Events with a cause in another process that was not recorded, ascending.
  std::vector<EventNumber> lost;

  std::span<const Cause> of(EventNumber effect) const;
};

/// Of a record that was sent several times, the first sending is the cause: it came before the
/// delivery in any case. The records of a broadcast depend on the first of them, and this on the
/// client's line before it, if there was one.
Causes causes_of(const Run& run);

}  // namespace ovid::view
