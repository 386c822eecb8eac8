#pragma once

// One HTTP client, without its socket. It has one request at a time, so pipelined ones take effect
// and are answered in order.
//
//                 v---------------------+
//   Reading -> Calling <-> Waiting -> Queued
//      ^----------+-----------+---------+-----> Closing
//
// No wake-up is lost: a query is watched before its first read, and one that is woken during a read
// makes another. A wait ends with "not yet" only after a read that began when the time was up,
// unless the client has hung up. A query is Queued until the server allows that last read.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "gateways/http/server.hpp"
#include "gateways/protocol/caller.hpp"

namespace ovid::gateways::http {

/// A request must arrive within this time of its first byte, and a client must read within it.
inline constexpr std::chrono::seconds kTransferTimeMax{30};
/// It exceeds the 60 s after which nginx and many load balancers close idle connections themselves.
inline constexpr std::chrono::seconds kIdleTimeMax{75};

class Session final : public StreamSession {
 public:
  /// Borrows `server`. See StreamServer::open.
  Session(Server& server, std::uint64_t id, std::function<void()> on_output);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session() override;

  bool wants_input() const override;
  bool can_read_ahead() const override;
  void receive(std::string_view bytes) override;
  void hang_up() override { has_hung_up_ = true; }
  void shut_down() override { is_draining_ = true; }
  void retire() override;
  bool can_run() const override;
  void run(bool has_more_input) override;
  std::string_view output() const override { return output_.view(); }
  void sent(std::size_t bytes) override;
  bool finished() const override { return state_ == State::Closing && output().empty(); }
  std::size_t buffered_bytes() const override;
  bool awaits_result() const override { return state_ == State::Calling && output().empty(); }
  bool shed_request() override;

  /// For the server: the result of the waiting query may have changed.
  void wake();
  /// For the server: the queued query has its turn.
  void allow_last_read();
  void on_timer();

 private:
  enum class State : std::uint8_t { Reading, Calling, Waiting, Queued, Closing };

  bool takes_input() const { return state_ != State::Closing && !has_ended_ && !is_draining_; }
  bool is_inside_request() const { return parser_.has_head() || !input_.view().empty(); }
  bool must_stop_waiting() const;
  void read();
  void end_input();
  void begin_request();
  void call();
  void complete(const cluster::Result& result);
  void continue_waiting();
  /// Ends the current request. Unless `is_in_sync`, the next one cannot be found in the input.
  void respond(const Response& response, bool is_in_sync = true);
  std::string shutdown_text() const;
  base::Time deadline() const;
  void set_timer();

  Server& server_;
  const std::uint64_t id_;
  const std::function<void()> on_output_;
  State state_ = State::Reading;
  RequestParser parser_;
  StreamBuffer input_;
  StreamBuffer output_;
  bool is_starved_ = true;    // The parser has seen all input.
  bool has_hung_up_ = false;  // The client has closed its end, but its input may be unread.
  bool has_ended_ = false;    // The session has received all of the client's input.
  bool is_draining_ = false;
  bool is_retired_ = false;
  base::Time began_at_ = base::kNever;  // of the request that is arriving
  base::Time active_at_;                // of the latest response, or progress in sending one
  base::Time timer_at_ = base::kNever;  // not later than deadline()

  // These describe the current request.
  Framing framing_;
  Invocation invocation_;
  base::Time wait_until_{};
  base::Time read_at_{};  // when the waiting query is read again
  bool is_woken_ = false;
  bool has_turn_ = false;          // The queued query may be read.
  bool is_last_read_ = false;      // The latest read began when the time was up.
  Response latest_;                // of the waiting query
  entities::MeteredCall metered_;  // A query that waits counts once, as its last read.

  Caller caller_;
};

}  // namespace ovid::gateways::http
