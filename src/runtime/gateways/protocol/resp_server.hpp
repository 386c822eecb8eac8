#pragma once

// What the connections of one Redis gateway share.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/kvs/script_cache.hpp"
#include "replication/cluster/layout/calls.hpp"
#include "runtime/gateways/protocol/blocked_pop.hpp"
#include "runtime/gateways/protocol/stream_session.hpp"
#include "runtime/gateways/protocol/subscriptions.hpp"

namespace ovid::gateways {

class RespServer final : public StreamServer {
 public:
  struct Settings {
    std::string box;
    std::string agent;
    std::string gateway{};
    std::vector<std::string> passwords{};  ///< any of them is accepted; empty: none is required
    bool splits_commands = false;          ///< see SplitCommand
    std::uint16_t port = 0;
    int connections_max = 0;
  };
  struct Counters {
    std::uint64_t connections = 0;
    std::uint64_t rejected_connections = 0;
    std::uint64_t commands = 0;
    std::uint64_t input_bytes = 0;
    std::uint64_t output_bytes = 0;
  };

  /// An isolated box waits this long before it fails a handshake, or closes a connection on which
  /// nothing has failed.
  static constexpr std::chrono::seconds kIsolationGrace{1};

  /// Borrows `to_store`.
  RespServer(cluster::Calls& to_store, Settings given);
  RespServer(const RespServer&) = delete;
  RespServer& operator=(const RespServer&) = delete;

  std::unique_ptr<StreamSession> open(std::uint64_t id, std::function<void()> on_output,
                                      std::string address) override;
  std::string refuse_connection() override;
  void set_passwords(std::vector<std::string> passwords) override;
  void retire() override { is_retired_ = true; }
  void begin_turn(base::Time now) override;
  void end_turn() override;
  void show_members(Sentinel::View view) override;
  base::Time deadline() const override;
  /// Whether the box reaches no leader of the store, nor a majority that could elect one. Its
  /// sessions then close, because nothing else makes Sentinel clients look for another box.
  bool is_isolated() const { return isolated_at_.has_value(); }
  bool is_isolated_beyond_grace() const {
    return isolated_at_ && now_ >= *isolated_at_ + kIsolationGrace;
  }
  base::Time now() const { return now_; }
  base::Duration uptime() const { return now_ - started_; }

  cluster::Calls& calls;
  Settings settings;  ///< Only the passwords change.
  Counters counters;
  RespClients clients;
  NoticeFeed feed;
  Waiters waiters{clients, feed};
  Subscriptions subscriptions;
  Sentinel sentinel{settings.box, settings.agent};
  agents::ScriptCache scripts;

 private:
  void receive(const cluster::Notice& notice);

  bool has_begun_ = false;
  std::optional<base::Time> isolated_at_;
  LeaderWatch leader_watch_;
  base::Time review_at_ = base::kNever;  // of the isolation, by all clients
  bool is_retired_ = false;  // Its registrations would overwrite those of its successor.
  base::Time started_{};
  base::Time now_{};
};

}  // namespace ovid::gateways
