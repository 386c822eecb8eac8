#include "platform/zeromq/feed_poller.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "core/base/words.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::net {
namespace {

constexpr std::chrono::milliseconds kPollInterval{50};
constexpr std::chrono::milliseconds kPollRetry{300};
constexpr std::chrono::seconds kPollTimeout{3};
constexpr std::chrono::seconds kDirectoryInterval{1};

}  // namespace

FeedPoller::FeedPoller(zmq::context_t& context, const std::map<base::NodeId, Member>& boxes,
                       std::optional<KeyPair> key, const std::vector<std::string>& subscriptions,
                       std::optional<BoxDirectory> directory)
    : client_(context, std::move(key)), directory_(std::move(directory)) {
  for (const std::string& topic : subscriptions) subscriptions_ += topic + '\n';
  for (const auto& [node, member] : boxes) boxes_.push_back({node, member});
  if (!boxes.empty()) next_node_ = static_cast<std::uint16_t>(boxes.rbegin()->first.value + 1);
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
  if (directory_ && response.id == directory_request_) {
    next_lookup_ = now() + kDirectoryInterval;
    if (const auto members = directory_->boxes(response)) replace_boxes(*members);
    return;
  }
  const auto found = std::ranges::find(boxes_, response.id, &Box::request);
  if (found == boxes_.end()) return;  // it has been removed
  Box& box = *found;
  box.next_poll = now() + (response.ok() ? kPollInterval : kPollRetry);
  const char* why = response.error == RequestError::NotServed
                        ? "the feed is disabled, or the key is a box's"
                        : text_of(response.error);
  if (std::exchange(box.there, response.ok()) != response.ok())
    changes_.push_back({box.node, response.ok(), response.ok() ? "" : why, box.member.name});
  if (directory_ && response.ok() && now() >= next_lookup_) ask_directory();
  for (std::string_view lines = response.body; !lines.empty();) {
    const auto [line, rest] = base::halves_of(lines, '\n');
    events_.emplace_back(line);
    lines = rest;
  }
}

/// Requires a box that is there.
void FeedPoller::ask_directory() {
  do asked_ = (asked_ + 1) % boxes_.size();
  while (!boxes_[asked_].there.value_or(false));
  const Member& box = boxes_[asked_].member;
  directory_request_ = client_.send(box, directory_->request(box), kPollTimeout);
  next_lookup_ = base::kNever;
}

void FeedPoller::replace_boxes(const std::vector<Member>& members) {
  std::vector<Box> boxes;
  for (const Member& member : members) {
    const auto old = std::ranges::find_if(
        boxes_, [&](const Box& box) { return box.member.name == member.name; });
    if (old == boxes_.end()) {
      boxes.push_back({{next_node_++}, member});
      continue;
    }
    boxes.push_back(*old);
    boxes.back().member = member;
    boxes_.erase(old);
  }
  for (const Box& box : std::exchange(boxes_, std::move(boxes)))
    changes_.push_back({box.node, false, "removed from the service", box.member.name, true});
}

}  // namespace ovid::net
