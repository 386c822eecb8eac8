#pragma once

// What the connections of one HTTP gateway share: its settings, their timers, and the queries that
// wait or stream.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/call_meter.hpp"
#include "core/base/timers.hpp"
#include "replication/cluster/layout/calls.hpp"
#include "runtime/gateways/http/route.hpp"
#include "runtime/gateways/http/shared_queries.hpp"
#include "runtime/gateways/protocol/stream_session.hpp"

namespace ovid::gateways::http {

class Session;

class Server final : public StreamServer {
 public:
  struct Settings {
    std::string box;
    std::string agent;
    std::function<Code()> code;
    Access access{};
    /// If it is set, responses have a Date.
    std::function<base::Duration()> unix_time{};
    /// A waiting or streaming query that has read the time is read this often, or less often if
    /// there are very many of them.
    base::Duration poll_interval = std::chrono::seconds(1);
    /// If it is set, it returns the meter of the application, or null while there is none.
    std::function<entities::CallMeter*()> meter{};
    /// If it is set, it counts the replies. It must outlive the server.
    entities::ReplyCounts* replies = nullptr;
    /// It is asked for each reply, so the status can change while queries wait. No other problem
    /// may have that status.
    std::function<int()> not_yet_status = [] { return kNotYet.status; };
  };

  /// Borrows `calls`.
  Server(cluster::Calls& calls, Settings settings);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  std::unique_ptr<StreamSession> open(std::uint64_t id, std::function<void()> on_output,
                                      std::string address) override;
  std::string refuse_connection() override;
  void set_passwords(std::vector<std::string> passwords) override {
    settings_.access.tokens = std::move(passwords);
  }
  void drain() override;
  void begin_turn(base::Time now) override;
  void end_turn() override { queries_.end_turn(); }
  void show_members(Sentinel::View view) override;
  base::Time deadline() const override;

  /// Equal queries count once.
  std::size_t waiting_queries() const { return queries_.size(); }

 private:
  friend class Session;

  /// Returns the call that a complete request stands for, or else its response.
  std::variant<Invocation, Response> route(const Request& request) const;
  entities::MeteredCall begin_call(std::string_view text) const;
  /// Counts a request that route() has answered, if it was meant as a call.
  void count_rejection(const Request& request, const Response& response) const;
  void write(std::string& output, const Response& response, Framing framing);
  /// The first increase of a counter is seen only if its zero was collected.
  void add_reply_counter(int status) const;
  std::string_view date();

  cluster::Calls& calls_;
  Settings settings_;  // Only the tokens change.
  std::map<std::uint64_t, Session*> sessions_;
  base::Timers<std::uint64_t> timers_;  // by session
  SharedQueries queries_;               // Its listeners are sessions.
  LeaderWatch leader_watch_;
  bool is_connected_ = false;
  bool is_draining_ = false;  // It serves no streams.
  base::Time now_{};
  std::chrono::seconds date_second_{-1};
  std::string date_;
};

}  // namespace ovid::gateways::http
