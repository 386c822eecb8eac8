#pragma once

// What the connections of one HTTP gateway share: its settings, their timers, and the queries that
// wait. A query waits in its gateway, and is read again at each notice of its entity. Unlike an
// open call, that survives a failover, a move and a change of the code. It is read a last time when
// its wait has ended. Since thousands of waits may end together, those reads take turns.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/layout/calls.hpp"
#include "core/base/timers.hpp"
#include "entities/call_meter.hpp"
#include "gateways/http/route.hpp"
#include "gateways/protocol/stream_session.hpp"

namespace ovid::gateways::http {

class Session;

/// No more last reads are open at once, so other calls do not queue behind thousands of them.
inline constexpr std::size_t kLastReadsMax = 64;
/// If no last read ends within this time, the open ones stop counting: their shard may be down.
inline constexpr base::Duration kLastReadsPatience = std::chrono::milliseconds(200);

class Server final : public StreamServer {
 public:
  struct Settings {
    std::string box;
    std::string agent;
    std::function<Code()> code;
    Access access{};
    /// If it is set, responses have a Date.
    std::function<base::Duration()> unix_time{};
    /// A result may also depend on the time or on the code, whose changes have no notice. So a
    /// waiting query is read at least this often, or less often if very many wait.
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
  ~Server() override;

  std::unique_ptr<StreamSession> open(std::uint64_t id, std::function<void()> on_output,
                                      std::string address) override;
  std::string refuse_connection() override;
  void set_passwords(std::vector<std::string> passwords) override {
    settings_.access.tokens = std::move(passwords);
  }
  void begin_turn(base::Time now) override;
  void show_members(Sentinel::View view) override;
  base::Time deadline() const override;

  std::size_t waiting_queries() const { return waiting_.size(); }

 private:
  friend class Session;

  /// Returns the call that a complete request stands for, or else its response.
  std::variant<Invocation, Response> route(const Request& request) const;
  entities::MeteredCall begin_call(std::string_view text) const;
  /// Counts a request that route() has answered, if it was meant as a call.
  void count_rejection(const Request& request, const Response& response) const;
  void write(std::string& output, const Response& response, Framing framing);
  /// From now on the session is woken by this notice, and whenever one may have been lost.
  void watch(const std::string& notice, std::uint64_t session);
  void receive(const cluster::Notice& notice);
  base::Duration poll_delay() const;
  /// Call it when a session's request ends.
  void forget(const std::string& notice, base::Time wait_until, std::uint64_t session);
  base::Time next_last_read() const;
  void begin_last_reads();
  /// The first increase of a counter is seen only if its zero was collected.
  void add_reply_counter(int status) const;
  std::string_view date();

  cluster::Calls& calls_;
  Settings settings_;  // Only the tokens change.
  std::map<std::uint64_t, Session*> sessions_;
  base::Timers<std::uint64_t> timers_;                       // by session
  std::set<std::pair<std::string, std::uint64_t>> waiting_;  // notices, with their sessions
  std::optional<base::ClientId> listener_;                   // from the first waiting query on
  std::set<std::pair<base::Time, std::uint64_t>> ended_;     // waits that have yet to get a turn
  std::set<std::uint64_t> last_reads_;                       // the sessions that have a turn
  base::Time last_read_at_{};                                // when the latest turn was given
  LeaderWatch leader_watch_;
  bool is_connected_ = false;
  base::Time now_{};
  std::chrono::seconds date_second_{-1};
  std::string date_;
};

}  // namespace ovid::gateways::http
