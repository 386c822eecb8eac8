#pragma once

// The Pub/Sub subscriptions of one gateway. It delivers the store's messages to them, and keeps
// their numbers registered in the store (agents/kvs/pubsub.hpp). Delivery does not depend on that.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/kvs/pubsub.hpp"
#include "runtime/gateways/protocol/caller.hpp"
#include "runtime/gateways/protocol/notice_feed.hpp"
#include "runtime/gateways/protocol/resp_client.hpp"

namespace ovid::gateways {

using agents::redis::Topic;

class Subscriptions {
 public:
  /// All messages pass through the owner of this slot.
  static constexpr std::uint16_t kSlot = 0;

  /// `gateway` names it among those of all boxes.
  Subscriptions(cluster::Calls& calls, std::string agent, std::string gateway,
                const RespClients& clients, NoticeFeed& feed);

  void add(Topic topic, const std::string& name, std::uint64_t client);
  /// If it `lingers`, the client awaits its registration, and until then still gets the messages
  /// whose PUBLISH has counted it.
  void remove(Topic topic, const std::string& name, std::uint64_t client, bool lingers = false);
  /// Calls the client's on_registered() once the store knows of all changes so far.
  void await_registration(std::uint64_t client) { awaiting_.push_back(client); }
  std::size_t count(Topic topic) const { return of(topic).size(); }

  void deliver(std::string_view notice);
  /// Whether the notice is the one by which the open registration marks its place among the
  /// messages.
  bool take_marker(std::string_view notice);
  void drop_all(bool if_confirmed);
  void flush(base::Time now);
  /// Replaces flush() in a retired server, whose clients get their replies and are then closed.
  void release();
  base::Time deadline() const;

 private:
  using Names = std::map<std::string, std::set<std::uint64_t>, std::less<>>;

  Names& of(Topic topic) { return names_[static_cast<std::size_t>(topic)]; }
  const Names& of(Topic topic) const { return names_[static_cast<std::size_t>(topic)]; }
  void push(const std::set<std::uint64_t>& to, std::size_t count, const std::string& elements);
  std::string take_changes();
  void complete(const cluster::Result& result);

  void drop(const std::set<std::uint64_t>& subscribers, bool if_confirmed);
  void drop_lingering();
  void confirm();
  bool needs_notices() const;

  const std::string gateway_;
  const RespClients& clients_;
  NoticeFeed& feed_;
  // It begins before the registration is sent, so the notices start before that is confirmed.
  std::optional<NoticeFeed::Watch> watch_;
  std::array<Names, 2> names_;
  std::array<Names, 2> lingering_;
  std::string marker_;            // The marker that has yet to arrive.
  std::size_t pushed_bytes_ = 0;  // since flush()

  std::set<std::pair<Topic, std::string>> changed_;
  std::vector<std::uint64_t> awaiting_;
  std::vector<std::uint64_t> awaiting_call_;  // the open one, which has all of their changes
  bool has_open_call_ = false;
  bool is_registered_ = false;  // the store has all but changed_
  base::Time sent_at_{};
  Caller caller_;
};

}  // namespace ovid::gateways
