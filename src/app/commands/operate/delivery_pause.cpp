#include "app/commands/operate/delivery_pause.hpp"

#include <chrono>
#include <utility>

#include "drivers/net/now.hpp"
#include "entities/requests.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kPauseLease{5};
constexpr std::chrono::seconds kPauseRenewalInterval{1};
/// A loop of sends may keep its shard too busy for the first request.
constexpr int kPauseAttempts = 3;

}  // namespace

DeliveryPause::DeliveryPause(CallClient& client, std::string agent)
    : client_(client), agent_(std::move(agent)), renewed_(net::now()) {
  for (std::optional<entities::Partition> next = entities::Partition{0}; next;) {
    const entities::Partition partition = *next;
    std::optional<entities::Page> page;
    for (int attempt = 0; attempt < kPauseAttempts && !page; ++attempt)
      page = freeze(partition, kPauseLease);
    if (!page) return;
    frozen_.push_back(partition);
    next = page->partition;
  }
}

DeliveryPause::~DeliveryPause() {
  for (const entities::Partition partition : frozen_) freeze(partition, {});
}

void DeliveryPause::renew() {
  if (net::now() < renewed_ + kPauseRenewalInterval) return;
  for (const entities::Partition partition : frozen_) freeze(partition, kPauseLease);
  renewed_ = net::now();
}

std::optional<entities::Page> DeliveryPause::freeze(entities::Partition partition,
                                                    base::Duration duration) {
  const auto [outcome, text] = client_.call(
      agent_, entities::text_of(entities::Request(entities::Freeze{partition, duration})));
  const auto reply =
      outcome == cluster::Outcome::Replied ? entities::parse_reply(text) : std::nullopt;
  return reply ? cluster::decode<entities::Page>(reply->text) : std::nullopt;
}

}  // namespace ovid::app
