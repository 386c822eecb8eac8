#pragma once

// One HTTP client, without its socket. It has one request at a time, so pipelined ones take effect
// and are answered in order.
//
//   Reading -> Calling -> Reading or Closing
//              Calling -> Waiting
//   Reading -> Waiting -> Reading or Closing
//              Waiting -> Streaming -> Closing
//
// A query that waits or streams is Waiting, as a listener of a shared query. A wait ends with "not
// yet" only after a read that began when the time was up, unless the client has hung up. A stream
// begins with its first answer, and is the connection's last response. A start that waits is
// Calling until it has committed, and then Waiting for the workflow's result.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/gateways/http/server.hpp"
#include "runtime/gateways/protocol/caller.hpp"

namespace ovid::gateways::http {

/// A request must arrive within this time of its first byte, and a client must read within it.
inline constexpr std::chrono::seconds kTransferTimeMax{30};
/// It exceeds the 60 s after which nginx and many load balancers close idle connections themselves.
inline constexpr std::chrono::seconds kIdleTimeMax{75};
inline constexpr std::chrono::seconds kHeartbeatInterval{5};
/// Heartbeats are due at multiples of this, so that many streams share a turn of the box.
inline constexpr std::chrono::milliseconds kHeartbeatGrain{500};
/// A stream ends if its reads fail for this long, or for the shorter time at a box that is cut off.
inline constexpr std::chrono::seconds kStreamOutageMax{15};
inline constexpr std::chrono::seconds kStreamIsolationMax{3};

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
  void lose_client() override;
  void shut_down() override { is_draining_ = true; }
  void retire() override;
  bool review_password() override;
  bool can_run() const override;
  void run(bool has_more_input) override;
  std::string_view output() const override;
  void sent(std::size_t bytes) override;
  bool finished() const override { return state_ == State::Closing && output().empty(); }
  std::size_t buffered_bytes() const override;
  bool awaits_result() const override { return state_ == State::Calling && output().empty(); }
  bool shed_request() override;
  bool is_lossy() const override { return is_lossy_; }

  /// These three are for the server.
  void on_drain();
  void on_read(const Read& read);
  void on_timer();

 private:
  enum class State : std::uint8_t { Reading, Calling, Waiting, Streaming, Closing };

  bool takes_input() const { return state_ != State::Closing && !has_ended_ && !is_draining_; }
  bool is_inside_request() const { return parser_.has_head() || !input_.view().empty(); }
  bool is_stream_revoked() const { return invocation_.is_stream && (is_draining_ || is_retired_); }
  /// Returns whether the request is a start that has committed.
  bool has_started() const { return state_ == State::Waiting && !invocation_.is_query; }
  bool awaits_first_answer() const;
  bool must_stop_waiting() const;
  void read();
  void end_input();
  void begin_request();
  void begin_waiting(const std::string& query);
  void complete(const cluster::Result& result);
  Response response_to(const cluster::Result& result) const;
  void continue_waiting();
  void begin_stream();
  void continue_stream(const Read& read);
  /// Tells the client to open its stream elsewhere, whether or not the stream has begun.
  void revoke_stream();
  void end_stream(const Response& problem);
  void write(const Response& response);
  /// Ends the current request. Unless `is_in_sync`, the next one cannot be found in the input.
  void respond(const Response& response, bool is_in_sync = true);
  void end_request();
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
  bool is_lossy_ = false;               // A stream has begun.
  base::Time began_at_ = base::kNever;  // of the request that is arriving
  base::Time active_at_;                // of the latest response, or progress in sending one
  base::Time timer_at_ = base::kNever;  // not later than deadline()

  // These describe the current request.
  Framing framing_;
  bool has_probed_ = false;  // The output has got kResponseStart ahead of the response.
  Invocation invocation_;
  /// A query that waits counts once, as its last read, and a stream counts as its first.
  entities::MeteredCall metered_;
  std::optional<SharedQueries::QueryId> query_;
  std::shared_ptr<const Answer> latest_;     // is null until a Waiting session has its first answer
  base::Time wait_until_{};                  // is kNever once the last read has been requested
  base::Time last_read_from_{};              // A read that begins then or later is the last.
  std::optional<EventStream> stream_;        // is set once a stream has begun
  std::string credentials_;                  // of a stream, which may outlive its token
  base::Time failing_since_ = base::kNever;  // when the first of a stream's failed reads began

  Caller caller_;
};

}  // namespace ovid::gateways::http
