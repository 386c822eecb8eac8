#pragma once

// The notices that one gateway gets from its agent. They come only from the shards for which some
// client holds a watch.

#include <cstdint>
#include <string>
#include <utility>

#include "replication/cluster/layout/calls.hpp"

namespace ovid::gateways {

class NoticeFeed {
 public:
  /// Watches a hash slot while it exists; see Calls::watch. It must not outlive its feed.
  class Watch {
   public:
    Watch(NoticeFeed& feed, std::uint16_t slot) : feed_(feed), slot_(slot) {
      feed_.calls_.watch(feed_.listener_, slot_);
    }
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;
    ~Watch() { feed_.calls_.unwatch(feed_.listener_, slot_); }

    std::uint16_t slot() const { return slot_; }

   private:
    NoticeFeed& feed_;
    const std::uint16_t slot_;
  };

  /// Borrows `calls`.
  NoticeFeed(cluster::Calls& calls, std::string agent, cluster::Calls::OnNotice on_notice)
      : calls_(calls), listener_(calls.listen(std::move(agent), std::move(on_notice))) {}
  NoticeFeed(const NoticeFeed&) = delete;
  NoticeFeed& operator=(const NoticeFeed&) = delete;
  ~NoticeFeed() { calls_.disconnect(listener_); }

 private:
  cluster::Calls& calls_;
  const base::ClientId listener_;
};

}  // namespace ovid::gateways
