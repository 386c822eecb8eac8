#include "gateways/protocol/subscriptions.hpp"

#include <chrono>

#include "kvs/glob.hpp"
#include "kvs/redis_commands.hpp"

namespace ovid::gateways {
namespace {

constexpr std::chrono::milliseconds kRegistrationLease{60'000};
constexpr base::Duration kRenewalInterval = kRegistrationLease / 3;
constexpr std::size_t kRegistrationBytes = std::size_t{128} << 10;
/// Of the copies of messages that one turn makes. Further subscribers are disconnected.
constexpr std::size_t kPushedBytesMax = std::size_t{256} << 20;
constexpr std::int64_t kPatternBudget = 1 << 22;
constexpr std::array kTopics{Topic::Channel, Topic::Pattern};

}  // namespace

Subscriptions::Subscriptions(cluster::Calls& calls, std::string agent, std::string gateway,
                             const RespClients& clients)
    : gateway_(std::move(gateway)),
      clients_(clients),
      caller_(calls, std::move(agent),
              [this](const cluster::Result& result) { complete(result); }) {}

void Subscriptions::add(Topic topic, const std::string& name, std::uint64_t client) {
  of(topic)[name].insert(client);
  changed_.emplace(topic, name);
}

void Subscriptions::remove(Topic topic, const std::string& name, std::uint64_t client) {
  std::set<std::uint64_t>& subscribers = of(topic).at(name);
  subscribers.erase(client);
  if (subscribers.empty()) of(topic).erase(name);
  changed_.emplace(topic, name);
}

void Subscriptions::deliver(std::string_view notice) {
  resp::Arguments message;
  if (std::string_view rest = notice; !resp::take_command(rest, message)) return;
  resp::take_header(notice, '*');
  if (const auto found = of(Topic::Channel).find(message[0]); found != of(Topic::Channel).end())
    push(found->second, 3, resp::bulk("message").append(notice));
  for (const auto& [pattern, subscribers] : of(Topic::Pattern)) {
    std::int64_t budget = kPatternBudget;
    if (agents::glob_matches(pattern, message[0], budget))
      push(subscribers, 4, (resp::bulk("pmessage") + resp::bulk(pattern)).append(notice));
    else if (budget <= 0)
      for (const std::uint64_t client : subscribers) clients_.at(client)->drop(false);
  }
}

void Subscriptions::push(const std::set<std::uint64_t>& to, std::size_t count,
                         const std::string& elements) {
  for (const std::uint64_t client : to) {
    pushed_bytes_ += elements.size();
    if (pushed_bytes_ > kPushedBytesMax)
      clients_.at(client)->drop(false);
    else
      clients_.at(client)->push(count, elements);
  }
}

void Subscriptions::drop_all(bool if_confirmed) {
  if (!if_confirmed) is_registered_ = false;  // the store may have been restored
  for (const Names& names : names_)
    for (const auto& [name, subscribers] : names)
      for (const std::uint64_t client : subscribers) clients_.at(client)->drop(if_confirmed);
}

base::Time Subscriptions::deadline() const {
  if (has_open_call_) return base::kNever;
  if (!changed_.empty() || !awaiting_.empty()) return {};
  return count(Topic::Channel) + count(Topic::Pattern) == 0 ? base::kNever
                                                            : sent_at_ + kRenewalInterval;
}

std::string Subscriptions::take_changes() {
  std::string commands;
  while (!changed_.empty() && commands.size() < kRegistrationBytes) {
    const auto [topic, name] = std::move(changed_.extract(changed_.begin()).value());
    const std::string key = agents::redis::registry_key(gateway_, topic);
    const auto found = of(topic).find(name);
    commands += found == of(topic).end()
                    ? resp::command({"hdel", key, name})
                    : resp::command({"hset", key, name, std::to_string(found->second.size())});
  }
  return commands;
}

void Subscriptions::flush(base::Time now) {
  namespace redis = agents::redis;
  pushed_bytes_ = 0;
  if (now < deadline()) return;
  std::string request = agents::encode_envelope({agents::kHiddenDatabase}).append(resp::kMulti);
  if (!std::exchange(is_registered_, true) || now > sent_at_ + 2 * kRenewalInterval)
    for (const Topic topic : kTopics) {
      request += resp::command({"del", redis::registry_key(gateway_, topic)});
      for (const auto& [name, subscribers] : of(topic)) changed_.emplace(topic, name);
    }
  request += take_changes() + resp::command({"sadd", redis::kRegistryKey, gateway_});
  const std::string lease = std::to_string(kRegistrationLease.count());
  request += resp::command({"pexpire", redis::kRegistryKey, lease});
  for (const Topic topic : kTopics)
    request += resp::command({"pexpire", redis::registry_key(gateway_, topic), lease});
  if (changed_.empty()) awaiting_call_ = std::exchange(awaiting_, {});
  sent_at_ = now;
  has_open_call_ = true;
  caller_.call(request.append(resp::kExec));
}

void Subscriptions::complete(const cluster::Result& result) {
  has_open_call_ = false;
  if (result.outcome != cluster::Outcome::Replied || !result.text.starts_with('*')) {
    is_registered_ = false;  // until the next change or renewal
    changed_.clear();
    for (const std::uint64_t client : std::exchange(awaiting_, {}))
      awaiting_call_.push_back(client);
  }
  for (const std::uint64_t client : std::exchange(awaiting_call_, {}))
    if (clients_.contains(client)) clients_.at(client)->on_registered();
}

}  // namespace ovid::gateways
