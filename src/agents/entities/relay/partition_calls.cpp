#include "agents/entities/relay/partition_calls.hpp"

#include <utility>

#include "core/base/check.hpp"

namespace ovid::entities {

PartitionCalls::~PartitionCalls() {
  for (const auto& [key, connection] : connections_) calls_.disconnect(connection.client);
}

void PartitionCalls::call(const Request& request, OnReply on_reply) {
  const auto queue = static_cast<cluster::BackgroundQueue>(request.index());
  const auto [place, is_new] = connections_.try_emplace({partition_of(request), queue});
  Connection& connection = place->second;
  const auto on_result = [&connection](const cluster::Result& result) {
    base::check(!connection.waiting.empty(), "each request has one result");
    const OnReply first = std::move(connection.waiting.front());
    connection.waiting.pop_front();
    const auto reply =
        result.outcome == cluster::Outcome::Replied ? parse_reply(result.text) : std::nullopt;
    first(reply && reply->status == Status::Ok ? std::optional(reply->text) : std::nullopt);
  };
  if (is_new) connection.client = calls_.connect_background(agent_, on_result, queue);
  connection.waiting.push_back(std::move(on_reply));
  calls_.call(connection.client, text_of(request));
}

bool PartitionCalls::has_forwarded(const Request& like) const {
  const auto queue = static_cast<cluster::BackgroundQueue>(like.index());
  return calls_.has_forwarded(connections_.at({partition_of(like), queue}).client);
}

}  // namespace ovid::entities
