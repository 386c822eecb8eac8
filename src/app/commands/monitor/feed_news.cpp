#include "app/commands/monitor/feed_news.hpp"

#include <fmt/format.h>

#include "app/cli/results.hpp"

namespace ovid::app {

void FeedNews::tell(const net::FeedListener::Change& change) {
  if (change.there) seen_.insert(change.node);
  if (!change.there && !all_exist_ && !seen_.contains(change.node)) {
    if (--missing_ == 0 && seen_.empty())
      print_error("ovid: no event feed found; waiting for a node\n");
    return;
  }
  print_error(fmt::format("ovid: node {}: {}\n", change.node.value,
                          change.there ? "listening" : "no feed; waiting for it"));
}

}  // namespace ovid::app
