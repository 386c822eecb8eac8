#include "app/commands/entities/delivery_pause.hpp"

#include <chrono>
#include <utility>

#include "agents/entities/requests.hpp"
#include "app/commands/entities/entity_pages.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kPauseLease{5};
constexpr std::chrono::seconds kPauseRenewalInterval{1};
/// A loop of sends may keep its shard too busy for the first request.
constexpr int kPauseAttempts = 3;

}  // namespace

DeliveryPause::DeliveryPause(CallClient& client, std::string agent)
    : client_(client), agent_(std::move(agent)), renewed_(net::now()) {
  entities::Partition asked = 0;
  const auto call = [&](const std::string& text, entities::Partition partition) {
    asked = partition;
    cluster::Result result = client_.call(agent_, text);
    for (int left = kPauseAttempts - 1; left > 0 && result.outcome != cluster::Outcome::Replied;
         --left)
      result = client_.call(agent_, text);
    return result;
  };
  walk_pages(entities::Freeze{0, kPauseLease}, call, [&](const entities::Page&) {
    frozen_.push_back(asked);
    return true;
  });
}

DeliveryPause::~DeliveryPause() {
  for (const entities::Partition partition : frozen_) freeze(partition, {});
}

void DeliveryPause::renew() {
  if (net::now() < renewed_ + kPauseRenewalInterval) return;
  for (const entities::Partition partition : frozen_) freeze(partition, kPauseLease);
  renewed_ = net::now();
}

void DeliveryPause::freeze(entities::Partition partition, base::Duration duration) {
  client_.call(agent_, entities::text_of(entities::Request(entities::Freeze{partition, duration})));
}

}  // namespace ovid::app
