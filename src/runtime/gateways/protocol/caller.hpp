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

/// Counts the requests that have no result yet.
class CallWindow {
 public:
  bool has_room() const { return open_.size() < size_ && bytes_ < kWindowBytes; }
  std::size_t bytes() const { return bytes_; }

  void open(std::size_t request_bytes) {
    open_.push_back(request_bytes);
    bytes_ += request_bytes;
  }
  /// The oldest request has a result of this size.
  void close(std::size_t result_bytes) {
    bytes_ -= open_.pop_front();
    size_ = std::min({2 * size_, cluster::kClientWindow, 1 + kWindowBytes / (result_bytes + 1)});
  }
  void clear() {
    open_.clear();
    bytes_ = 0;
  }

 private:
  static constexpr std::size_t kWindowBytes = std::size_t{1} << 20;

  base::Fifo<std::size_t> open_;  // the sizes of the requests
  std::size_t bytes_ = 0;
  std::size_t size_ = 4;
};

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
    window_.clear();
  }

  bool has_room() const { return window_.has_room(); }
  /// The box holds a copy of each open request.
  std::size_t open_bytes() const { return window_.bytes(); }

  /// With several `reads`, see Calls::call_joined.
  void call(std::string_view request, std::size_t reads = 1) {
    if (!client_)
      client_ = calls_.connect(
          agent_, [this](cluster::Result result) { complete(std::move(result)); }, timeout_);
    window_.open(request.size());
    reads > 1 ? calls_.call_joined(*client_, request, reads) : calls_.call(*client_, request);
  }

 private:
  void complete(cluster::Result result) {
    window_.close(result.text.size());
    on_result_(std::move(result));
  }

  cluster::Calls& calls_;
  const std::string agent_;
  const cluster::Calls::OnResult on_result_;
  const base::Duration timeout_;
  std::optional<base::ClientId> client_;
  CallWindow window_;
};

}  // namespace ovid::gateways
