#pragma once

// The way by which simulated clients and gateway sessions call the agents of a box.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "replication/cluster/box/router.hpp"
#include "verify/sim/service/checkers/progress_checker.hpp"
#include "verify/sim/service/clients/caller.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

/// Shows every call and its result to the checkers, and shortens the reply timeout to fit a
/// run. Owned by a Client.
class CheckedCalls final : public cluster::Calls {
 public:
  /// `after_result` may be empty.
  CheckedCalls(ServiceRun& run, SimulatedBox& box, std::function<void()> after_result = {})
      : run_(run),
        box_(box),
        calls_(box.supervisor().calls()),
        progress_(*run.find<ProgressChecker>()),
        after_result_(std::move(after_result)) {}

  /// For the destructor of the owner: the process has ended, so the box learns nothing more.
  void detach() { detached_ = true; }

  base::ClientId connect(std::string agent, OnResult on_result,
                         base::Duration /*timeout*/) override {
    Connection& connection = connections_.emplace_back(Connection{agent});
    const auto complete = [this, &connection, then = std::move(on_result)](cluster::Result result) {
      const auto& [request, called, is_joined] = connection.requests.front();
      run_.groups.returned(connection.agent, request, result);
      if (!is_joined || result.outcome != cluster::Outcome::CrossShard)
        progress_.returned(box_, connection.agent, called, result);
      if (box_.stopping_since && called < *box_.stopping_since &&
          result.outcome != cluster::Outcome::Replied &&
          result == cluster::shutdown_result(box_.name, result.outcome) &&
          is_checked_store(run_, run_.id_of(connection.agent)))
        ++box_.calls_cut_short;
      if (is_joined) disturb_joined(result);
      --box_.open_calls;
      connection.requests.pop_front();
      then(std::move(result));
      if (after_result_) after_result_();
    };
    const base::ClientId client = calls_.connect(std::move(agent), complete, kTimeout);
    by_client_[client.value] = &connection;
    return client;
  }

  void call(base::ClientId client, std::string_view request) override {
    call_joined(client, request, 1);
  }
  bool can_join_reads(const std::string& agent) const override {
    return calls_.can_join_reads(agent);
  }
  void call_joined(base::ClientId client, std::string_view request, std::size_t reads) override {
    Connection& connection = *by_client_.at(client.value);
    // The store gets a joined call with the range of all slots.
    std::string sent = reads > 1 ? fmt::format("@0 {} ", agent::kHashSlots) : "";
    sent += request;
    connection.requests.emplace_back(sent, run_.world().now(), reads > 1);
    run_.groups.called(connection.agent, sent);
    ++box_.open_calls;
    calls_.call_joined(client, request, reads);
  }

  base::ClientId listen(std::string agent, OnNotice on_notice) override {
    return calls_.listen(std::move(agent), std::move(on_notice));
  }
  void watch(base::ClientId listener, std::uint16_t slot) override { calls_.watch(listener, slot); }
  void unwatch(base::ClientId listener, std::uint16_t slot) override {
    if (!detached_) calls_.unwatch(listener, slot);
  }

  void disconnect(base::ClientId client) override {
    if (detached_) return;
    if (const auto found = by_client_.find(client.value); found != by_client_.end())
      box_.open_calls -= std::exchange(found->second->requests, {}).size();
    calls_.disconnect(client);
  }

  /// Whether a request that contains this text has no result yet.
  bool has_open_call(std::string_view text) const {
    return std::ranges::any_of(connections_, [&](const Connection& each) {
      return std::ranges::any_of(each.requests, [&](const auto& request) {
        return request.text.find(text) != std::string::npos;
      });
    });
  }

  agent::Level level() const override { return calls_.level(); }
  bool refuses_scripts(const std::string& agent) const override {
    return calls_.refuses_scripts(agent);
  }

 private:
  static constexpr base::Duration kTimeout = std::chrono::seconds(3);

  struct OpenRequest {
    std::string text;
    base::Time called;
    bool is_joined;
  };
  struct Connection {
    std::string agent;
    std::deque<OpenRequest> requests{};
  };

  /// Loses every third reply, because no simulated one is large enough to fail.
  void disturb_joined(cluster::Result& result) {
    if (result.outcome == cluster::Outcome::CrossShard)
      ++run_.coverage.states["joined Redis reads separated by a change"];
    if (result.outcome != cluster::Outcome::Replied) return;
    ++run_.coverage.states["Redis reads joined"];
    if (++joined_replies_ % 3 == 0) result = {cluster::Outcome::Unknown, "the reply was lost"};
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  cluster::Calls& calls_;
  ProgressChecker& progress_;
  const std::function<void()> after_result_;
  std::deque<Connection> connections_;
  std::map<std::uint64_t, Connection*> by_client_;
  std::uint64_t joined_replies_ = 0;
  bool detached_ = false;
};

}  // namespace ovid::service_sim
