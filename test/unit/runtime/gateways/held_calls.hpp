#pragma once

// Calls that stay open until the test completes them.

#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replication/cluster/layout/calls.hpp"

namespace ovid::gateways {

class HeldCalls final : public cluster::Calls {
 public:
  base::ClientId connect(std::string, OnResult on_result, base::Duration) override {
    const base::ClientId client{++last_};
    clients_.emplace(client, std::move(on_result));
    return client;
  }
  void call(base::ClientId client, std::string_view request) override {
    open.emplace_back(client, request);
  }
  bool can_join_reads(const std::string&) const override { return joins_reads; }
  void call_joined(base::ClientId client, std::string_view request, std::size_t reads) override {
    joined.push_back(reads);
    last_joined = request;
    call(client, request);
  }
  base::ClientId listen(std::string, OnNotice on_notice) override {
    notify = std::move(on_notice);
    return {++last_};
  }
  void watch(base::ClientId, std::uint16_t slot) override { watched.insert(slot); }
  void unwatch(base::ClientId, std::uint16_t slot) override { watched.extract(slot); }
  void disconnect(base::ClientId client) override { clients_.erase(client); }
  agent::Level level() const override { return reached; }

  /// Of the oldest open call.
  void complete(cluster::Result result) {
    const auto client = clients_.find(open.front().first);
    open.pop_front();
    if (client != clients_.end()) client->second(std::move(result));
  }

  agent::Level reached = agent::kFirstLevel;
  bool joins_reads = false;
  std::vector<std::size_t> joined;  ///< the reads of each joined call so far
  std::string last_joined;
  OnNotice notify;
  std::multiset<std::uint16_t> watched;
  std::deque<std::pair<base::ClientId, std::string>> open;

 private:
  std::map<base::ClientId, OnResult> clients_;
  std::uint64_t last_ = 0;
};

}  // namespace ovid::gateways
