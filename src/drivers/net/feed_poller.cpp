#include "drivers/net/feed_poller.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "core/base/words.hpp"
#include "drivers/net/now.hpp"

namespace ovid::net {
namespace {

constexpr std::chrono::milliseconds kPollInterval{50};
constexpr std::chrono::milliseconds kPollRetry{300};
constexpr std::chrono::seconds kPollTimeout{3};

}  // namespace

FeedPoller::FeedPoller(zmq::context_t& context, const std::map<base::NodeId, Member>& boxes,
                       std::optional<KeyPair> key, const std::vector<std::string>& subscriptions)
    : client_(context, std::move(key)) {
  for (const std::string& topic : subscriptions) subscriptions_ += topic + '\n';
  for (const auto& [node, member] : boxes) boxes_.push_back({node, member});
}

std::optional<std::string> FeedPoller::next(base::Duration wait) {
  const base::Time end = now() + wait;
  while (events_.empty()) {
    base::Time wake = end;
    for (Box& box : boxes_) {
      if (now() >= box.next_poll) {
        box.request = client_.send(box.member, subscriptions_, kPollTimeout, Topic::Feed);
        box.next_poll = base::kNever;
      }
      wake = std::min(wake, box.next_poll);
    }
    if (const auto response = client_.receive(wake - now()))
      take(*response);
    else if (now() >= end)
      return std::nullopt;
  }
  std::string event = std::move(events_.front());
  events_.pop_front();
  return event;
}

void FeedPoller::take(const Response& response) {
  Box& box = *std::ranges::find(boxes_, response.id, &Box::request);
  box.next_poll = now() + (response.ok() ? kPollInterval : kPollRetry);
  const char* why = response.error == RequestError::NotServed
                        ? "the feed is disabled, or the key is not an operator's"
                        : text_of(response.error);
  if (std::exchange(box.there, response.ok()) != response.ok())
    changes_.push_back({box.node, response.ok(), response.ok() ? "" : why});
  for (std::string_view lines = response.body; !lines.empty();) {
    const auto [line, rest] = base::halves_of(lines, '\n');
    events_.emplace_back(line);
    lines = rest;
  }
}

}  // namespace ovid::net
