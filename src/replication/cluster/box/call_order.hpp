#pragma once

// Keeps the calls of one client in order, by limiting which of them are forwarded together.
//
// A shard that redirects a call for one slot also redirects the later ones of the same layout that
// touch this slot. So order is kept if calls use a new layout only once all earlier ones are back,
// and if none follows a call for several slots that may be redirected (RoutedCall::exclusive).
// Reads bypass the log, so they are never forwarded together with writes.

#include "core/base/check.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::cluster {

/// Counts the client's calls in the state Forwarded.
class CallOrder {
 public:
  bool has_reads() const { return reads_ > 0; }
  bool has_writes() const { return writes_ > 0; }
  /// The layout that has routed them.
  Version routed() const { return routed_; }
  /// Whether some were routed by another layout, so that no further call may go.
  bool is_behind(Version latest) const { return reads_ + writes_ > 0 && routed_ != latest; }

  void add(bool as_read, Version layout) {
    base::check(!is_behind(layout), "the open calls of a client share one layout");
    ++(as_read ? reads_ : writes_);
    base::check(reads_ == 0 || writes_ == 0, "reads and writes do not overtake");
    routed_ = layout;
  }
  void remove(bool as_read) {
    --(as_read ? reads_ : writes_);
    base::check(reads_ >= 0 && writes_ >= 0, "a forwarded call comes back once");
  }

 private:
  int reads_ = 0;
  int writes_ = 0;
  Version routed_ = 0;
};

}  // namespace ovid::cluster
