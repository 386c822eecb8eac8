#pragma once
// Tells people, on standard error, which nodes a command has found and lost.

#include <cstddef>
#include <set>

#include "app/commands/monitor/feed_choice.hpp"
#include "drivers/net/feed_listener.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::app {

class FeedNews {
 public:
  explicit FeedNews(const FeedChoice& choice)
      : all_exist_(!choice.ids.empty()), missing_(choice.endpoints().size()) {}

  void tell(const net::FeedListener::Change& change);
  /// Whether there was any node.
  bool found() const { return !seen_.empty(); }

 private:
  const bool all_exist_;  ///< without a list of nodes, some of them may not
  std::size_t missing_;   ///< nodes of which nothing is known yet
  std::set<base::NodeId> seen_;
};

}  // namespace ovid::app
