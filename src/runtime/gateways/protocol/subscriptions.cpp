#include "runtime/gateways/protocol/subscriptions.hpp"

#include <chrono>

#include "agents/kvs/glob.hpp"
#include "agents/kvs/redis_commands.hpp"
#include "runtime/gateways/protocol/sentinel.hpp"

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
                             const RespClients& clients, NoticeFeed& feed)
    : gateway_(std::move(gateway)),
      clients_(clients),
      feed_(feed),
      caller_(calls, std::move(agent),
              [this](const cluster::Result& result) { complete(result); }) {}

void Subscriptions::add(Topic topic, const std::string& name, std::uint64_t client) {
  if (!watch_) watch_.emplace(feed_, kSlot);
  of(topic)[name].insert(client);
  changed_.emplace(topic, name);
}

void Subscriptions::remove(Topic topic, const std::string& name, std::uint64_t client,
                           bool lingers) {
  if (lingers) lingering_[static_cast<std::size_t>(topic)][name].insert(client);
  std::set<std::uint64_t>& subscribers = of(topic).at(name);
  subscribers.erase(client);
  if (subscribers.empty()) of(topic).erase(name);
  changed_.emplace(topic, name);
}

void Subscriptions::deliver(std::string_view notice) {
  resp::Arguments message;
  if (std::string_view rest = notice; !resp::take_command(rest, message)) return;
  resp::take_header(notice, '*');
  for (const auto* all : {&names_, &lingering_}) {
    const auto& [channels, patterns] = *all;
    if (const auto found = channels.find(message[0]); found != channels.end())
      push(found->second, 3, resp::bulk("message").append(notice));
    for (const auto& [pattern, subscribers] : patterns) {
      std::int64_t budget = kPatternBudget;
      if (agents::glob_matches(pattern, message[0], budget))
        push(subscribers, 4, (resp::bulk("pmessage") + resp::bulk(pattern)).append(notice));
      else if (budget <= 0)
        drop(subscribers, false);
    }
  }
}

bool Subscriptions::take_marker(std::string_view notice) {
  if (notice != marker_) return false;
  marker_.clear();
  confirm();
  return true;
}

void Subscriptions::drop(const std::set<std::uint64_t>& subscribers, bool if_confirmed) {
  for (const std::uint64_t client : subscribers)
    if (clients_.contains(client)) clients_.at(client)->drop(if_confirmed);
}

/// When the marker may never arrive.
void Subscriptions::drop_lingering() {
  for (const Names& names : std::exchange(lingering_, {}))
    for (const auto& [name, subscribers] : names) drop(subscribers, false);
  marker_.clear();
  confirm();
}

void Subscriptions::push(const std::set<std::uint64_t>& to, std::size_t count,
                         const std::string& elements) {
  for (const std::uint64_t client : to) {
    if (!clients_.contains(client)) continue;  // it has gone while it lingered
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
      if (!Sentinel::is_event(name)) drop(subscribers, if_confirmed);
  drop_lingering();
}

base::Time Subscriptions::deadline() const {
  if (has_open_call_) return base::kNever;
  if (!marker_.empty()) return sent_at_ + cluster::Calls::kReplyTimeout;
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

bool Subscriptions::needs_notices() const {
  return count(Topic::Channel) + count(Topic::Pattern) > 0 || !marker_.empty() ||
         !lingering_[0].empty() || !lingering_[1].empty();
}

void Subscriptions::flush(base::Time now) {
  namespace redis = agents::redis;
  pushed_bytes_ = 0;
  if (watch_ && !needs_notices()) watch_.reset();
  if (now < deadline()) return;
  if (!marker_.empty()) return drop_lingering();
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
  if (!lingering_[0].empty() || !lingering_[1].empty()) {  // a new list causes a notice
    const std::string key = redis::registry_key(
        gateway_ + " " + std::to_string(now.time_since_epoch().count()), Topic::Channel);
    request += resp::command({"rpush", key, ""}) + resp::command({"del", key});
    marker_ = std::string{'l', static_cast<char>(agents::kHiddenDatabase)} + key;
  }
  sent_at_ = now;
  has_open_call_ = true;
  caller_.call(request.append(resp::kExec));
}

void Subscriptions::release() {
  for (const std::uint64_t client : std::exchange(awaiting_, {})) awaiting_call_.push_back(client);
  marker_.clear();
  confirm();
}

void Subscriptions::complete(const cluster::Result& result) {
  has_open_call_ = false;
  const bool is_failure =
      result.outcome != cluster::Outcome::Replied || !result.text.starts_with('*');
  if (is_failure) {
    is_registered_ = false;  // until the next change or renewal
    changed_.clear();
    marker_.clear();
    for (const std::uint64_t client : std::exchange(awaiting_, {}))
      awaiting_call_.push_back(client);
  }
  confirm();
}

void Subscriptions::confirm() {
  if (has_open_call_ || !marker_.empty()) return;
  const std::set<std::uint64_t> confirmed(awaiting_call_.begin(), awaiting_call_.end());
  for (Names& names : lingering_) {
    for (auto& [name, subscribers] : names)
      std::erase_if(subscribers, [&](std::uint64_t each) { return confirmed.contains(each); });
    std::erase_if(names, [](const auto& each) { return each.second.empty(); });
  }
  for (const std::uint64_t client : std::exchange(awaiting_call_, {}))
    if (clients_.contains(client)) clients_.at(client)->on_registered();
}

}  // namespace ovid::gateways
