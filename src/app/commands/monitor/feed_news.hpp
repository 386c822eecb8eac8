#pragma once
// Tells people, on standard error, which nodes a command has found and lost.

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "analysis/feed/told.hpp"
#include "app/commands/monitor/feed_choice.hpp"
#include "ovid/base/ids.hpp"
#include "platform/zeromq/feed_listener.hpp"

namespace ovid::app {

class FeedNews {
 public:
  explicit FeedNews(const FeedChoice& choice);

  /// Decodes an event, and learns the names in it.
  std::optional<feed::Told> read(const std::string& object);
  const observe::Names& names() const { return names_; }
  /// The id in the events of a feed that was lost. In a service that has been changed, it may
  /// differ from the rank of the box in the file.
  std::optional<base::NodeId> lost(const net::FeedListener::Change& change) const;
  /// "box a: no feed: connection refused"
  std::string describe(const net::FeedListener::Change& change) const;
  void tell(const net::FeedListener::Change& change);
  /// Whether there was any node.
  bool found() const { return !seen_.empty(); }

 private:
  const bool all_exist_;  ///< without a list of nodes, some of them may not
  std::size_t missing_;   ///< nodes of which nothing is known yet
  std::set<base::NodeId> seen_;
  observe::Names names_;
  std::map<std::string, base::NodeId> ids_;
};

/// Throws CannotStart if the service uses keys and none can be read. Unless boxes were
/// chosen, the listener follows the service as boxes are added and removed.
net::FeedListener listen_to(zmq::context_t& context, const FeedChoice& choice,
                            const std::vector<std::string>& subscriptions);

}  // namespace ovid::app
