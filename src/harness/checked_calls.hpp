#pragma once

// The way by which simulated clients and gateway sessions call the agents of a box.

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "harness/service_run.hpp"

namespace ovid::harness {

/// Shows every call and its result to the GroupChecker, and shortens the reply timeout to fit a
/// run. Owned by a Client.
class CheckedCalls final : public cluster::Calls {
 public:
  /// `after_result` may be empty.
  CheckedCalls(ServiceRun& run, SimulatedBox& box, std::function<void()> after_result = {})
      : groups_(run.groups),
        calls_(box.supervisor().calls()),
        after_result_(std::move(after_result)) {}

  /// For the destructor of the owner: the process has ended, so the box learns nothing more.
  void detach() { detached_ = true; }

  base::ClientId connect(std::string agent, OnResult on_result,
                         base::Duration /*timeout*/) override {
    Connection& connection = connections_.emplace_back(Connection{agent});
    const auto complete = [this, &connection, then = std::move(on_result)](cluster::Result result) {
      groups_.returned(connection.agent, connection.requests.front(), result);
      connection.requests.pop_front();
      then(std::move(result));
      if (after_result_) after_result_();
    };
    const base::ClientId client = calls_.connect(std::move(agent), complete, kTimeout);
    by_client_[client.value] = &connection;
    return client;
  }

  void call(base::ClientId client, std::string request) override {
    Connection& connection = *by_client_.at(client.value);
    groups_.called(connection.agent, connection.requests.emplace_back(request));
    calls_.call(client, std::move(request));
  }

  void disconnect(base::ClientId client) override {
    if (!detached_) calls_.disconnect(client);
  }

 private:
  static constexpr base::Duration kTimeout = std::chrono::seconds(3);

  struct Connection {
    std::string agent;
    std::deque<std::string> requests{};  // open ones
  };

  GroupChecker& groups_;
  cluster::Calls& calls_;
  const std::function<void()> after_result_;
  std::deque<Connection> connections_;
  std::map<std::uint64_t, Connection*> by_client_;
  bool detached_ = false;
};

}  // namespace ovid::harness
