#pragma once
// A store that works while the loop goes on, on a thread of its own, and wakes the loop when it has
// something to report.

#include "core/node/node.hpp"
#include "core/node/store.hpp"

namespace ovid::net {

/// Called on the loop's thread only.
class ReportingStore : public node::Store {
 public:
  /// Readable (POLLIN) as long as give_stored() has something to report. The loop polls it.
  virtual int descriptor() const = 0;
  /// Gives node::Stored or node::StoreFailed to the node, through Node::take; false if there is no
  /// news. Called twice in every turn: it must cost nothing then.
  virtual bool give_stored(node::Node& to) = 0;
};

}  // namespace ovid::net
