#include "app/commands/entities/delivery_pause.hpp"

#include <chrono>
#include <utility>

#include "platform/zeromq/now.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kPauseLease{5};
constexpr std::chrono::seconds kPauseRenewalInterval{1};
/// A loop of sends may keep its shard too busy for the first request.
constexpr int kPauseAttempts = 3;

}  // namespace

DeliveryPause::DeliveryPause(CallClient& client, std::string agent)
    : grid_(client.grid()), agent_(std::move(agent)) {
  for (int attempt = 0; attempt < kPauseAttempts; ++attempt)
    if (freeze(kPauseLease)) break;
}

DeliveryPause::~DeliveryPause() {
  freeze({});
}

void DeliveryPause::renew() {
  if (net::now() >= renewed_ + kPauseRenewalInterval) freeze(kPauseLease);
}

bool DeliveryPause::freeze(base::Duration duration) try {
  if (shards_.empty()) shards_ = shard_contacts(grid_.await<Survey>(find_grid), agent_);
  const auto error = grid_.await<std::string>([&](OperatorSession& session, auto done) {
    freeze_shards(session, shards_, agent_, duration, done);
  });
  if (!error.empty()) shards_.clear();
  renewed_ = net::now();
  return !shards_.empty();
} catch (const base::CannotStart&) {
  return false;  // The drop itself reports a key that is not permitted.
}

}  // namespace ovid::app
