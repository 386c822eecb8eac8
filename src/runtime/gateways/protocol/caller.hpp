#pragma once

// The calls of one client of a gateway. The size of a reply is unknown until it arrives, so the
// number of open calls adapts to recent replies: a client that stops reading holds little memory.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/fifo.hpp"
#include "replication/cluster/layout/calls.hpp"

namespace ovid::gateways {

/// Connects at the first call, and disconnects when it is destroyed.
class Caller {
 public:
  Caller(cluster::Calls& calls, std::string agent, cluster::Calls::OnResult on_result,
         base::Duration timeout = cluster::Calls::kReplyTimeout)
      : calls_(calls),
        agent_(std::move(agent)),
        on_result_(std::move(on_result)),
        timeout_(timeout) {}
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;
  ~Caller() { abandon(); }

  /// The open calls get no results, and may or may not take effect.
  void abandon() {
    if (client_) calls_.disconnect(*client_);
    client_.reset();
    open_.clear();
    open_bytes_ = 0;
  }

  bool has_room() const { return open_.size() < window_ && open_bytes_ < kWindowBytes; }
  /// The box holds a copy of each open request.
  std::size_t open_bytes() const { return open_bytes_; }

  void call(std::string_view request) {
    if (!client_)
      client_ = calls_.connect(
          agent_, [this](cluster::Result result) { complete(std::move(result)); }, timeout_);
    open_.push_back(request.size());
    open_bytes_ += request.size();
    calls_.call(*client_, request);
  }

 private:
  static constexpr std::size_t kWindowBytes = std::size_t{1} << 20;

  void complete(cluster::Result result) {
    open_bytes_ -= open_.pop_front();
    window_ = std::min(
        {2 * window_, cluster::kClientWindow, 1 + kWindowBytes / (result.text.size() + 1)});
    on_result_(std::move(result));
  }

  cluster::Calls& calls_;
  const std::string agent_;
  const cluster::Calls::OnResult on_result_;
  const base::Duration timeout_;
  std::optional<base::ClientId> client_;
  base::Fifo<std::size_t> open_;  // the sizes of the requests
  std::size_t open_bytes_ = 0;
  std::size_t window_ = 4;
};

}  // namespace ovid::gateways
