#pragma once

// Passes on the calls of an HTTP gateway, and records the reads that its waiting and streaming
// queries share. What their listeners get is checked against those.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "replication/cluster/layout/calls.hpp"

namespace ovid::service_sim {

class RecordedReads final : public cluster::Calls {
 public:
  struct Read {
    std::uint64_t moment = 0;  ///< of the HttpChecker, when the read began
    base::Time began_at{};
    std::optional<cluster::Result> result{};
  };

  /// Borrows `calls`.
  explicit RecordedReads(cluster::Calls& calls) : calls_(calls) {}

  /// The calls that `begin_reads` makes are shared reads, which begin as `read` says.
  void record(const Read& read, const std::function<void()>& begin_reads) {
    beginning_ = read;
    begin_reads();
    beginning_.reset();
  }
  /// Returns the reads of a call, oldest first.
  const std::deque<Read>& of(const std::string& text) const { return reads_[text]; }

  base::ClientId connect(std::string agent, OnResult on_result, base::Duration timeout) override {
    if (!beginning_) return calls_.connect(std::move(agent), std::move(on_result), timeout);
    const auto latest = std::make_shared<Read*>();
    const auto complete = [latest, on_result = std::move(on_result)](cluster::Result result) {
      (*latest)->result = result;
      on_result(std::move(result));
    };
    const base::ClientId client = calls_.connect(std::move(agent), complete, timeout);
    latest_reads_[client] = latest;
    return client;
  }
  void call(base::ClientId client, std::string_view request) override {
    if (beginning_)
      *latest_reads_.at(client) = &reads_[std::string(request)].emplace_back(*beginning_);
    calls_.call(client, request);
  }
  base::ClientId listen(std::string agent, OnNotice on_notice) override {
    return calls_.listen(std::move(agent), std::move(on_notice));
  }
  void watch(base::ClientId listener, std::uint16_t slot) override { calls_.watch(listener, slot); }
  void unwatch(base::ClientId listener, std::uint16_t slot) override {
    calls_.unwatch(listener, slot);
  }
  void disconnect(base::ClientId client) override { calls_.disconnect(client); }
  agent::Level level() const override { return calls_.level(); }

 private:
  cluster::Calls& calls_;
  std::optional<Read> beginning_;
  mutable std::map<std::string, std::deque<Read>> reads_;
  // Each shared query is one client. Two of them may have the same text, but different notices.
  std::map<base::ClientId, std::shared_ptr<Read*>> latest_reads_;
};

}  // namespace ovid::service_sim
