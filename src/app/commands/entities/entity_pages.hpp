#pragma once

// Takes a request through the shards of an application. Each reply is a page, which names the
// cursor for the next request.

#include <functional>
#include <optional>
#include <string>

#include "agents/entities/requests.hpp"
#include "replication/cluster/layout/calls.hpp"

namespace ovid::app {

struct PageError {
  std::string text;
  /// The reply of a shard, if it has sent one and so has changed nothing.
  std::optional<entities::Status> rejection{};
};

/// Gets the text of a request and the partition to which it goes, and calls the application.
using CallShard = std::function<cluster::Result(const std::string&, entities::Partition)>;

/// Repeats a Visit from its cursor on, until the pages end or `take` returns false.
std::optional<PageError> walk_pages(entities::Visit visit, const CallShard& call,
                                    const std::function<bool(entities::Page&)>& take);

}  // namespace ovid::app
